"""Assertions, and the polling loop that waits for a condition."""

import os
import time

# How many times longer everything takes here than on the machine for which limits of time were chosen:
# tests/run_tests.py has measured it.
SLOWNESS = float(os.environ.get("LOCKSTEP_SLOWNESS") or 1)


class Failed(Exception):
    """A command of a test went wrong."""


def until(condition, what, seconds=20.0, interval=None):
    """Polls the condition and returns its first true value. The limit `seconds` is multiplied by SLOWNESS.

    `what` describes the condition in the failure; it is a text, or a function that returns one. Without a fixed
    `interval`, the pauses grow with the cost of the condition and with the time waited. That leaves the processors
    to the programs under test."""
    first = time.monotonic()
    deadline = first + seconds * SLOWNESS
    while True:
        began = time.monotonic()
        seen = condition()
        if seen:
            return seen
        now = time.monotonic()
        if now > deadline:
            raise Failed(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(interval or min(max(0.02, 4 * (now - began), min((now - first) / 10, 0.25)), 1.0))


def until_with(seconds, interval):
    """Returns `until` with another default limit and a fixed interval, for tests that measure or watch short states."""
    return lambda condition, what, seconds=seconds: until(condition, what, seconds, interval)


def expect(condition, text):
    if not condition:
        raise Failed(text)


def same(found, wanted):
    expect(found == wanted, f"found:\n{found}\nwanted:\n{wanted}")


def ended(done, code, *words):
    expect(done.returncode == code, f"exit {done.returncode}, expected {code}\n{done.stdout}")
    for each in words:
        expect(each in done.stdout, f"{each!r} is not in:\n{done.stdout}")


def refused(node, *words, saying, **options):
    done = node.try_run(*words, **options)
    expect(done.returncode != 0 and saying in done.stdout,
           f"{words}: exit {done.returncode}, and {saying!r} is expected in:\n{done.stdout}")
    return done.stdout


def has(text, *parts):
    for part in parts:
        expect(part in text, f"{part!r} is not in:\n{text}")
    return text
