"""Prints and parses the Test Anything Protocol."""

import re
import sys
import traceback
from typing import NamedTuple

DETAIL_LINES = 40
RESULT = re.compile(r"(not )?ok \d+ (?:- )?(.*?)\s*$")
SKIPPED = re.compile(r"^1\.\.0 # SKIP(.*)", re.M)
EMPTY = re.compile(r"^1\.\.0$", re.M)
FIRST_FAILURE = re.compile(r"^(?:not ok |failed: ).*(?:\n.*){0,2}", re.M)


class Tap:
    """Numbers and prints results. The plan comes first if `planned` is given, and otherwise from end()."""

    def __init__(self, planned=None):
        self.planned = planned
        self.count = self.failed = 0
        if planned is not None:
            print(f"1..{planned}", flush=True)

    def result(self, name, good, notes=""):
        """Prints one result, followed by all its notes."""
        self.count += 1
        self.failed += not good
        print(f"{'ok' if good else 'not ok'} {self.count} - {name}", *(f"# {line}" for line in notes.splitlines()),
              sep="\n", flush=True)

    def check(self, name, good, detail=""):
        """Prints one result. Only a failure shows the detail, and only its first lines."""
        self.result(name, good, "" if good else "\n".join(str(detail).splitlines()[:DETAIL_LINES]))

    def judge(self, name, problem):
        """Prints one result, which is a failure unless the text `problem` is empty."""
        self.result(name, not problem, problem)

    def end(self):
        """Returns the exit code of the program."""
        if self.planned is None:
            print(f"1..{self.count}", flush=True)
        return 1 if self.failed else 0


def skip(reason):
    """Ends a program that cannot run its tests on this machine."""
    print(f"1..0 # SKIP {reason}")
    sys.exit(0)


def problem_of(function, *arguments):
    """Calls the function. Returns its exception, followed by the stack, or an empty text if it raises none."""
    try:
        function(*arguments)
    except Exception as error:  # the next test does not depend on this one
        return "".join([*traceback.format_exception_only(error), *traceback.format_tb(error.__traceback__)])
    return ""


def run_tests(tests, run):
    """Calls run(test) for each function, reports it under its name, and returns the exit code."""
    tap = Tap(len(tests))
    for test in tests:
        tap.judge(test.__name__, problem_of(run, test))
    return tap.end()


class Result(NamedTuple):
    name: str
    good: bool

    @property
    def is_skipped(self):
        return "# SKIP" in self.name.upper()


def parse_result(line):
    """Returns None if the line is not a result."""
    found = RESULT.match(line)
    return found and Result(found[2], not found[1])
