#!/usr/bin/env python3
"""Configurations of drbdlinks that people have, each on a machine that has what it names.

usage: files.py DRBDLINKS FILE-OR-DIRECTORY... [--original PATH]

After `start` each link leads to the shared file, after `stop` all is as it was, and `status` and
`monitor` know which it is. With --original that program goes through the same, and says the same.
The machine is a layer over this one's files, and goes with the test.
"""
import argparse
import os
import re
import subprocess
import sys

from harness.drbdlinks.surroundings import read
from harness.samples import samples
from harness.tap import Tap

ROOM = "/mnt"
MACHINE = f"{ROOM}/machine"
WORK = "/srv/work"  # where the commands are given; names without a place begin here
VERBS = ("list", "status", "start", "status", "monitor", "checklinks", "stop", "status", "monitor")
CODES = (0, 3, 0, 0, 0, 0, 0, 3, 7)


def enter():
    if os.environ.get("DRBDLINKS_FILES") != "inside":
        os.execvpe("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable,
                               "-B", *sys.argv], {**os.environ, "DRBDLINKS_FILES": "inside"})


def mount(*words):
    subprocess.run(["mount", *words], check=True)


def new_machine():
    if os.path.ismount(ROOM):
        subprocess.run(["umount", "--recursive", ROOM], check=True)
    mount("-t", "tmpfs", "none", ROOM)
    for name in ("changed", "work", "machine"):
        os.mkdir(f"{ROOM}/{name}")
    mount("-t", "overlay", "none", "-o",
          f"lowerdir=/,upperdir={ROOM}/changed,workdir={ROOM}/work", MACHINE)
    mount("-t", "proc", "none", f"{MACHINE}/proc")
    write(f"{MACHINE}/dev/null", "")
    mount("--bind", "/dev/null", f"{MACHINE}/dev/null")
    os.makedirs(MACHINE + WORK)


def write(path, text):
    subprocess.run(["rm", "-rf", path], check=True)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def on_machine(*words):
    return subprocess.run(["chroot", MACHINE, *words], capture_output=True, text=True, check=False)


def named(function, text):
    """The first word that the function is called with, each time."""
    found = re.findall(rf"^\s*{function}\(\s*(['\"])(.*?)\1", text, re.M)
    return [os.path.normpath(os.path.join(WORK, path)) for _quote, path in found]


def course(program, text):
    """[(exit code, output, what is read at each link)], one for each of VERBS."""
    new_machine()
    (shared,), links = named("mountpoint", text), named("link", text)
    os.makedirs(MACHINE + shared)
    mount("-t", "tmpfs", "none", MACHINE + shared)
    for path in links:
        write(MACHINE + path, "local")
        there = path.removeprefix(WORK)
        write(f"{MACHINE}{shared}{there}", "shared")
    write(f"{MACHINE}/etc/drbdlinks.conf", text)
    write(f"{MACHINE}/program", "")
    mount("--bind", program, f"{MACHINE}/program")
    steps = []
    for verb in VERBS:
        done = on_machine("sh", "-c", f"cd {WORK} && exec /program {verb}")
        steps.append((done.returncode, done.stdout + done.stderr,
                      [on_machine("cat", path).stdout for path in links]))
    return steps


def problem(steps, links):
    """What is not as the original has it."""
    local, shared = ["local"] * links, ["shared"] * links
    expected = [local, local, *[shared] * 4, *[local] * 3]
    for verb, code, there, (found, said, seen) in zip(VERBS, CODES, expected, steps):
        if (found, seen) != (code, there):
            return f"{verb}: exit {found} and {seen}, expected {code} and {there}: {said}"
    listed = len(steps[0][1].splitlines())
    return "" if links and listed == links else f"list names {listed} of {links} links"


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("places", nargs="+")
    parser.add_argument("--original")
    options = parser.parse_args()
    files = samples(options.places)
    enter()
    tap = Tap()
    for path in files:
        text = read(path)
        steps = course(os.path.abspath(options.program), text)
        wrong = problem(steps, len(named("link", text)))
        if options.original and not wrong:
            theirs = course(os.path.abspath(options.original), text)
            wrong = "" if theirs == steps else f"original: {theirs}\nours: {steps}"
        tap.check(os.path.basename(path), not wrong, wrong)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
