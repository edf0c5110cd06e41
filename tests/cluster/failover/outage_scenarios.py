"""All nodes lose their power under writes, and not all come back: who goes on by himself, what the
others wait for, and how a person ends that.

    outage_scenarios.py STAGE     prints TAP
"""

import contextlib
import json
import sys

from harness.checks import expect, until
from harness.power_switch import PowerSwitch, put_agent
from harness.runner import main, run_scenarios

from failover import PLACEMENT, failover_cluster, record, watched, writes


def explained(node):
    said = node.try_run("lockstep", "explain", "r0", "--json")
    return json.loads(said.stdout)["reason"] if said.returncode == 0 else None


def all_go_on(it):
    it.power_off(*it.nodes)
    for node in it.nodes:
        it.boot(node)
    it.goes_on(50)


def both_replicas_go_on(it):
    it.power_off(*it.nodes)
    for node in it.replicas:
        it.boot(node)
    it.goes_on(50)


def one_node_waits_for_a_majority(it):
    it.power_off(*it.nodes)
    for back in it.nodes:
        it.forbid(writes(back))
        it.boot(back)
        until(lambda node=back: explained(node) == "no-majority", f"{back.name} says what it waits for")
        if back in it.replicas:
            promoted = back.try_run("lockstep", "--wait", "1", "promote", "r0")
            expect(promoted.returncode == 1 and "no majority" in promoted.stdout, promoted)
        it.power_off(back)
    it.step("until the others are there")


def one_replica_waits_for_the_other(it):
    """Whichever it is: the other may have what this one has may have lost unflushed writes."""
    for back in it.replicas:
        away = next(each for each in it.replicas if each is not back)
        it.power_off(*it.nodes)
        it.forbid(writes(back))
        it.boot(back)
        it.boot(it.voter)
        until(lambda node=back: explained(node) == "peer-data", "it says what it waits for")
        promoted = back.try_run("lockstep", "--wait", "1", "promote", "r0")
        expect(promoted.returncode == 1 and "may have lost unflushed writes" in promoted.stdout, promoted)
        expect(not it.by_hand(back, "timeout", "5", "drbdadm", "primary", "r0"), "it is promoted")
        it.step("until that is there")
        it.boot(away)
        it.until_well()


def who_was_alone_before_waits_for_nobody(it):
    primary, behind = it.primary, it.secondary
    it.power_off(behind)
    it.expect(record(primary, primary))
    it.goes_on()
    it.power_off(primary, it.voter)
    it.boot(primary)
    it.boot(it.voter)
    it.expect(writes(primary))


def a_person_goes_on_without_the_other(it):
    """And what that one has is not taken for current when it is back alone."""
    back, away = it.primary, it.secondary
    it.power_off(*it.nodes)
    it.boot(back)
    it.boot(it.voter)
    until(lambda: explained(back) == "peer-data", "it says what it waits for")
    expect(it.by_hand(back, "drbdadm", "primary", "--force", "r0"), "it is not promoted")
    it.expect(record(back, back), writes(back))
    it.power_off(back)
    it.forbid(writes(away))
    it.boot(away)
    behind = f"{back.name}: in sync, but offline"
    until(lambda: behind in away.try_run("lockstep", "explain", "r0").stdout, "it names who has more")
    it.step("and may write when that is there")


@contextlib.contextmanager
def fencing_device(it):
    """For the daemons that start meanwhile."""
    with PowerSwitch(it.cluster) as switch:
        it.power_off(*it.nodes)
        for node in it.nodes:
            put_agent(node)
            node.put("etc/lockstep.conf", PLACEMENT + f"""fencing {{
    device switch {{ agent fence_power; ip {switch.address}; }}
    node {it.replicas[0].name} {{ device switch; }}
    node {it.replicas[1].name} {{ device switch; }}
}}
""")
        yield switch
        it.mend()


def a_device_turns_nobody_off_for_a_minority(it):
    with fencing_device(it) as switch:
        it.daemon_options = ["--boot-limit", "1"]
        one_node_waits_for_a_majority(it)
        expect(not switch.done, switch.done)
        it.daemon_options = []


def a_device_is_not_needed_with_both_replicas(it):
    for back in (it.replicas, it.nodes):
        with fencing_device(it) as switch:
            for node in back:
                it.boot(node)
            it.goes_on(50)
            expect(not switch.done, switch.done)


def a_device_turns_the_other_off(it):
    for was_primary in (True, False):
        back, away = (it.primary, it.secondary) if was_primary else (it.secondary, it.primary)
        with fencing_device(it) as switch:
            it.daemon_options = ["--boot-limit", "3000"]
            it.boot(back)
            it.boot(it.voter)
            it.expect(record(back, back), writes(back))
            expect(away.name in [each[1] for each in switch.done], switch.done)


def run(stage):
    with failover_cluster("outage", stage, 3) as it:
        return run_scenarios([watched(each) for each in (
            all_go_on,
            both_replicas_go_on,
            one_node_waits_for_a_majority,
            one_replica_waits_for_the_other,
            who_was_alone_before_waits_for_nobody,
            a_person_goes_on_without_the_other,
            a_device_turns_nobody_off_for_a_minority,
            a_device_is_not_needed_with_both_replicas,
            a_device_turns_the_other_off,
        )], it)


if __name__ == "__main__":
    main(lambda: run(sys.argv[1]))
