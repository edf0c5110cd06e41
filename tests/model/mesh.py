#!/usr/bin/env python3
"""Checks the model of the mesh with spin.

usage: mesh.py             searches all runs, and finds a counterexample for each rule; prints TAP
       mesh.py tell RULE   prints a run that goes wrong without that rule"""

import os
import re
import shutil
import sys
import tempfile

from harness.tap import Tap

from arbitration import HERE, STALE, defines, ends_in, number, run

THREE = {"NODES": 3, "DISKS": 7, "FOUNDERS": 7}
TIE = {"NODES": 3, "DISKS": 3, "FOUNDERS": 7}
TIE_AND_DISK = {"NODES": 4, "DISKS": 11, "FOUNDERS": 7}
FORWARDING = {"MODEL": "forwarding"}
REMOTE_LOG = {"MODEL": "remote_log"}
FLUSHES = {"MODEL": "flushes"}
RESTORE = {"MODEL": "restore", "NODES": 3}
RESTORE_OF_TWO = {"MODEL": "restore", "NODES": 2}

RULES = {"MAJORITY": THREE, "NEW_GENERATION": THREE, "TWO_GENERATIONS": THREE, "READ_LEASE": THREE,
         "LEASE_WAIT": THREE, "RESTART_WAIT": THREE, "NO_VOTE_WITHOUT_DISK": THREE, "TIE_BREAKER_LEARNS": TIE,
         "SOLE_AFTER_COMMIT": TIE, "SOLE_ENDS": TIE, "VOTER_SET": TIE_AND_DISK, "JOINT_QUORUM": TIE_AND_DISK,
         "TWO_AFTER_LOSS": THREE, "TIE_BREAKER_LAST": TIE_AND_DISK, "SOLE_NEEDS_PRIMARY": TIE,
         "DURABLE_REPLY": FORWARDING, "GRANT_WAITS": FORWARDING, "DEMOTION_DRAINS": FORWARDING,
         "WAIT_FOR_RECEIPT": REMOTE_LOG, "FLUSH_BEFORE_FORGET": REMOTE_LOG, "FLUSH_BEFORE_NAMING": REMOTE_LOG,
         "UNNAME_BEFORE_ALONE": REMOTE_LOG, "LOG_RECENT_EXTENT": REMOTE_LOG, "DROP_AT_LATER_WRITE": REMOTE_LOG,
         "STABLE_HAS_FUA": FLUSHES, "SKIP_ONLY_STABLE": FLUSHES, "FLUSH_BEHIND_REPORTED": FLUSHES,
         "OVERLAP_WAITS": FLUSHES, "FAILURE_STICKS": FLUSHES,
         "POSITIONS": RESTORE, "NO_VOTE": RESTORE, "LEAVES_SETS": RESTORE, "COUNTS_LATE": RESTORE,
         "ALONE_STANDS": RESTORE_OF_TWO, "OTHERS_RECORDS": RESTORE_OF_TWO, "RIGHT_WAITS": RESTORE_OF_TWO}
VIOLATIONS = {"remote_log": "the disks may differ outside the log", "flushes": "a write is missing that the application may rely on"}
SEARCHES = [("three disks", THREE, 3), ("two disks and a tie-breaker", TIE, 4), ("two Primaries", FORWARDING, 6),
            ("those and a new disk", TIE_AND_DISK, 2),
            ("those and a new tie-breaker", {"NODES": 4, "DISKS": 3, "FOUNDERS": 7}, 2),
            ("three disks and a new one", {"NODES": 4, "DISKS": 15, "FOUNDERS": 7}, 2),
            ("a remote activity log", REMOTE_LOG, 2), ("stable acknowledgements and write-back", FLUSHES, 3),
            ("a restored machine beside a voter", RESTORE, 1), ("a restored machine of two", RESTORE_OF_TWO, 1)]


def search(settings: dict, *options: str) -> tuple[int, str]:
    """Returns the number of states, and the run that goes wrong or the reason why the search failed."""
    with tempfile.TemporaryDirectory(prefix="model-") as where:
        shutil.copy(os.path.join(HERE, settings.get("MODEL", "mesh") + ".pml"), os.path.join(where, "mesh.pml"))
        for words in (["spin", *defines(settings), "-a", "mesh.pml"],
                      ["cc", "-w", "-DSAFETY", "-DNOREDUCE", "-DMEMLIM=6000", *options, "-o", "pan", "pan.c"]):
            if (done := run(words, where)).returncode != 0:
                return 0, done.stdout
        said = run(["./pan", "-w24"], where).stdout
        states = number(said, r"(\d+) states, stored")
        if os.path.exists(os.path.join(where, "mesh.pml.trail")):
            story = run(["spin", *defines(settings), "-B", "-T", "-t", "mesh.pml"], where).stdout
            return states, story
        return states, "" if "errors: 0" in said and not re.search("not completed|too small", said) else said


def counterexample(rule: str) -> str:
    return search({**RULES[rule], "FAULTS": 3, "WITHOUT": rule})[1]


def check() -> int:
    tap = Tap(len(RULES) + len(SEARCHES))
    for rule in RULES:
        story = counterexample(rule)
        violation = VIOLATIONS.get(RULES[rule].get("MODEL"), STALE)
        found = ends_in(story, violation)
        tap.result(f"without {rule}: {violation}", found, "" if found else story)
    for name, shape, faults in SEARCHES:
        states, problem = search({**shape, "FAULTS": faults, "WITHOUT": 0}, "-O1")
        tap.result(f"{name}, any {faults} faults", not problem, f"{states} states\n{problem}")
    return tap.end()


if __name__ == "__main__":
    if len(sys.argv) == 1:
        sys.exit(check())
    if len(sys.argv) != 3 or sys.argv[1] != "tell" or sys.argv[2] not in RULES:
        sys.exit(f"{__doc__}\n\nThe rules: {', '.join(RULES)}")
    print(counterexample(sys.argv[2]))
