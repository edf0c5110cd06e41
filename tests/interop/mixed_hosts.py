"""Hosts, each of which runs Lockstep or the in-kernel DRBD 9."""

import itertools
import re
from pathlib import Path

from harness.checks import Failed, expect, until
from harness.nodes import Cluster

from guest import Guest, Lab
from pair_with_9 import COMPLAINT, DISK, LOG, SIZE, Side, boot_with_modules

CONFIGURATION = """global {{ usage-count no; cmd-timeout-short 60; }}
resource r0 {{
    options {{ auto-promote no; {options} }}
    net {{ connect-int 2; ping-int 1; ping-timeout 15; socket-check-timeout 2; verify-alg crc32c; {net} }}
    disk {{ c-fill-target 1M; c-min-rate 0; {disk} }}
    handlers {{ {handlers} }}
    {hosts}
    connection-mesh {{ hosts {names}; }}
}}
"""
# Four writers, each of which goes round in 2 MiB of its own.
LOAD = ("touch /tmp/load; for part in 4 5 6 7; do (while test -e /tmp/load && dd if=/dev/urandom of=/dev/drbd0 bs=8k "
        "seek=$((part * 256)) count=256 oflag=direct; do :; done) </dev/null >/dev/null 2>&1 & done")


class MixedHosts:
    def __init__(self, cluster: Cluster, lab: Lab, modules: str):
        self.modules = Path(modules)
        self.ours, self.theirs = [], []
        for at, (name, guest_name) in enumerate(zip(("alpha", "beta", "gamma"), ("karl", "kim", "kurt"))):
            node, guest = cluster.node(name), Guest(lab, cluster, guest_name, 21 + at, DISK)
            self.ours.append(Side(node, node.add_disk("sdb1", DISK), ("/dev/sdb1", "/dev/sdc1")))
            node.add_disk("sdc1", 4 << 20)
            self.theirs.append(Side(guest, guest.image, ("/dev/vda", "/dev/loop0")))
        self.running: list[Side] = []
        self.sides: list[Side] = []  # by node id
        self.client: Side | None = None
        self.volumes = 1
        self.settings: dict[str, str] = {}

    def boot(self, side: Side) -> None:
        if side not in self.running:
            if side in self.ours:
                side.node.start()
            else:
                boot_with_modules(side, self.modules)
                side.run("truncate -s 4M /tmp/second; losetup /dev/loop0 /tmp/second")
            self.running.append(side)

    def crash(self, side: Side) -> None:
        self.running.remove(side)
        side.node.power_off() if side in self.ours else side.node.crash()

    def come_back(self, side: Side) -> None:
        self.boot(side)
        self.configure(side)
        side.adm("up")

    def configure(self, side: Side) -> None:
        def volumes(of: Side) -> str:
            return "".join(f"volume {at} {{ device minor {at}; disk {'none' if of is self.client else disk}; meta-disk internal; }}"
                           for at, disk in enumerate(of.disks[:self.volumes]))
        hosts = "".join(f"on {each.node.name} {{ node-id {at}; address {each.node.address}:7789; {volumes(each)} }}\n"
                        for at, each in enumerate(self.sides))
        names = " ".join(each.node.name for each in self.sides)
        side.node.write("/etc/drbd.conf", CONFIGURATION.format(hosts=hosts, names=names, **self.settings))

    def create(self, kinds: str, has_client: bool = False, volumes: int = 1, **settings: str) -> list[Side]:
        """`kinds`: by node id, L for Lockstep and D for DRBD. The last one may have no disk."""
        for each in list(self.running):
            each.node.link(True)
            if each.try_run("rm -f /tmp/load; timeout 20 drbdsetup down r0")[0] != 0:
                self.crash(each)
        unused = {"L": iter(self.ours), "D": iter(self.theirs)}
        self.sides = [next(unused[kind]) for kind in kinds]
        self.client = self.sides[-1] if has_client else None
        self.volumes = volumes
        self.settings = {"options": "quorum majority; on-no-quorum io-error;", "net": "", "handlers": "",
                         "disk": f"size {SIZE // 512}s;", **settings}
        for each in self.sides:
            self.boot(each)
            self.configure(each)
            each.try_run(f": >{LOG}" if each in self.ours else "dmesg -c")
            if each is not self.client:
                each.adm("--max-peers=3 --force create-md")
        for each in self.sides:
            each.adm("up")
        self.wait(lambda: all(link["connection-state"] == "Connected" for each in self.sides
                              for link in each.status()["connections"]), "all are connected")
        return self.sides

    def begin(self, kinds: str, **settings) -> list[Side]:
        """All in sync, and the first one Primary."""
        first = self.create(kinds, **settings)[0]
        first.adm("primary --force")
        first.write(1)
        self.in_sync()
        return self.sides

    def wait(self, condition, what: str) -> None:
        until(condition, what, 25)

    def promote(self, side: Side) -> None:
        """As a cluster manager would: DRBD 9 does not wait for all that has to come first."""
        self.wait(lambda: side.try_run("drbdadm primary r0")[0] == 0, f"{side.node.name} is promoted")

    def demote(self, side: Side) -> None:
        self.wait(lambda: side.try_run("rm -f /tmp/load; drbdadm secondary r0")[0] == 0, f"{side.node.name} is demoted")

    def load(self, side: Side) -> None:
        before = side.checksum()
        side.run(LOAD)
        self.wait(lambda: side.checksum() != before, "the load runs")

    def links(self, side: Side, others: list[Side]) -> list[dict]:
        return [each for link in side.status()["connections"] if self.sides[link["peer-node-id"]] in others
                for each in link["peer_devices"]]

    def mend_fault_of_9_3_3(self) -> None:
        """It may give up its connection to another DRBD that has crashed as Primary, also among its own."""
        guests = [each for each in self.sides if each in self.theirs and each in self.running]
        for one, other in itertools.permutations(guests, 2):
            name = other.node.name
            one.try_run(f"dmesg | grep -q '{name}: Failed: repl( SyncSource -> WFBitMapS )' && drbdadm connect r0:{name}")

    def good(self, *sides: Side) -> list[Side]:
        disks = [each for each in sides or self.sides if each is not self.client]

        def are_good() -> bool:
            self.mend_fault_of_9_3_3()
            return all((link["replication-state"], link["peer-disk-state"]) == ("Established", "UpToDate")
                       for each in sides or self.sides for link in self.links(each, disks))
        self.wait(are_good, "all are UpToDate")
        return disks

    def in_sync(self, *sides: Side) -> None:
        """Nothing may be written meanwhile."""
        disks = self.good(*sides)
        self.wait(lambda: not any(link["out-of-sync"] for each in disks if each in self.ours
                                  for link in self.links(each, disks)), "nothing is marked")
        self.good(*sides)
        sums = [each.checksum()[:8] for each in disks]
        expect(len(set(sums)) == 1, f"the disks differ: {sums}")
        for each in disks:
            found = re.findall(COMPLAINT, self.log(each))
            expect(not found, "\n".join(found))

    def received_kib(self, side: Side) -> int:
        return sum(link["received"] for link in self.links(side, self.sides))

    def log(self, side: Side) -> str:
        return side.try_run(f"cat {LOG}" if side in self.ours else "dmesg")[1]

    def explain(self, failure: Failed) -> Failed:
        return Failed("\n".join([str(failure)] + [
            f"== {each.node.name}\n{each.try_run('drbdsetup status')[1]}" + "\n".join(self.log(each).splitlines()[-150:])
            for each in self.sides if each in self.running]))
