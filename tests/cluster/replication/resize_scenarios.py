"""Disks that grow under a pair or a mesh: online, and while it was down.

    resize_scenarios.py STAGE     prints TAP
"""

import contextlib
import socket
import subprocess
import sys

from harness.checks import SLOWNESS, ended, expect, until
from harness.commands import run
from harness.disks import set_disks
from harness.nodes import Cluster
from harness.pair import Pair, run_pair
from harness.resources import Resource, resource_text
from harness.runner import after, main

MIB = 1 << 20
OLD, NEW = 32 * MIB, 64 * MIB
KNOWN = "/var/lib/drbd/drbd-minor-0.lkbd"
NETLINK_KOBJECT_UEVENT = 15


class GrowingPair(Pair):
    def add_disks(self):
        self.faults = self.beta.add_faulty_disk("sdc1", MIB)
        for node in self.nodes:
            node.add_disk("sdb1", OLD)

    def set_disks(self, size):
        set_disks(self.nodes, size)

    def fresh(self, meta_of_beta="internal"):
        for node in self.nodes:
            node.try_run("umount", "/mnt/r0")
            node.try_run("drbdadm", "down", "r0")
        self.set_disks(OLD)
        for node, meta in zip(self.nodes, ("internal", meta_of_beta)):
            node.write("/etc/drbd.conf", resource_text("r0", self.nodes, net="verify-alg crc32c;", meta=meta))
            node.run("drbdadm", "--", "--force", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        self.alpha.wait_for("Connected")
        self.alpha.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", "r0")
        self.in_sync()
        self.alpha.run("drbdadm", "primary", "r0")

    def size(self):
        return int(self.alpha.run("blockdev", "--getsize64", "/dev/drbd0"))

    def equal(self, bytes_compared):
        self.alpha.run("drbdadm", "secondary", "r0")
        run("cmp", "-n", bytes_compared, *(node.disks["sdb1"][0] for node in self.nodes))
        self.alpha.run("drbdadm", "primary", "r0")


def data_bytes(size):
    return size - 4096 - 32768 - 4096


def a_device_grows_under_a_mounted_filesystem(pair):
    pair.fresh()
    pair.alpha.shell("mkfs.ext4 -q /dev/drbd0 && mkdir -p /mnt/r0 && mount /dev/drbd0 /mnt/r0 && "
                     "dd if=/dev/urandom of=/mnt/r0/file bs=1M count=8 conv=fsync status=none")
    before = pair.alpha.run("sha256sum", "/mnt/r0/file")
    pair.set_disks(NEW)
    pair.alpha.run("drbdadm", "resize", "r0")
    pair.in_sync()
    expect(pair.size() == data_bytes(NEW), f"the device has {pair.size()} bytes")
    # Behind the file system, whose own growth is its own business. Some kernels let nobody else write
    # to a device that is mounted.
    pair.alpha.shell("umount /mnt/r0 && dd if=/dev/urandom of=/dev/drbd0 bs=1M seek=40 count=20 "
                     "oflag=direct conv=notrunc status=none && e2fsck -fn /dev/drbd0 && "
                     "mount /dev/drbd0 /mnt/r0")
    expect(pair.alpha.run("sha256sum", "/mnt/r0/file") == before, "the file has changed")
    pair.alpha.run("umount", "/mnt/r0")
    pair.equal(data_bytes(NEW))
    known = pair.alpha.run("cat", KNOWN).split()
    expect(known[:2] == [str(NEW), "/dev/sdb1"], f"the last known size is {known}")


@after(a_device_grows_under_a_mounted_filesystem)
def a_crashed_node_attaches_after_an_online_resize(pair):
    beta = pair.nodes[1]
    beta.power_off()
    beta.start()
    beta.write("/etc/drbd.conf", resource_text("r0", pair.nodes, net="verify-alg crc32c;"))
    beta.run("drbdadm", "up", "r0")
    pair.in_sync()
    expect(pair.size() == data_bytes(NEW), f"the device has {pair.size()} bytes")


def grows_online_and_then_offline(nodes, in_sync):
    """Only the first node gets the command."""
    size = int(nodes[0].run("blockdev", "--getsize64", "/dev/sdb1"))
    set_disks(nodes, 2 * size)
    nodes[0].run("drbdadm", "resize", "r0")
    in_sync()
    for node in nodes:
        until(lambda its=node: its.run("cat", KNOWN).split()[0] == str(2 * size), f"{node.name} records the move")
    set_disks(nodes, 3 * size)
    for node in nodes[1:]:
        node.shell("drbdsetup check-resize 0 && drbdadm down r0 && drbdadm up r0")
        in_sync()


def each_node_finds_its_metadata_after_a_second_growth(pair):
    pair.fresh()
    grows_online_and_then_offline(pair.nodes, pair.in_sync)


def each_node_of_a_mesh_finds_its_metadata_after_a_second_growth(_):
    with Cluster("resize3", sys.argv[1]) as cluster:
        mesh = Resource.started(cluster)
        mesh.fresh()
        grows_online_and_then_offline(mesh.nodes, mesh.in_sync)


def a_disk_that_grew_while_it_was_down_is_found(pair):
    pair.fresh()
    pair.alpha.shell("dd if=/dev/urandom of=/dev/drbd0 bs=1M count=8 oflag=direct status=none")
    for node in pair.nodes:
        node.run("drbdadm", "down", "r0")
    pair.set_disks(NEW)
    for node in pair.nodes:
        done = node.try_run("drbdadm", "check-resize", "r0")
        ended(done, 0, "successfully moved")
        again = node.try_run("drbdadm", "check-resize", "r0")
        expect((again.returncode, again.stdout) == (0, ""), f"not silent: {again.stdout}")
        node.run("drbdadm", "up", "r0")
    pair.in_sync()
    pair.alpha.run("drbdadm", "primary", "r0")
    pair.alpha.run("drbdadm", "resize", "r0")
    pair.in_sync()
    expect(pair.size() == data_bytes(NEW), f"the device has {pair.size()} bytes")
    pair.equal(data_bytes(NEW))


def udev_probes_each_disk_again_after_the_metadata_have_moved(pair):
    pair.fresh()
    pair.set_disks(NEW)
    awaited = {node.disks["sdb1"][1].removeprefix("/dev/") for node in pair.nodes}
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, NETLINK_KOBJECT_UEVENT) as events:
        events.bind((0, 1))
        pair.alpha.run("drbdadm", "resize", "r0")

        def all_have_changed():
            with contextlib.suppress(BlockingIOError):
                while event := events.recv(8192).split(b"\0")[0].decode():
                    if event.startswith("change@"):
                        awaited.discard(event.rpartition("/")[2])
            return not awaited
        until(all_have_changed, lambda: f"a change event for {awaited}")
    pair.in_sync()


def attach_remembers_how_large_the_disk_is(pair):
    pair.fresh()
    pair.alpha.run("drbdadm", "secondary", "r0")
    pair.alpha.run("drbdadm", "detach", "r0")
    pair.alpha.run("rm", "-f", KNOWN)
    pair.alpha.run("drbdmeta", "--force", "0", "v08", "/dev/sdb1", "internal", "apply-al")
    pair.alpha.run("rm", "-f", KNOWN)
    pair.alpha.run("drbdsetup", "attach", "0", "/dev/sdb1", "/dev/sdb1", "internal")
    known = pair.alpha.run("cat", KNOWN).split()
    expect(known[:2] == [str(OLD), "/dev/sdb1"], f"the last known size is {known}")
    pair.in_sync()


def a_smaller_size_is_taken_when_asked_for(pair):
    pair.fresh()
    pair.alpha.run("drbdadm", "--", "--size=16M", "resize", "r0")
    pair.in_sync()
    expect(pair.size() == 16 * MIB, f"the device has {pair.size()} bytes")
    refused = pair.alpha.try_run("dd", "if=/dev/zero", "of=/dev/drbd0", "bs=1M", "seek=16", "count=1",
                                 "oflag=direct")
    expect(refused.returncode != 0, "written past the end")
    ended(pair.nodes[1].try_run("drbdadm", "secondary", "r0"), 0)
    pair.alpha.run("drbdadm", "secondary", "r0")
    ended(pair.alpha.try_run("drbdadm", "resize", "r0"), 10, "(131)", "Need one Primary")


def the_command_ends_when_a_slow_peer_has_agreed(pair):
    """Whoever grows a file system next finds the room for it."""
    alpha, beta = pair.nodes
    pair.fresh(meta_of_beta="/dev/sdc1")
    pair.set_disks(NEW)
    beta.hang(pair.faults, True)
    with subprocess.Popen(alpha.command("sh", "-c", "drbdadm resize r0 2>&1 && blockdev --getsize64 /dev/drbd0"),
                          stdout=subprocess.PIPE, text=True) as typed:
        with contextlib.suppress(subprocess.TimeoutExpired):
            typed.wait(6)  # longer than cmd-timeout-short
        beta.hang(pair.faults, False)
        said = typed.communicate(timeout=30 * SLOWNESS)[0]
    # A resize that waits for the peer may say so first.
    rest = [line for line in said.splitlines(keepends=True) if ": accepted, pending because " not in line]
    expect(rest == [f"{data_bytes(NEW)}\n"], f"after the resize: {said}")
    pair.in_sync()


def a_peer_that_does_not_answer_is_named_and_the_device_grows_later(pair):
    alpha, beta = pair.nodes
    pair.fresh(meta_of_beta="/dev/sdc1")
    pair.set_disks(NEW)
    beta.hang(pair.faults, True)
    try:
        ended(alpha.try_run("drbdadm", "resize", "r0"), 20, "The peer has not reported")
    finally:
        beta.hang(pair.faults, False)
    until(lambda: pair.size() == data_bytes(NEW), "the device grows")
    pair.in_sync()


SCENARIOS = [a_device_grows_under_a_mounted_filesystem,
             a_crashed_node_attaches_after_an_online_resize, each_node_finds_its_metadata_after_a_second_growth,
             each_node_of_a_mesh_finds_its_metadata_after_a_second_growth,
             a_disk_that_grew_while_it_was_down_is_found, attach_remembers_how_large_the_disk_is,
             udev_probes_each_disk_again_after_the_metadata_have_moved,
             a_smaller_size_is_taken_when_asked_for, the_command_ends_when_a_slow_peer_has_agreed,
             a_peer_that_does_not_answer_is_named_and_the_device_grows_later]


if __name__ == "__main__":
    main(lambda: run_pair("resize", SCENARIOS, GrowingPair))
