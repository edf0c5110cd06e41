"""Seeded histories of two volumes with a distant copy. Each ends with the loss of the local site at a random moment,
and the takeover must give a state that once existed on the Primary.

    site_loss_scenarios.py STAGE [FIRST_SEED COUNT]     prints TAP; even seeds are meshes, and odd ones are pairs
"""

import os
import pathlib
import random
import subprocess
import sys

from harness.checks import ended, expect, until
from harness.commands import run
from harness.nodes import Cluster
from harness.programs import ordered_writer
from harness.resources import NAMES, status
from harness.runner import main, run_scenarios
from harness.sites import TwoSites

DISKS = ("sdb1", "sdc1")
PROGRAM = ("python3", "-ISc", pathlib.Path(ordered_writer.__file__).read_text(encoding="ascii"))
PULL_AHEAD = "buffer-size 1M; on-congestion pull-ahead;"


class TwoVolumes(TwoSites):
    far_options = PULL_AHEAD

    def text(self, options=None, net="", more=""):
        volumes = "".join(f"volume {number} {{ device minor {number}; disk /dev/{disk}; meta-disk internal; }}\n"
                          for number, disk in enumerate(DISKS))
        text = super().text(options or "quorum majority;", net + (PULL_AHEAD if len(self.hosts) == 2 else ""), more)
        return text.replace("disk /dev/sdb1;", "").replace("device minor 0; meta-disk internal;", volumes)

    def in_sync(self):
        def is_whole(node):
            return all((each["replication-state"], each["peer-disk-state"]) == ("Established", "UpToDate")
                       for peer in status(node)["connections"] for each in peer["peer_devices"])
        until(lambda: all(map(is_whole, self.hosts)), self.described, 60)


class History:
    def __init__(self, it, seed):
        self.it, self.draw = it, random.Random(seed)
        it.count = 2 if seed % 2 else 3
        it.take_down()
        *self.local, self.far = it.hosts
        for node in it.hosts:
            for disk in DISKS:
                node.run("blkdiscard", "--force", "--zeroout", f"/dev/{disk}")
        it.limit_rate(self.far, "10gbit")
        it.create(*(["--max-peers=3"] if it.count > 2 else []))
        self.log = pathlib.Path(it.cluster.directory, f"written-{seed}")
        self.writer = None
        self.safe = 0  # the distant copy has had this write in sync
        self.start_writer(it.alpha)

    def start_writer(self, node):
        self.primary = node
        with self.log.open("ab") as log:
            self.writer = subprocess.Popen(node.command(*PROGRAM, "write"), stdin=subprocess.PIPE, stdout=log, text=True)
        self.write(5)

    def end_writer(self):
        self.writer.communicate()

    def written(self):
        return int((self.log.read_text(encoding="ascii").split() or ["0"])[-1])

    def write(self, count, pause=0.02):
        goal = self.written() + count
        print(pause, file=self.writer.stdin, flush=True)
        until(lambda: self.written() >= goal, lambda: f"the writer goes on{self.it.described()}", 60)
        print(0.02, file=self.writer.stdin, flush=True)

    def recover(self):
        before = self.written()
        self.it.limit_rate(self.far, "10gbit")
        self.it.in_sync()
        until(lambda: all(each.get("peer-copy", "consistent") == "consistent" and
                          not any(volume.get("lag-bytes", 0) > 200_000 for volume in each["peer_devices"])
                          for each in status(self.primary)["connections"]), self.it.described)
        self.safe = before - 20

    def burst(self):
        self.it.limit_rate(self.far, "16mbit")
        self.write(self.draw.randrange(100, 300), 0)

    def cut(self):
        self.far.link(False)
        until(lambda: status(self.primary)["connections"][-1]["connection-state"] != "Connected", "the link is lost")
        self.write(self.draw.randrange(20, 150), 0)
        self.it.limit_rate(self.far, "16mbit")
        self.far.link(True)
        until(lambda: all(each["connection-state"] == "Connected" for each in status(self.far)["connections"]), "it is back")

    def grow(self):
        self.recover()
        volume = self.draw.randrange(2)
        size = max(os.path.getsize(node.disks[DISKS[volume]][0]) for node in self.it.nodes) + (4 << 20)
        for node in self.it.nodes:
            image, loop = node.disks[DISKS[volume]]
            os.truncate(image, size)
            run("losetup", "--set-capacity", loop)
        self.it.limit_rate(self.far, "16mbit")
        # A mesh refuses while the slower link makes the distant copy fall behind.
        until(lambda: self.primary.try_run("drbdadm", "resize", f"r0/{volume}").returncode == 0, self.it.described, 60)

    def replace_disk(self):
        self.recover()
        node = self.draw.choice([each for each in self.it.hosts if each is not self.primary])
        volume = self.draw.randrange(2)
        peers = "--max-peers=3" if self.it.count > 2 else ""
        node.shell(f"drbdadm detach r0/{volume} && blkdiscard --force --zeroout /dev/{DISKS[volume]} && "
                   f"drbdadm {peers} --force create-md r0/{volume} && drbdadm attach r0/{volume}")
        self.recover()

    def fail_over(self):
        until(lambda: all(each["disk-state"] == "UpToDate" for node in self.local for each in status(node)["devices"]) and
              all(each["connection-state"] == "Connected" for node in self.local for each in status(node)["connections"]),
              self.it.described, 60)
        lost = self.primary
        lost.power_off()
        self.end_writer()
        successor = next((each for each in self.local if each is not lost), lost)
        if successor is lost:
            self.it.returns(lost)
        until(lambda: successor.try_run("drbdadm", "primary", "r0").returncode == 0, self.it.described, 60)
        self.start_writer(successor)
        if successor is not lost:
            self.it.returns(lost)

    def burst_until_resync(self):
        self.recover()
        self.it.limit_rate(self.far, "3mbit")
        self.write(200, 0)
        until(lambda: any(each["disk-state"] == "Inconsistent" for each in status(self.far)["devices"]), self.it.described, 60)

    def lose_site(self):
        for node in self.local:
            node.pull_plug()
        for node in self.local:
            node.clear_away()
        self.end_writer()
        if self.draw.random() < 0.5:
            self.far.power_off()
            self.it.returns(self.far)
        until(lambda: all(each["connection-state"] != "Connected" for each in status(self.far)["connections"]), "the loss is noticed")
        ended(taken := self.far.try_run("lockstep", "takeover", "r0", "--yes"), 0)
        highest = int(self.far.run(*PROGRAM, "check"))
        print(f"# write {highest} of {self.written()}: {taken.stdout.split('.')[0]}")
        expect(highest >= self.safe, f"the copy has write {highest}, but was in sync after write {self.safe}")

    def run(self, ends_in_resync):
        steps = [self.burst, self.cut, self.grow, self.replace_disk, self.fail_over]
        self.draw.shuffle(steps)
        steps.append(self.burst_until_resync if ends_in_resync else self.draw.choice([self.burst, self.cut, self.grow]))
        for step in steps:
            print(f"# {step.__name__}", flush=True)
            self.write(self.draw.randrange(1, 30))
            step()
        self.lose_site()


def history(seed):
    def scenario(it):
        History(it, seed).run(ends_in_resync=seed % 4 in (1, 2))
    scenario.__name__ = f"the_distant_copy_keeps_the_write_order_with_seed_{seed}"
    return scenario


def run_all():
    first, count = map(int, sys.argv[2:4] or (1, 2))
    with Cluster("siteloss", sys.argv[1]) as cluster:
        for name in NAMES:
            node = cluster.node(name)
            for disk in DISKS:
                node.add_disk(disk, 12 << 20)
            node.start()
        return 1 if run_scenarios([history(seed) for seed in range(first, first + count)], TwoVolumes(cluster)) else 0


if __name__ == "__main__":
    main(run_all)
