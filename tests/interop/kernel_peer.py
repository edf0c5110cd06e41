"""Lockstep on one node, the in-kernel DRBD 8.4 on the other: connected, synced and written in both
directions, through disconnects and role changes, with both disks equal at the end of each.

    kernel_peer.py STAGE LAB-DIRECTORY     prints TAP
"""

import sys

from harness.checks import Failed
from harness.nodes import Cluster
from harness.resources import resource_text
from harness.runner import main, run_scenarios

from guest import Lab
from kernel_pair import KernelPair


class DefaultKernelPair(KernelPair):
    """Both sides keep the default timeouts and resync rate."""

    connect_seconds = 60

    def configure(self):
        text = resource_text("r0", [self.ours, self.theirs])
        self.ours.write("/etc/drbd.conf", text)
        self.theirs.write("/etc/drbd.conf", text.replace("/dev/sdb1", "/dev/vda"))


def our_primary_syncs_the_kernel(pair):
    pair.fresh()
    pair.ours.run("drbdadm", "--", "--overwrite-data-of-peer", "primary", "r0")
    pair.connected()
    pair.write(pair.ours, 3, 4)
    pair.ours.run("drbdadm", "secondary", "r0")
    pair.equal()


def the_kernels_primary_syncs_us(pair):
    pair.fresh()
    pair.theirs.run("drbdadm primary --force r0")
    pair.connected()
    pair.write(pair.theirs, 5, 4)
    pair.theirs.run("drbdadm secondary r0")
    pair.equal()


def roles_are_swapped(pair):
    pair.ours.run("drbdadm", "primary", "r0")
    refused = pair.theirs.try_run("drbdadm primary r0")
    if refused[0] != 11:
        raise Failed(f"the kernel became a second Primary: {refused}")
    pair.write(pair.ours, 1, 1)
    pair.ours.run("drbdadm", "secondary", "r0")
    pair.theirs.run("drbdadm primary r0")
    pair.write(pair.theirs, 2, 1)
    pair.theirs.run("drbdadm secondary r0")
    pair.connected()
    pair.equal()


def what_we_wrote_alone_is_resynced(pair):
    pair.ours.run("drbdadm", "primary", "r0")
    pair.theirs.run("drbdadm disconnect r0")
    pair.write(pair.ours, 10, 2)
    pair.theirs.run("drbdadm connect r0")
    pair.connected()
    pair.ours.run("drbdadm", "secondary", "r0")
    pair.equal()


def what_the_kernel_wrote_alone_is_resynced(pair):
    pair.theirs.run("drbdadm primary r0")
    pair.ours.run("drbdadm", "disconnect", "r0")
    pair.write(pair.theirs, 20, 2)
    pair.ours.run("drbdadm", "connect", "r0")
    pair.connected()
    pair.theirs.run("drbdadm secondary r0")
    pair.equal()


def a_filesystem_made_there_is_read_here(pair):
    pair.theirs.run("drbdadm primary r0 && mkfs.ext3 -q /dev/drbd0 && mount /dev/drbd0 /mnt && "
                    "echo from the kernel > /mnt/file && umount /mnt && drbdadm secondary r0")
    pair.ours.run("drbdadm", "primary", "r0")
    pair.ours.shell("mkdir -p /mnt/r0 && mount -t ext3 /dev/drbd0 /mnt/r0")
    text = pair.ours.run("cat", "/mnt/r0/file")
    pair.ours.shell("echo from here > /mnt/r0/answer; umount /mnt/r0; drbdadm secondary r0")
    if text != "from the kernel\n":
        raise Failed(f"the file says {text!r}")
    pair.theirs.run("drbdadm primary r0 && mount /dev/drbd0 /mnt && grep -q 'from here' /mnt/answer "
                    "&& umount /mnt && drbdadm secondary r0")
    pair.equal()


SCENARIOS = [our_primary_syncs_the_kernel, the_kernels_primary_syncs_us, roles_are_swapped,
             what_we_wrote_alone_is_resynced, what_the_kernel_wrote_alone_is_resynced,
             a_filesystem_made_there_is_read_here]


def scenarios():
    stage, lab_directory = sys.argv[1:3]
    lab = Lab(lab_directory)
    lab.prepare()
    with Cluster("kernel", stage) as cluster:
        pair = DefaultKernelPair(cluster, lab)
        try:
            return 1 if run_scenarios(SCENARIOS, pair, is_story=True) else 0
        finally:
            pair.theirs.crash()


if __name__ == "__main__":
    main(scenarios)
