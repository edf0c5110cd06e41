"""Disks with blocks of 4096 bytes beside such with 512, and one that is too small: the service goes on, and
moves.

    block_size_scenarios.py STAGE     prints TAP
"""

import os

from harness.checks import expect, until
from harness.commands import run
from harness.pair import Pair, log_of, run_pair
from harness.runner import main

MIB = 1 << 20
# Notes each line that is on both disks, until it is told to stop or one can't be written.
WRITER = """
rm -f /tmp/stop /tmp/failed
(number=0
 while [ ! -e /tmp/stop ]; do
     number=$((number + 1))
     { echo $number >>/mnt/r0/lines && sync /mnt/r0/lines; } || { touch /tmp/failed; break; }
     echo $number >/tmp/written
     sleep 0.02
 done
 touch /tmp/ended) >/dev/null 2>&1 &
"""


class BlockPair(Pair):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.configure()
        for node in self.nodes:
            node.run("mkdir", "-p", "/mnt/r0")

    def add_disks(self):
        for node in self.nodes:
            node.add_disk("sdb1", 64 * MIB)

    def fresh(self, *blocks):
        for node in self.nodes: # first both: a new disk would meet the other's old one
            node.try_run("umount", "/mnt/r0")
            node.try_run("drbdadm", "down", "r0")
        for node, block in zip(self.nodes, blocks):
            self.new_disk(node, block)
        self.alpha.run("drbdadm", "primary", "--force", "r0")
        self.in_sync()

    @staticmethod
    def new_disk(node, block, size=64 * MIB):
        path, loop = node.disks["sdb1"]
        os.truncate(path, 0)
        os.truncate(path, size)
        run("losetup", "--set-capacity", loop)
        run("losetup", "--sector-size", block, loop)
        node.run("drbdadm", "--", "--force", "create-md", "r0")
        node.run("drbdadm", "up", "r0")

    @staticmethod
    def block_of(node):
        return int(node.run("blockdev", "--getss", "/dev/drbd0"))


def written(node):
    return int(node.run("bash", "-c", "cat /tmp/written 2>/dev/null || echo 0") or 0)


def a_new_disk_with_larger_blocks_takes_part_and_takes_over(pair):
    alpha, beta = pair.alpha, pair.beta
    pair.fresh(512, 512)
    # Blocks of 1 KiB, as file systems below 512 MiB have them by default.
    alpha.shell("mkfs.ext4 -q -b 1024 /dev/drbd0 && mount /dev/drbd0 /mnt/r0")
    alpha.shell(WRITER)
    until(lambda: written(alpha) > 5, "the writer writes")
    beta.run("drbdadm", "down", "r0")
    pair.new_disk(beta, 4096)
    pair.in_sync()
    before = written(alpha)
    until(lambda: written(alpha) > before + 20 or alpha.try_run("ls", "/tmp/failed").returncode == 0,
          "the writer goes on")
    alpha.shell("touch /tmp/stop; until [ -e /tmp/ended ]; do sleep 0.02; done")
    expect(alpha.try_run("ls", "/tmp/failed").returncode != 0, "a write failed")
    lines = alpha.run("sha256sum", "/mnt/r0/lines")
    pair.in_sync()
    alpha.run("umount", "/mnt/r0")
    alpha.run("drbdadm", "down", "r0")
    # And still after a restart, when nobody is there who could tell.
    for again in (False, True):
        if again:
            beta.run("umount", "/mnt/r0")
            beta.run("drbdadm", "down", "r0")
            beta.run("drbdadm", "up", "r0")
        beta.run("drbdadm", "primary", "r0")
        expect(pair.block_of(beta) == 512, f"blocks of {pair.block_of(beta)} bytes")
        beta.shell("e2fsck -fn /dev/drbd0 && mount /dev/drbd0 /mnt/r0 && echo more >>/mnt/r0/more && "
                   "sync /mnt/r0/more")
        expect(beta.run("sha256sum", "/mnt/r0/lines") == lines, "other lines than there were")


def a_new_disk_that_is_too_small_is_refused_and_named(pair):
    """The device in use keeps its size, and every write succeeds."""
    alpha, beta = pair.alpha, pair.beta
    pair.fresh(512, 512)
    alpha.shell("mkfs.ext4 -q /dev/drbd0 && mount /dev/drbd0 /mnt/r0")
    size = alpha.run("blockdev", "--getsize64", "/dev/drbd0")
    alpha.shell(WRITER)
    until(lambda: written(alpha) > 5, "the writer writes")
    beta.run("drbdadm", "down", "r0")
    pair.new_disk(beta, 512, 48 * MIB)
    until(lambda: "The peer's disk size is too small! Give the peer" in log_of(alpha), "alpha says why", 20)
    before = written(alpha)
    until(lambda: written(alpha) > before + 20 or alpha.try_run("ls", "/tmp/failed").returncode == 0,
          "the writer goes on")
    alpha.shell("touch /tmp/stop; until [ -e /tmp/ended ]; do sleep 0.02; done")
    expect(alpha.try_run("ls", "/tmp/failed").returncode != 0, "a write failed")
    expect(alpha.run("blockdev", "--getsize64", "/dev/drbd0") == size, "the device has another size")
    expect(alpha.state("r0")[2].startswith("UpToDate/"), alpha.state("r0"))


def direct_writes_from_any_memory_succeed_on_larger_blocks(pair):
    pair.fresh(4096, 4096)
    expect(pair.block_of(pair.alpha) == 4096, "the disks' blocks are the device's")
    # The kernel cuts such a request where its pages end, and not where a block does.
    pair.alpha.run("python3", "-c", """
import mmap, os
memory = mmap.mmap(-1, 3 << 20)
memory[:] = os.urandom(len(memory))
device = os.open("/dev/drbd0", os.O_RDWR | os.O_DIRECT)
out = memoryview(memory)[512:512 + (1 << 20)]
back = memoryview(memory)[(2 << 20) - 512:(3 << 20) - 512]
assert os.pwritev(device, [out], 1 << 20) == 1 << 20
assert os.preadv(device, [back], 1 << 20) == 1 << 20
assert out == back
""")


SCENARIOS = [a_new_disk_with_larger_blocks_takes_part_and_takes_over,
             a_new_disk_that_is_too_small_is_refused_and_named,
             direct_writes_from_any_memory_succeed_on_larger_blocks]


if __name__ == "__main__":
    main(lambda: run_pair("blocks", SCENARIOS, BlockPair))
