#!/usr/bin/env python3
"""A service whose files are on a replicated file system goes to and fro between two nodes a thousand times.
drbdlinks is killed at random, as an agent is that has reached its limit, and nodes die with their links up.
Wherever the service runs its links lead to the replicated files; everywhere else there is what was there.

usage: relocations.py DRBDLINKS STOP_AT_CHANGE_LIBRARY [--count N] [--seed N]
"""
import argparse
import os
import random
import subprocess
import sys

from harness.drbdlinks import surroundings
from harness.drbdlinks.surroundings import PLACE, SHARED, differences, read, run, tree, umount, write
from harness.tap import Tap

DISK = f"{PLACE}/disk"
LINKS = ("etc/httpd", "etc/it's", "var/lib/pgsql", "var/nothing")
STOPPED = 99


class Node:
    """One of the machines: a directory here, with a configuration of its own."""

    def __init__(self, name, options, rng):
        self.directory = f"{PLACE}/{name}"
        self.options, self.rng = options, rng
        self.config = f"/etc/{name}.conf"
        self.kills = 0
        for each in LINKS[:-1]:
            write(f"{self.directory}/{each}/file", f"of {name}")
        os.makedirs(f"{self.directory}/var", exist_ok=True)
        lines = [f"link({self.directory + '/' + each!r}, {SHARED + '/' + each!r})" for each in LINKS]
        write(self.config, "\n".join([f"mountpoint({SHARED!r})", "selinux(0)", *lines]) + "\n")
        self.local = tree(self.directory)

    def call(self, verb):
        """As a cluster manager does: an action that was killed is followed by stop, and tried again."""
        while self.rng.random() < 0.3:
            done = run(self.options.program, "-c", self.config, verb, LD_PRELOAD=self.options.library,
                       STOP_AT_CHANGE=str(self.rng.randint(1, 12)))
            self.kills += done.returncode == STOPPED
            if self.rng.random() < 0.5:
                self.must("stop")
        self.must(verb)

    def must(self, verb):
        done = run(self.options.program, "-c", self.config, verb)
        if done.returncode != 0:
            raise AssertionError(f"{verb}: {done}")

    def expect_served(self):
        for each in LINKS:
            found = read(f"{self.directory}/{each}/file")
            if found != "replicated":
                raise AssertionError(f"{self.directory}/{each} is {found!r}")

    def expect_local(self):
        now = tree(self.directory)
        if now != self.local:
            raise AssertionError(differences(self.local, now))


def mount_disk():
    subprocess.run(["mount", "--bind", DISK, SHARED], check=True)


def relocate(old, new, rng):
    dies = rng.random() < 0.1
    if not dies:
        old.call("stop")
        old.expect_local()
    umount(SHARED)
    mount_disk()
    new.call("start")
    new.expect_served()
    if dies:
        old.must("stop")  # at its next boot
    old.expect_local()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("library")
    parser.add_argument("--count", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=os.environ.get("LOCKSTEP_SEED", random.randrange(10**9)))
    options = parser.parse_args()
    surroundings.enter()
    umount(SHARED)
    rng = random.Random(options.seed)
    for each in LINKS:
        write(f"{DISK}/{each}/file", "replicated")
    disk = tree(DISK)
    mount_disk()
    nodes = [Node(name, options, rng) for name in ("alpha", "beta")]
    nodes[0].must("start")
    trouble, number = "", 0
    print(f"# seed {options.seed}")
    try:
        for number in range(options.count):
            relocate(*nodes, rng)
            nodes.reverse()
        if tree(DISK) != disk:
            raise AssertionError(differences(disk, tree(DISK)))
    except AssertionError as wrong:
        trouble = f"--seed {options.seed}, relocation {number}\n{wrong}"
    kills = sum(each.kills for each in nodes)
    print(f"# {number + 1} relocations, {kills} kills")
    tap = Tap()
    tap.check("a thousand relocations with random kills lose no link and no original", not trouble, trouble)
    tap.check("drbdlinks was killed many times", kills >= options.count // 10, kills)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
