"""Two nodes and corosync-qnetd, without fencing. The fault matrix has the single faults.

    quorum_device_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import expect, until
from harness.matrix.client import Client
from harness.matrix.cluster import TOPOLOGIES, MatrixCluster
from harness.matrix.faults import CLIENT, REPLICATION, unplugged
from harness.matrix.monitors import in_one_line
from harness.runner import main, run_scenarios


def is_quorate(node):
    return "Quorate: Yes" in in_one_line(node.ask("corosync-quorumtool", "-s"))


def the_vote_does_not_count_for_a_node_that_has_missed_writes(cluster, client):
    alpha, beta = cluster.alpha, cluster.beta
    with unplugged(CLIENT, REPLICATION)(beta):
        until(lambda: not is_quorate(beta), "beta loses the quorum", 30)
        client.until_served()
        cluster.switch.pull_plug(alpha)
    until(lambda: is_quorate(beta), "the device votes for beta", 60)
    until(lambda: "quorum device" in beta.ask("lockstep", "explain", "r0"), "explain names the device")
    expect(not beta.status()["majority"] and beta.state()[1].startswith("Secondary"), "beta has decided alone")
    cluster.power_on()
    client.check_safety()
    cluster.until_redundant()


def the_survivor_goes_on_when_the_device_dies_later(cluster, client):
    cluster.switch.pull_plug(client.until_served())
    survivor = client.until_served()
    instances = client.instances()
    cluster.device.stop()
    until(lambda: not is_quorate(survivor), "corosync loses the quorum", 30)
    client.check_safety()
    expect(survivor.status()["majority"] and client.instances() == instances, "the service was disturbed")


def run():
    with MatrixCluster("qdevice", sys.argv[1], TOPOLOGIES["quorum_device"]) as cluster:
        cluster.start()
        with Client(cluster) as client:
            failed = run_scenarios([the_vote_does_not_count_for_a_node_that_has_missed_writes,
                                    the_survivor_goes_on_when_the_device_dies_later], cluster, client, is_story=True)
        if failed:
            cluster.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
