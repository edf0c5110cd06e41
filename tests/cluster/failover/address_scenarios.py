"""The old Primary's address is silent before the new one answers, by a filter or by its lifetime.

    address_scenarios.py STAGE     prints TAP
"""

import signal
import sys
import time

from harness.checks import expect, same, until
from harness.matrix.client import Client
from harness.matrix.cluster import DAEMON_LOG, TOPOLOGIES, MatrixCluster, processes_of, send_signal
from harness.matrix.faults import CLIENT, REPLICATION, dropped, stopped, unplugged
from harness.programs import egress_filters
from harness.runner import main, run_scenarios


WITHOUT_BPF = """#!/bin/sh
exec setpriv --bounding-set -bpf,-sys_admin /var/tmp/lockstep-address "$@"
"""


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
    primary.shell("nft flush ruleset; tc qdisc del dev eth0 clsact || true")
    until(lambda: "lockstep" in egress_filters.of(primary), "the filter is back")
    expect(hang_of_the_primary(cluster, client), "the address answered until it expired")


def a_move_leaves_no_filter_behind(cluster, client):
    old = client.until_served()
    old.run("lockstep", "evict", "r0")
    expect("lockstep" in egress_filters.of(client.until_served()), "the new Primary has no filter")
    same(egress_filters.of(old), "")
    old.shell("tc qdisc add dev eth0 ingress && tc qdisc del dev eth0 ingress")


def a_replaced_primary_that_wakes_up_alone_stays_silent(cluster, client):
    old = client.until_served()
    cluster.until_redundant()
    logged = len(old.read_file(DAEMON_LOG))
    with dropped(CLIENT)(old), unplugged(REPLICATION)(old):
        with stopped()(old):
            until(lambda: client.until_served() is not old, "another node serves", 60)
            time.sleep(7)  # until then the filter of the ended lease drops
        woken = time.monotonic()
        until(lambda: expect(not client.witness.gets_answer(old), "the old Primary has answered")
              or time.monotonic() > woken + 8, "the end of the watch", interval=0)
        expect(".100 runs" not in old.read_file(DAEMON_LOG)[logged:], "the old Primary has started its address")
    client.check_safety()
    cluster.until_redundant()


def a_node_without_the_means_says_so_and_is_waited_for(cluster, client):
    primary = client.until_served()
    primary.write("/var/tmp/without-bpf", WITHOUT_BPF)
    primary.shell("set -e; cd /var/tmp; chmod +x without-bpf; cp /usr/lib/lockstep/lockstep-address .; "
                  "mount --bind without-bpf /usr/lib/lockstep/lockstep-address")
    send_signal(processes_of(primary, "lockstep-address"), signal.SIGKILL)
    for node in cluster.nodes:
        until(lambda: f"warning on {primary.name}: a failover from this node waits 4.2 s" in node.status_on_terminal(),
              f"{node.name} warns")
    time.sleep(8)  # until then the filter of the killed process drops
    cluster.until_redundant()
    expect(not hang_of_the_primary(cluster, client), "a filter has silenced the address")


def run():
    with MatrixCluster("address", sys.argv[1], TOPOLOGIES["pair"]) as cluster:
        cluster.start()
        with Client(cluster) as client:
            failed = run_scenarios([the_filter_outlasts_a_flush_of_the_firewall_and_of_the_qdiscs,
                                    a_move_leaves_no_filter_behind,
                                    a_replaced_primary_that_wakes_up_alone_stays_silent,
                                    a_node_without_the_means_says_so_and_is_waited_for], cluster, client, is_story=True)
        if failed:
            cluster.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
