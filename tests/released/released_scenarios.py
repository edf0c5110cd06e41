"""Starts clusters from the disks, daemon state and lockstep.conf that a release left at a power failure.

    released_scenarios.py STAGE                    prints TAP
    released_scenarios.py STAGE --record RELEASE   makes the fixtures; STAGE is an installation of that release
"""

import sys
from itertools import product
from pathlib import Path

from harness.checks import ended, expect, same, until
from harness.commands import run
from harness.daemons import LOG
from harness.resources import DISK, Resource, peer_devices
from harness.runner import main, run_scenarios

from archives import FIXTURES, holds, load, save, write
from deployment import deployment, uses_padding

RELEASES = ("e9994da6", "51837eae", "30d5ab7b", "6c8715d7")
SNAPSHOT = "/var/lib/drbd/snapshot.img"


def record(stage, release):
    for kind in "pair-v08", "pair-v09", "mesh":
        with deployment("released", stage, kind) as it:
            it.cluster.start()
            it.create()
            write(it.alpha, "everywhere", 0)
            it.power_off(it.alpha)
            it.until_record(it.gamma, primary=2, in_sync=[each.id for each in it.replicas[1:]])
            it.beta.shell("until blockdev --getsz /dev/drbd0; do sleep 0.1; done")
            write(it.beta, "survivors", 40)
            save(it, FIXTURES / release / f"{kind}.tar.xz")
    with deployment("released", stage, "mesh") as it:
        it.cluster.start()
        mesh = Resource(it.cluster)
        mesh.fresh(net="protocol A;")
        write(it.alpha, "everywhere", 0)
        mesh.all_equal()
        it.gamma.link(False)
        write(it.alpha, "survivors", 40)
        save(it, FIXTURES / release / "mesh-protocol-a.tar.xz")
    for kind in "pair-v08", "mesh":
        with deployment("released", stage, kind) as it:
            record_snapshot(it)
            save(it, FIXTURES / release / f"{kind}-snapshot.tar.xz")
    with deployment("released", stage, "pair-v08") as it:
        record_operation(it)
        save(it, FIXTURES / release / "pair-operated.tar.xz")


def record_snapshot(it):
    """beta has a snapshot of its disk from before a write that no activity log covers."""
    it.cluster.start()
    it.create()
    write(it.alpha, "everywhere", 0)
    it.alpha.shell("drbdadm suspend-io r0")
    it.beta.shell(f"dd if=/dev/sdb1 of={SNAPSHOT} bs=1M iflag=direct conv=sparse,fsync")
    it.alpha.shell("drbdadm resume-io r0")
    write(it.alpha, "survivors", 56)
    it.alpha.shell("lockstep maintenance r0 && drbdadm secondary r0")
    for node in it.replicas:
        node.shell("drbdadm down r0 && drbdadm up r0")
    until(it.is_in_sync, "all are connected")
    it.alpha.run("drbdadm", "primary", "r0")
    # Each needs a transaction, so the last block of the log gets one.
    for extent in range(9):
        write(it.alpha, "everywhere", 4 * extent)
    it.alpha.shell("drbdadm suspend-io r0")


def record_operation(it):
    """A repaired split brain, an interrupted scrub, a move, standby and maintenance."""
    it.cluster.start()
    it.create()
    it.alpha.shell("lockstep evict r0")
    it.until_record(it.gamma, primary=2)
    it.beta.shell("lockstep maintenance r0")
    it.alpha.shell("lockstep standby")
    for node in it.cluster.nodes:
        it.kill_daemon(node)
        node.shell("sed -i 's/fencing resource-and-stonith;//' /etc/drbd.conf")
    for node in it.replicas:
        node.run("drbdadm", "adjust", "r0")
    it.alpha.shell("drbdadm disconnect r0 && drbdadm primary --force r0")
    write(it.alpha, "discarded", 8)
    write(it.beta, "survivors", 8)
    it.alpha.shell("drbdadm secondary r0 && drbdadm connect --discard-my-data r0")
    it.beta.run("drbdadm", "adjust", "r0")
    until(it.is_in_sync, "the repair")
    it.beta.shell("lockstep scrub --rate 2M r0 >/dev/null 2>&1 & "
                  "until [ -s /var/lib/drbd/scrub-r0 ]; do sleep 0.1; done; kill $!")
    for node in it.beta, it.alpha:
        node.shell("drbdadm down r0 && sync")


def catches_up(it, stale, primary):
    holds(primary, "everywhere", 0)
    holds(primary, "survivors", 40)
    it.disks_are_equal()
    received_kib = sum(each["received"] for each in peer_devices(stale).values())
    expect(64 <= received_kib < DISK / 2048, f"{stale.name} received {received_kib} KiB, which is no partial resync")


def resumes(stage, release, kind):
    """alpha, the preferred node, died as Primary. beta took over and wrote before all lost power."""
    with deployment("released", stage, kind) as it:
        load(it, release, kind)
        it.configure_resource()
        for node in it.cluster.nodes:
            it.start_daemon(node)
        it.until_record(it.alpha, in_sync=[each.id for each in it.replicas[1:]])
        for node in it.replicas:
            node.run("drbdadm", "up", "r0")
        primary = it.whole()
        primary.run("drbdadm", "primary", "r0")  # returns when the device exists
        catches_up(it, it.alpha, primary)
        same([each.name for each in it.replicas if uses_padding(each, kind)], [])


def a_released_pair_on_v08_resumes(stage):
    for release in RELEASES:
        resumes(stage, release, "pair-v08")


def a_released_pair_on_v09_resumes(stage):
    for release in RELEASES:
        resumes(stage, release, "pair-v09")


def a_released_mesh_resumes(stage):
    for release in RELEASES:
        resumes(stage, release, "mesh")


def positions_decide(stage, release):
    with deployment("released", stage, "mesh") as it:
        load(it, release, "mesh-protocol-a")
        uuids = {each.shell("tail -c 4088 /dev/sdb1 | od -An -tx1 -N8") for each in it.replicas}
        same(len(uuids), 1)
        mesh = Resource(it.cluster)
        mesh.configure(net="protocol A;")
        mesh.each("drbdadm", "up", "r0")
        mesh.in_sync()
        it.alpha.run("drbdadm", "primary", "r0")
        catches_up(it, it.gamma, it.alpha)


def released_positions_decide_the_resync_within_a_generation(stage):
    for release in RELEASES:
        positions_decide(stage, release)


def released_checkpoints_reveal_a_restored_snapshot(stage):
    for release, (kind, version, peers) in product(RELEASES[1:], (("pair-v08", "v08", 1), ("mesh", "v09", 2))):
        with deployment("released", stage, kind) as it:
            load(it, release, f"{kind}-snapshot")
            it.configure_resource()
            it.beta.shell(f"dd if={SNAPSHOT} of=/dev/sdb1 bs=1M oflag=direct")
            # An edit before apply-al keeps both the checkpoints and the log, whose last block is in use.
            dump = f"drbdmeta --force 0 {version} /dev/sdb1 internal dump-md | grep -e checkpoint-own -e bits-set"
            before = it.alpha.shell(dump)
            expect("checkpoint-own" in before, before)
            it.alpha.shell(f"drbdmeta --force 0 {version} /dev/sdb1 internal write-dev-uuid 1234")
            same((it.alpha.shell(dump), uses_padding(it.alpha, kind)), (before, release == "51837eae"))
            ended(it.alpha.try_run("drbdadm", "apply-al", "r0"), 0, f"Marked additional {36 * peers} MB")
            for node in it.replicas:
                node.shell("drbdadm up r0 && drbdadm down r0")
                expect(not uses_padding(node, kind), f"{node.name} is not converted")
            for node in it.replicas:
                node.run("drbdadm", "up", "r0")
            until(it.is_in_sync, "all replicas are in sync", 60)
            expect("restored to an earlier state" in it.beta.run("cat", LOG), "the restore was not noticed")
            it.disks_are_equal()
            it.alpha.run("drbdadm", "primary", "r0")
            holds(it.alpha, "survivors", 56)


def the_original_drbdmeta_applies_a_log_with_a_checkpoint_block(stage):
    for kind, version, peers in ("pair-v08", "v08", 1), ("mesh", "v09", 2):
        with deployment("released", stage, kind) as it:
            record_snapshot(it)
            it.alpha.power_off()
            image = it.alpha.disks["sdb1"][0]
            same(Path(image).read_bytes()[-8192:][4:6], b"L1")
            said = run("/usr/sbin/drbdmeta", "--force", "-", version, image, "internal", "apply-al").stdout
            same(said.splitlines()[-1], f"Marked additional {36 * peers} MB as out-of-sync based on AL.")
            expect("corrupt" not in said and "ASSERT" not in said, said)


def released_history_standby_maintenance_undo_and_scrub_files_are_read(stage):
    for release in RELEASES[1:]:
        operation_goes_on(stage, release)


def operation_goes_on(stage, release):
    with deployment("released", stage, "pair-v08") as it:
        load(it, release, "pair-operated")
        it.configure_resource()
        for node in it.replicas:
            node.run("drbdadm", "up", "r0")
        until(it.is_in_sync, "both are connected")
        it.alpha.shell("lockstep divergence r0 --image /tmp/image --partial && "
                       "dd if=/tmp/image bs=64k skip=128 count=1 status=none | cmp - <(yes discarded | head -c 64k) && "
                       "umount /tmp/image")
        it.beta.run("drbdadm", "primary", "r0")
        ended(it.beta.try_run("lockstep", "scrub", "r0"), 0, "continuing at")
        for node in it.cluster.nodes:
            it.start_daemon(node)
        for command, words in (("history", "r0 moved from alpha to beta"), ("status", "standby"), ("status", "maintenance")):
            until(lambda its=command, wanted=words: wanted in it.beta.try_run("lockstep", its).stdout, words)


def run_all():
    if sys.argv[2:3] == ["--record"]:
        return record(sys.argv[1], sys.argv[3])
    return run_scenarios([
        a_released_pair_on_v08_resumes,
        a_released_pair_on_v09_resumes,
        a_released_mesh_resumes,
        released_positions_decide_the_resync_within_a_generation,
        released_checkpoints_reveal_a_restored_snapshot,
        the_original_drbdmeta_applies_a_log_with_a_checkpoint_block,
        released_history_standby_maintenance_undo_and_scrub_files_are_read,
    ], sys.argv[1])


if __name__ == "__main__":
    main(run_all)
