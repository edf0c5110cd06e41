"""Replacing disks, restoring metadata and restarting after a verify must not lose data or hide a difference.

    replacement_scenarios.py STAGE     prints TAP
"""

import shutil
import subprocess
import sys

from manual_scenarios import blocks
from mesh import Mesh, peer_devices, status
from nodes import SLOWNESS, Cluster, main, resource_text, run_scenarios, until
from pair import Pair, ended, expect, same

ORIGINAL_DRBDMETA = shutil.which("drbdmeta", path="/sbin:/usr/sbin")
VERIFY = "verify-alg crc32c;"


def configure_pair(mesh, net=""):
    mesh.take_down()
    for node in mesh.nodes[:2]:
        node.write("/etc/drbd.conf", resource_text("r0", mesh.nodes[:2], net=f"connect-int 1; {net}",
                                                   disk_options="c-min-rate 0;"))
        node.run("blkdiscard", "--force", "--zeroout", "/dev/sdb1")
    return mesh.nodes[:2]


def pair_is_in_sync(mesh):
    for node in mesh.nodes[:2]:
        node.wait_for("Connected", "UpToDate/UpToDate")


def fresh_pair(mesh, net=""):
    for node in configure_pair(mesh, net):
        node.shell("drbdadm --force create-md r0 && drbdadm up r0")
    mesh.alpha.shell("drbdadm wait-connect r0 && drbdadm primary --force r0")
    pair_is_in_sync(mesh)
    return mesh.nodes[:2]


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
            Pair.write(alpha)
            written = Pair.checksum(alpha)
            alpha.run("drbdadm", "secondary", "r0")
            beta.shell(f"drbdadm {stop} r0 && {provision} && drbdadm {start} r0")
            pair_is_in_sync(mesh)
            beta.run("drbdadm", "primary", "r0")
            same(Pair.checksum(beta), written)
            beta.run("drbdadm", "secondary", "r0")


def dump_and_restore(node, version):
    meta = f"drbdmeta --force 0 {version} /dev/sdb1 internal"
    dump = node.shell(f"{meta} apply-al >/dev/null 2>&1 && {meta} dump-md | tee /tmp/dump")
    node.shell(f"{meta} restore-md /tmp/dump")
    ended(subprocess.run([ORIGINAL_DRBDMETA, "--force", "-", version, node.disks["sdb1"][0], "internal", "verify-dump"],
                         input=dump, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False),
          0, "parsed ok")


def the_newer_disk_of_a_pair_stays_the_source_after_dump_and_restore(mesh):
    alpha, beta = fresh_pair(mesh)
    beta.run("drbdadm", "down", "r0")
    Pair.write(alpha)
    written = Pair.checksum(alpha)
    alpha.run("drbdadm", "down", "r0")
    dump_and_restore(alpha, "v08")
    for node in alpha, beta:
        node.run("drbdadm", "up", "r0")
    pair_is_in_sync(mesh)
    beta.run("drbdadm", "primary", "r0")
    same(Pair.checksum(beta), written)


def a_lagging_disk_of_a_mesh_stays_the_target_after_dump_and_restore(mesh):
    mesh.fresh(net="protocol A;")
    mesh.gamma.link(False)
    mesh.alpha.shell("dd if=/dev/urandom of=/dev/drbd0 bs=4k count=1 oflag=direct conv=fsync")
    written = Pair.checksum(mesh.alpha)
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
    same(Pair.checksum(mesh.gamma), written)


def corrupt(node):
    node.shell("dd if=/dev/urandom of=/dev/sdb1 bs=4k count=3 seek=11000 oflag=direct")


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
    pair_is_in_sync(mesh)
    beta.run("drbdadm", "invalidate", "r0")
    monitor_says(alpha, 0)


def a_mesh_reports_what_verify_found_across_restarts_until_it_is_repaired(mesh):
    mesh.fresh(net=VERIFY)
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
    Pair.write(mesh.alpha)
    old = Pair.checksum(mesh.alpha)
    types("Replace a disk", lambda: mesh.beta.run("blkdiscard", "--force", "--zeroout", "/dev/sdb1"))
    same(first_mib(mesh.beta), old)
    types("Take a snapshot", lambda: [each.shell("dd if=/dev/sdb1 of=/tmp/snapshot bs=1M iflag=direct") for each in nodes])
    Pair.write(mesh.alpha)
    new = Pair.checksum(mesh.alpha)
    types("Restore a snapshot on one node", lambda: mesh.beta.shell(restore))
    same({first_mib(each) for each in nodes}, {new})
    types("Roll the whole resource back", lambda: mesh.alpha.shell(restore))
    same({first_mib(each) for each in nodes}, {old})


def the_disk_procedures_of_the_manual_work_on_a_pair(mesh):
    follow_the_manual(mesh, fresh_pair(mesh), lambda: pair_is_in_sync(mesh))


def the_disk_procedures_of_the_manual_work_on_a_mesh(mesh):
    mesh.fresh()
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
            the_disk_procedures_of_the_manual_work_on_a_pair,
            the_disk_procedures_of_the_manual_work_on_a_mesh,
        ], Mesh.started(cluster))


if __name__ == "__main__":
    main(run_all)
