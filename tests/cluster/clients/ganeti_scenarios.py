"""The life of an instance's disk, driven by the DRBD code of Debian's Ganeti package. No daemon of Ganeti runs.

    ganeti_scenarios.py STAGE     prints TAP
"""

import pathlib
import sys

from harness.checks import ended, same, until
from harness.commands import run
from harness.nodes import Cluster
from harness.pages import blocks
from harness.runner import main, run_scenarios

# Plain devices stand in for logical volumes, because the nodes have no device mapper.
PRELUDE = """
import glob, sys
sys.path += glob.glob("/usr/share/ganeti/[0-9]*")
from ganeti import constants, serializer
from ganeti.storage.drbd import DRBD8, DRBD8Dev

class Volume:
    def __init__(self, path):
        self.dev_path = path
    Assemble = Attach = Open = Grow = PauseResumeSync = lambda *_, **__: True
    SetSyncParams = lambda *_: []

volumes = [Volume("/dev/sdb1"), Volume("/dev/sdc1")]
name = ("alpha", "beta", 11000, 0, 0, serializer.Private("test"))
options = constants.DISK_LD_DEFAULTS["drbd"]
ends = {"local-ip": sys.argv[1], "remote-ip": sys.argv[2], "local-minor": 0, "remote-minor": 0}
size = int(sys.argv[3])
disk = DRBD8Dev(name, volumes, size, options, ends)
"""
CREATE = "DRBD8Dev.Create(name, volumes, size, None, options, False, ends).Assemble()"
CHECKSUM = "set -o pipefail; dd if=/dev/drbd0 bs=1M count=16 iflag=direct status=none | cksum"


class Instance:
    def __init__(self, cluster):
        self.alpha, self.beta = self.both = cluster.nodes
        self.size_mib = 32
        self.written = None

    def command(self, node, code):
        peer = self.beta if node is self.alpha else self.alpha
        return "python3", "-c", PRELUDE + code, node.address, peer.address, str(self.size_mib)

    def call(self, node, code):
        return node.run(*self.command(node, code)).strip()

    def on_both(self, code):
        for node in self.both:
            self.call(node, code)

    def in_sync(self):
        question = "it = disk.GetProcStatus(); print(it.cstatus, it.ldisk, it.rdisk, disk.GetSyncStatus().is_degraded)"
        until(lambda: {self.call(node, question) for node in self.both} == {"Connected UpToDate UpToDate False"},
              "Ganeti finds both disks in sync", 60)

    def reconnect(self, two_primaries):
        self.on_both("disk.DisconnectNet()")
        self.on_both(f"disk.AttachNet({two_primaries})")
        self.in_sync()

    def write(self, node):
        node.shell("dd if=/dev/urandom of=/dev/drbd0 bs=1M count=16 oflag=direct")
        self.written = node.shell(CHECKSUM)


def the_hook_of_the_manual_replaces_the_module(it):
    for node in it.both:
        ended(node.try_run(*it.command(node, "")), 1, "/proc/drbd cannot be opened")
        node.shell(blocks("doc/clients.md", "Ganeti", "sh")[0])
        same(it.call(node, "print(DRBD8.GetUsermodeHelper(), DRBD8.GetUsedDevs())"), "/bin/true []")


def a_disk_is_created_and_synced(it):
    it.on_both(CREATE)
    it.call(it.alpha, "disk.Open(force=True)")
    it.write(it.alpha)
    it.in_sync()


def an_instance_migrates_with_two_primaries(it):
    it.reconnect(True)
    it.call(it.beta, "disk.Open()")
    it.write(it.alpha)
    same(it.beta.shell(CHECKSUM), it.written)
    it.call(it.alpha, "disk.Close()")
    it.reconnect(False)


def a_disk_grows(it):
    it.call(it.beta, "disk.Grow(16, False, False, False)")
    it.size_mib += 16
    it.in_sync()
    same(it.call(it.beta, "print(disk.GetActualSize() >> 20)"), "48")


def the_disks_of_both_nodes_are_replaced(it):
    for node in it.both:
        it.call(node, "disk.RemoveChildren([each.dev_path for each in volumes])")
        node.shell("dd if=/dev/zero of=/dev/sdb1 bs=1M count=16 oflag=direct")
        it.call(node, "disk.AddChildren(volumes)")
        it.in_sync()
    same(it.beta.shell(CHECKSUM), it.written)


def an_instance_fails_over_and_the_dead_node_returns(it):
    it.beta.power_off()
    it.call(it.alpha, "disk.Shutdown(); disk.Assemble(); disk.Open()")
    same(it.alpha.shell(CHECKSUM), it.written)
    it.beta.start()
    it.call(it.beta, "disk.Assemble()")
    it.in_sync()


def a_disk_is_removed(it):
    for node in it.both:
        same(it.call(node, "disk.Remove(); print(DRBD8.GetUsedDevs())"), "[]")


def program():
    with Cluster("ganeti", sys.argv[1]) as cluster:
        # An installation would start an SSH server.
        name = run("apt-cache", "search", "--names-only", "^ganeti-[0-9.]+$").stdout.split()[0]
        run("apt-get", "download", "-q", name, cwd=cluster.directory)
        package, = pathlib.Path(cluster.directory).glob("ganeti*.deb")
        for node in map(cluster.node, ("alpha", "beta")):
            node.add_disk("sdb1", 64 << 20)
            node.add_disk("sdc1", 128 << 20)
            node.start()
            run("sh", "-c", 'dpkg-deb --fsys-tarfile "$0" | "$@"', package, *node.command("tar", "-xC", "/", "./usr/share/ganeti"))
        return 1 if run_scenarios([
            the_hook_of_the_manual_replaces_the_module, a_disk_is_created_and_synced, an_instance_migrates_with_two_primaries,
            a_disk_grows, the_disks_of_both_nodes_are_replaced, an_instance_fails_over_and_the_dead_node_returns,
            a_disk_is_removed], Instance(cluster), is_story=True) else 0


if __name__ == "__main__":
    main(program)
