"""The verdict of three replicas, of which a fourth has been removed without forget-peer. One story.

    removed_host_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import has, until
from harness.corosync import CorosyncCluster
from harness.daemons import ENVIRONMENT
from harness.resources import DISK, NAMES, Resource
from harness.runner import main, run_scenarios
from harness.screen import status_says

from placed import POLICY, Placed

REMEDY = "run drbdadm forget-peer r0:3 on each host"


def no_node_says_safe_while_the_removed_host_counts(it, mesh):
    mesh.fresh(options="quorum majority;")
    it.alpha.run("mkfs.ext4", "-q", "/dev/drbd0")
    mesh.hosts.pop().run("drbdadm", "down", "r0")
    mesh.adjust(options="quorum majority;")
    for node in mesh.hosts:
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    it.alpha.shell("lockstep init && lockstep add-node beta && lockstep add-node gamma && lockstep create r0 --in-sync alpha")
    it.runs_on(it.alpha)
    has(status_says(it.gamma, "Not safe: if alpha died now, the engine on beta would have no quorum."), REMEDY)
    for node in mesh.hosts:
        status_says(node, REMEDY)


def explain_names_the_remedy_after_the_loss_and_it_works(it, mesh):
    it.power_off(it.alpha)
    until(lambda: REMEDY in it.beta.run("lockstep", "explain", "r0"), "explain names forget-peer")
    mesh.each("drbdadm", "forget-peer", "r0:3")
    it.runs_on(until(lambda: next((each for each in mesh.running() if it.explained(each) == "primary"), None), "a Primary", 60))


def the_verdict_is_safe_when_all_hosts_have_forgotten_it(it, mesh):
    it.start(it.alpha)
    mesh.in_sync()
    it.alpha.run("drbdadm", "forget-peer", "r0:3")
    for node in mesh.hosts:
        status_says(node, "Safe: ")


def run_all():
    with CorosyncCluster("removed-host", sys.argv[1], NAMES, networks=2, environment=ENVIRONMENT) as cluster:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
        cluster.start()
        it = Placed(cluster)
        delta = cluster.node("delta")
        delta.add_disk("sdb1", DISK)
        delta.start()
        mesh = Resource(cluster, hosts=4)
        mesh.nodes = [it.alpha, it.beta, it.gamma, delta]
        failed = run_scenarios([
            no_node_says_safe_while_the_removed_host_counts,
            explain_names_the_remedy_after_the_loss_and_it_works,
            the_verdict_is_safe_when_all_hosts_have_forgotten_it,
        ], it, mesh, is_story=True)
        if failed:
            it.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
