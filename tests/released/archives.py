"""The archives of tests/fixtures/released, and the data on their devices."""

from pathlib import Path

from harness import TREE
from harness.commands import run

FIXTURES = Path(TREE, "tests/fixtures/released")
KEPT = ("*/*.img", "*/up/var/lib/lockstepd", "*/up/var/lib/drbd", "*/up/etc/lockstep.conf")


def write(node, word, at_mib):
    node.shell(f"yes {word} | dd of=/dev/drbd0 bs=64k count=1 seek={at_mib * 16} iflag=fullblock oflag=direct "
               "conv=fsync status=none")


def holds(node, word, at_mib):
    node.shell(f"dd if=/dev/drbd0 bs=64k count=1 skip={at_mib * 16} iflag=direct status=none | "
               f"cmp - <(yes {word} | head -c 64k)")


def save(it, archive, *more):
    for node in it.cluster.nodes:
        node.power_off()
    top = Path(it.cluster.directory)
    files = [each.relative_to(top) for pattern in (*KEPT, *more) for each in sorted(top.glob(pattern))]
    run("tar", "-C", top, "--sparse", "-cJf", archive, *files)


def unpack(it, release, name):
    run("tar", "-C", it.cluster.directory, "--overwrite", "-xf", FIXTURES / release / f"{name}.tar.xz")


def load(it, release, name):
    unpack(it, release, name)
    it.cluster.start()
