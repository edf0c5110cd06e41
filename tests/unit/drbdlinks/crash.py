#!/usr/bin/env python3
"""A crash of drbdlinks at every change of start and stop, on random trees: stop then gives the tree back
that was there before, and start a complete one.

usage: crash.py DRBDLINKS STOP_AT_CHANGE_LIBRARY [--seconds N] [--seed N]
"""
import argparse
import os
import random
import sys

from harness.drbdlinks import surroundings
from harness.drbdlinks.surroundings import CONFIG, Clock, clear, differences, run, tree, write
from harness.drbdlinks.trees import RandomTree
from harness.tap import Tap

STOPPED = 99
TREES_MIN = 3


class Trial:
    """One tree; what it looked like before, and with all links up."""

    def __init__(self, options, planned):
        self.options = options
        self.crashes = 0
        clear()
        planned.build()
        write(CONFIG, planned.configuration())
        self.before = tree()
        self.must("start", None)
        self.up = tree()
        self.must("stop", self.before)

    def call(self, verb, stop_at=0):
        environment = {"LD_PRELOAD": self.options.library, "STOP_AT_CHANGE": str(stop_at)}
        return run(self.options.program, verb, **(environment if stop_at else {}))

    def must(self, verb, expected):
        done = self.call(verb)
        found = tree()
        if done.returncode != 0 or (expected is not None and found != expected):
            raise AssertionError(f"{verb}: {done}\n{differences(expected or found, found)}")

    def crash(self, verb, stop_at):
        """Whether it came so far."""
        code = self.call(verb, stop_at).returncode
        if code not in (0, STOPPED):
            raise AssertionError(f"{verb} stopped at {stop_at} ended with {code}")
        self.crashes += code == STOPPED
        return code == STOPPED

    def every_crash(self):
        stop_at = 1
        while self.crash("start", stop_at):
            self.must("stop", self.before)
            self.crash("start", stop_at)
            self.must("start", self.up)
            self.must("stop", self.before)
            stop_at += 1
        stop_at = 1
        while self.crash("stop", stop_at):
            self.must("start", self.up)
            self.crash("stop", stop_at)
            self.must("stop", self.before)
            self.must("start", self.up)
            stop_at += 1

    def crashes_in_a_row(self, rng):
        """Whatever state some crashes leave, there is a way out in both directions."""
        for _ in range(8):
            for _ in range(rng.randint(2, 4)):
                self.crash(rng.choice(("start", "stop")), rng.randint(1, 6))
            verb = rng.choice(("start", "stop"))
            self.must(verb, self.up if verb == "start" else self.before)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("library")
    parser.add_argument("--seconds", type=float, default=6)
    parser.add_argument("--seed", type=int, default=os.environ.get("LOCKSTEP_SEED", random.randrange(10**9)))
    options = parser.parse_args()
    surroundings.enter()
    tap = Tap()
    clock = Clock(options.seconds)
    count = crashes = 0
    trouble = ""
    print(f"# seed {options.seed}")
    while not trouble and (count < TREES_MIN or clock.runs()):
        rng = random.Random(options.seed + count)
        planned = RandomTree(rng)
        try:
            trial = Trial(options, planned)
            trial.every_crash()
            trial.crashes_in_a_row(rng)
            crashes += trial.crashes
        except AssertionError as wrong:
            trouble = f"--seed {options.seed + count}\n{planned}\n{wrong}"
        count += 1
    print(f"# {count} trees, {crashes} crashes")
    tap.check("after a crash at any change stop gives the tree back, and start a complete one",
              not trouble, trouble)
    tap.check("there were crashes in every tree", crashes >= 4 * count, crashes)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
