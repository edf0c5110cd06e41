"""Two nodes never reach their quorum device from a service address, or else the verdict says so.

    source_address_scenarios.py STAGE ipv6|ipv4 [pacemaker]     prints TAP

In IPv6 the nodes, the service and the device share a network. In IPv4 the nodes have no address of their own in the
network of the service and the device, and reach it by a router.
"""

import sys
from dataclasses import dataclass

from harness.checks import expect, has, same, until
from harness.matrix.client import Client
from harness.matrix.cluster import ADDRESS, DAEMON_LOG, TOPOLOGIES, MatrixCluster
from harness.matrix.pacemaker import PacemakerMatrixCluster
from harness.nodes import NETWORK
from harness.runner import main, run_scenarios


@dataclass(frozen=True)
class Network:
    device: str
    service: str
    of_agent: str  # a second service address, which no `address` step adds
    length: int
    at_boot: str  # a shell line for a node


NETWORKS = {
    "ipv6": Network("fd00:78::1", "fd00:78::100", "fd00:78::101", 64, "ip address add fd00:78::1{id}/64 dev eth0 nodad"),
    "ipv4": Network("10.79.0.1", "10.79.0.100", "10.79.0.101", 24, f"ip route replace default via {NETWORK}.1")}


def sources(node):
    return [line.split()[2].rpartition(":")[0].strip("[]")
            for line in node.run("ss", "-Htn", "state", "established", "dport", "5403").splitlines()]


def restart_device(cluster):
    cluster.device.stop()
    until(lambda: not any(map(sources, cluster.nodes)), "the connections have ended")
    cluster.device.start()
    until(lambda: all(map(sources, cluster.nodes)), "both nodes are connected again", 30)


def until_both_addresses_run(cluster, node):
    until(lambda: all(f" {each}/" in node.run("ip", "address") for each in (cluster.net.service, cluster.net.of_agent))
          and "tentative" not in node.run("ip", "address", "show", "scope", "global"), "the addresses run", 30)
    cluster.until_redundant()


def the_service_outlives_the_secondary_after_a_restart_of_the_device(cluster, client):
    primary = client.until_served()
    until_both_addresses_run(cluster, primary)
    restart_device(cluster)
    until(lambda: all(each.read_file(DAEMON_LOG).count(" is connected\n") > 1 for each in cluster.nodes), "both daemons know it", 30)
    cluster.until_redundant()
    instances = client.instances()
    cluster.switch.pull_plug(cluster.beta if primary is cluster.alpha else cluster.alpha)
    until(lambda: len((now := primary.status()).get("members", ())) == 1 and now["majority"], "the survivor decides alone", 60)
    client.check_safety()
    same(client.instances(), instances)
    cluster.power_on()
    cluster.until_redundant()


def a_connection_from_the_service_address_is_not_safe(cluster, client):
    primary, net = client.until_served(), cluster.net

    def until_verdict(*parts):
        for node in cluster.nodes:
            until(lambda: all(each in " ".join(node.status_on_terminal().split()).partition("Not safe")[2] for each in parts),
                  f"{node.name} says: {parts}", 30)
    route = (net.device, "dev", "eth0", "src", net.service)
    primary.run("ip", "route", "add", *route)
    until_verdict(f"the quorum device is reached from the service address {net.service}", f"a route to {net.device}")
    restart_device(cluster)
    primary.run("ip", "route", "delete", *route)
    until_verdict(f"is connected from the service address {net.service}", "systemctl restart corosync-qdevice")
    primary.stop_daemon("corosync-qdevice")
    primary.start_daemons()
    cluster.until_redundant()


def a_fencing_device_of_pacemaker_is_not_reached_from_the_service_address(cluster, client):
    primary, net = client.until_served(), cluster.net
    host = net.device + "7"
    primary.configure(f"primitive board stonith:fence_ipmilan params ip={host} pcmk_host_list=nobody meta target-role=Stopped\n")
    route = (host, "dev", "eth0", "src", net.service)
    primary.run("ip", "route", "add", *route)
    until(lambda: f"the fencing device board is reached from the service address {net.service}"
          in " ".join(primary.status_on_terminal().split()).partition("Not safe")[2], "the verdict names the device", 60)
    primary.run("ip", "route", "delete", *route)
    cluster.until_redundant()


def a_slow_quorum_device_needs_a_long_wait(cluster, client):
    """Debian has no qnetd before 3.0.1, so a script gives the answer that corosync-qdevice-tool has for one."""
    node = client.until_served()
    node.run("corosync-cmapctl", "-s", "quorum.device.sync_timeout", "u32", "4000")
    node.run("lockstep", "reload")
    restart_device(cluster)
    cluster.until_redundant()
    node.shell("cp /usr/sbin/corosync-qdevice-tool /run/tool")
    node.write("/run/old-tool", "#!/bin/sh\n/run/tool \"$@\" | sed '/^KAP/s/Enabled/Unsupported by QNetd/'\n")
    node.shell("chmod +x /run/old-tool; mount --bind /run/old-tool /usr/sbin/corosync-qdevice-tool")
    restart_device(cluster)
    until(lambda: "lockstep add-quorum-device" in " ".join(node.status_on_terminal().split()).partition("Not safe")[2],
          "the verdict names the remedy", 30)
    node.run("umount", "/usr/sbin/corosync-qdevice-tool")
    restart_device(cluster)
    cluster.until_redundant()


def a_service_address_that_came_first_gives_way_to_the_own_one(cluster, client):
    primary = client.until_served()
    own = f"{primary.address}/24"
    instances = client.instances()
    primary.shell(f"set -e; ip address delete {own} dev eth0; ip address add {own} dev eth0")
    until(lambda: f"src {primary.address} " in primary.run("ip", "route", "get", f"{NETWORK}.200"), "the own address is the source")
    has(primary.run("ip", "address", "show", "to", ADDRESS), "secondary")
    client.check_safety()
    same(client.instances(), instances)
    cluster.until_redundant()


def a_move_leaves_no_route_behind(cluster, client):
    old = client.until_served()
    old.run("lockstep", "evict", "r0")
    until_both_addresses_run(cluster, client.until_served())
    until(lambda: cluster.net.device not in old.shell("ip -4 route; ip -6 route"), "the old Primary has no route to the device")
    expect(not {cluster.net.service, cluster.net.of_agent} & set(sum(map(sources, cluster.nodes), [])), "a service address is a source")


def new_cluster(stage, net, has_pacemaker):
    kind = PacemakerMatrixCluster if has_pacemaker else MatrixCluster

    class Node(kind.node_type):
        def start(self):
            super().start()
            self.shell(net.at_boot.format(id=self.id))
    cluster = kind("source", stage, TOPOLOGIES["pacemaker_device" if has_pacemaker else "quorum_device"])
    cluster.node_type, cluster.net, cluster.device.address = Node, net, net.device
    cluster.quorum = cluster.quorum.replace(f"{NETWORK}.1", net.device)
    steps = [f"address {net.service}/{net.length} eth0;",
             f"ocf heartbeat:IPaddr2 {{ ip {net.of_agent}; cidr_netmask {net.length}; nic eth0; }}"]
    if ":" in net.service:
        steps.reverse()  # the kernel prefers the newest address in IPv6, and the oldest in IPv4
    cluster.policy = cluster.policy.replace("/24 eth0;", f"/24 eth0; {' '.join(steps)} unchecked-addresses {net.service} {net.of_agent};")
    return cluster


def run():
    net, has_pacemaker = NETWORKS[sys.argv[2]], "pacemaker" in sys.argv[3:]
    with new_cluster(sys.argv[1], net, has_pacemaker) as cluster:
        cluster.in_hub("ip", "address", "add", f"{net.device}/{net.length}", "dev", "br0", *["nodad"] * (":" in net.device))
        cluster.start()
        if has_pacemaker:
            cluster.alpha.configure("".join(
                f"primitive {name} ocf:heartbeat:IPaddr2 params ip={address} cidr_netmask={net.length} nic=eth0 "
                f"meta lockstep-unchecked-addresses={address}\n"
                f"colocation {name}-with-r0 inf: {name} ms_r0:Promoted\n" for name, address in (("one", net.service), ("two", net.of_agent))))
        with Client(cluster) as client:
            failed = run_scenarios([the_service_outlives_the_secondary_after_a_restart_of_the_device,
                                    a_connection_from_the_service_address_is_not_safe,
                                    *[a_fencing_device_of_pacemaker_is_not_reached_from_the_service_address] * has_pacemaker,
                                    *[a_slow_quorum_device_needs_a_long_wait] * (net.length == 24),
                                    *[a_move_leaves_no_route_behind] * (not has_pacemaker),
                                    *[a_service_address_that_came_first_gives_way_to_the_own_one] * (net.length == 64 and not has_pacemaker)],
                                   cluster, client, is_story=True)
        if failed:
            cluster.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
