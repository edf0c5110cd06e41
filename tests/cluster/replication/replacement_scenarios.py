"""Replacing disks, restoring metadata and restarting after a verify must not lose data or hide a difference.

    replacement_scenarios.py STAGE     prints TAP
"""

import shutil
import subprocess
import sys
import tempfile

from harness.checks import SLOWNESS, ended, expect, same, until
from harness.disks import set_disks
from harness.nodes import Cluster
from harness.pages import blocks
from harness.resources import Resource, disk_checksum, peer_devices, status
from harness.runner import main, run_scenarios

from topologies import configure_pair, fresh_mesh, fresh_pair, pair_is_in_sync

ORIGINAL_DRBDMETA = shutil.which("drbdmeta", path="/sbin:/usr/sbin")
VERIFY = "verify-alg crc32c;"
BOOKMARK = "/var/lib/drbd/scrub-r0"


def an_empty_disk_with_the_common_first_uuid_becomes_the_target(mesh):
    for version, node_id, peers in ("v08", "", ""), ("v09", "--node-id 0", "3"):
        alpha, beta = configure_pair(mesh)
        meta = f"0 {version} /dev/sdb1 internal"
        provision = (f"blkdiscard --force --zeroout /dev/sdb1 && drbdmeta --force {meta} create-md {peers} && "
                     f"drbdmeta --force {node_id} {meta} set-gi 1111222233334444::::1:1")
        for node in alpha, beta:
            node.shell(f"{provision} && drbdadm up r0")
        pair_is_in_sync(mesh)
        for stop, start in ("down", "up"), ("detach", "attach"):
            alpha.run("drbdadm", "primary", "r0")
            Resource.write(alpha)
            written = Resource.checksum(alpha)
            alpha.run("drbdadm", "secondary", "r0")
            beta.shell(f"drbdadm {stop} r0 && {provision} && drbdadm {start} r0")
            pair_is_in_sync(mesh)
            beta.run("drbdadm", "primary", "r0")
            same(Resource.checksum(beta), written)
            beta.run("drbdadm", "secondary", "r0")


def dump_and_restore(node, version):
    meta = f"drbdmeta --force 0 {version} /dev/sdb1 internal"
    dump = node.shell(f"{meta} apply-al >/dev/null 2>&1 && {meta} dump-md | tee /tmp/dump")
    node.shell(f"{meta} restore-md /tmp/dump")
    with tempfile.NamedTemporaryFile("w") as text, tempfile.NamedTemporaryFile() as disk:
        print(dump, file=text, flush=True)
        disk.truncate(64 << 20)
        ended(subprocess.run([ORIGINAL_DRBDMETA, "--force", "-", version, disk.name, "internal", "restore-md", text.name],
                             text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False), 0, "Successfully")


def the_newer_disk_of_a_pair_stays_the_source_after_dump_and_restore(mesh):
    alpha, beta = fresh_pair(mesh)
    beta.run("drbdadm", "down", "r0")
    Resource.write(alpha)
    written = Resource.checksum(alpha)
    alpha.run("drbdadm", "down", "r0")
    dump_and_restore(alpha, "v08")
    for node in alpha, beta:
        node.run("drbdadm", "up", "r0")
    pair_is_in_sync(mesh)
    beta.run("drbdadm", "primary", "r0")
    same(Resource.checksum(beta), written)


def a_lagging_disk_of_a_mesh_stays_the_target_after_dump_and_restore(mesh):
    fresh_mesh(mesh, net="protocol A;")
    mesh.gamma.link(False)
    mesh.alpha.shell("dd if=/dev/urandom of=/dev/drbd0 bs=4k count=1 oflag=direct conv=fsync")
    written = Resource.checksum(mesh.alpha)
    for node in mesh.nodes:
        node.power_off()
    for node in mesh.nodes:
        node.start()
    # Without its position the disk gets a random rank, and the data would survive by chance.
    position = "tail -c 4056 /dev/sdb1 | od -An -tx1 -N8"
    before = mesh.gamma.shell(position)
    dump_and_restore(mesh.gamma, "v09")
    same(mesh.gamma.shell(position), before)
    mesh.each("drbdadm", "up", "r0")
    mesh.all_equal()
    mesh.gamma.run("drbdadm", "primary", "r0")
    same(Resource.checksum(mesh.gamma), written)


def corrupt(node, block=11000):
    node.shell(f"dd if=/dev/urandom of=/dev/sdb1 bs=4k count=3 seek={block} oflag=direct")


def monitor_says(node, code, *words):
    def says():
        done = node.try_run("/usr/lib/drbd/check_drbd")
        return done.returncode == code and all(each in done.stdout for each in words)
    until(says, f"check_drbd on {node.name} exits with {code} and says {words}")


def a_pair_reports_what_verify_found_until_it_is_repaired(mesh):
    alpha, beta = fresh_pair(mesh, VERIFY)
    corrupt(beta)
    alpha.run("drbdadm", "verify", "r0")
    for node in alpha, beta:
        monitor_says(node, 1, "out of sync", "drbd0_oos=12KB")
        ended(node.try_run("drbdsetup", "events2", "--now"), 0, "differences:yes")
    pair_is_in_sync(mesh)
    beta.run("drbdadm", "invalidate", "--reset-bitmap=no", "r0")
    monitor_says(alpha, 0)
    same(disk_checksum(beta), disk_checksum(alpha))


def a_mesh_reports_what_verify_found_across_restarts_until_it_is_repaired(mesh):
    fresh_mesh(mesh, net=VERIFY)
    mesh.alpha.run("drbdadm", "secondary", "r0")
    mesh.in_sync()
    corrupt(mesh.gamma)
    mesh.gamma.run("drbdadm", "verify", "r0")
    mesh.in_sync()
    for stop in lambda node: node.power_off() or node.start(), lambda node: node.run("drbdadm", "down", "r0"):
        for node in mesh.nodes:
            stop(node)
        mesh.each("drbdadm", "up", "r0")
        mesh.in_sync()
        same([each["out-of-sync"] for each in peer_devices(mesh.gamma).values()], [12, 12])
        monitor_says(mesh.alpha, 1, "between this node and gamma", "drbd0_oos=12KB")
    mesh.gamma.run("drbdadm", "invalidate", "r0")
    until(lambda: status(mesh.gamma)["devices"][0]["disk-state"] == "UpToDate", "the resync")
    mesh.all_equal()
    mesh.gamma.run("drbdadm", "verify", "r0")
    for node in mesh.nodes:
        monitor_says(node, 0)


def suspend_io_waits_for_a_write_in_flight(mesh):
    alpha, beta = fresh_pair(mesh, "ping-timeout 300;")
    beta.link(False)
    with subprocess.Popen(alpha.command("dd", "if=/dev/urandom", "of=/dev/drbd0", "bs=4k", "count=1", "oflag=direct",
                                        "status=none")):
        block = "dd if=/dev/sdb1 bs=4k count=1 iflag=direct status=none | cksum"
        until(lambda: alpha.shell(block) != beta.shell(block), "the write reaches the local disk")
        suspend = subprocess.Popen(alpha.command("drbdadm", "suspend-io", "r0"))
        try:
            until(lambda: status(alpha)["suspended"], "I/O is suspended")
            expect(alpha.shell(block) != beta.shell(block) and suspend.poll() is None, "suspend-io has returned")
            beta.link(True)
            same(suspend.wait(60 * SLOWNESS), 0)
            same(beta.shell(block), alpha.shell(block))
        finally:
            beta.link(True)
            alpha.run("drbdadm", "resume-io", "r0")


def restore_without_invalidate(alpha, restored):
    alpha.run("drbdadm", "suspend-io", "r0")
    restored.shell("dd if=/dev/sdb1 of=/tmp/snapshot bs=1M iflag=direct")
    alpha.run("drbdadm", "resume-io", "r0")
    Resource.write(alpha, 20)
    written = disk_checksum(alpha)
    restored.shell("drbdadm down r0 && dd if=/tmp/snapshot of=/dev/sdb1 bs=1M oflag=direct && drbdadm up r0")
    until(lambda: disk_checksum(restored) == written, "the restored disk has the later writes")


def a_restored_snapshot_gets_a_full_resync(mesh):
    restore_without_invalidate(*fresh_pair(mesh))
    pair_is_in_sync(mesh)
    fresh_mesh(mesh)
    restore_without_invalidate(mesh.alpha, mesh.gamma)
    mesh.all_equal()


def a_scrub_repairs_the_primary_and_a_secondary_under_a_writer(mesh):
    fresh_mesh(mesh)
    writer = mesh.writer(mesh.alpha)
    corrupt(mesh.alpha)
    corrupt(mesh.gamma, 12000)
    ended(mesh.beta.try_run("lockstep", "scrub", "r0"), 1, "another node is Primary")
    ended(mesh.beta.try_run("lockstep", "scrub", "all"), 0, "left to another node")
    ended(mesh.alpha.try_run("lockstep", "scrub", "all"), 0, "12 KiB on this node", "12 KiB on gamma", "are equal")
    writer.wait_for_more(20)
    writer.end()
    mesh.alpha.run("drbdadm", "secondary", "r0")
    mesh.all_equal()
    same(["are equal" in each.run("lockstep", "scrub", "all") for each in mesh.nodes], [True, False, False])
    mesh.gamma.run("drbdadm", "down", "r0")
    ended(mesh.alpha.try_run("lockstep", "scrub", "r0"), 1, "not all disks")


def interrupt_scrub(node, has_progressed):
    pid = node.shell("lockstep scrub --rate 2M r0 >/dev/null 2>&1 & echo $!").strip()
    try:
        until(has_progressed, "progress of the scrub")
    finally:
        node.shell(f"kill {pid}")


def an_interrupted_scrub_under_a_diskless_primary_continues_and_reports(mesh):
    fresh_mesh(mesh, clients=[mesh.gamma], net=VERIFY)
    mesh.alpha.run("drbdadm", "verify", "r0")
    mesh.in_sync()
    mesh.alpha.run("drbdadm", "secondary", "r0")
    mesh.gamma.run("drbdadm", "primary", "r0")
    corrupt(mesh.beta, 7)
    interrupt_scrub(mesh.gamma, lambda: mesh.gamma.try_run("test", "-s", BOOKMARK).returncode == 0)
    ended(mesh.gamma.try_run("lockstep", "scrub", "r0"), 2, "continuing at", "12 KiB differ")
    monitor_says(mesh.alpha, 1, "between this node and beta")
    mesh.beta.run("drbdadm", "invalidate", "--reset-bitmap=no", "r0")
    monitor_says(mesh.alpha, 0)
    mesh.all_equal()


def a_resumed_scrub_skips_no_uncompared_block(mesh):
    fresh_mesh(mesh)
    mesh.gamma.run("drbdadm", "down", "r0")
    corrupt(mesh.gamma, 7)

    def bytes_read():
        return int(mesh.alpha.shell("awk '{print $3}' /sys/dev/block/$(stat -Lc %Hr:%Lr /dev/sdb1)/stat")) * 512
    before = bytes_read()
    interrupt_scrub(mesh.alpha, lambda: bytes_read() > before + (2 << 20))
    mesh.gamma.run("drbdadm", "up", "r0")
    mesh.in_sync()
    ended(mesh.alpha.try_run("lockstep", "scrub", "r0"), 0, "12 KiB on gamma")
    corrupt(mesh.gamma, 7)
    mesh.alpha.write(BOOKMARK, "1 2048 0\n")  # in a volume that has been removed since
    ended(mesh.alpha.try_run("lockstep", "scrub", "r0"), 0, "12 KiB on gamma")


def a_bind_mount_of_a_demoted_device_shows_no_other_resource(mesh):
    alpha, _ = fresh_pair(mesh)
    alpha.shell("touch /tmp/bound; mount --bind /dev/drbd0 /tmp/bound")
    try:
        alpha.run("drbdadm", "down", "r0")
        # The nodes share a kernel, so beta's device is another user of its loop numbers.
        mesh.beta.run("drbdadm", "primary", "r0")
        same(alpha.shell("head -c 4096 /tmp/bound 2>/dev/null | wc -c").strip(), "0")
        expect(alpha.try_run("dd", "if=/dev/zero", "of=/tmp/bound", "count=1").returncode != 0, "a write succeeded")
    finally:
        alpha.run("umount", "/tmp/bound")


def both_nodes_of_a_pair_notice_a_split_brain(mesh):
    nodes = fresh_pair(mesh)
    for node in nodes:
        node.run("drbdadm", "disconnect", "r0")
    for node in nodes:
        node.run("drbdadm", "primary", "r0")
        Resource.write(node)
        node.run("drbdadm", "secondary", "r0")
    for _ in range(10):
        for node in nodes:
            node.run("drbdadm", "connect", "r0")
        for node in nodes:
            node.wait_for("StandAlone", seconds=5)


def follow_the_manual(mesh, nodes, in_sync):
    def types(heading, between):
        """`between` is the step that the page leaves to the reader's storage tools."""
        for number, block in enumerate(blocks("doc/disks.md", heading, "sh")):
            if number:
                between()
            for line in block.splitlines():
                who = line.partition("# ")[2].partition(":")[0]
                for node in nodes if who == "all" else [getattr(mesh, who)]:
                    node.shell(line)
        until(lambda: mesh.beta.run("drbdadm", "dstate", "r0").startswith("UpToDate"), "the resync")
        in_sync()

    def first_mib(node):
        return node.shell("dd if=/dev/sdb1 bs=1M count=1 iflag=direct status=none | sha256sum").split()[0]

    restore = "dd if=/tmp/snapshot of=/dev/sdb1 bs=1M oflag=direct"
    Resource.write(mesh.alpha)
    old = Resource.checksum(mesh.alpha)
    types("Replace a disk", lambda: mesh.beta.run("blkdiscard", "--force", "--zeroout", "/dev/sdb1"))
    same(first_mib(mesh.beta), old)
    types("Take a snapshot", lambda: [each.shell("dd if=/dev/sdb1 of=/tmp/snapshot bs=1M iflag=direct") for each in nodes])
    Resource.write(mesh.alpha)
    new = Resource.checksum(mesh.alpha)
    types("Restore a snapshot on one node", lambda: mesh.beta.shell(restore))
    same({first_mib(each) for each in nodes}, {new})
    types("Roll the whole resource back", lambda: mesh.alpha.shell(restore))
    same({first_mib(each) for each in nodes}, {old})
    types("Verify and repair", lambda: corrupt(mesh.beta) or mesh.alpha.try_run("lockstep", "scrub", "r0"))
    until(lambda: len({disk_checksum(each) for each in nodes}) == 1, "the repair")
    before = int(mesh.alpha.run("blockdev", "--getsize64", "/dev/drbd0"))
    disk_size = int(mesh.alpha.run("blockdev", "--getsize64", "/dev/sdb1"))
    set_disks(nodes, disk_size + (16 << 20))
    types("Grow a volume", None)
    expect(int(mesh.alpha.run("blockdev", "--getsize64", "/dev/drbd0")) > before + (15 << 20), "the device has not grown")


def the_disk_procedures_of_the_manual_work_on_a_pair(mesh):
    follow_the_manual(mesh, fresh_pair(mesh), lambda: pair_is_in_sync(mesh))


def the_disk_procedures_of_the_manual_work_on_a_mesh(mesh):
    fresh_mesh(mesh)
    follow_the_manual(mesh, mesh.nodes, mesh.in_sync)


def run_all():
    with Cluster("replacement", sys.argv[1]) as cluster:
        return run_scenarios([
            an_empty_disk_with_the_common_first_uuid_becomes_the_target,
            the_newer_disk_of_a_pair_stays_the_source_after_dump_and_restore,
            a_lagging_disk_of_a_mesh_stays_the_target_after_dump_and_restore,
            a_pair_reports_what_verify_found_until_it_is_repaired,
            a_mesh_reports_what_verify_found_across_restarts_until_it_is_repaired,
            suspend_io_waits_for_a_write_in_flight,
            a_restored_snapshot_gets_a_full_resync,
            a_scrub_repairs_the_primary_and_a_secondary_under_a_writer,
            an_interrupted_scrub_under_a_diskless_primary_continues_and_reports,
            a_resumed_scrub_skips_no_uncompared_block,
            a_bind_mount_of_a_demoted_device_shows_no_other_resource,
            both_nodes_of_a_pair_notice_a_split_brain,
            the_disk_procedures_of_the_manual_work_on_a_pair,
            the_disk_procedures_of_the_manual_work_on_a_mesh,
        ], Resource.started(cluster))


if __name__ == "__main__":
    main(run_all)
