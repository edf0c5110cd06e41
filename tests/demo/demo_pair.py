"""The replicated device alone, on two nodes, step by step: metadata, first sync, a filesystem, the
death of the Primary, promotion of the survivor, return, resync, swap back."""

import subprocess

from harness.checks import expect, until
from harness.disks import data_checksum
from harness.nodes import Cluster
from harness.resources import resource_text

from demo_steps import answer, say, show, watch_sync

DISK = 192 << 20


def checksum(node, path):
    return node.shell(f"sha256sum {path}").split()[0]


def walk(cluster, steps):
    alpha, beta = cluster.node("alpha"), cluster.node("beta")
    for node in (alpha, beta):
        node.add_disk("sdb1", DISK)

    steps.step("two nodes, each with a disk of its own")
    for node in (alpha, beta):
        node.start()
        node.write("/etc/drbd.conf", resource_text("r0", [alpha, beta],
                                                   disk_options="on-io-error pass_on;",
                                                   net="ping-int 1;"))
    show(alpha, "drbdadm", "dump")

    steps.step("create-md on both, and up")
    for node in (alpha, beta):
        show(node, "drbdadm", "create-md", "r0")
        node.run("drbdadm", "up", "r0")
    for node in (alpha, beta):
        node.wait_for("Connected", "Inconsistent/Inconsistent")
    show(alpha, "drbdsetup", "proc")
    steps.proof("the pair is connected, both disks Inconsistent")

    steps.step("alpha's disk is declared good: the first full sync")
    alpha.run("drbdadm", "--", "--overwrite-data-of-peer", "primary", "r0")
    watch_sync(alpha)
    beta.wait_for("Connected", "UpToDate/UpToDate")
    steps.proof("the first sync made both UpToDate")

    steps.step("a filesystem on /dev/drbd0")
    alpha.run("mkfs.ext3", "-q", "/dev/drbd0")
    alpha.shell("mkdir -p /media/drbd0 && mount -t ext3 /dev/drbd0 /media/drbd0")
    alpha.shell("dd if=/dev/urandom of=/media/drbd0/before bs=64k count=256 conv=fsync status=none")
    before = checksum(alpha, "/media/drbd0/before")
    refused = beta.try_run("drbdadm", "primary", "r0")
    expect(refused.returncode == 11, f"beta became Primary beside alpha: {refused.stdout}")
    steps.proof("16 MiB written; a second Primary is refused (exit 11)")

    steps.step("alpha's plug is pulled while it writes")
    writer = alpha.command("bash", "-c",
                           "i=0; while :; do echo $i > /media/drbd0/count.$((i % 50)); "
                           "sync -d /media/drbd0/count.$((i % 50)); echo $i; i=$((i + 1)); done")
    process = subprocess.Popen(writer, stdout=subprocess.PIPE, text=True)
    acknowledged = -1
    while acknowledged < 200:
        acknowledged = int(process.stdout.readline())
    alpha.power_off()
    for line in process.stdout:
        if line.strip().isdigit():
            acknowledged = int(line)
    process.stdout.close()
    process.wait()
    say(f"the last write that alpha acknowledged is number {acknowledged}")

    steps.step("beta notices, and is promoted")
    until(lambda: beta.state()[0] == "WFConnection", "beta to notice", 30)
    beta.run("drbdadm", "primary", "r0")
    beta.shell("mkdir -p /media/drbd0 && mount -t ext3 /dev/drbd0 /media/drbd0")
    expect(checksum(beta, "/media/drbd0/before") == before, "the file is not what was written")
    last = int(beta.shell(f"cat /media/drbd0/count.{acknowledged % 50}"))
    expect(last >= acknowledged, f"write {acknowledged} was acknowledged, {last} is there")
    steps.proof("every acknowledged write is on the survivor")
    beta.shell("dd if=/dev/urandom of=/media/drbd0/after bs=64k count=64 conv=fsync status=none")
    after = checksum(beta, "/media/drbd0/after")

    steps.step("alpha comes back and is resynced")
    alpha.start()
    alpha.write("/etc/drbd.conf", resource_text("r0", [alpha, beta],
                                                disk_options="on-io-error pass_on;",
                                                net="ping-int 1;"))
    alpha.run("drbdadm", "up", "r0")
    watch_sync(beta)
    alpha.wait_for("Connected", "UpToDate/UpToDate")
    show(beta, "drbdsetup", "proc")
    steps.proof("what changed was copied, and both are UpToDate")

    steps.step("the roles are swapped back")
    busy = beta.try_run("drbdadm", "secondary", "r0")
    expect(busy.returncode == 11 and "(-12)" in busy.stdout,
           f"demotion of a mounted device: exit {busy.returncode}\n{busy.stdout}")
    steps.proof("a mounted device refuses demotion (-12)")
    beta.run("umount", "/media/drbd0")
    beta.run("drbdadm", "secondary", "r0")
    alpha.run("drbdadm", "primary", "r0")
    alpha.shell("mkdir -p /media/drbd0 && mount -t ext3 /dev/drbd0 /media/drbd0")
    expect(checksum(alpha, "/media/drbd0/before") == before, "'before' differs on alpha")
    expect(checksum(alpha, "/media/drbd0/after") == after, "'after' differs on alpha")
    alpha.run("umount", "/media/drbd0")
    steps.proof("alpha reads what beta wrote while it was away")

    steps.step("both replicas, byte for byte")
    alpha.run("drbdadm", "secondary", "r0")
    for node in (alpha, beta):
        node.run("drbdadm", "down", "r0")
    sums = [data_checksum(node.disks["sdb1"][0], DISK) for node in (alpha, beta)]
    expect(sums[0] == sums[1], "the data areas of the two disks differ")
    steps.proof("the two disks hold the same data")


class PairStory:
    hints = ("Both are Secondary. Try there: drbdadm primary r0, mount /dev/drbd0 /media/drbd0,\n"
             "drbdsetup proc, drbdadm status, drbdsetup events2.")

    def __init__(self, name, stage):
        self.cluster = Cluster(name, stage)

    def __enter__(self):
        self.cluster.__enter__()
        return self

    def __exit__(self, *how):
        self.cluster.__exit__(*how)

    def tell(self, steps):
        walk(self.cluster, steps)

    def tell_what_is_known(self):
        """For whoever looks for the cause of a failure."""
        for node in filter(lambda each: each.is_up, self.cluster.nodes):
            say(f"{node.name}# drbdsetup status --verbose")
            answer(node.try_run("drbdsetup", "status", "--verbose").stdout)

    def leave(self):
        for node in self.cluster.nodes:
            node.run("drbdadm", "up", "r0")
        for node in self.cluster.nodes:
            node.wait_for("Connected", "UpToDate/UpToDate")

    def stay(self):
        """They need nobody."""
