"""A pair of nodes for scenario programs: alpha, whose disk can be made to fail, and beta.

    from harness.pair import run_pair
    def demotion_needs_an_idle_device(pair): ...
    main(lambda: run_pair("name", [demotion_needs_an_idle_device]))

A program of scenarios prints TAP, takes the STAGE as its first argument and, to run less than all,
a part of a scenario's name as its second.
"""

import os
import sys

from harness.nodes import Cluster
from harness.resources import DISK, NAMES, Resource, resource_text
from harness.runner import run_scenarios


class Pair(Resource):
    """Two hosts with a configuration in the syntax of DRBD 8.4. alpha's disk can be made to fail."""

    def __init__(self, cluster):
        for name in NAMES[:2]:
            cluster.node(name)
        super().__init__(cluster, hosts=2)
        self.add_disks()
        for node in self.hosts:
            node.start()

    def add_disks(self):
        self.faults = self.alpha.add_faulty_disk("sdb1", DISK)
        self.beta.add_disk("sdb1", DISK)

    def text(self, **options):
        return resource_text("r0", self.hosts, **options)

    def fresh(self, primary=None, **options):
        """Both new, in sync, `primary` promoted."""
        self.heal()
        for node in self.hosts:
            node.link(True)  # a scenario that has failed may have left it out
            node.try_run("drbdadm", "down", "r0")
        self.configure(**options)
        for node in self.hosts:
            node.run("drbdadm", "--", "--force", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        self.alpha.wait_for("Connected", "Inconsistent/Inconsistent")
        self.alpha.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", "r0")
        self.in_sync()
        if primary is not None:
            primary.run("drbdadm", "primary", "r0")

    def ready(self, primary=None):
        """As fresh() leaves it, and as others have used it, if somebody has."""
        if self.alpha.state()[2] != "UpToDate/UpToDate":
            self.fresh()
        for node in self.hosts:
            if node is not primary:
                node.run("drbdadm", "secondary", "r0")
        if primary is not None:
            primary.run("drbdadm", "primary", "r0")

    def fail(self, *kinds):
        for each in kinds:
            with open(f"{self.faults}.{each}", "w", encoding="ascii"):
                pass

    def heal(self):
        for each in ("read", "write"):
            if os.path.exists(f"{self.faults}.{each}"):
                os.unlink(f"{self.faults}.{each}")


def run_pair(name, scenarios, pair_type=Pair, environment=()):
    """Runs the scenarios on one pair of that name; the exit code."""
    with Cluster(name, sys.argv[1], environment=environment) as cluster:
        wanted = [each for each in scenarios if len(sys.argv) < 3 or sys.argv[2] in each.__name__]
        return 1 if run_scenarios(wanted, pair_type(cluster)) else 0


def log_of(node):
    return node.shell("cat /run/lockstep/r0.log /var/log/syslog 2>/dev/null || true")
