"""The in-kernel DRBD 9 as the peer, in its own language. Each scenario runs with either node as `one`.

    kernel_9.py STAGE LAB-DIRECTORY MODULES OUR-NODE-ID [PATTERN]     prints TAP

MODULES is a folder with drbd.ko, drbd_transport_tcp.ko and, if they need it, handshake.ko. The peer has the
node-id 1, so that 0 and 2 differ in who begins to connect.
"""

import re
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness.checks import Failed, expect, until
from harness.nodes import Cluster
from harness.runner import main, run_scenarios

from guest import Lab
from pair_with_9 import COMPLAINT, LOG, SIZE, PairWith9


def never_parted(pair):
    expect(pair.connections() == 1, f"they have connected {pair.connections()} times")


@contextmanager
def writing(side, writers=1):
    side.run(f"touch /tmp/go; (for part in $(seq 0 {writers - 1}); do while [ -e /tmp/go ]; do dd if=/dev/urandom of=/dev/drbd0 "
             "bs=4k seek=$((part * 512)) count=200 oflag=direct || touch /tmp/failed; done & done; wait; touch /tmp/done) "
             "</dev/null >/dev/null 2>&1 &")
    try:
        yield
    finally:
        side.run("rm /tmp/go")
        until(lambda: side.try_run("rm /tmp/done")[0] == 0, "the writer has ended")
    expect(side.try_run("rm /tmp/failed")[0] != 0, "a write has failed")


def first_sync_and_change_of_roles(pair, one, other):
    pair.fresh(volumes=2, net="cram-hmac-alg sha256; shared-secret sesame; data-integrity-alg crc32c;")
    one.spoil(5 << 20)
    one.adm("primary --force")
    pair.equal()
    for first, second in (one, other), (other, one):
        expect(second.try_run("drbdadm primary r0")[0] == 11, "a second Primary")
        first.write(1)
        first.write(1, minor=1)
        first.run("blkdiscard -z -o 1M -l 8k /dev/drbd0")
        written = first.read(1, minor=1)
        first.adm("secondary")
        second.adm("primary")
        expect(second.read(1, minor=1) == written, "the second volume differs")
        pair.equal()
    never_parted(pair)


def first_sync_goes_on_where_it_was(pair, one, other):
    pair.fresh(rate="2M")
    one.spoil(15 << 20)
    one.adm("primary --force")
    until(lambda: 0 < other.peer_device()["out-of-sync"] < SIZE // 1024 - 4096, "a quarter is synced")
    other.adm("pause-sync", "disconnect")
    left = one.peer_device()["out-of-sync"]
    other.adm("connect")
    other.wait_for("PausedSyncT")
    expect(other.peer_device()["out-of-sync"] < left + 2048, "it has begun anew")
    other.adm("resume-sync")
    pair.equal()


def writes_outgrow_the_activity_log(pair, one, other):
    for protocol in "ABC":
        pair.synced(one, protocol=protocol, size=296 << 20, disk="al-extents 67;")
        one.adm("primary")
        one.run("for at in $(seq 0 73); do dd if=/dev/urandom of=/dev/drbd0 bs=4k seek=$((at * 1024)) count=1 "
                "oflag=direct || exit; done")
        one.adm("secondary")
        pair.equal(296 << 20)
        never_parted(pair)


def what_was_written_alone_is_resynced(pair, one, other):
    pair.synced(one, max_peers=3, net="csums-alg crc32c;")
    one.adm("primary")
    one.write(1)
    for leaver in one, other:
        leaver.adm("disconnect")
        one.write(3)
        leaver.adm("connect")
        pair.equal()
        expect(other.peer_device()["received"] < 1024, "more was synced than written")
    expect("BrokenPipe" not in pair.theirs.run("dmesg"), "a disconnect was not agreed on")


def a_resync_ends_below_a_primary_that_never_pauses(pair, one, other):
    pair.synced(one, disk="c-min-rate 0;")
    one.adm("primary")
    with writing(one, writers=4):
        for commands in ("disconnect", "connect"), ("invalidate",):
            other.adm(*commands)
            for side in other, one:
                side.wait_for("Established UpToDate/UpToDate")
    pair.equal()


def a_primary_that_is_synced_keeps_what_it_writes(pair, one, other):
    pair.synced(one, disk="c-min-rate 0;")
    one.adm("primary")
    for _ in range(3):
        one.adm("detach")
        one.write(0, 4000)
        # Parts of blocks, each once: neither the write itself nor a later one makes them equal.
        one.run("(for part in 0 1 2 3; do dd if=/dev/urandom of=/dev/drbd0 bs=3k seek=$((part * 1300)) count=1300 "
                "oflag=direct & done; wait; touch /tmp/done) </dev/null >/dev/null 2>&1 &")
        one.adm("attach")
        until(lambda: one.try_run("rm /tmp/done")[0] == 0, "the writers have ended", 60)
        pair.equal()
    one.adm("detach")
    one.write(7)
    one.adm("secondary", "disconnect", "connect")
    one.wait_for("Established Diskless/UpToDate")
    one.adm("primary", "attach")  # nothing was written in this connection
    pair.equal()


def either_is_invalidated(pair, one, other):
    pair.synced(one)
    one.adm("primary")
    one.write(2)
    for side, command in (other, "invalidate"), (one, "invalidate-remote"):
        other.spoil(7 << 20)
        side.adm(command)
        pair.equal()
    never_parted(pair)


def what_verify_finds_is_mended(pair, one, other):
    pair.synced(one, size=2 << 20)
    one.adm("primary")
    wanted = one.checksum()
    mend = "invalidate-remote" if one is pair.theirs else "invalidate"
    for commands in (f"{mend} --reset-bitmap=no",), ("disconnect", "connect"):
        other.spoil(1 << 20)
        one.adm("verify")
        for side in pair.sides:
            until(lambda: side.peer_device()["out-of-sync"] == 4, "the block is found")
            side.wait_for("Established")
        never_parted(pair)
        pair.theirs.adm(*commands)
        pair.equal()
        expect(other.checksum() == wanted, "the wrong block has won")


def verify_beside_a_writer_finds_nothing(pair, one, other):
    pair.synced(one, size=4 << 20)
    one.adm("primary")
    with writing(one):
        for side in pair.sides:
            side.adm("verify")
            for each in pair.sides:
                each.wait_for("Established")
                expect(each.peer_device()["out-of-sync"] == 0, "it has found a difference")
    pair.equal()
    never_parted(pair)


def the_device_grows(pair, one, other):
    pair.synced(one)
    one.adm("primary")
    for side, mib in (one, 20), (other, 24):
        one.spoil((mib - 1) << 20)
        wanted = one.checksum(mib << 20)
        side.run(f"drbdsetup resize 0 --size {mib}M")
        pair.equal(mib << 20)
        expect(other.checksum(mib << 20) == wanted, "the Secondary was the source")
        one.write(mib - 1)
    one.run("drbdsetup resize 0 --size 28M --assume-clean")
    one.write(27)
    pair.equal(28 << 20)
    never_parted(pair)


def split_brain(pair, one, other, **options):
    pair.synced(one, **options)
    for side in pair.sides:
        side.adm("disconnect --force")
    for side, blocks in (one, 32), (other, 8):
        side.adm("primary")
        side.write(blocks // 8, blocks)
    return one.checksum()


def a_split_brain_waits_for_a_person(pair, one, other):
    wanted = split_brain(pair, one, other)
    for commands in ("connect",), ("secondary", "connect"):
        for side in pair.sides:
            side.adm(*commands)
        for side in pair.sides:
            side.wait_for("StandAlone")
    other.adm("connect --discard-my-data")
    one.adm("connect")
    pair.equal()
    expect(other.checksum() == wanted, "the wrong one has won")


def a_split_brain_is_solved_by_policy(pair, one, other):
    for net, demoted in ("after-sb-0pri discard-least-changes;", pair.sides), \
                        ("after-sb-1pri discard-secondary;", (other,)):
        wanted = split_brain(pair, one, other, net=net)
        for side in demoted:
            side.adm("secondary")
        for side in pair.sides:
            side.adm("connect")
        pair.equal()
        expect(other.checksum() == wanted, "the wrong one has won")


def disks_are_detached_and_attached(pair, one, other):
    pair.synced(one)
    for side in pair.sides:
        side.adm("detach", "attach")
        pair.equal()
    one.adm("primary")
    for side, command, writes in ((one, "detach", 1), (one, "detach", 0), (one, "detach --force", 1),
                                  (other, "detach", 1), (other, "detach --force", 0)):
        one.write(2)
        side.adm(command)
        side.wait_for("Established Diskless")
        if writes:
            one.write(9)
        wanted = one.read(9)
        side.adm("attach")
        pair.equal()
        expect(one.read(9) == wanted, "the disk that was away has won")
        if side is one:
            never_parted(pair)


def a_node_without_a_disk_connects_and_writes(pair, one, other):
    pair.synced(one, options="on-no-data-accessible suspend-io;")
    one.adm("detach", "disconnect", "connect")
    one.wait_for("Established Diskless/UpToDate")
    one.adm("primary")
    one.write(3)
    other.adm("disconnect --force", "connect")
    one.write(5)
    wanted = other.checksum()
    one.adm("secondary", "down", "up")
    pair.equal()
    expect(one.checksum() == wanted, "the disk that was away has won")


def fencing_outdates_the_secondary_that_is_left(pair, one, other):
    pair.synced(one, net="fencing resource-only;", handlers='fence-peer "touch /tmp/fenced; exit 1";')
    one.adm("primary")
    for leaver in one, other:
        leaver.adm("disconnect")
        other.wait_for("StandAlone Outdated" if leaver is other else "Connecting Outdated")
        one.write(1)
        leaver.adm("connect")
        pair.equal()
    expect(one.try_run("rm /tmp/fenced")[0] != 0, "the peer was fenced")
    one.adm("secondary")
    for command in "down", "up":
        for side in pair.sides:
            side.adm(command)
    pair.equal()


def two_primaries_write_their_own_blocks(pair, one, other):
    pair.synced(one, net="allow-two-primaries;")
    for side in one, other:
        side.adm("primary")
    one.write(0)
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda side, at: side.write(at, 300), (one, other), (1, 8)))
    pair.equal()
    never_parted(pair)


def a_volume_is_added_and_taken_away(pair, one, other):
    pair.synced(one)
    one.adm("primary")
    pair.configure(volumes=2)
    for side in one, other:
        side.run("drbdadm --force create-md r0/1 && drbdadm adjust r0")
    for side in pair.sides:
        until(lambda: "Established Inconsistent/Inconsistent" in side.states(), "both have the new disk")
    one.run("drbdsetup new-current-uuid --clear-bitmap 1")
    pair.equal()
    one.write(1, minor=1)
    one.adm("secondary")
    pair.configure()
    for side in one, other:
        side.adm("adjust")
    other.adm("primary")
    other.write(1)
    pair.equal()


def a_primary_pulls_ahead(pair, one, other):
    pair.synced(one, protocol="A", net="on-congestion pull-ahead; congestion-fill 8k;")
    one.adm("primary")
    one.write(1, 1)
    pair.theirs.node.link(False)
    try:
        one.run("(dd if=/dev/urandom of=/dev/drbd0 bs=4k count=32 oflag=direct; touch /tmp/done) "
                "</dev/null >/dev/null 2>&1 &")
        one.wait_for("Ahead")
    finally:
        pair.theirs.node.link(True)
    until(lambda: one.try_run("rm /tmp/done")[0] == 0, "the writer has ended")
    pair.equal()
    never_parted(pair)


def the_link_breaks_under_writes(pair, one, other):
    pair.synced(one)
    one.adm("primary")
    with writing(one):
        for side in pair.sides * 3:
            side.adm("disconnect --force", "connect")
            until(lambda: other.status()["connections"][0]["connection-state"] == "Connected", "they connect")
    pair.equal()


def the_disk_of_drbd_fails_under_writes(pair, one, other):
    pair.synced(one)
    one.adm("primary")
    faults = "cd /sys/module/drbd/parameters && echo 100 > fault_rate && echo {} > enable_faults"
    with writing(one):
        pair.theirs.run(faults.format(16))  # writes of data
        try:
            pair.theirs.wait_for("Established Diskless")
        finally:
            pair.theirs.run(faults.format(0))
        pair.theirs.adm("attach")
    pair.equal()
    one.write(1)
    one.adm("secondary")
    never_parted(pair)


def the_primary_dies(pair, one, other):
    pair.synced(one, net="ping-int 1;")
    for takes_over in False, True:
        one.adm("primary")
        one.write(1)
        one.spoil(2 << 20)  # as a write that has reached one disk only
        pair.crash(one)
        other.wait_for("Connecting UpToDate")
        if takes_over:
            other.adm("primary")
            other.write(9)
        wanted = other.checksum()
        pair.come_back(one)
        pair.equal()
        expect(one.checksum() == wanted, "the dead one has won")


def a_module_without_the_old_versions_connects(pair, one, other):
    pair.down()
    pair.load_module("protocol_version_min=118")
    pair.synced(one)
    pair.down()
    pair.load_module()


SCENARIOS = [first_sync_and_change_of_roles, first_sync_goes_on_where_it_was, writes_outgrow_the_activity_log,
             what_was_written_alone_is_resynced, a_resync_ends_below_a_primary_that_never_pauses,
             a_primary_that_is_synced_keeps_what_it_writes, either_is_invalidated, what_verify_finds_is_mended,
             verify_beside_a_writer_finds_nothing, the_device_grows, a_split_brain_waits_for_a_person,
             a_split_brain_is_solved_by_policy, disks_are_detached_and_attached,
             a_node_without_a_disk_connects_and_writes, fencing_outdates_the_secondary_that_is_left,
             two_primaries_write_their_own_blocks, a_volume_is_added_and_taken_away, a_primary_pulls_ahead,
             the_link_breaks_under_writes, the_disk_of_drbd_fails_under_writes,
             the_primary_dies, a_module_without_the_old_versions_connects]


def led_by(scenario, ours):
    def bound(pair):
        try:
            scenario(pair, *(pair.sides if ours else reversed(pair.sides)))
            complaints = re.findall(COMPLAINT, pair.theirs.run("dmesg"))
            expect(not complaints, "\n".join(complaints))
        except Failed as failure:
            raise Failed(f"{failure}\n{pair.logs()}") from failure
    bound.__name__ = f"{scenario.__name__}:_{'Lockstep' if ours else 'DRBD'}"
    return bound


def scenarios():
    stage, lab_directory, modules, our_id, pattern = [*sys.argv, ""][1:6]
    known = [led_by(each, ours) for each in SCENARIOS for ours in (True, False)]
    wanted = [each for each in known if re.search(pattern, each.__name__)]
    if not wanted:
        sys.exit(f"no scenario matches '{pattern}'; their names are those in SCENARIOS")
    lab = Lab(lab_directory)
    lab.prepare()
    with Cluster(f"nine{our_id}", stage, environment=[f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]) as cluster:
        pair = PairWith9(cluster, lab, modules)
        pair.our_id = our_id
        try:
            return 1 if run_scenarios(wanted, pair) else 0
        finally:
            pair.theirs.node.crash()


if __name__ == "__main__":
    main(scenarios)
