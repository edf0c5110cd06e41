"""Selects the scenarios of a program, runs them in order, and reports them as TAP."""

import os
import signal
import subprocess
import sys

from harness.checks import Failed
from harness.disks import create_loop_devices
from harness.tap import Tap


def after(*others):
    """For a scenario that begins where others end: if it runs alone, these come first."""
    def mark(scenario):
        scenario.begins_after = (*getattr(scenario, "begins_after", ()), *others)
        return scenario
    return mark


def first_of(scenarios):
    """The first one makes what the others use."""
    for each in scenarios[1:]:
        after(scenarios[0])(each)
    return scenarios


def chosen(scenarios, is_story):
    """Those that `./check scenario` has named, and what they begin after."""
    name = os.environ.get("LOCKSTEP_SCENARIO", "")
    named = [at for at, each in enumerate(scenarios) if name in each.__name__]
    if is_story:
        return scenarios[:named[-1] + 1] if named else []
    needed = []

    def need(each):
        for other in getattr(each, "begins_after", ()):
            need(other)
        needed.append(each.__name__)
    for at in named:
        need(scenarios[at])
    return [each for each in scenarios if each.__name__ in needed]


def run_scenarios(scenarios, *arguments, is_story=False):
    """Runs functions in order, each a test named by its name; TAP. How many failed. In a story each begins
    where the one before it has ended, so those after a failure are not run, and count as failed."""
    if os.access("/dev/loop-control", os.W_OK):
        create_loop_devices()
    scenarios = chosen(scenarios, is_story)
    tap = Tap(len(scenarios))
    for each in scenarios:
        name = each.__name__.replace("_", " ")
        if is_story and tap.failed:
            tap.result(name, False, "not run, because an earlier scenario has failed")
            continue
        try:
            each(*arguments)
            tap.result(name, True)
        except (Failed, subprocess.TimeoutExpired) as failure:
            tap.result(name, False, str(failure))
    return tap.failed


def main(function):
    """Runs a scenario program: Failed is a plain message, an interrupt cleans up."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        sys.exit(function())
    except Failed as failure:
        print(f"failed: {failure}", file=sys.stderr)
        sys.exit(1)
