"""A pair and a voter under lockstepd, on nodes that boot systemd with the units of the package."""

import contextlib
import json

from harness.booted import BootedCluster
from harness.checks import until
from harness.resources import resource_text

FILE = "/srv/data/file"


class Booted:
    def __init__(self, cluster):
        self.cluster = cluster
        self.alpha, self.beta, self.gamma = cluster.nodes

    def status(self, node):
        return json.loads(node.run("lockstep", "status", "--json"))

    def record(self, node):
        """Of r0; empty while the daemon is only beginning."""
        if node.try_run("lockstep", "status").returncode != 0:
            return {}
        return next(each for each in self.status(node)["resources"] if each["name"] == "r0").get("record", {})

    def until_in_sync(self, node, primary):
        def reached():
            record = self.record(node)
            return record.get("primary") == primary.id and len(record["in-sync"]) == 2
        until(reached, f"{primary.name} is primary and both are in sync", 60)

    def until_served(self, node):
        until(lambda: node.try_run("mountpoint", "-q", "/srv/data").returncode == 0,
              f"the service runs on {node.name}", 60)

    def write(self, line):
        self.alpha.run("sh", "-c", 'echo "$1" >>"$2" && sync "$2"', "write", line, FILE)


@contextlib.contextmanager
def booted(layers):
    with BootedCluster("postgresql", layers, ("alpha", "beta", "gamma"), networks=2, encrypted=True) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", 256 << 20)
        yield Booted(cluster)


def start_empty_pair(it):
    it.cluster.start()
    for node in it.cluster.nodes:
        node.write("/etc/drbd.conf", resource_text("r0", [it.alpha, it.beta], handlers='fence-peer "lockstep fence-peer";',
                                                   disk_options="fencing resource-and-stonith;", net="ping-int 1;"))
        node.write("/etc/lockstep.conf", "resource r0 { promotion self; }")
        node.run("systemctl", "enable", "--now", "lockstepd")
    for node in it.alpha, it.beta:
        node.shell("drbdadm create-md r0 && systemctl enable --now drbd")
    it.alpha.wait_for("Connected")
    it.alpha.shell("drbdadm -- --clear-bitmap new-current-uuid r0 && lockstep init && lockstep add-node beta && "
                   "lockstep add-node gamma && lockstep create r0 --in-sync alpha")
    it.until_in_sync(it.alpha, it.alpha)
    it.gamma.run("ip", "address", "add", "192.0.2.3/24", "dev", "eth0")


def run_idle_unit(node, options):
    node.write("/etc/systemd/system/idle.service",
               "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sleep infinity\n"
               "[Install]\nWantedBy=multi-user.target\n")
    node.write("/etc/lockstep.conf", f"resource r0 {{ promotion self; services {{ unit idle.service {{ {options} }} }} }}")
    node.shell("systemctl daemon-reload && lockstep reload")


def crash_idle_unit(node):
    """Returns when it runs again."""
    def pid():
        return int(node.run("systemctl", "show", "--value", "--property=MainPID", "idle"))
    before = until(pid, "the unit runs")
    node.shell(f"kill -KILL {before}")
    until(lambda: pid() not in (0, before), "the unit runs again")
