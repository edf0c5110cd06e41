"""Three disks go from the in-kernel DRBD 9 to Lockstep and back.

    mesh_after_9.py STAGE LAB-DIRECTORY MODULES     prints TAP; MODULES as for kernel_9.py
"""

import re
import sys

from harness.checks import Failed, expect, until
from harness.nodes import Cluster
from harness.runner import main, run_scenarios

from guest import Guest, Lab
from pair_with_9 import COMPLAINT, DISK, SIZE, Side, boot_with_modules


class Hosts:
    """Three that run the same."""

    def __init__(self, sides):
        self.sides = sides

    def configure(self):
        hosts = "".join(f"on {each.node.name} {{ node-id {at}; address {each.node.address}:7789; "
                        f"volume 0 {{ device minor 0; disk {each.disks[0]}; meta-disk internal; }} }}\n"
                        for at, each in enumerate(self.sides))
        for each in self.sides:
            each.node.write("/etc/drbd.conf", f"""global {{ usage-count no; cmd-timeout-short 60; }}
resource r0 {{
    options {{ auto-promote no; quorum majority; }}
    net {{ connect-int 1; ping-timeout 30; socket-check-timeout 2; }}
    disk {{ c-fill-target 1M; size {SIZE // 512}s; }}
    {hosts}
    connection-mesh {{ hosts {' '.join(side.node.name for side in self.sides)}; }}
}}
""")

    def adm(self, *commands):
        for each in self.sides:
            each.adm(*commands)

    def links(self):
        return [link["peer_devices"][0] for each in self.sides for link in each.status()["connections"]]

    def all_have(self, checksum):
        """KiB that were sent since they came up."""
        try:
            until(lambda: {(each["replication-state"], each["peer-disk-state"]) for each in self.links()} ==
                  {("Established", "UpToDate")}, "all are in sync", 60)
        except Failed as late:
            raise Failed("\n".join(each.run("drbdsetup status") for each in self.sides)) from late
        expect({each.checksum() for each in self.sides} == {checksum}, "a disk has other data")
        return sum(each["received"] for each in self.links())

    def hand_over(self, to):
        """KiB that it takes until all disks are as the first."""
        self.sides[0].adm("secondary")
        wanted = self.sides[0].checksum()
        self.adm("down")
        for old, new in zip(self.sides, to.sides):
            with open(old.image, "rb") as source, open(new.image, "r+b") as target:
                for offset in (0, DISK - SIZE):
                    source.seek(offset)
                    target.seek(offset)
                    target.write(source.read(SIZE))
        to.adm("up")
        return to.all_have(wanted)


def begin(theirs, ours, first):
    for each in (*theirs.sides, *ours.sides):
        each.try_run("drbdsetup down r0")
    theirs.configure()
    ours.configure()
    first.adm("--max-peers=3 --force create-md", "up")
    first.adm("wait-connect")
    first.sides[0].adm("primary --force")
    first.sides[0].write(1)
    first.all_have(first.sides[0].checksum())


def no_complaints(theirs):
    found = [line for each in theirs.sides for line in re.findall(COMPLAINT, each.run("dmesg"))]
    expect(not found, "\n".join(found))


def disks_in_sync_go_there_and_back_without_a_resync(theirs, ours):
    for first, second in (theirs, ours), (ours, theirs):
        begin(theirs, ours, first)
        for old, new in (first, second), (second, first), (first, second):
            sent = old.hand_over(new)
            expect(sent == 0, f"{sent} KiB were resynced")
            new.sides[0].adm("primary")
            new.sides[0].write(2)
    no_complaints(theirs)


def a_disk_that_is_behind_gets_what_it_lacks(theirs, ours):
    begin(theirs, ours, theirs)
    for turn, (old, new) in enumerate([(theirs, ours), (ours, theirs)] * 2):
        old.sides[1 + turn // 2].adm("down")
        old.sides[0].write(3 + turn)
        sent = old.hand_over(new)
        expect(0 < sent < 1024, f"{sent} KiB were resynced in turn {turn}")
        new.sides[0].adm("primary")
    no_complaints(theirs)


def scenarios():
    stage, lab_directory, modules = sys.argv[1:]
    lab = Lab(lab_directory)
    lab.prepare()
    with Cluster("after9", stage) as cluster:
        ours, theirs = Hosts([]), Hosts([])
        try:
            for at, (node, guest) in enumerate(zip(("alpha", "beta", "gamma"), ("karl", "kim", "kurt"))):
                node, guest = cluster.node(node), Guest(lab, cluster, guest, 21 + at, DISK)
                ours.sides.append(Side(node, node.add_disk("sdb1", DISK), ("/dev/sdb1",)))
                theirs.sides.append(Side(guest, guest.image, ("/dev/vda",)))
                node.start()
                boot_with_modules(theirs.sides[-1], modules)
            return 1 if run_scenarios([
                disks_in_sync_go_there_and_back_without_a_resync,
                a_disk_that_is_behind_gets_what_it_lacks,
            ], theirs, ours) else 0
        finally:
            for each in theirs.sides:
                each.node.crash()


if __name__ == "__main__":
    main(scenarios)
