#!/usr/bin/env python3
"""Compares our option table with `drbdsetup xml-help` of the installed DRBD 8.4 tools.

usage: option_table.py OPTIONS_XML_HELP [ORIGINAL_DRBDSETUP]
"""
import os
import subprocess
import sys
import xml.etree.ElementTree as ElementTree

from harness.tap import Tap, skip

# Words of the original's commands that are arguments of one call, not options that are kept.
ONE_CALL = {"tentative", "discard-my-data", "set-defaults",
            "alternate-address", "alternate-peer-address"}
COMMANDS = ("attach", "disk-options", "connect", "net-options", "new-resource", "resource-options")


def options(text):
    found = {}
    for option in ElementTree.fromstring("<all>" + text + "</all>").iter("option"):
        facts = [option.get("type")]
        facts += [(child.tag, child.text) for child in option]
        found[option.get("name")] = facts
    return found


def run(*words):
    env = dict(os.environ, LC_ALL="C")
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          stdin=subprocess.DEVNULL, env=env, text=True, check=False).stdout


def main():
    ours_program = sys.argv[1]
    original = sys.argv[2] if len(sys.argv) > 2 else "/lib/drbd/drbdsetup-84"
    if not os.access(original, os.X_OK):
        skip("no drbdsetup of DRBD 8.4 is installed")
    tap = Tap(len(COMMANDS))
    for command in COMMANDS:
        theirs = {name: facts for name, facts in options(run(original, "xml-help", command)).items()
                  if name not in ONE_CALL}
        ours = options(run(ours_program, command))
        wrong = sorted(name for name in set(theirs) | set(ours)
                       if theirs.get(name) != ours.get(name))
        for name in wrong:
            print(f"# {command} {name}: theirs {theirs.get(name)}, ours {ours.get(name)}")
        tap.result(f"{command}: the same options, defaults and ranges as the original", theirs and not wrong)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
