"""Three replicas that Pacemaker promotes, by our agent and without lockstepd. One story.

    mesh_pacemaker_scenarios.py STAGE     prints TAP
"""

import sys

from mesh import DISK, NAMES, Mesh
from nodes import main, run_scenarios
from pacemaker_nodes import PacemakerCluster
from pacemaker_scenarios import lines_for_crm
from pair import ended, expect


def promoted(it, other_than=None):
    def chosen(view):
        return next((each for each in it.hosts
                     if view.promoted_on("r0") == {each.name} and each is not other_than), None)
    return it.cluster.until(chosen, "a node is promoted", 90)


def pacemaker_starts_three_replicas_and_promotes_one(it):
    it.fresh()
    it.each("drbdadm", "down", "r0")
    device = lines_for_crm("two-nodes.crm").partition("# What runs where")[0]
    it.alpha.configure(device.replace("clone-max=2", "clone-max=3"))
    promoted(it)
    it.in_sync()
    it.cluster.settle()
    expect(not it.cluster.view().failures, it.cluster.view().failures)


def the_doctor_asks_for_a_quorum_and_not_for_fencing(it):
    for options in ("", "quorum 1;"):
        it.configure(options=options)
        ended(it.alpha.try_run("lockstep", "doctor"), 1, "options { quorum majority; }")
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


def run_all():
    with PacemakerCluster("mesh-pcmk", sys.argv[1], NAMES, networks=2) as cluster:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
        cluster.start()
        failed = run_scenarios([
            pacemaker_starts_three_replicas_and_promotes_one,
            the_doctor_asks_for_a_quorum_and_not_for_fencing,
            the_promoted_node_dies_and_another_has_all,
            a_primary_without_quorum_is_replaced,
        ], Mesh(cluster), is_story=True)
        if failed:
            cluster.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
