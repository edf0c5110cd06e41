"""The old Primary's address is silent before the new one answers, by a filter or by its lifetime.

    address_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import expect, same, until
from harness.matrix.client import Client
from harness.matrix.cluster import TOPOLOGIES, MatrixCluster
from harness.matrix.faults import stopped
from harness.runner import main, run_scenarios


def filters(node):
    return node.run("tc", "filter", "show", "dev", "eth0", "egress")


def put_ingress_qdisc(node, interface):
    """lockstep-address may restore its own qdisc between the two commands, and then the kernel refuses the second."""
    def is_replaced():
        node.try_run("tc", "qdisc", "del", "dev", interface, "clsact")
        return node.try_run("tc", "qdisc", "add", "dev", interface, "ingress").returncode == 0
    until(is_replaced, f"{interface} of {node.name} has an ingress qdisc")


def hang_of_the_primary(cluster, client):
    """Returns whether the address was silent while the old Primary still had it."""
    old = client.until_served()
    # Less than two seconds lie between the end of the lease and the expiry of an address that was just renewed.
    until(lambda: "valid_lft 3sec" in old.run("ip", "address", "show", "dev", "eth0"), "the address is renewed")
    with stopped()(old):
        until(lambda: not client.witness.gets_answer(old), "the address is silent", interval=0.02)
        was_filtered = old.has_address()
        client.check_safety()
    cluster.until_redundant()
    return was_filtered


def the_filter_outlasts_a_flush_of_the_firewall_and_of_the_qdiscs(cluster, client):
    primary = client.until_served()
    primary.shell("nft flush ruleset; tc qdisc del dev eth0 clsact")
    until(lambda: "lockstep" in filters(primary), "the filter is back")
    expect(hang_of_the_primary(cluster, client), "the address answered until it expired")


def a_move_leaves_no_filter_behind(cluster, client):
    old = client.until_served()
    old.run("lockstep", "evict", "r0")
    expect("lockstep" in filters(client.until_served()), "the new Primary has no filter")
    same(filters(old), "")


def a_node_without_the_means_says_so_and_is_waited_for(cluster, client):
    primary = client.until_served()
    put_ingress_qdisc(primary, "eth0")
    put_ingress_qdisc(primary, "witness")
    for node in cluster.nodes:
        until(lambda: f"warning on {primary.name}: a failover from this node waits 4.2 s" in node.status_on_terminal(),
              f"{node.name} warns")
    cluster.until_redundant()
    expect(not hang_of_the_primary(cluster, client), "a filter has silenced the address")


def run():
    with MatrixCluster("address", sys.argv[1], TOPOLOGIES["pair"]) as cluster:
        cluster.start()
        with Client(cluster) as client:
            failed = run_scenarios([the_filter_outlasts_a_flush_of_the_firewall_and_of_the_qdiscs,
                                    a_move_leaves_no_filter_behind,
                                    a_node_without_the_means_says_so_and_is_waited_for], cluster, client, is_story=True)
        if failed:
            cluster.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
