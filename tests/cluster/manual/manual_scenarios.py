"""What README.md and the pages of the manual have somebody type, as it stands there, on the nodes that they
speak of: each line of a block on the node that its comment names.

    manual_scenarios.py STAGE pair|cluster     prints TAP

There is no systemd here, and no package: what these lines would do is done by others (STANDS_FOR).
"""

import json
import re
import sys

from harness.checks import expect, until
from harness.corosync import CorosyncCluster
from harness.nodes import Cluster
from harness.pages import blocks
from harness.runner import after, first_of, main, run_scenarios

from reader import ADDRESSES, DISK, Reader

# The manual of 0.3.0 had these procedures, and scripts may still follow them.
REPLACE_A_NODE = """lockstep remove-node beta # alpha
drbdadm create-md r0 # beta
systemctl restart corosync # beta
systemctl enable corosync drbdlinksclean # beta
systemctl enable --now drbd lockstepd lockstep-leave # beta
lockstep add-node beta # alpha"""
REMOVE_A_RESOURCE = """lockstep demote r0 # alpha
lockstep remove r0 # alpha
drbdadm down r0 # both"""


def the_first_page_gets_a_pair_running(reader):
    for node in reader.both:
        node.write("/etc/drbd.d/r0.res", blocks("doc/first-pair.md", "Run a pair")[0])
    reader.types(blocks("doc/first-pair.md", "Run a pair", "sh")[0])
    reader.alpha.shell("echo precious >/mnt/file && sync /mnt/file")
    reader.in_sync()


def a_service_is_moved_by_hand(reader):
    reader.types(blocks("doc/first-pair.md", "Move the service by hand", "sh")[0])
    expect(reader.beta.run("cat", "/mnt/file") == "precious\n", "the file is on the other node")


@after(a_service_is_moved_by_hand)
def a_pair_is_upgraded(reader):
    secondary = [reader.alpha]
    before = reader.alpha.run("pidof", "lockstep-engine")
    reader.types(blocks("doc/upgrades.md", "The package, on a pair without a cluster", "sh")[0], secondary)
    expect(reader.alpha.run("pidof", "lockstep-engine") != before, "the old engine runs")
    reader.in_sync()
    expect(reader.beta.run("cat", "/mnt/file") == "precious\n", "the service has gone on")


def write_apart(reader):
    """Each node its name."""
    for node in reader.both:
        node.run("drbdadm", "disconnect", "r0")
    for node in reader.both:
        node.shell(f"drbdadm primary r0 && mount /dev/drbd0 /mnt && echo {node.name} >/mnt/file && umount /mnt")
    for node in reader.both:
        node.run("drbdadm", "connect", "r0")
    until(lambda: "StandAlone" in [node.state()[0] for node in reader.both], "they refuse each other")


@after(a_service_is_moved_by_hand)
def a_split_brain_is_solved(reader):
    """Whichever node refuses, and whichever is to lose its writes."""
    reader.beta.shell("umount /mnt; drbdadm secondary r0")
    lost, kept = blocks("doc/troubleshooting.md", "Split brain", "sh")
    for loser, other in (reader.both, reversed(reader.both)):
        write_apart(reader)
        reader.types(lost, [loser])
        reader.types(kept, [other])
        reader.in_sync()
        other.shell("mount /dev/drbd0 /mnt")
        expect(other.run("cat", "/mnt/file") == f"{other.name}\n", "the writes of the other are kept")
        other.shell("umount /mnt && drbdadm secondary r0")


@after(a_split_brain_is_solved)
def each_policy_for_disk_errors_is_tried(reader):
    page = "doc/disk-errors.md"
    reader.alpha.shell("drbdadm primary r0 && mount /dev/drbd0 /mnt")
    reader.beta.write("/etc/lockstep.conf", blocks(page, "The handler")[0])
    inject, end = blocks(page, "Try it", "sh")
    for policy, state in zip(blocks(page, "Choose a policy"), ("Diskless", "Inconsistent", "Diskless"), strict=True):
        for node in reader.both:
            node.write("/etc/drbd.d/global_common.conf", policy)
        reader.types(blocks(page, "Choose a policy", "sh")[0])
        reader.types(inject)
        reader.beta.wait_for("Connected", f"{state}/UpToDate")
        told = reader.beta.try_run("cat", "/var/log/disk-errors").stdout
        expect(("resource r0: local-io-error" in told) == ("call-local" in policy), f"the handler's file has: {told}")
        for commands in (end, *blocks(page, "Repair", "sh")):
            reader.types(commands)
            reader.in_sync()
    reader.alpha.shell("umount /mnt && drbdadm secondary r0")


def is_serving(node):
    return node.try_run("mountpoint", "-q", "/srv/data").returncode == 0


def served_by(reader, node):
    """The file system is mounted there, and nowhere else."""
    until(lambda: all(is_serving(each) == (each is node) for each in reader.both), f"the service runs on {node.name}", 60)


def a_cluster_is_set_up_as_the_page_has_it(reader):
    """But for the database and its links."""
    _, common, policy = blocks("doc/failover.md", "Set up")
    policy, left_out = re.subn(r" *(links|unit) .*\n", "", policy)
    expect(left_out == 2, "the page has links and a unit")
    nodes = reader.cluster.nodes
    for node in nodes:
        node.write("/etc/drbd.d/r0.res", blocks("doc/first-pair.md", "Run a pair")[0])
        node.write("/etc/drbd.d/global_common.conf", common)
        node.write("/etc/lockstep.conf", policy)
    prepare, enable, record = blocks("doc/failover.md", "Set up", "sh")
    reader.types(blocks("doc/first-pair.md", "Run a pair", "sh")[0] + prepare)
    reader.types(enable, nodes)
    until(lambda: len(json.loads(reader.alpha.try_run("lockstep", "status", "--json").stdout or "{}").get("members", [])) == len(nodes),
          "the daemons see each other")
    reader.types(record, [reader.alpha])
    served_by(reader, reader.alpha)
    reader.in_sync()


def its_nodes_are_upgraded(reader):
    """The one that runs nothing first, then the other; the service moves once."""
    for node in (reader.beta, reader.alpha):
        before = node.run("pidof", "lockstep-engine", "lockstepd").split()
        reader.types(blocks("doc/upgrades.md", "The package, under lockstepd", "sh")[0], [node])
        since = node.run("pidof", "lockstep-engine", "lockstepd").split()
        expect(not set(before) & set(since), f"{node.name}: old programs run")
        reader.in_sync()
        served_by(reader, reader.alpha if node is reader.beta else reader.beta)


def a_node_is_replaced(reader):
    alpha, beta = reader.both
    if not is_serving(alpha):
        alpha.run("lockstep", "evict", "r0", "--to", "alpha")
    served_by(reader, alpha)
    alpha.shell("echo precious >/srv/data/file && sync /srv/data/file")
    beta.power_off()
    beta.start()
    beta.run("ip", "addr", "add", f"{ADDRESSES['beta']}/24", "dev", "eth0")
    beta.shell("blkdiscard --force --zeroout /dev/sdb1; rm -rf /var/lib/lockstepd/* /var/lib/drbd/* /var/lib/corosync/*")
    reader.types(REPLACE_A_NODE)
    reader.in_sync()
    until(lambda: "Safe: " in alpha.on_terminal("lockstep", "status", "all"), "status says Safe", 60)
    alpha.run("lockstep", "evict", "r0")
    served_by(reader, beta)
    expect(beta.run("cat", "/srv/data/file") == "precious\n", "the new node has the data")
    alpha.run("lockstep", "evict", "r0")
    served_by(reader, alpha)


@after(a_node_is_replaced)
def a_resource_is_removed(reader):
    reader.types(REMOVE_A_RESOURCE)
    for node in reader.both:
        expect(not is_serving(node) and node.try_run("pidof", "lockstep-engine").returncode, f"r0 runs on {node.name}")


def the_link_gets_a_secret(reader):
    common = blocks("doc/securing.md", "A shared secret")[0]
    for node in reader.both:
        node.write("/etc/drbd.d/global_common.conf", common)
    reader.types(blocks("doc/securing.md", "A shared secret", "sh")[0])
    reader.in_sync()


def the_link_gets_tls(reader):
    create, switch_on = blocks("doc/securing.md", "TLS", "sh")
    reader.types(create)
    for node in reader.both:
        node.write("/etc/drbd.d/global_common.conf", blocks("doc/securing.md", "TLS")[0])
        node.run("rm", "-f", "/etc/corosync/corosync.conf")  # the example of a package that a pair does not need
    reader.types(switch_on)
    reader.in_sync()
    expect("tls:yes" in reader.alpha.run("drbdadm", "status", "r0"), "the link is not encrypted")


ON_A_PAIR = first_of([the_first_page_gets_a_pair_running, a_service_is_moved_by_hand, a_pair_is_upgraded,
                      a_split_brain_is_solved, each_policy_for_disk_errors_is_tried, the_link_gets_a_secret,
                      the_link_gets_tls])
ON_THREE = first_of([a_cluster_is_set_up_as_the_page_has_it, its_nodes_are_upgraded, a_node_is_replaced,
                     a_resource_is_removed])


def program():
    stage, which = sys.argv[1:3]
    names = list(ADDRESSES)
    made = Cluster("manual", stage) if which == "pair" else CorosyncCluster("manual3", stage, [*names, "gamma"])
    with made as cluster:
        for name in names if which == "pair" else ():
            cluster.node(name)
        reader = Reader(cluster)
        for node in reader.both:
            node.add_disk("sdb1", DISK)
        reader.begins()
        return 1 if run_scenarios(ON_A_PAIR if which == "pair" else ON_THREE, reader) else 0


if __name__ == "__main__":
    main(program)
