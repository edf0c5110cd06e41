"""The disks of nodes: image files, and the loop devices on them."""

import contextlib
import fcntl
import hashlib
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import TREE
from harness.checks import Failed
from harness.commands import run

LOOP_NODES = 256  # A program with many disks raises this number before it starts its nodes.
LOOP_CTL_REMOVE = 0x4C81
# Disks that DRBD 9 has used; their README says how.
DISKS_OF_DRBD_9 = f"{TREE}/tests/fixtures/metadata9/images.tar.xz"


def attach_loop(path):
    """A loop device keeps a discard limit of 0 from its last user, such as the engine of a node that lost power.
    Current kernels refuse to raise that limit again, so such a device is removed, and another one is taken."""
    for _ in range(LOOP_NODES):
        loop = run("losetup", "--find", "--show", "--direct-io=on", path).stdout.strip()
        queue = Path("/sys/block", os.path.basename(loop), "queue")
        limit, possible = (int((queue / name).read_text()) for name in ("discard_max_bytes", "discard_max_hw_bytes"))
        if limit != 0 or possible == 0:
            return loop
        run("losetup", "--detach", loop)
        with open("/dev/loop-control", "rb") as control, contextlib.suppress(OSError):  # another test has taken it
            fcntl.ioctl(control, LOOP_CTL_REMOVE, int(loop.removeprefix("/dev/loop")))
        create_loop_devices()
    raise Failed(f"no loop device for {path} offers discards")


def data_checksum(path, size):
    """Of the data on a disk of `size` bytes with internal metadata of default size: without that."""
    left = data_bytes(size)
    digest = hashlib.sha256()
    with open(path, "rb") as image:
        while left > 0:
            piece = image.read(min(1 << 20, left))
            digest.update(piece)
            left -= len(piece)
    return digest.hexdigest()


def create_loop_devices():
    """For `mount -o loop` in a node. The kernel offers the lowest free device, which could otherwise be one that an engine
    has just left, and for which the node's /dev has no file."""
    add_loop_devices(range(LOOP_NODES))


def loop_numbers():
    return {int(each.name.removeprefix("loop")) for each in Path("/sys/block").glob("loop*")}


def add_loop_devices(numbers):
    loop_ctl_add = 0x4C80
    with open("/dev/loop-control", "wb") as control:
        for number in numbers:
            with contextlib.suppress(FileExistsError):
                fcntl.ioctl(control, loop_ctl_add, number)


def remove_loop_devices(numbers):
    """Those that are free. Each removal waits for the kernel, so many run at once."""
    with open("/dev/loop-control", "rb") as control, ThreadPoolExecutor(64) as beside:
        def remove(number):
            with contextlib.suppress(OSError):
                fcntl.ioctl(control, LOOP_CTL_REMOVE, number)
        list(beside.map(remove, numbers))


def set_disks(nodes, size):
    for node in nodes:
        path, loop = node.disks["sdb1"]
        os.truncate(path, size)
        run("losetup", "--set-capacity", loop)


def data_bytes(size):
    """The data area of a disk with internal metadata."""
    bitmap = -(-(-(-size // 512 // 32768)) // 8) * 8  # a sector of the bitmap covers 16 MiB
    return size - 4096 - 32768 - bitmap * 512
