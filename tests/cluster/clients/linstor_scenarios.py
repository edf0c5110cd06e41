"""The life of a LINSTOR resource, replayed with the files and commands of its satellite 1.34.

    linstor_scenarios.py STAGE     prints TAP
"""

import contextlib
import re
import subprocess
import sys
from pathlib import Path

from harness.checks import SLOWNESS, ended, expect, same, until
from harness.commands import run
from harness.daemons import LOG
from harness.inline_programs import WRITER
from harness.nodes import Cluster
from harness.resources import DISK, NAMES, peer_devices, status
from harness.runner import main, run_scenarios

from satellites import DAY0, DEVICE, Satellites


@contextlib.contextmanager
def in_use(it, node):
    """Mounted as the CSI plug-in does it. No write fails, and the disks are equal afterwards."""
    node.shell(f"blockdev --setrw {DEVICE} && fsck.ext4 -p {DEVICE} && mount -w {DEVICE} /srv")
    with subprocess.Popen(node.command("python3", "-c", WRITER), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as writer:
        same(writer.stdout.readline(), "started\n")
        yield
        it.in_sync()
        said = writer.communicate(timeout=30 * SLOWNESS)[0]
        expect(writer.returncode == 0, said)
    node.run("umount", "/srv")
    until(lambda: status(node)["role"] == "Secondary", "LINSTOR shows the volume as unused")
    it.all_equal()


def the_satellite_finds_drbd_9(it):
    ended(it.alpha.try_run("drbdadm", "--version"), 0, "DRBD_KERNEL_VERSION=9.1.7", "DRBDADM_VERSION=9.29.0")
    for command, option in (("resource-options", "on-no-quorum"), ("new-peer", "shared-secret"), ("net-options", "verify-alg"),
                            ("disk-options", "rs-discard-granularity"), ("peer-device-options", "c-max-rate")):
        ended(it.alpha.try_run("drbdsetup", "xml-help", command), 0, f'"{option}"')


def the_first_replica_needs_no_force(it):
    it.hosts = [it.alpha]
    it.new_disk(it.alpha, f"5555666677778888:{DAY0}:::1:1", f":{DAY0}::::")
    it.alpha.shell(f"drbdadm primary r0 && mkfs.ext4 -q -E nodiscard {DEVICE} && drbdadm secondary r0")


def a_diskless_primary_gets_a_second_diskless_node_and_then_a_thin_replica(it):
    it.hosts, it.clients = [it.alpha, it.gamma], [it.gamma]
    it.apply(it.gamma, it.alpha)
    it.in_sync()
    with in_use(it, it.gamma):
        it.hosts, it.clients = it.nodes[:3], [it.beta, it.gamma]
        it.apply(*it.hosts)
        it.beta.run("drbdadm", "wait-connect", "r0")
        it.clients = [it.gamma]
        it.apply(it.gamma, it.alpha)
        it.new_disk(it.beta, f"{DAY0}::::1:1", f"{DAY0}:::::")
    received = peer_devices(it.beta)["alpha"]["received"]
    expect(0 < received < DISK / 1024 / 2, f"the thin replica got {received} KiB")


def csi_publishes_a_raw_volume_and_a_read_only_one(it):
    it.gamma.shell(f": <>{DEVICE} && touch /run/raw && mount --bind {DEVICE} /run/raw && e2label /run/raw raw && umount /run/raw")
    it.each("sh", "-c", f"blockdev --setro {DEVICE} && mount -r {DEVICE} /srv")
    for node in it.hosts:
        same((node.run("e2label", DEVICE), status(node)["role"]), ("raw\n", "Secondary"))
    it.each("umount", "/srv")


def a_thick_replica_joins(it):
    with in_use(it, it.alpha):
        it.hosts = it.nodes[:]
        it.new_disk(it.nodes[3])
        it.apply(it.beta, it.alpha, it.gamma)


def the_primary_toggles_its_disk(it):
    with in_use(it, it.alpha):
        it.clients = [it.alpha, it.gamma]
        it.alpha.run("drbdsetup", "detach", "1000", "--diskless")
        it.apply(*it.hosts)
        it.clients = [it.gamma]
        it.apply(*it.hosts[1:])
        it.new_disk(it.alpha, f"{DAY0}::::1:1", f"{DAY0}:::::")


def a_snapshot_is_rolled_back(it):
    with in_use(it, it.alpha):
        it.alpha.shell("echo before >/srv/word")  # only in the page cache
        it.each("drbdadm", "suspend-io", "r0")
        it.alpha.run("timeout", "20", "drbdadm", "suspend-io", "r0")
        for node in it.disks():
            ended(node.try_run("drbdsetup", "events2", "--now", "all"), 0, "suspended:user")
            node.run("dd", "if=/dev/sdb1", "of=/tmp/snapshot", "bs=1M", "iflag=direct")
        it.each("drbdadm", "resume-io", "r0")
        it.alpha.shell("echo after >/srv/word")
    it.each("drbdsetup", "down", "r0")
    for node in it.disks():
        node.run("dd", "if=/tmp/snapshot", "of=/dev/sdb1", "bs=1M", "oflag=direct")
    it.apply(*it.hosts)
    it.all_equal()
    with in_use(it, it.beta):
        same(it.beta.run("cat", "/srv/word"), "before\n")


def the_device_grows_on_all_nodes(it):
    with in_use(it, it.beta):
        for node in it.disks():
            image, loop = node.disks["sdb1"]
            run("truncate", "--size=+16M", image)
            run("losetup", "--set-capacity", loop)
        it.alpha.run("drbdadm", "-vvv", "--", "--assume-clean", "resize", "r0/0")
        for node in it.hosts:
            until(lambda: int(node.run("blockdev", "--getsize64", DEVICE)) > DISK, f"it has grown on {node.name}")


def the_nodes_are_removed(it):
    with in_use(it, it.alpha):
        for node in it.nodes[:0:-1]:
            it.remove(node)
            it.in_sync()
    it.alpha.shell("drbdsetup down r0 && ! ls /dev/drbd*")


def program():
    drop_in = Path(sys.argv[1], "usr/lib/systemd/system/linstor-satellite.service.d/lockstep.conf").read_text()
    environment = [*re.findall("^Environment=(.*)", drop_in, re.M), f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]
    with Cluster("linstor", sys.argv[1], environment=environment) as cluster:
        failed = run_scenarios([
            the_satellite_finds_drbd_9, the_first_replica_needs_no_force,
            a_diskless_primary_gets_a_second_diskless_node_and_then_a_thin_replica,
            csi_publishes_a_raw_volume_and_a_read_only_one, a_thick_replica_joins,
            the_primary_toggles_its_disk, a_snapshot_is_rolled_back, the_device_grows_on_all_nodes, the_nodes_are_removed],
            Satellites.started(cluster, (*NAMES, "delta")), is_story=True)
        for node in cluster.nodes if failed else ():
            print(f"# {node.name}:\n{node.try_run('tail', '-n25', LOG).stdout}")
        return 1 if failed else 0


if __name__ == "__main__":
    main(program)
