"""The resource r0 on any number of hosts: its configuration, its state, a writer, and the checks of its data."""

import json

from harness.account import Account, Writer, contents
from harness.checks import SLOWNESS, Failed, expect, same, until

DISK = 64 << 20
NAMES = ("alpha", "beta", "gamma")
QUORUM = "quorum majority; on-no-quorum io-error;"


def status(node):
    return json.loads(node.run("drbdsetup", "status", "--json", "r0"))[0]


def peer_devices(node):
    return {each["name"]: each["peer_devices"][0] for each in status(node)["connections"]}


def has_quorum(node):
    return status(node)["devices"][0]["quorum"]


def disk_checksum(node):
    return node.shell("set -o pipefail; dd if=/dev/sdb1 bs=1M count=63 iflag=direct status=none | cksum")


def expect_equal_disks(nodes):
    sums = {each.name: disk_checksum(each) for each in nodes}
    expect(len(set(sums.values())) == 1, f"the disks differ: {sums}")


class Resource:
    """r0 on the first nodes of a cluster. With `hosts=2` it is a pair, and with more it is a mesh with quorum.

    The list `hosts` has the nodes of the present configuration, and `clients` has those of them without a disk."""

    disk_options = ""

    def __init__(self, cluster, hosts=3):
        self.cluster = cluster
        self.count = hosts
        self.nodes = cluster.nodes
        self.hosts = self.nodes[:hosts]
        self.alpha, self.beta = self.nodes[:2]
        self.gamma = self.nodes[2] if len(self.nodes) > 2 else None
        self.clients = []
        self.accounts = 0
        self.account = None

    @classmethod
    def started(cls, cluster, names=NAMES, hosts=3):
        for name in names:
            node = cluster.node(name)
            node.add_disk("sdb1", DISK)
            node.start()
        return cls(cluster, hosts)

    def text(self, options=None, net="", more=""):
        if options is None:
            options = QUORUM if self.count > 2 else ""
        lines = [f"options {{ {options} }}",
                 f"net {{ ping-int 1; ping-timeout {min(300, round(10 * SLOWNESS))}; connect-int 1; {net}}}",
                 f"disk {{ c-min-rate 0; c-plan-ahead 0; resync-rate 100M; {self.disk_options}}}", more,
                 "device minor 0; meta-disk internal;",
                 *(f"on {each.name} {{ node-id {self.nodes.index(each)}; address {each.replication_address}:7789; "
                   f"disk {'none' if each in self.clients else '/dev/sdb1'}; }}" for each in self.hosts),
                 f"connection-mesh {{ hosts {' '.join(each.name for each in self.hosts)}; }}"]
        return "resource r0 {\n" + "".join(f"    {each}\n" for each in lines if each) + "}\n"

    def configure(self, **options):
        for node in self.running():
            node.write("/etc/drbd.conf", self.text(**options))

    def running(self):
        return [each for each in self.hosts if each.is_up]

    def disks(self):
        return [each for each in self.running() if each not in self.clients]

    def each(self, *words):
        for node in self.running():
            node.run(*words)

    def take_down(self, hosts=None, clients=(), **options):
        """Whatever a scenario has left; and configured anew."""
        for node in self.nodes:
            if not node.is_up:
                node.start()
            node.link(True)
            node.try_run("drbdsetup", "secondary", "r0", "--force")
        for node in self.nodes:
            node.try_run("drbdsetup", "down", "r0")
        self.hosts, self.clients, self.account = self.nodes[:hosts or self.count], list(clients), None
        self.configure(**options)

    def fresh(self, **how):
        """All new and in sync, and alpha promoted."""
        self.take_down(**how)
        self.create("--max-peers=3")

    def create(self, *options):
        """Creates the metadata with these options of drbdadm, brings all hosts up, and runs the first sync."""
        for node in self.disks():
            node.run("drbdadm", *options, "--force", "create-md", "r0")
        self.each("drbdadm", "up", "r0")
        self.first_sync()

    def first_sync(self):
        self.each("drbdadm", "wait-connect", "r0")
        self.alpha.run("drbdadm", "primary", "--force", "r0")
        self.in_sync()

    def adjust(self, **options):
        self.configure(**options)
        self.each("drbdadm", "adjust", "r0")
        self.in_sync()
        for node in self.running():
            same(node.run("drbdadm", "-d", "adjust", "r0"), "")

    def described(self):
        told = "drbdsetup status; tail -q -n 40 /run/lockstep/*.log"
        return "".join(f"\n{each.name}: {each.try_run('sh', '-c', told).stdout}" for each in self.running())

    @staticmethod
    def absent_state(node, peer):
        """Only DRBD 9 mode shows what is known of an absent disk."""
        is_outdated = peer_devices(node).get(peer.name, {}).get("peer-disk-state") == "Outdated"
        return "Outdated" if is_outdated and "KERNEL_VERSION=9" in node.run("drbdadm", "--version") else "DUnknown"

    def in_sync(self):
        if self.count > 2:
            self.peers_in_sync()
        else:
            for node in self.hosts:
                node.wait_for("Connected", "UpToDate/UpToDate")

    def peers_in_sync(self):
        """Those that run; and they have noticed who does not."""
        def is_whole(node):
            wanted = {each.name: ("Established", "Diskless" if each in self.clients else "UpToDate")
                      if each.is_up else ("Off", self.absent_state(node, each)) for each in self.hosts if each is not node}
            return wanted == {name: (each["replication-state"], each["peer-disk-state"])
                              for name, each in peer_devices(node).items()}
        try:
            until(lambda: all(map(is_whole, self.running())), "all are in sync", 40)
        except Failed as late:
            raise Failed(f"{late}{self.described()}") from late

    def all_equal(self):
        self.in_sync()
        expect_equal_disks(self.disks())

    @staticmethod
    def write(node, mib=1, seek=0):
        return node.shell(f"dd if=/dev/urandom of=/dev/drbd0 bs=64k count={mib * 16} "
                          f"seek={seek * 16} oflag=direct conv=fsync status=none")

    @staticmethod
    def checksum(node, mib=1, seek=0):
        return node.shell("set -o pipefail; " f"dd if=/dev/drbd0 bs=64k count={mib * 16} skip={seek * 16} "
                          "iflag=direct status=none | sha256sum").split()[0]

    def writer(self, node):
        """It has written a few times."""
        self.accounts += 1
        self.account = self.account or Account(f"{self.cluster.directory}/acknowledged-{self.accounts}")
        writer = Writer(node, self.account, self.accounts)
        writer.wait_for_more(20)
        return writer

    def has_all(self, node):
        self.account.check(lambda: contents(node))

    def dies_writing(self, node):
        writer = self.writer(node)
        node.power_off()
        writer.end()

    def returns(self, node):
        node.start()
        node.run("drbdadm", "up", "r0")


def resource_text(name, nodes, minor=0, port=7789, disk="sdb1", net="", disk_options="",
                  handlers="", meta="internal"):
    """An 8.4 style resource of two nodes."""
    hosts = "".join(
        f"""    on {each.name} {{
        device    /dev/drbd{minor} minor {minor};
        disk      /dev/{disk};
        address   {each.replication_address}:{port};
        meta-disk {meta};
    }}
""" for each in nodes)
    return f"""global {{ usage-count no; }}
common {{
    net {{ protocol C; {net} }}
    disk {{ {disk_options} }}
    handlers {{ {handlers} }}
}}
resource {name} {{
{hosts}}}
"""
