"""More than two hosts, by our drbdadm.

    mesh_scenarios.py STAGE     prints TAP
"""

import lzma
import re
import sys
import tarfile

from harness.checks import ended, expect, same, until
from harness.disks import DISKS_OF_DRBD_9, set_disks
from harness.nodes import Cluster
from harness.resources import DISK, NAMES, Resource, has_quorum, peer_devices, status
from harness.runner import main, run_scenarios


def commands_are_for_all_peers_or_for_the_one_that_is_named(it):
    it.fresh()
    same(it.alpha.shell("drbdadm role r0; drbdadm cstate r0; drbdadm dstate r0"),
         "Primary\nConnected\nConnected\nUpToDate/UpToDate/UpToDate\n")
    ended(it.beta.try_run("drbdadm", "primary", "r0"), 11, "(-1)")
    ended(it.alpha.try_run("drbdadm", "disconnect", "r0:delta"), 1, "no connection to delta")
    ended(it.alpha.try_run("drbdadm", "down", "r0:beta"), 1, "is for all peers")
    ended(it.alpha.try_run("/usr/lib/drbd/check_drbd"), 0, "OK")
    ended(it.alpha.try_run("drbdadm", "-d", "--", "--cpu-mask=1", "new-resource", "r0"), 0, "--cpu-mask=1")
    it.alpha.run("drbdadm", "adjust", "--skip-net", "r0")
    it.alpha.run("drbdadm", "disk-options", "--resync-rate=50M", "r0")
    same(it.alpha.run("drbdsetup", "show", "r0").count("51200"), 2)
    it.alpha.run("drbdadm", "peer-device-options", "--resync-rate=60M", "r0:beta")
    same(it.alpha.run("drbdsetup", "show", "r0").count("61440"), 1)
    for votes, goes_on in (("4", False), ("majority", True)):
        it.alpha.run("drbdadm", "resource-options", f"--quorum={votes}", "r0")
        same(has_quorum(it.alpha), goes_on)
    it.alpha.run("drbdadm", "disconnect", "r0:gamma")
    Resource.write(it.alpha)
    same(peer_devices(it.alpha)["gamma"]["out-of-sync"], 1024)
    ended(it.alpha.try_run("/usr/lib/drbd/check_drbd"), 1, "Not connected: gamma")
    ended(it.alpha.try_run("drbdmon", "--once"), 0, "r0:beta", "r0:gamma", "/Unknown", "StandAlone")
    it.alpha.run("drbdadm", "connect", "r0")
    it.all_equal()


def what_only_a_pair_can_have_is_refused_by_name(it):
    it.fresh()
    for net in ("rr-conflict violently", "after-sb-0pri discard-least-changes"):
        it.configure(net=f"{net};")
        ended(it.alpha.try_run("drbdadm", "adjust", "r0"), 10, net.split()[0], "for a pair only")
    it.adjust(net="protocol A;")
    ended(it.alpha.try_run("drbdsetup", "outdate-peer", "r0"), 10, "cannot be marked Outdated by hand")
    Resource.write(it.alpha)
    it.adjust(net="ko-count 9; cram-hmac-alg sha256; shared-secret word; data-integrity-alg crc32c;")
    Resource.write(it.alpha)
    it.gamma.shell("drbdadm down r0 && drbdadm up r0")
    it.all_equal()


def peers_that_cannot_be_told_apart_are_refused(it):
    it.fresh()
    it.alpha.write("/etc/drbd.conf", it.text().replace(f"{it.gamma.address}:7789", f"{it.beta.address}:7790"))
    ended(it.alpha.try_run("drbdadm", "adjust", "r0"), 10, "beta and gamma", "a port of its own")
    it.adjust()


def verify_finds_the_disk_that_differs(it):
    it.fresh(net="verify-alg crc32c;")
    it.gamma.shell("dd if=/dev/urandom of=/dev/sdb1 bs=4k count=2 seek=9 oflag=direct")
    it.alpha.run("drbdadm", "verify", "r0")
    it.in_sync()
    same({name: each["out-of-sync"] for name, each in peer_devices(it.alpha).items()}, {"beta": 0, "gamma": 8})
    it.alpha.shell("drbdadm disconnect r0:gamma && drbdadm connect r0")
    it.all_equal()


def a_host_is_added_and_another_forgotten_under_a_writer(it):
    it.fresh()
    writer = it.writer(it.alpha)
    it.hosts = list(it.nodes)
    it.configure()
    it.nodes[3].run("drbdadm", "--force", "create-md", "r0")
    it.adjust()
    ended(it.alpha.try_run("drbdadm", "forget-peer", "r0:1"), 10, "still configured")
    it.beta.run("drbdadm", "down", "r0")
    it.hosts.remove(it.beta)
    it.adjust()
    it.each("drbdadm", "forget-peer", "r0:1")
    it.gamma.power_off()  # two of four would be no majority
    writer.wait_for_more(20)
    writer.end()
    it.has_all(it.alpha)
    it.all_equal()


def a_pair_gets_a_third_host_and_loses_it_again(it):
    it.take_down(hosts=2, options="")
    it.each("blkdiscard", "--zeroout", "--force", "/dev/sdb1")
    it.each("sh", "-c", "drbdadm create-md r0 && drbdadm up r0")
    it.alpha.shell("drbdadm wait-connect r0 && drbdadm primary --force r0")
    it.writer(it.alpha).end()
    it.alpha.wait_for("Connected", "UpToDate/UpToDate")
    it.each("drbdadm", "down", "r0")
    it.hosts = it.nodes[:3]
    it.configure()
    ended(it.alpha.try_run("drbdadm", "set-max-peers", "--max-peers=7", "r0"), 20, "Enlarge it by 2 MiB")
    set_disks(it.hosts, DISK + (2 << 20))
    for node in (it.alpha, it.beta):
        node.run("drbdadm", "set-max-peers", "--max-peers=7", "r0")
    it.gamma.run("drbdadm", "--force", "create-md", "r0")
    it.each("drbdadm", "up", "r0")
    it.all_equal()
    same([each["received"] for node in (it.alpha, it.beta) for each in peer_devices(node).values()], [0] * 4)
    it.gamma.run("drbdadm", "primary", "r0")
    it.has_all(it.gamma)
    it.writer(it.gamma).end()
    it.gamma.run("drbdadm", "down", "r0")
    it.hosts = it.nodes[:2]
    it.each("sh", "-c", "drbdadm del-peer r0:gamma && drbdadm forget-peer r0:gamma && drbdadm down r0")
    it.configure(options="")
    it.each("drbdadm", "up", "r0")
    it.beta.wait_for("Connected", "UpToDate/UpToDate")
    it.beta.run("drbdadm", "primary", "r0")
    it.has_all(it.beta)


def the_handler_hears_who_is_lost_and_who_has_all(it):
    told = "$DRBD_PEER_NODE_ID $UP_TO_DATE_NODES >>/run/told"
    it.fresh(options="", net="fencing resource-and-stonith;",
             more=f'handlers {{ fence-peer "echo fence {told}; exit 1"; unfence-peer "echo unfence {told}"; }}')

    def hears(line):
        until(lambda: it.alpha.try_run("tail", "-n1", "/run/told").stdout.strip() == line, line)
    same(it.alpha.run("drbdadm", "-d", "adjust", "r0"), "")
    writer = it.writer(it.alpha)
    it.beta.power_off()
    hears("fence 1 0x00000005")
    ended(it.alpha.try_run("drbdadm", "status"), 0, "suspended:fencing")
    it.alpha.run("drbdadm", "resume-io", "r0")
    writer.wait_for_more(20)
    it.returns(it.beta)
    hears("unfence 1 0x00000007")
    it.gamma.run("drbdadm", "down", "r0")
    writer.wait_for_more(20)
    writer.end()
    it.alpha.run("drbdadm", "secondary", "r0")
    ended(it.beta.try_run("drbdadm", "primary", "r0"), 11, "(-7)")


def a_distant_node_gets_the_writes_by_protocol_a(it):
    it.fresh()
    it.each("drbdadm", "down", "r0")
    far = "".join(f"connection {{ host {name}; host gamma; net {{ protocol A; }} }}\n" for name in NAMES[:2])
    for node in it.hosts:
        node.write("/etc/drbd.conf", it.text(more=far).replace("hosts alpha beta gamma", "hosts alpha beta"))
    it.each("drbdadm", "up", "r0")
    it.in_sync()
    same(len(re.findall(r"protocol\s+A;", it.alpha.run("drbdsetup", "show", "r0"))), 1)
    it.alpha.run("drbdadm", "primary", "r0")
    it.dies_writing(it.alpha)
    it.gamma.run("drbdadm", "primary", "r0")
    it.has_all(it.gamma)
    it.returns(it.alpha)
    it.all_equal()


def a_node_without_a_disk_serves_a_file_system(it):
    it.fresh(clients=[it.gamma])
    it.alpha.run("drbdadm", "secondary", "r0")
    it.gamma.shell("drbdadm primary r0 && mkfs.ext4 -qF /dev/drbd0 && mount /dev/drbd0 /mnt")
    it.alpha.power_off()
    it.gamma.shell("cp /bin/bash /mnt && umount /mnt && drbdadm secondary r0")
    it.returns(it.alpha)
    it.all_equal()
    it.alpha.shell("drbdadm primary r0 && mount /dev/drbd0 /mnt && cmp /bin/bash /mnt/bash && umount /mnt")


def a_frozen_primary_goes_on_or_gives_way(it):
    it.fresh(options="quorum majority; on-no-quorum suspend-io; on-suspended-primary-outdated force-secondary;",
             more='handlers { quorum-lost "touch /run/lost"; }')
    writer = it.writer(it.alpha)
    it.alpha.link(False)
    until(lambda: it.alpha.try_run("rm", "/run/lost").returncode == 0, "the handler has run")
    ended(it.alpha.try_run("drbdadm", "status"), 0, "suspended:quorum", "quorum:no")
    it.alpha.link(True)
    writer.wait_for_more(20)
    it.in_sync()
    it.alpha.link(False)
    it.beta.run("drbdadm", "primary", "r0")
    Resource.write(it.beta, seek=20)
    it.alpha.link(True)
    until(lambda: writer.process.poll() is not None, "the writer gets an error")
    writer.end()
    until(lambda: status(it.alpha)["role"] == "Secondary", "alpha is demoted")
    it.has_all(it.beta)
    it.all_equal()


def after_a_power_failure_any_two_go_on(it):
    it.fresh()
    writer = it.writer(it.alpha)
    for node in reversed(it.hosts):
        node.power_off()
    writer.end()
    it.returns(it.gamma)
    expect(not has_quorum(it.gamma), "gamma has a quorum alone")
    it.returns(it.beta)
    it.all_equal()
    it.gamma.run("drbdadm", "primary", "r0")
    it.has_all(it.gamma)
    it.returns(it.alpha)
    it.all_equal()


def nodes_are_stopped_one_by_one_down_to_the_last(it):
    it.fresh()
    writer = it.writer(it.alpha)
    for node in (it.gamma, it.beta):
        node.run("drbdadm", "down", "r0")
        writer.wait_for_more(20)
    writer.end()
    it.alpha.run("drbdadm", "down", "r0")
    for node in (it.gamma, it.beta):
        node.run("drbdadm", "up", "r0")
    until(lambda: peer_devices(it.beta)["gamma"]["peer-disk-state"] == "Outdated", "the two have met")
    ended(it.beta.try_run("drbdadm", "primary", "r0"), 17, "(-2)")
    it.alpha.run("drbdadm", "up", "r0")
    it.all_equal()


def three_disks_of_drbd_9_go_on_as_they_are(it):
    """Its Primary has lost power; beta was in sync, and gamma had left."""
    with tarfile.open(DISKS_OF_DRBD_9) as archive:
        images = [lzma.decompress(archive.extractfile(f"internal-64m-3peers-{name}.img.xz").read())
                  for name in ("crashed-primary", "secondary-down", "left-early")]
    for last in it.nodes[:3]:
        it.take_down()
        last.power_off()
        for node, image in zip(it.hosts, images):
            with open(node.disks["sdb1"][0], "r+b") as disk:
                disk.write(image)
        it.each("drbdadm", "up", "r0")
        it.all_equal()
        it.returns(last)
        it.all_equal()
        received = sum(each["received"] for each in peer_devices(it.gamma).values())
        expect(0 < received < 60 << 10, f"gamma was sent {received} KiB")
        with open(it.gamma.disks["sdb1"][0], "rb") as disk:
            expect(disk.read(63 << 20) == images[0][:63 << 20], "these are not the data of the lost Primary")


def run_all():
    with Cluster("mesh", sys.argv[1], environment=["LOCKSTEP_ENGINE_OPTIONS=--recovery=yes"]) as cluster:
        return 1 if run_scenarios([
            commands_are_for_all_peers_or_for_the_one_that_is_named,
            what_only_a_pair_can_have_is_refused_by_name,
            peers_that_cannot_be_told_apart_are_refused,
            verify_finds_the_disk_that_differs,
            a_host_is_added_and_another_forgotten_under_a_writer,
            the_handler_hears_who_is_lost_and_who_has_all,
            a_distant_node_gets_the_writes_by_protocol_a,
            a_node_without_a_disk_serves_a_file_system,
            a_frozen_primary_goes_on_or_gives_way,
            after_a_power_failure_any_two_go_on,
            nodes_are_stopped_one_by_one_down_to_the_last,
            three_disks_of_drbd_9_go_on_as_they_are,
            a_pair_gets_a_third_host_and_loses_it_again,
        ], Resource.started(cluster, (*NAMES, "delta"))) else 0


if __name__ == "__main__":
    main(run_all)
