"""Lockstep and the in-kernel DRBD 9 in one mesh.

    mixed_mesh.py STAGE LAB-DIRECTORY MODULES [PATTERN]     prints TAP; MODULES as for kernel_9.py

A scenario's name ends with what its hosts run, by node id: L is Lockstep, D is DRBD. The first one begins as Primary.
"""

import os
import random
import re
import sys

from harness.checks import Failed, expect
from harness.nodes import Cluster
from harness.runner import main, run_scenarios

from guest import Lab
from mixed_hosts import MixedHosts
from pair_with_9 import DISK, LOG, SIZE

SCENARIOS = []
ALL = "DDL DLL LDD LDL"


def among(all_kinds):
    def register(story):
        for kinds in all_kinds.split():
            def scenario(hosts, kinds=kinds):
                try:
                    story(hosts, kinds)
                except Failed as failure:
                    raise hosts.explain(failure) from failure
            scenario.__name__ = f"{story.__name__}_{kinds}"
            SCENARIOS.append(scenario)
    return register


def written(side, offset_mib=2):
    side.write(offset_mib)
    return side.read(offset_mib)


def takes_over(hosts, side, wanted):
    hosts.promote(side)
    expect(side.read(2) == wanted, f"{side.node.name} lacks what was written")
    return written(side)


def disk_of(side):
    return side.status()["devices"][0]["disk-state"]


@among(ALL)
def each_host_is_primary_in_turn(hosts, kinds):
    sides = hosts.begin(kinds)
    hosts.wait(lambda: not any(link["out-of-sync"] for each in sides for link in hosts.links(each, sides)), "no marks stay")
    for old, new in zip(sides, sides[1:] + sides[:1]):
        wanted = written(old)
        expect(new.try_run("drbdadm primary r0")[0] != 0, "there are two Primaries")
        old.adm("secondary")
        new.adm("primary")
        expect(new.read(2) == wanted, "the next Primary reads something else")
    hosts.in_sync()


@among(ALL)
def a_secondary_that_was_away_gets_what_it_lacks(hosts, kinds):
    first, *others = hosts.begin(kinds)
    for away in others:
        away.adm("down")
        first.write(3)
        away.adm("up")
        hosts.in_sync()
        expect(hosts.received_kib(away) < 1024, f"{hosts.received_kib(away)} KiB were resynced")
    for away in others:
        away.adm("down")
    first.write(4)  # the last one goes on
    first.adm("secondary")
    for away in others:
        away.adm("up")
    hosts.in_sync()


@among("DLD LDL")
def a_full_resync_ends_below_a_busy_primary(hosts, kinds):
    first, second, _ = hosts.begin(kinds)
    hosts.load(first)
    second.adm("down", "--max-peers=3 --force create-md")
    second.run(f"dd if=/dev/zero of={second.disks[0]} bs=1M count={SIZE >> 20} conv=fsync,notrunc")
    second.adm("up")
    hosts.good()
    expect(first.try_run("pidof dd || pidof dd || pidof dd")[0] == 0, "the load has ended")
    hosts.demote(first)
    hosts.in_sync()
    expect(not hosts.links(first, [second])[0]["out-of-sync"], "the source keeps marks")


@among(ALL)
def the_primary_dies_under_load_and_returns(hosts, kinds):
    first, second, third = hosts.begin(kinds)
    hosts.load(first)
    wanted = written(first)
    hosts.crash(first)
    hosts.wait(lambda: all(hosts.links(each, [first])[0]["replication-state"] == "Off" for each in (second, third)), "it is missed")
    takes_over(hosts, third, wanted)
    hosts.in_sync(second, third)
    hosts.come_back(first)
    hosts.in_sync()


@among(ALL)
def a_primary_that_is_cut_off_stops_and_the_others_go_on(hosts, kinds):
    first, second, third = hosts.begin(kinds)
    hosts.load(first)
    wanted = written(first)
    first.node.link(False)
    takes_over(hosts, second, wanted)
    expect(first.try_run("dd if=/dev/zero of=/dev/drbd0 count=1 oflag=direct")[0] != 0, "it writes without a quorum")
    hosts.in_sync(second, third)
    hosts.demote(first)
    first.node.link(True)
    hosts.in_sync()


@among("DLL LDD")
def a_frozen_primary_goes_on_or_gives_way(hosts, kinds):
    first, second, _ = hosts.begin(kinds, options="quorum majority; on-no-data-accessible suspend-io; "
                                                  "on-suspended-primary-outdated force-secondary;", net="rr-conflict retry-connect;")
    hosts.load(first)
    for is_replaced in (False, True):
        wanted = written(first)
        first.node.link(False)
        hosts.wait(lambda: not first.status()["devices"][0]["quorum"], "it is frozen")
        if is_replaced:
            wanted = takes_over(hosts, second, wanted)
        first.node.link(True)
        hosts.good()
    hosts.in_sync()
    expect(first.status()["role"] == "Secondary" and second.read(2) == wanted, "the old Primary has won")


@among("DLD LLD")
def a_primary_without_a_disk_writes_to_both(hosts, kinds):
    first, second, client = hosts.begin(kinds, has_client=True)
    wanted = written(first)
    first.adm("secondary")
    takes_over(hosts, client, wanted)
    hosts.in_sync()
    first.adm("down")
    wanted = written(client)
    client.adm("secondary")
    first.adm("up")
    hosts.in_sync()
    takes_over(hosts, first, wanted)


@among("DLDL LDLD")
def four_hosts_with_two_volumes_a_secret_and_checksums(hosts, kinds):
    first, *others = hosts.create(kinds, volumes=2, disk="", net="cram-hmac-alg sha256; shared-secret test; csums-alg crc32c;")
    first.run("drbdadm new-current-uuid --clear-bitmap r0/0 r0/1")
    for each in hosts.good():
        each.run(f"dd if=/dev/zero of={each.disks[0]} bs=1M count={SIZE >> 20} conv=fsync,notrunc")
    hosts.promote(first)
    hosts.load(first)
    wanted = written(first)
    first.write(1, minor=1)
    beside = first.read(1, minor=1)
    first.node.link(False)
    takes_over(hosts, others[0], wanted)
    expect(others[0].read(1, minor=1) == beside, "the second volume lacks what was written")
    hosts.demote(first)
    first.node.link(True)
    hosts.in_sync()


@among(ALL)
def a_host_that_reaches_only_a_secondary_is_outdated(hosts, kinds):
    first, *others = hosts.begin(kinds)
    hosts.load(first)
    for weak in others:
        weak.run(f"drbdadm disconnect --force r0:{first.node.name}")
        hosts.wait(lambda side=weak: disk_of(side) == "Outdated", "it is Outdated")
        expect(weak.try_run("drbdadm primary r0")[0] != 0, "it is promoted")
        weak.adm("adjust")
        hosts.good()
    hosts.demote(first)
    hosts.in_sync()


@among(ALL)
def disks_are_detached_and_attached(hosts, kinds):
    first, *others = hosts.begin(kinds)
    for each in (*others, first):
        each.adm("detach")
        wanted = written(first)
        if each is first and first in hosts.ours:
            expect("demote it first" in first.try_run("drbdadm attach r0")[1], "no refusal")
            first.adm("secondary")
        each.adm("attach")
        hosts.in_sync()
    takes_over(hosts, first, wanted)


@among("DLL LDD")
def a_verify_finds_a_difference_and_invalidate_mends_it(hosts, kinds):
    first, second, _ = hosts.begin(kinds)
    first.adm("secondary")
    second.spoil(5 << 20)
    first.run(f"drbdadm verify r0:{second.node.name}")
    hosts.wait(lambda: [(each["replication-state"], each["out-of-sync"]) for each in hosts.links(first, [second])] ==
               [("Established", 4)], "it is found")
    second.adm("invalidate")
    hosts.wait(lambda: second.checksum() == first.checksum(), "it is mended")
    hosts.in_sync()
    first.adm("primary")
    answer = first.try_run("drbdadm resize --size=32M r0")[1]  # DRBD 9 ends with 0 though it was refused
    expect("a resize is not possible" in answer or "refused: a resize" in hosts.log(second), "nobody says why not")
    expect({each.status()["devices"][0]["size"] for each in hosts.sides} == {SIZE >> 10}, "a size has changed")
    first.write(3)
    hosts.in_sync()


@among("DDL DLD LDL LLD")
def a_host_without_a_disk_breaks_the_tie(hosts, kinds):
    first, second, _ = hosts.begin(kinds, has_client=True)
    second.node.link(False)
    wanted = written(first)
    second.node.link(True)
    hosts.in_sync()
    first.node.link(False)
    takes_over(hosts, second, wanted)
    hosts.demote(first)
    first.node.link(True)
    hosts.in_sync()


@among("DLL LDD")
def a_split_brain_stays_until_one_side_discards(hosts, kinds):
    first, second, third = hosts.begin(kinds, options="")
    first.adm("secondary", "disconnect", "primary")
    first.write(3)
    second.adm("primary")
    wanted = written(second)
    first.adm("secondary", "connect")
    hosts.wait(lambda: all("Split-Brain" in hosts.log(each) and "StandAlone" in each.run("drbdsetup status")
                           for each in (first, second)), "they part")
    first.adm("disconnect", "connect --discard-my-data")
    second.adm("adjust")
    third.adm("adjust")
    hosts.in_sync()
    expect(second.read(2) == wanted, "the wrong side was overwritten")


@among("DDL LDL")
def the_first_sync_is_skipped_and_more_extents_are_written_than_the_log_holds(hosts, kinds):
    first = hosts.create(kinds, disk="al-extents 67;")[0]
    first.run("drbdadm new-current-uuid --clear-bitmap r0/0")
    hosts.good()
    hosts.promote(first)
    expect(not any(hosts.received_kib(each) for each in hosts.sides), "something was synced")
    first.run("dd if=/dev/urandom of=/dev/drbd0 bs=1M count=16 oflag=direct && for at in $(seq 74) $(seq 74); do "
              "dd if=/dev/urandom of=/dev/drbd0 bs=4k count=1 seek=$((at * 1024)) oflag=direct || exit; done")
    hosts.in_sync()


@among("DDD")
def one_host_after_the_other_is_replaced_while_the_service_runs(hosts, kinds):
    primary = hosts.begin(kinds)[0]
    for at, new in [(at, kind[at]) for kind in (hosts.ours, hosts.theirs) for at in (2, 1, 0)]:
        old, wanted = hosts.sides[at], written(primary)
        if old is primary:
            primary.adm("secondary")
            primary = hosts.sides[at - 1]
            takes_over(hosts, primary, wanted)
        old.adm("down")
        primary.write(3)
        with open(old.image, "rb") as source, open(new.image, "r+b") as target:
            for offset in (0, DISK - SIZE):
                os.pwrite(target.fileno(), os.pread(source.fileno(), SIZE, offset), offset)
        hosts.sides[at] = new
        for each in set(hosts.sides) - {new}:  # here it has another address
            hosts.configure(each)
            each.run(f"drbdsetup del-peer r0 {at} && drbdadm adjust r0")
        hosts.come_back(new)
        hosts.in_sync()
        expect(hosts.received_kib(new) < 1024, f"{hosts.received_kib(new)} KiB were resynced to {new.node.name}")


@among("DLD LDL")
def random_troubles_under_load(hosts, kinds):
    seed = int(os.environ.get("SEED", 1))
    draw = random.Random(seed)
    primary = hosts.begin(kinds)[0]
    for _ in range(int(os.environ.get("ROUNDS", 6))):
        hosts.load(primary)
        wanted = written(primary)
        for _ in range(draw.randint(1, 5)):
            one, other = draw.sample(hosts.sides, 2)
            trouble = draw.choice([f"disconnect --force r0:{other.node.name}", f"disconnect r0:{other.node.name}",
                                   "disconnect --force r0", "adjust r0", "adjust r0", "down r0", "detach r0"])
            print(f"# seed {seed}, Primary {primary.node.name}: {one.node.name} {trouble}", flush=True)
            if one is not primary or "connect" in trouble:
                one.try_run(f"drbdadm {trouble}")
        if draw.random() < 0.5:
            hosts.demote(primary)
        for each in draw.sample(hosts.sides, 3):
            hosts.wait(lambda side=each: side.try_run("drbdadm adjust r0")[0] == 0, "it is adjusted")
        hosts.good()
        hosts.demote(primary)
        hosts.in_sync()
        primary = draw.choice(hosts.sides)
        takes_over(hosts, primary, wanted)


@among(ALL)
def without_a_quorum_the_lost_host_is_fenced_before_writes_go_on(hosts, kinds):
    def was_called(side, line):
        hosts.wait(lambda: line in side.try_run("cat /tmp/calls")[1].splitlines(), f"{side.node.name} has called {line}")

    note = "$DRBD_PEER_NODE_ID $(($UP_TO_DATE_NODES)) >>/tmp/calls"
    first, second, third = hosts.begin(
        kinds, options="", net="fencing resource-and-stonith;",
        handlers=f'fence-peer "echo fence {note}; while test -e /tmp/hold; do sleep 0.1; done; exit 7"; unfence-peer "echo unfence {note}";')
    first.run("rm -f /tmp/calls; touch /tmp/hold")
    third.node.link(False)
    try:
        was_called(first, "fence 2 3")
        expect(first.status()["suspended"], "it writes before the answer")
    finally:
        first.run("rm /tmp/hold")
    wanted = written(first)
    third.node.link(True)
    hosts.in_sync()
    was_called(first, "unfence 2 7")
    second.run("rm -f /tmp/calls")
    hosts.crash(first)
    takes_over(hosts, second, wanted)
    was_called(second, "fence 0 6")
    hosts.come_back(first)
    hosts.in_sync()


def scenarios():
    stage, lab_directory, modules, *pattern = sys.argv[1:]
    wanted = [each for each in SCENARIOS if re.search("".join(pattern), each.__name__)]
    expect(wanted, f"no scenario has {pattern} in its name")
    lab = Lab(lab_directory)
    lab.prepare()
    with Cluster("mixed", stage, environment=[f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]) as cluster:
        hosts = MixedHosts(cluster, lab, modules)
        try:
            return 1 if run_scenarios(wanted, hosts) else 0
        finally:
            for each in list(hosts.running):
                hosts.crash(each)


if __name__ == "__main__":
    main(scenarios)
