"""Three or five nodes fail in every way that they can, one after the other: the replica that has
everything takes over where it must, nobody does where nobody may, and the application loses nothing.

    failover_scenarios.py STAGE NODES [PATTERN]     prints TAP; only scenarios whose name matches
"""

import itertools
import re
import sys
import time

from harness.checks import expect, until
from harness.runner import main, run_scenarios
from harness.traffic import CLUSTER, REPLICATION
from harness.verified_load import KILL_ENGINE, kernel_resends

from failover import DEVICE, SHARED, failover_cluster, members, names, opens, record, watched, writes
from wall_clocks import has_settable_clock, set_wall_clock, wall_clocks


# --- a node dies ---


def the_node_of_the_primary_dies(it):
    dead, survivor = it.primary, it.secondary
    it.power_off(dead)
    it.forbid(writes(dead))
    it.expect(members(survivor, it.voter), record(survivor, survivor), writes(survivor))
    steps = it.after_fault(corosync=members(survivor, it.voter), device=opens(survivor))
    print(f"# after {steps['corosync']} ms corosync has noticed, after {steps['device']} ms the device "
          "is there", flush=True)


def the_node_of_the_secondary_dies(it):
    primary, dead = it.primary, it.secondary
    it.forbid(writes(dead), "has an error")
    it.power_off(dead)
    it.expect(record(primary, primary))
    it.goes_on()


def the_voter_dies(it):
    it.forbid("fence-peer", "has an error", writes(it.secondary), record(None))
    it.power_off(it.voter)
    it.expect(members(it.primary, it.secondary))
    it.goes_on()


# --- a program dies ---


def daemons_are_killed_one_by_one(it):
    it.forbid("fence-peer", "has an error", writes(it.secondary), "is told to")
    for node in it.nodes:
        it.kill(node, "lockstepd")
        it.goes_on()
        it.start_daemon(node)
        it.expect(f"{node.name} notice  the daemons of nodes alpha beta gamma are online")


def a_daemon_is_killed_while_frozen_writes_wait_for_it(it):
    """The next one is asked again."""
    primary = it.primary
    it.forbid("has an error")
    it.cut(CLUSTER, it.voter)
    it.expect(members(it.voter))
    it.power_off(it.secondary)
    asks = "pidof lockstep && ss -xH state established src /run/lockstepd/control | grep -q ."
    until(lambda: primary.try_run("bash", "-c", asks).returncode == 0, "fence-peer asks the daemon")
    it.kill(primary, "lockstepd")
    it.start_daemon(primary)
    it.traffic.mend()
    it.expect(record(primary, primary))
    it.goes_on()


def corosyncs_are_killed_one_by_one(it):
    it.forbid("has an error", writes(it.secondary))
    for node in it.nodes:
        it.kill(node, "corosync")
        it.goes_on()
        it.mend()


def the_engine_of_the_secondary_is_killed(it):
    it.forbid("has an error", writes(it.secondary))
    primary = it.primary
    it.kill(it.secondary, "lockstep-engine")
    it.expect(record(primary, primary))
    it.goes_on()


def the_engine_of_the_primary_is_killed(it):
    primary = it.primary
    it.kill(primary, "lockstep-engine")
    it.expect(f"{primary.name} has an error")


def an_engine_that_is_recovered_stays_primary(it):
    primary, other = it.secondary, it.primary
    primary.shell("drbdadm down r0 && LOCKSTEP_ENGINE_OPTIONS+=' --recovery=yes' drbdadm up r0")
    primary.wait_for("Connected", "UpToDate/UpToDate")
    it.mend()
    it.power_off(other)
    it.expect(writes(primary))
    it.mend()
    it.begin("its engine is killed")
    it.forbid("has an error", writes(other))
    for _ in range(3):
        it.does(f"{primary.name}: kill -9 lockstep-engine")
        primary.shell(KILL_ENGINE)
        it.goes_on()
    primary.wait_for("Connected", "UpToDate/UpToDate")
    it.mend()
    it.begin("and the other has everything")
    it.power_off(primary)
    it.expect(record(other, other), writes(other))


# --- a network fails ---


def the_replication_link_is_cut(it):
    primary = it.primary
    it.forbid(writes(it.secondary), "has an error")
    it.cut(REPLICATION, it.secondary)
    it.expect(record(primary, primary), "fence-peer returns 4: the peer has outdated its disk")
    it.goes_on()


def corosync_is_cut_off_from_the_primary(it):
    """Its clients are probably cut off too, so the majority takes over although the link works."""
    primary, secondary = it.primary, it.secondary
    it.cut(CLUSTER, primary)
    it.expect(record(secondary, secondary), writes(secondary))
    it.forbid(writes(primary))
    it.goes_on()


def both_networks_of_the_secondary_are_cut(it):
    primary, secondary = it.primary, it.secondary
    it.forbid(writes(secondary), "has an error")
    it.cut(CLUSTER, secondary)
    it.cut(REPLICATION, secondary)
    it.expect(record(primary, primary))
    it.goes_on()


def a_primary_in_the_minority_is_replaced(it):
    primary, secondary = it.primary, it.secondary
    it.cut(CLUSTER, primary)
    it.cut(REPLICATION, primary)
    it.expect(record(secondary, secondary), writes(secondary))
    it.forbid(writes(primary))
    it.goes_on()


def the_replication_link_loses_one_direction(it):
    for sender, receiver in itertools.permutations(it.replicas):
        primary = it.primary
        it.lose(REPLICATION, sender, [receiver])
        it.forbid(writes(it.secondary), "has an error")
        it.expect(record(primary, primary))
        it.goes_on()
        it.mend()


def nobody_hears_the_primary(it):
    """What it hears itself changes nothing."""
    primary, secondary = it.primary, it.secondary
    it.lose(CLUSTER, primary, it.nodes)
    it.expect(record(secondary, secondary), writes(secondary))
    it.forbid(writes(primary))
    it.goes_on()


# --- two fail ---


def secondary_and_voter_die(it):
    """What is written is nobody's but the primary's: the record says so since the first died."""
    primary = it.primary
    it.forbid("has an error")
    it.power_off(it.secondary)
    it.expect(record(primary, primary))
    it.power_off(it.voter)
    it.expect(members(primary))
    it.goes_on()


def a_survivor_without_a_majority_waits(it):
    dead, survivor = it.primary, it.secondary
    it.forbid(writes(survivor))
    it.power_off(dead, it.voter)
    it.expect(members(survivor))
    expect(not it.by_hand(survivor, "lockstep", "--wait", "1", "promote", "r0"), "it is promoted")
    expect(not it.by_hand(survivor, "timeout", "2", "drbdadm", "primary", "r0"), "it is, by hand")
    it.step("and takes over with a majority")
    it.boot(it.voter)
    it.expect(record(survivor, survivor), writes(survivor))


# --- all fail ---


def after_a_total_outage_only_the_last_primary_has_everything(it):
    """In whatever order the nodes come back."""
    for order in itertools.permutations(it.nodes):
        primary, stale = it.primary, it.secondary
        it.power_off(stale)
        it.expect(record(primary, primary))
        it.goes_on()
        it.power_off(primary, it.voter)
        it.forbid(writes(stale))
        for node in order:
            if node is primary:
                it.step("and the other can be made current again")
            it.boot(node)
            if stale.is_up and not primary.is_up:
                expect(not it.by_hand(stale, "timeout", "1", "drbdadm", "primary", "r0"),
                       "a stale disk is promoted")
        it.mend()


# --- commands by hand ---


def commands_by_hand_break_nothing_while_something_is_broken(it):
    """What an administrator in a hurry types on both nodes. The application has the device open."""
    broken = {
        "the replication link": lambda: it.cut(REPLICATION, it.secondary),
        "corosync at the secondary": lambda: it.cut(CLUSTER, it.secondary),
        "corosync at the primary": lambda: it.kill(it.primary, "corosync"),
        "the voter": lambda: it.power_off(it.voter),
    }
    for name, fails in broken.items():
        primary, secondary = it.primary, it.secondary
        fails()
        it.forbid(writes(secondary), "has an error")
        for words in (("drbdadm", "primary"), ("lockstep", "--wait", "1", "promote")):
            expect(not it.by_hand(secondary, "timeout", "2", *words, "r0"),
                   f"without {name} there is a second primary")
        expect(not it.by_hand(primary, "drbdadm", "secondary", "r0"), "a device in use is demoted")
        it.by_hand(secondary, "drbdadm", "disconnect", "r0")
        it.goes_on()
        it.by_hand(secondary, "drbdadm", "down", "r0")
        it.goes_on()
        it.mend()


# --- five nodes ---


def two_of_five_die_and_the_survivor_takes_over(it):
    dead, survivor = it.primary, it.secondary
    it.power_off(dead, it.voter)
    it.forbid(writes(dead))
    it.expect(record(survivor, survivor), writes(survivor))


def three_of_five_die_and_nobody_takes_over(it):
    survivor = it.secondary
    it.forbid(writes(survivor))
    it.power_off(it.primary, *it.nodes[2:4])
    it.expect(members(survivor, it.nodes[4]))
    it.lasts(1)
    it.step("until there are three")
    it.boot(it.nodes[3])
    it.expect(record(survivor, survivor), writes(survivor))


# --- time ---


def a_primary_that_stood_still_writes_no_more(it):
    still, survivor = it.primary, it.secondary
    it.pause(still)
    it.expect(record(survivor, survivor), writes(survivor))
    it.forbid(writes(still))
    it.resume(still)
    it.expect(f"{still.name} has an error")


def a_slow_primary_is_not_replaced(it):
    """It stands still for half of the time, never long enough to be missed."""
    it.forbid("corosync: nodes", writes(it.secondary), "fence-peer", "has an error")
    primary = it.primary
    for _ in range(10):
        it.pause(primary)
        time.sleep(0.1)
        it.resume(primary)
        time.sleep(0.1)
    it.goes_on()


def a_node_comes_back_after_a_long_absence(it):
    """Meanwhile all data has changed, and primaries have come and gone."""
    primary, absent = it.primary, it.secondary
    it.power_off(absent)
    it.expect(record(primary, primary))
    for _ in range(3):
        it.rest()
        expect(it.by_hand(primary, "lockstep", "demote", "r0"), "it is not demoted")
        it.expect(record(None, primary))
        expect(it.by_hand(primary, "lockstep", "promote", "r0"), "it is not promoted")
        it.go_on()
        it.expect(record(primary, primary), writes(primary))
    primary.shell(f"dd if=/dev/urandom of={DEVICE} bs=1M seek={SHARED >> 20} oflag=direct "
                  "status=none || true")  # to its end
    it.forbid(writes(absent), "has an error")


def wall_clocks_jump_and_nothing_moves(it):
    """By hours, of one node and of all, forwards and back."""
    with wall_clocks(it.cluster):
        it.power_off(*it.nodes)
        it.mend()
        primary, secondary = it.primary, it.secondary
        for node, program in itertools.product(it.replicas, ("corosync", "lockstepd", "lockstep-engine")):
            expect(has_settable_clock(node, program), f"{program} of {node.name} has the machine's clock")
        it.forbid(writes(secondary), "corosync: nodes", "has an error", "told to promote", record(None))
        for nodes, hours in ([primary], 5), ([secondary], -7), (it.nodes, -3), (it.nodes, 9):
            it.does(f"the wall clocks of {names(nodes)} jump to {hours:+} h")
            for node in nodes:
                set_wall_clock(node, hours)
            it.goes_on(50)
        it.until_well()
        it.step("and a failover works as ever")
        it.power_off(primary)
        it.expect(record(secondary, secondary), writes(secondary))


# --- a filesystem on top ---

FIO = ("fio --name=verified --filename=/srv/verified --size=4m --bs=4k --rw=randwrite --direct=1 "
       "--verify=crc32c --randseed=7 --output=/dev/null")
FILESYSTEM = "14m"
MOUNT = f"mkdir -p /srv && mount -o loop,offset={SHARED} {DEVICE} /srv"


def a_filesystem_is_whole_after_a_failover(it):
    """It lies behind the blocks that the application uses."""
    dead, survivor = it.primary, it.secondary
    dead.shell(f"mkfs.ext4 -q -E offset={SHARED} {DEVICE} {FILESYSTEM}")
    dead.shell(f"{MOUNT} && {FIO} --do_verify=0 --end_fsync=1")
    dead.shell("cd /srv; for each in $(seq 50); do echo $each >$each; done; sync -f .")
    # It is at it when the power fails.
    dead.shell("(while :; do cp /srv/[0-9]* /srv/lost+found; rm /srv/lost+found/*; done) "
               "</dev/null >/dev/null 2>&1 &")
    it.power_off(dead)
    it.expect(record(survivor, survivor), writes(survivor))
    survivor.shell(f"{MOUNT} && {FIO} --verify_only")
    expect(survivor.shell("cd /srv; cat $(seq 50)").split() == [str(1 + at) for at in range(50)],
           "a file that was synced")
    survivor.shell(f"umount /srv && e2fsck -fn '{DEVICE}?offset={SHARED}'")


FIVE = [two_of_five_die_and_the_survivor_takes_over, three_of_five_die_and_nobody_takes_over]
THREE = [
    the_node_of_the_primary_dies,
    the_node_of_the_secondary_dies,
    the_voter_dies,
    daemons_are_killed_one_by_one,
    a_daemon_is_killed_while_frozen_writes_wait_for_it,
    corosyncs_are_killed_one_by_one,
    the_engine_of_the_secondary_is_killed,
    the_engine_of_the_primary_is_killed,
    *([an_engine_that_is_recovered_stays_primary] if kernel_resends() else []),
    a_filesystem_is_whole_after_a_failover,
    the_replication_link_is_cut,
    corosync_is_cut_off_from_the_primary,
    both_networks_of_the_secondary_are_cut,
    a_primary_in_the_minority_is_replaced,
    the_replication_link_loses_one_direction,
    nobody_hears_the_primary,
    secondary_and_voter_die,
    a_survivor_without_a_majority_waits,
    after_a_total_outage_only_the_last_primary_has_everything,
    commands_by_hand_break_nothing_while_something_is_broken,
    a_node_comes_back_after_a_long_absence,
    a_primary_that_stood_still_writes_no_more,
    a_slow_primary_is_not_replaced,
    wall_clocks_jump_and_nothing_moves,
]


def run():
    stage, nodes, *pattern = sys.argv[1:]
    scenarios = {"3": THREE, "5": FIVE}[nodes]
    with failover_cluster(f"failover{nodes}", stage, int(nodes)) as it:
        wanted = [watched(each) for each in scenarios
                  if not pattern or re.search(pattern[0], each.__name__)]
        return 1 if run_scenarios(wanted, it) else 0


if __name__ == "__main__":
    main(run)
