"""A split brain is described by host name, and its repair keeps the discarded side readable.

    divergence_scenarios.py STAGE     prints TAP
"""

import calendar
import re
import sys
import time

from harness.checks import ended, expect, same, until
from harness.disks import set_disks
from harness.nodes import Cluster
from harness.pages import blocks
from harness.resources import Resource, disk_checksum
from harness.runner import main, run_scenarios

from topologies import configure_pair, fresh_mesh, fresh_pair, pair_is_in_sync

UNDO = "/var/lib/drbd/undo-r0-0"


def use_options(mesh, options=""):
    mesh.cluster.environment = [f"LOCKSTEP_ENGINE_OPTIONS=--log=/tmp/log {options}"]
    for node in mesh.nodes:
        node.shell(f"umount -q /mnt /tmp/image; rm -f /tmp/log {UNDO}")


def logs(node, words):
    until(lambda: words in node.run("cat", "/tmp/log"), f"{node.name} logs '{words}'")


def split(winners, loser, write):
    """The first winner is and stays Primary."""
    loser.shell("drbdadm disconnect r0 && drbdadm primary --force r0")
    write()
    for node in winners:
        node.run("drbdadm", "adjust", "r0")
    loser.shell("drbdadm down r0 && drbdadm up r0")
    for node in *winners, loser:
        until(lambda: node.try_run("lockstep", "divergence", "r0").returncode == 2, f"{node.name} sees the split brain")


def repair_as_printed(mesh):
    report = mesh.alpha.try_run("lockstep", "divergence", "r0").stdout
    for name, command in re.findall(r"^  on (\w+): (.*)", report.split("To keep")[1], re.M):
        getattr(mesh, name).shell(command)


def image_sum(node, *options, mib=63, skip=0):
    node.run("lockstep", "divergence", "r0", "--image", "/tmp/image", *options)
    return node.shell(f"set -eo pipefail; dd if=/tmp/image bs=1M count={mib} skip={skip} status=none | cksum; "
                      "umount /tmp/image")


def describe_and_repair(mesh, winners, loser, in_sync):
    ended(loser.try_run("lockstep", "divergence", "r0"), 0, "no split brain")
    ended(loser.try_run("lockstep", "divergence", "r0", "--mount", "/mnt"), 1, UNDO, "after the repair")
    began = int(time.time())
    split(winners, loser, lambda: (Resource.write(mesh.alpha, 2, 9), Resource.write(loser, 3, 10)))
    for node in mesh.alpha, loser:
        done = node.try_run("lockstep", "divergence", "r0")
        ended(done, 2, f"alpha has changed 2048 KiB without {loser.name} since 2",
              f"{loser.name} has changed 3072 KiB without alpha since 2")
        for text in re.findall(r"since (\S+ \S+)", node.shell("TZ=UTC lockstep divergence r0; true")):
            expect(began - 1 <= calendar.timegm(time.strptime(text, "%Y-%m-%d %H:%M:%S")) <= time.time(), done.stdout)
    discarded = disk_checksum(loser)
    writer = mesh.writer(mesh.alpha)
    repair_as_printed(mesh)
    in_sync()
    Resource.write(mesh.alpha, 4, 30)
    mesh.alpha.run("blkdiscard", "--zeroout", "--offset", "9M", "--length", "8M", "/dev/drbd0")
    same(image_sum(loser), discarded)
    writer.end()
    same(disk_checksum(loser), disk_checksum(mesh.alpha))
    ended(loser.try_run("lockstep", "divergence", "r0"), 0, UNDO, "--volume 0 --mount")
    same(loser.run("stat", "-c%a", UNDO).strip(), "600")


def a_pair_describes_its_split_brain_and_keeps_the_discarded_side(mesh):
    use_options(mesh)
    alpha, beta = fresh_pair(mesh)
    describe_and_repair(mesh, [alpha], beta, lambda: pair_is_in_sync(mesh))


def a_mesh_describes_its_split_brain_and_keeps_the_discarded_side(mesh):
    use_options(mesh)
    fresh_mesh(mesh, options="quorum off;")
    describe_and_repair(mesh, mesh.nodes[:2], mesh.gamma, mesh.in_sync)


def the_manual_recovers_a_file_that_is_only_in_the_discarded_journal(mesh):
    use_options(mesh)
    alpha, beta = fresh_pair(mesh)
    alpha.run("mkfs.ext4", "-q", "/dev/drbd0")

    def write():
        for node in alpha, beta:
            node.shell("mount /dev/drbd0 /mnt && hostname >/mnt/$(hostname) && sync /mnt/$(hostname)")
        alpha.run("umount", "/mnt")
        beta.power_off()
        beta.start()
    split([alpha], beta, write)
    repair_as_printed(mesh)
    pair_is_in_sync(mesh)
    show, finish = blocks("doc/troubleshooting.md", "Recover discarded data", "sh")
    beta.shell(show)
    same(beta.shell("ls /mnt; cat /mnt/beta").split(), ["beta", "lost+found", "beta"])
    ended(beta.try_run("touch", "/mnt/new"), 1, "Read-only")
    beta.shell(finish)
    until(lambda: beta.try_run("pgrep", "-r", "S,R,D", "lockstep-diver").returncode == 1, "the image server ends")
    Resource.write(alpha)
    logs(beta, "the file was removed")
    same(disk_checksum(beta), disk_checksum(alpha))


def repaired_pair(mesh, options, winner_mib, loser_mib):
    """Returns the checksum of what only beta wrote."""
    use_options(mesh, options)
    alpha, beta = fresh_pair(mesh)
    split([alpha], beta, lambda: (Resource.write(alpha, winner_mib), Resource.write(beta, loser_mib, 40)))
    written = beta.shell(f"dd if=/dev/sdb1 bs=1M count={loser_mib} skip=40 iflag=direct status=none | cksum")
    repair_as_printed(mesh)
    pair_is_in_sync(mesh)
    same(disk_checksum(beta), disk_checksum(alpha))
    return written


def a_small_undo_file_keeps_the_discarded_writes_first(mesh):
    written = repaired_pair(mesh, "--undo-size=4", 20, 3)
    logs(mesh.beta, "no room for all overwritten blocks")
    ended(mesh.beta.try_run("lockstep", "divergence", "r0", "--image", "/tmp/image"), 1, "incomplete", "--partial")
    same(image_sum(mesh.beta, "--partial", mib=3, skip=40), written)


def the_log_says_when_the_discarded_writes_do_not_fit(mesh):
    repaired_pair(mesh, "--undo-size=1", 1, 3)
    logs(mesh.beta, "discards 3072 KiB, which do not fit")
    expect(int(mesh.beta.run("stat", "-c%s", UNDO)) < 1.01 * (1 << 20), "the file exceeds its limit")


def a_repair_succeeds_without_a_place_for_the_undo_file(mesh):
    repaired_pair(mesh, "--undo-directory=/proc/none", 1, 1)
    logs(mesh.beta, "/proc/none/undo-r0-0: the file cannot be created")


def a_hung_undo_file_ends_the_view_but_not_replication(mesh):
    repaired_pair(mesh, "", 1, 1)
    mesh.beta.run("lockstep", "divergence", "r0", "--image", "/tmp/image")
    server = mesh.beta.shell(f"find /proc/*/fd -lname {UNDO} -perm -200 2>/dev/null | cut -d/ -f3").strip()
    mesh.beta.run("kill", "-STOP", server)
    try:
        Resource.write(mesh.alpha, 1, 20)
        logs(mesh.beta, "a write has waited 5 s")
        same(disk_checksum(mesh.beta), disk_checksum(mesh.alpha))
        ended(mesh.beta.try_run("dd", "if=/tmp/image", "of=/dev/null", "bs=1M", "skip=20"), 1, "Input/output error")
        mesh.beta.shell("drbdadm detach r0 && drbdadm attach r0")
    finally:
        mesh.beta.shell(f"kill -CONT {server}; umount /tmp/image")


def a_discarded_xfs_is_mounted_beside_the_surviving_one(mesh):
    use_options(mesh)
    set_disks(configure_pair(mesh), 320 << 20)  # XFS needs 300 MiB
    alpha, beta = fresh_pair(mesh)
    alpha.run("mkfs.xfs", "-qf", "/dev/drbd0")
    split([alpha], beta, lambda: [each.shell("mount /dev/drbd0 /mnt && hostname >/mnt/writer && umount /mnt")
                                  for each in (alpha, beta)])
    repair_as_printed(mesh)
    pair_is_in_sync(mesh)
    alpha.run("mount", "/dev/drbd0", "/mnt")
    beta.run("lockstep", "divergence", "r0", "--mount", "/mnt")
    for node in alpha, beta:
        same(node.shell("cat /mnt/writer && umount /mnt").strip(), node.name)


def run_all():
    with Cluster("divergence", sys.argv[1]) as cluster:
        return run_scenarios([
            a_pair_describes_its_split_brain_and_keeps_the_discarded_side,
            a_mesh_describes_its_split_brain_and_keeps_the_discarded_side,
            the_manual_recovers_a_file_that_is_only_in_the_discarded_journal,
            a_small_undo_file_keeps_the_discarded_writes_first,
            the_log_says_when_the_discarded_writes_do_not_fit,
            a_repair_succeeds_without_a_place_for_the_undo_file,
            a_hung_undo_file_ends_the_view_but_not_replication,
            a_discarded_xfs_is_mounted_beside_the_surviving_one,
        ], Resource.started(cluster))


if __name__ == "__main__":
    main(run_all)
