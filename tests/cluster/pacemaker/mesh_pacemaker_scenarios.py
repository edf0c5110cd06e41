"""Three replicas that Pacemaker promotes, by our agent and LINBIT's, without lockstepd. One story.

    mesh_pacemaker_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, expect, until
from harness.pacemaker import PacemakerCluster
from harness.pacemaker_service import add_disk_and_linbits_agent, lines_for_crm
from harness.resources import NAMES, Resource
from harness.runner import main, run_scenarios

FENCED = {"options": "", "net": "fencing resource-and-stonith;",
          "more": 'handlers { fence-peer "/usr/lib/drbd/crm-fence-peer.9.sh"; '
                  'unfence-peer "/usr/lib/drbd/crm-unfence-peer.9.sh"; }'}


def promoted(it, other_than=None):
    def chosen(view):
        return next((each for each in it.hosts
                     if view.promoted_on("r0") == {each.name} and each is not other_than), None)
    return it.cluster.until(chosen, "a node is promoted", 90)


def pacemaker_starts_three_replicas_and_promotes_one(it):
    it.fresh()
    it.each("drbdadm", "down", "r0")
    device = lines_for_crm("two-nodes.crm").partition("primitive data ")[0]
    it.alpha.configure(device.replace("clone-max=2", "clone-max=3"))
    promoted(it)
    it.in_sync()
    it.cluster.settle()
    expect(not it.cluster.view().failures, it.cluster.view().failures)


def the_doctor_asks_for_a_quorum_or_for_fencing(it):
    for options in ("", "quorum 1;"):
        it.configure(options=options)
        ended(it.alpha.try_run("lockstep", "doctor"), 1, "options { quorum majority; }")
    it.configure(net=FENCED["net"])
    ended(it.alpha.try_run("lockstep", "doctor"), 1, "no handler fence-peer")
    it.configure(**FENCED)
    ended(it.alpha.try_run("lockstep", "doctor"), 0)
    it.configure()
    ended(it.alpha.try_run("lockstep", "doctor"), 0)


def the_promoted_node_dies_and_another_has_all(it):
    old = promoted(it)
    writer = it.writer(old)
    with it.cluster.slow_to_boot(old):
        it.cluster.switch.pull_plug(old)
        writer.end()
        it.has_all(promoted(it, other_than=old))
    it.cluster.until(lambda view: view.runs_on("r0") == set(NAMES), "it is back", 90)
    it.all_equal()


def a_primary_without_quorum_is_replaced(it):
    it.cluster.settle()
    old = promoted(it)
    writer = it.writer(old)
    old.run("ip", "link", "set", "eth1", "down")
    it.has_all(promoted(it, other_than=old))
    writer.end()
    old.run("ip", "link", "set", "eth1", "up")
    it.all_equal()


def permitted(node):
    """By the constraint of the fence-peer handler; nobody if there is none."""
    said = node.run("cibadmin", "--query", "--scope", "constraints")
    return {name for name in NAMES if f'value="{name}"' in said}


def crm_fence_peer_bars_the_node_that_is_lost_until_it_has_all(it):
    it.adjust(**FENCED)
    it.cluster.settle()
    primary = promoted(it)
    lost = next(each for each in it.hosts if each is not primary)
    writer = it.writer(primary)
    lost.run("ip", "link", "set", "eth1", "down")
    until(lambda: permitted(primary) == set(NAMES) - {lost.name}, "the constraint is placed", 60)
    writer.wait_for_more(20)
    ended(lost.try_run("drbdadm", "primary", "r0"), 11, "(-7)")
    lost.run("ip", "link", "set", "eth1", "up")
    until(lambda: not permitted(primary), "the constraint is removed", 60)
    writer.end()
    it.all_equal()


def with_fencing_in_the_place_of_quorum_a_survivor_is_promoted(it):
    it.cluster.settle()
    the_promoted_node_dies_and_another_has_all(it)
    until(lambda: not permitted(promoted(it)), "the constraint is removed", 60)


def linbits_agent_promotes_and_fences_with_three_nodes(it):
    it.alpha.crm("resource", "stop", "ms_r0")
    it.cluster.until(lambda view: not view.runs_on("r0"), "it is stopped")
    it.alpha.run("cibadmin", "--modify", "--xml-text", '<primitive id="r0" provider="linbit"/>')
    it.alpha.crm("resource", "cleanup")
    it.alpha.crm("resource", "start", "ms_r0")
    promoted(it)
    it.in_sync()
    with_fencing_in_the_place_of_quorum_a_survivor_is_promoted(it)
    expect(not it.cluster.view().failures, it.cluster.view().failures)


def run_all():
    with PacemakerCluster("mesh-pcmk", sys.argv[1], NAMES, networks=2) as cluster:
        for node in cluster.nodes:
            add_disk_and_linbits_agent(node)
        cluster.start()
        failed = run_scenarios([
            pacemaker_starts_three_replicas_and_promotes_one,
            the_doctor_asks_for_a_quorum_or_for_fencing,
            the_promoted_node_dies_and_another_has_all,
            a_primary_without_quorum_is_replaced,
            crm_fence_peer_bars_the_node_that_is_lost_until_it_has_all,
            with_fencing_in_the_place_of_quorum_a_survivor_is_promoted,
            linbits_agent_promotes_and_fences_with_three_nodes,
        ], Resource(cluster), is_story=True)
        if failed:
            cluster.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
