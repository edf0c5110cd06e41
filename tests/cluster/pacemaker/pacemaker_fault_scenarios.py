"""A service that Pacemaker keeps, while programs, links and disks of its nodes fail, a person types
drbdadm, and the programs are replaced by newer ones. At any time one node writes at most; the service
runs again, nothing that was acknowledged is lost, and no constraint, link or mount stays behind.

    pacemaker_fault_scenarios.py STAGE [PART OF A SCENARIO'S NAME...]     prints TAP
"""

import contextlib
import json

from harness.checks import expect, until
from harness.nodes import NodeIsOff
from harness.runner import main
from harness.traffic import CLUSTER, REPLICATION

from watched_service import run_watched, writes


# --- a program dies ---


def pacemakers_daemons_are_killed_one_by_one(it):
    """Without some of them it forgets who may be promoted, or what ran there: the service stops for a
    while. Without its executor, or its configuration, a node is turned off."""
    for node in (it.other(it.active), it.active):
        for name in ("schedulerd", "fenced", "attrd", "controld"):
            it.kill(node, f"pacemaker-{name}")
            it.until_well()
        it.kill(node, "pacemaker-execd")
        it.kill(node, "pacemaker-based")
        # What it has sent to a controller that was about to end Pacemaker waits for: as long as that
        # operation may take, and cluster-delay.
        it.cluster.settle(it.gamma, 240 + 60 + 30)
        it.mend()


def pacemakerd_is_killed(it):
    """Its daemons go on without it, and with the next one, which the unit starts."""
    it.forbid("has an error", "opens the device")
    for node in it.replicas:
        it.kill(node, "pacemakerd")
        it.goes_on()
        node.start_pacemaker()
        it.mend()


def lockstepd_is_killed(it):
    it.forbid("has an error", "opens the device")
    for node in it.cluster.nodes:
        it.kill(node, "lockstepd")
        it.goes_on()
        it.start_daemon(node)
    it.mend()


def corosync_is_killed(it):
    """The others have the node turned off."""
    other = it.other(it.active)
    it.forbid("has an error", writes(other))
    it.kill(other, "corosync")
    it.until_fenced(other)
    it.goes_on()
    it.mend()
    it.step("at the active node")
    old = it.active
    with it.cluster.slow_to_boot(old):
        it.kill(old, "corosync")
        it.until_fenced(old)
        it.expect(writes(it.other(old)), seconds=60)
    it.mend()


def the_engine_is_killed(it):
    other = it.other(it.active)
    it.forbid("has an error", writes(other))
    it.kill(other, "lockstep-engine")
    it.goes_on()
    it.until_well()
    it.step("at the active node")
    old = it.active
    it.kill(old, "lockstep-engine")
    it.expect(f"{old.name} has an error", "writes", seconds=60)
    it.mend()


def both_replicas_die_and_the_older_returns_alone(it):
    """What it has is not what was written last: it waits for the other one, and says so."""
    last = it.active
    older = it.other(last)
    it.forbid("has an error", writes(older))
    it.cut(REPLICATION, older)
    it.goes_on()
    it.step("the power fails")
    with it.cluster.switch.without_power(last):
        for node in it.replicas:
            it.pull_plug(node)
        it.traffic.mend()
        older.boot()
        it.forbid(writes(older))
        it.cluster.until_online(older, it.gamma, seconds=90)
        it.cluster.settle(it.gamma, 90)
        said = json.loads(older.run("lockstep", "explain", "r0", "--json"))["reason"]
        expect(said == "not-in-sync", f"the reason: {said}")
        expect(not it.by_hand(older, "primary"), "the older data is used")
    it.step("the last one has power again")
    last.boot()
    it.mend()


# --- a link fails ---


def the_replication_link_is_cut(it):
    active = it.active
    it.forbid("has an error", "opens the device")
    it.cut(REPLICATION, active)
    it.goes_on()
    it.types_everything()
    expect(not it.cluster.switch.done, f"turned off: {it.cluster.switch.done}")
    it.mend()


def corosync_is_cut_off_from_the_active_node(it):
    """It has no majority, and the others turn it off. The replicas could see each other all the time."""
    old = it.active
    it.cut(CLUSTER, old)
    it.until_fenced(old)
    it.expect(writes(it.other(old)), seconds=60)
    it.mend()


def both_networks_of_the_other_are_cut(it):
    other = it.other(it.active)
    it.forbid("has an error", "opens the device")
    it.cut(REPLICATION, other)
    it.cut(CLUSTER, other)
    it.goes_on()
    it.until_fenced(other)
    it.mend()


# --- a disk fails ---


def the_disk_of_the_active_node_fails(it):
    """The application notices nothing but that it moves to the node whose disk is good."""
    for policy in ("pass_on", "detach", "call-local-io-error"):
        it.step(policy)
        it.adjust(f"on-io-error {policy};")
        old = it.active
        it.forbid("has an error")
        it.fail_writes(old, True)
        it.expect(writes(it.other(old)), seconds=60)
        it.goes_on()
        it.by_hand(old, "detach")  # which ends lockstepd's own attempts to attach it
        it.goes_on()
        it.fail_writes(old, False)
        expect(it.by_hand(old, "attach"), "a mended disk is not taken")
        it.mend()


# --- a person ---


def commands_by_hand_are_no_reason_to_fight(it):
    it.forbid("has an error", "opens the device")
    it.types_everything()
    other = it.other(it.active)
    expect(it.by_hand(other, "down"), "a replica that nobody uses can't be taken down")
    it.goes_on()
    it.mend()


def type_on_both(it):
    """As far as they are up, before Pacemaker has dealt with what is broken. Each command ends."""
    for command in ("primary", "connect", "adjust", "primary"):
        for node in it.replicas:
            with contextlib.suppress(NodeIsOff):  # the others may have it turned off at any time
                it.by_hand(node, command)


def commands_by_hand_while_something_is_broken(it):
    """Whatever comes of them, the failure ends as it would without them."""
    for fails, is_turned_off in ((lambda node: it.kill(node, "lockstep-engine"), False),
                                 (lambda node: it.kill(node, "corosync"), True),
                                 (lambda node: it.cut(CLUSTER, node), True),
                                 (it.pull_plug, True)):
        for role in ("other", "active"):
            active = it.active
            node = active if role == "active" else it.other(active)
            fails(node)
            type_on_both(it)
            if is_turned_off:
                it.until_fenced(node)
            it.mend()


def commands_by_hand_while_a_disk_fails(it):
    for role in ("other", "active"):
        active = it.active
        node = active if role == "active" else it.other(active)
        it.fail_writes(node, True)
        it.goes_on()
        type_on_both(it)
        it.fail_writes(node, False)
        it.by_hand(node, "detach")
        # And what it left out before; Pacemaker may be at the same.
        until(lambda at=node: it.by_hand(at, "adjust"), "a mended disk is taken")
        it.mend()


def commands_by_hand_while_pacemaker_is_broken(it):
    for program in ("pacemaker-attrd", "pacemaker-controld"):
        for role in ("other", "active"):
            active = it.active
            node = active if role == "active" else it.other(active)
            it.kill(node, program)
            type_on_both(it)
            it.mend()


def commands_by_hand_while_a_daemon_is_gone(it):
    it.forbid("has an error")
    for node in it.replicas:
        it.kill(node, "lockstepd")
        type_on_both(it)
        it.goes_on()
        it.start_daemon(node)
        it.mend()


def commands_by_hand_while_it_moves(it):
    old = it.active
    new = it.other(old)
    it.step("to the other node")
    it.gamma.crm("resource", "move", "service", new.name)
    type_on_both(it)
    it.until_served(new)
    it.gamma.crm("resource", "clear", "service")
    it.mend()
    it.step("away from a node in standby")
    new.crm("node", "standby")
    type_on_both(it)
    it.until_served(old)
    new.crm("node", "online")
    it.mend()


def programs_are_replaced_while_the_service_runs(it):
    """Node by node: the daemon at once, the engine when the node is in standby. Commands of the new ones
    work with the old."""
    first = it.active
    for node in (it.other(first), first):
        it.step(f"{node.name} gets new programs")
        it.forbid("has an error")
        # As dpkg does it: a monitor that found a program missing would have the replica restarted.
        node.shell(f"cd {it.cluster.stage} && find usr -type f -executable | "
                   "while read -r each; do cp -a $each /$each.new && mv /$each.new /$each || exit; done")
        expect(it.replaced(node) == {"lockstepd", "lockstep-engine"}, f"old: {it.replaced(node)}")
        type_on_both(it)
        it.goes_on()
        node.shell("kill $(pidof lockstepd)")
        until(lambda at=node: not at.try_run("pidof", "lockstepd").stdout, "the end of the old lockstepd")
        it.start_daemon(node)
        it.until_daemons_agree()
        node.crm("node", "standby")
        it.cluster.until(lambda view, at=node: not view.runs_on("r0") & {at.name}, "the old engine ends")
        node.crm("node", "online")
        it.mend()
        expect(not it.replaced(node), f"old: {it.replaced(node)}")
    expect(it.active is not first, "the service has moved")


SCENARIOS = [
    pacemakerd_is_killed,
    lockstepd_is_killed,
    the_engine_is_killed,
    corosync_is_killed,
    the_replication_link_is_cut,
    corosync_is_cut_off_from_the_active_node,
    both_networks_of_the_other_are_cut,
    the_disk_of_the_active_node_fails,
    both_replicas_die_and_the_older_returns_alone,
    commands_by_hand_are_no_reason_to_fight,
    commands_by_hand_while_something_is_broken,
    commands_by_hand_while_a_disk_fails,
    commands_by_hand_while_pacemaker_is_broken,
    commands_by_hand_while_a_daemon_is_gone,
    commands_by_hand_while_it_moves,
    programs_are_replaced_while_the_service_runs,
    pacemakers_daemons_are_killed_one_by_one,
]


if __name__ == "__main__":
    main(lambda: run_watched(SCENARIOS, "faults", ("alpha", "beta", "gamma")))
