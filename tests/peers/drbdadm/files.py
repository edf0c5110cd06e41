#!/usr/bin/env python3
"""Configurations that people have, through our drbdadm and the originals of drbd-utils, side by side.

usage: files.py DRBDADM FILE-OR-DIRECTORY...

Each file has to mean the same to ours as to the original of 8.4, or, where that does not know the
words, to have the values that 9's finds. What is refused ours has to explain. Differences that are
meant are in differences.tsv.
"""
import os
import re
import sys

from harness.samples import samples
from harness.tap import Tap, skip

from differential import VALUES, Comparison, Reviewed, Side

HERE = os.path.dirname(os.path.abspath(__file__))
ORIGINAL_84, ORIGINAL_9 = "/lib/drbd/drbdadm-84", "/usr/sbin/drbdadm"
COMMANDS = (["sh-nop"], ["dump"], ["-d", "up", "all"])


def first_host(path):
    """The node that the file is for."""
    with open(path, encoding="utf-8", errors="replace") as file:
        found = re.search(r"^\s*on\s+\"?([^\s\"{]+)", file.read(), re.M)
    return found.group(1) if found else "alpha"


def is_explained(said, path):
    return re.search(rf"{re.escape(path)}:\d+: \S", said)


def differences(drbdadm, path, reviewed):
    node = first_host(path)
    ours, old, new = (Side(program, ["-s", "/bin/true", "-m", "/bin/true"], node)
                      for program in (drbdadm, ORIGINAL_84, ORIGINAL_9))
    code, _output, said = ours.run(["sh-nop"], path)
    if code >= 10 and not is_explained(said, path):
        yield f"refused without a place: {said}"
    is_of_9 = code == 0 and old.run(["sh-nop"], path)[0] != 0 and new.run(["sh-nop"], path)[0] == 0
    for words in VALUES if is_of_9 else COMMANDS:
        what = Comparison(ours, new if is_of_9 else old, reviewed).one(words, path)
        if what:
            yield f"{' '.join(words)}: {what}"


def main():
    drbdadm, files = os.path.abspath(sys.argv[1]), samples(sys.argv[2:])
    if not os.access(ORIGINAL_84, os.X_OK):
        skip("no drbdadm of DRBD 8.4 is installed")
    reviewed = Reviewed(os.path.join(HERE, "differences.tsv"))
    tap = Tap(len(files))
    for path in files:
        tap.judge(os.path.basename(path), "\n".join(differences(drbdadm, path, reviewed)))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
