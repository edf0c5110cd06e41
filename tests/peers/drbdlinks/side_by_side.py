#!/usr/bin/env python3
"""drbdlinks and the original program of that name on the same trees.

usage: side_by_side.py DRBDLINKS [--original PATH [--seconds N] [--seed N] [--record N]]

No distribution that the tests run on has the original. What it did is therefore written down:
observed.json has random trees with what each command made of them, and differences.tsv the
circumstances in which ours is meant to act otherwise. With --original both are held against that
program itself, together with new random trees; --record writes observed.json anew.
"""
import argparse
import json
import os
import random
import sys

from harness.drbdlinks import surroundings
from harness.drbdlinks.surroundings import CONFIG, PLACE, SHARED, Clock, clear, tree, umount, write
from harness.drbdlinks.trees import RandomTree
from harness.tap import Tap

HERE = os.path.dirname(os.path.abspath(__file__))
OBSERVED = os.path.join(HERE, "observed.json")
VERBS = ("list", "checklinks", "status", "monitor", "start", "status", "monitor", "start", "auto",
         "stop", "status", "monitor", "stop", "auto", "stop")
# What these print is read by scripts.
PRINTING = ("list", "checklinks", "status", "monitor")
# Trees of which both are to make the same: whatever is not in differences.tsv.
KINDS = ("file", "directory", "empty directory", "link")
NAMES = ("httpd", "pg sql", "it's", "*", "-rf", "ü")


def commands_on(program, planned):
    """[[verb, exit code, output, what has changed], ...]"""
    clear()
    planned.build()
    write(CONFIG, planned.configuration())
    steps, before = [], tree()
    for verb in VERBS:
        done = surroundings.run(program, verb)
        after = tree()
        changed = {path: after.get(path) for path in sorted({*before, *after})
                   if before.get(path) != after.get(path)}
        steps.append([verb, done.returncode, done.stdout if verb in PRINTING else "",
                      {path: what and list(what) for path, what in changed.items()}])
        before = after
    return steps


def random_tree(rng):
    planned = RandomTree(rng, kinds=KINDS, names=NAMES)
    planned.links = [(source, kind, bind, "file" if there == "nothing" else there)
                     for source, kind, bind, there in planned.links]
    return planned


def first_difference(theirs, ours, planned):
    for their, our in zip(theirs, ours):
        if their != our:
            return f"{planned}\noriginal: {their}\nours: {our}"
    return ""


ONE, TWO = f"{PLACE}/etc/one", f"{PLACE}/etc/two"
EMPTY = "nothing"


def content(path):
    if not os.path.lexists(path):
        return EMPTY
    if os.path.islink(path) and not os.path.exists(path):
        return "dangling link"
    return surroundings.read(path) if os.path.isfile(path) else "directory"


def effect(code):
    """The exit code, and for both links what is at the source, and aside."""
    state = [f"{content(path)}/{content(path + '.drbdlinks')}" for path in (ONE, TWO)]
    return f"{code}, {', '.join(state)}"


def remove(path):
    os.unlink(path)


def replace(path, text):
    os.unlink(path)
    write(path, text)


def configure(*lines):
    write(CONFIG, "\n".join((f"mountpoint('{SHARED}')", "selinux(0)", *lines)) + "\n")


# What happens before the command, by the names that differences.tsv has for it; `start` is the
# program under test.
CIRCUMSTANCES = {
    "nothing at a source": lambda start: remove(ONE),
    "nothing at a source, and started": lambda start: (remove(ONE), start()),
    "a dangling link at a source, and started twice": lambda start: (
        remove(ONE), os.symlink("nowhere", ONE), start(), start()),
    "a file in place of a link": lambda start: (start(), replace(ONE, "somebody's")),
    "a crash between rename and link": lambda start: os.rename(ONE, ONE + ".drbdlinks"),
    "one of two links is up": lambda start: (
        configure(f"link('{ONE}')"), start(), configure(f"link('{ONE}')", f"link('{TWO}')")),
    "a link leads elsewhere": lambda start: (start(), remove(ONE), os.symlink("/etc", ONE)),
    "the file system is gone": lambda start: (start(), umount(SHARED)),
    "the file system and its directory are gone": lambda start: (
        start(), umount(SHARED), os.rmdir(SHARED)),
    "nothing is mounted": lambda start: umount(SHARED),
    "a destination is missing": lambda start: remove(SHARED + ONE),
    "the second link can't be made": lambda start: configure(
        f"link('{ONE}')", f"link('{PLACE}/none/such')"),
    "a link within a link": lambda start: configure(f"link('{PLACE}/etc')", f"link('{ONE}')"),
    "a program as configuration": lambda start: configure(
        f"for path in ('{ONE}', '{TWO}'):\n    link(path)"),
    "a command in a name": lambda start: (
        write(f"{PLACE}/$(rm {ONE})", "local"), write(f"{SHARED}/x", "shared"),
        configure("usebindmount(1)", f"link('{PLACE}/$(rm {ONE})', '{SHARED}/x')")),
}


def in_circumstance(program, name, verb):
    clear()
    for path in (ONE, TWO):
        write(path, "local")
        write(SHARED + path, "shared")
    configure(f"link('{ONE}')", f"link('{TWO}')")
    CIRCUMSTANCES[name](lambda: surroundings.run(program, "start"))
    return effect(surroundings.run(program, verb).returncode)


def table():
    with open(os.path.join(HERE, "differences.tsv"), encoding="utf-8") as file:
        for line in file:
            if line.strip() and not line.startswith("#"):
                yield line.rstrip("\n").split("\t")


def check_table(tap, ours, original):
    differing = {}
    for name, verb, theirs, expected, _reason in table():
        differing[name, verb] = theirs
        found = in_circumstance(ours, name, verb)
        tap.check(f"{name}: {verb}", found == expected != theirs,
                  f"{found!r} found, {expected!r} expected")
    used = {name for name, _ in differing}
    tap.check("each circumstance is in the table", used == set(CIRCUMSTANCES),
              set(CIRCUMSTANCES) - used)
    wrong = []
    for name in CIRCUMSTANCES if original else ():
        for verb in ("start", "stop", "status", "monitor", "checklinks"):
            theirs = in_circumstance(original, name, verb)
            expected = differing.get((name, verb)) or in_circumstance(ours, name, verb)
            if theirs != expected:
                wrong.append(f"{name}: {verb}: {theirs!r} found, {expected!r} expected")
    if original:
        tap.check("the original does what the table says, and otherwise the same", not wrong,
                  "\n".join(wrong))


def check_observed(tap, ours):
    with open(OBSERVED, encoding="utf-8") as file:
        observed = json.load(file)
    wrong = ""
    for each in observed:
        planned = RandomTree.__new__(RandomTree)
        planned.links = [tuple(link) for link in each["links"]]
        found = json.loads(json.dumps(commands_on(ours, planned)))
        wrong = wrong or first_difference(each["steps"], found, planned)
    tap.check("random trees: every command does what the original did",
              not wrong and len(observed) >= 20, wrong or len(observed))


def check_live(tap, ours, options, original):
    clock, count, wrong = Clock(options.seconds), 0, ""
    while clock.runs() and not wrong:
        planned = random_tree(random.Random(options.seed + count))
        wrong = first_difference(commands_on(original, planned), commands_on(ours, planned),
                                 f"--seed {options.seed + count}\n{planned}")
        count += 1
    tap.check(f"{count} new random trees: every command does what the original does", not wrong,
              wrong)


def record(options, original):
    observed = []
    for number in range(options.record):
        planned = random_tree(random.Random(options.seed + number))
        observed.append({"links": planned.links, "steps": commands_on(original, planned)})
    with open(OBSERVED, "w", encoding="utf-8") as file:
        lines = ",\n".join(json.dumps(each, ensure_ascii=False) for each in observed)
        file.write(f"[\n{lines}\n]\n")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--original")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(10**9))
    parser.add_argument("--record", type=int)
    options = parser.parse_args()
    surroundings.enter()
    original = options.original and [sys.executable, os.path.abspath(options.original)]
    if options.record:
        record(options, original)
        return 0
    tap = Tap()
    ours = os.path.abspath(options.program)
    check_observed(tap, ours)
    check_table(tap, ours, original)
    if original:
        check_live(tap, ours, options, original)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
