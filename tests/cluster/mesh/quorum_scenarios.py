"""Quorum keeps a healthy service running while hosts are added, replaced and restarted.

    quorum_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, expect, same, until
from harness.nodes import Cluster
from harness.pages import blocks
from harness.resources import NAMES, Resource
from harness.runner import main, run_scenarios


def writes_throughout(mesh, node, *steps):
    writer = mesh.writer(node)
    try:
        for step in steps:
            step()
            writer.wait_for_more(20)
    finally:
        writer.end()
    mesh.has_all(node)


def adjusts(*nodes):
    return [lambda node=node: node.run("drbdadm", "adjust", "r0") for node in nodes]


def the_last_disk_survives_restarts_of_the_tie_breaker_and_of_itself(mesh):
    mesh.fresh(clients=[mesh.gamma])
    writes_throughout(mesh, mesh.alpha, mesh.beta.power_off, mesh.in_sync,
                      lambda: mesh.gamma.run("drbdadm", "down", "r0"), *adjusts(mesh.gamma))
    mesh.alpha.power_off()
    mesh.returns(mesh.alpha)
    mesh.alpha.run("drbdadm", "primary", "r0")
    writes_throughout(mesh, mesh.alpha, lambda: mesh.returns(mesh.beta), mesh.in_sync)


def a_new_client_takes_over_from_a_dead_primary(mesh):
    delta = mesh.nodes[3]
    mesh.fresh(clients=[mesh.gamma, delta])
    mesh.dies_writing(mesh.alpha)
    mesh.hosts = mesh.nodes
    mesh.adjust()
    delta.run("drbdadm", "primary", "r0")
    writes_throughout(mesh, delta)


def a_dead_host_is_replaced_under_a_writer(mesh):
    delta = mesh.nodes[3]
    mesh.fresh()
    mesh.gamma.power_off()
    mesh.hosts = [mesh.alpha, mesh.beta, delta]
    mesh.configure()
    delta.run("drbdadm", "--max-peers=3", "--force", "create-md", "r0")
    writes_throughout(mesh, mesh.alpha, *adjusts(*mesh.hosts), mesh.in_sync)


def a_replica_is_added_as_the_manual_says(mesh):
    delta = mesh.nodes[3]
    mesh.fresh()
    mesh.hosts = mesh.nodes
    mesh.configure()
    delta.run("blkdiscard", "--force", "--zeroout", "/dev/sdb1")
    create, adjust = blocks("doc/replicas.md", "Change the hosts", "sh")[0].splitlines()
    writes_throughout(mesh, mesh.alpha, lambda: delta.shell(create), lambda: mesh.each("sh", "-c", adjust), mesh.in_sync)
    mesh.all_equal()


def a_diskless_primary_is_adjusted_first_to_get_a_disk(mesh):
    mesh.fresh(clients=[mesh.gamma])
    mesh.alpha.run("drbdadm", "secondary", "r0")
    mesh.gamma.run("drbdadm", "primary", "r0")
    mesh.clients = []
    mesh.configure()
    mesh.gamma.run("drbdadm", "--max-peers=3", "--force", "create-md", "r0")
    writes_throughout(mesh, mesh.gamma, *adjusts(mesh.gamma, mesh.beta, mesh.alpha), mesh.in_sync)


def a_client_with_tiebreaker_no_is_not_missed(mesh):
    delta = mesh.nodes[3]
    mesh.fresh(hosts=4, clients=[mesh.gamma, delta])
    for node in mesh.nodes:
        node.write("/etc/drbd.conf", mesh.text().replace("node-id 3;", "node-id 3; tiebreaker no;"))
        node.run("drbdadm", "adjust", "r0")
        same(node.run("drbdadm", "-d", "adjust", "r0"), "")
    writes_throughout(mesh, mesh.alpha, delta.power_off, mesh.in_sync, mesh.beta.power_off, mesh.in_sync)


def a_replaced_primary_returns_no_old_data(mesh):
    mesh.fresh()
    mesh.alpha.run("drbdadm", "net-options", "--ping-int=20", "r0")
    Resource.checksum(mesh.alpha)
    mesh.alpha.link(False)
    for node in mesh.beta, mesh.gamma:
        node.run("drbdadm", "disconnect", "--force", "r0:alpha")
    mesh.beta.run("drbdadm", "primary", "r0")
    Resource.write(mesh.beta)
    ended(mesh.alpha.try_run("dd", "if=/dev/drbd0", "of=/dev/null", "bs=4k", "count=1", "iflag=direct"),
          1, "Input/output error")


def a_chain_of_four_hosts_has_one_primary(mesh):
    delta = mesh.nodes[3]
    mesh.fresh(hosts=4, options="quorum off;")
    for node, other in (mesh.alpha, "gamma"), (mesh.alpha, "delta"), (mesh.beta, "delta"):
        node.run("drbdadm", "disconnect", f"r0:{other}")
    ended(delta.try_run("drbdadm", "primary", "r0"), 11, "Multiple primaries")
    for node in mesh.gamma, delta:
        expect("may_promote:no" in node.run("drbdsetup", "events2", "--now", "r0"), f"{node.name} may be promoted")
    mesh.alpha.run("drbdadm", "secondary", "r0")
    until(lambda: "may_promote:yes" in delta.run("drbdsetup", "events2", "--now", "r0"), "delta may be promoted")


def run_all():
    with Cluster("mesh-quorum", sys.argv[1]) as cluster:
        return run_scenarios([
            the_last_disk_survives_restarts_of_the_tie_breaker_and_of_itself,
            a_new_client_takes_over_from_a_dead_primary,
            a_dead_host_is_replaced_under_a_writer,
            a_replica_is_added_as_the_manual_says,
            a_diskless_primary_is_adjusted_first_to_get_a_disk,
            a_client_with_tiebreaker_no_is_not_missed,
            a_replaced_primary_returns_no_old_data,
            a_chain_of_four_hosts_has_one_primary,
        ], Resource.started(cluster, (*NAMES, "delta")))


if __name__ == "__main__":
    main(run_all)
