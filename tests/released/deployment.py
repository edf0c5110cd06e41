"""A pair with a voter, or three replicas, under lockstepd. It relies only on what programs may rely on, so it
drives released versions as well as this one."""

import contextlib

from harness.checks import Failed, until
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import ENVIRONMENT, Daemons
from harness.resources import DISK, NAMES, Resource, expect_equal_disks, status


class Deployment(Daemons):
    """`kind` is pair-v08, pair-v09 or mesh."""

    def __init__(self, cluster, kind):
        super().__init__(cluster)
        self.kind = kind
        self.replicas = cluster.nodes if kind == "mesh" else cluster.nodes[:2]
        for node in self.replicas:
            node.add_disk("sdb1", DISK)

    def start_daemon(self, node):
        self.running[node] = Lines(node.command("lockstepd", "--log-to-stderr"))
        until(lambda: '"resources"' in node.try_run("lockstep", "status", "--json").stdout, "lockstepd answers")

    def configure_resource(self):
        if self.kind == "mesh":
            Resource(self.cluster).configure(options="quorum majority;")
        else:
            self.configure(disk_options="c-min-rate 0;", net="connect-int 1;")

    def create(self, services=""):
        """Ends with all replicas in sync, and alpha Primary."""
        self.configure_resource()
        for node in self.replicas:
            if self.kind == "pair-v09":
                node.run("drbdmeta", "--force", "0", "v09", "/dev/sdb1", "internal", "create-md", "1")
            else:
                node.run("drbdadm", "--force", "create-md", "r0")
        for node in self.cluster.nodes:
            node.write("/etc/lockstep.conf", f"resource r0 {{ promotion self; prefer alpha; {services} }}\n")
            self.start(node)
        self.alpha.shell("drbdadm wait-connect r0 && drbdadm primary --force r0")
        until(self.is_in_sync, "the first sync", 60)
        self.alpha.shell("lockstep init && lockstep add-node beta && lockstep add-node gamma && "
                         "lockstep create r0 --in-sync alpha")
        self.whole()

    def is_in_sync(self):
        return all((each["replication-state"], each["peer-disk-state"]) == ("Established", "UpToDate")
                   for node in self.replicas for peer in status(node)["connections"] for each in peer["peer_devices"])

    def primary(self):
        return until(lambda: next((each for each in self.replicas if status(each)["role"] == "Primary"), None),
                     "a node is promoted", 60)

    def whole(self):
        """Waits for a Primary and for full redundancy; returns the Primary."""
        primary = self.primary()
        until(self.is_in_sync, "all replicas are in sync", 60)
        for node in self.cluster.nodes:
            self.until_record(node, primary=primary.id, in_sync=[each.id for each in self.replicas], held=False)
        return primary

    def disks_are_equal(self):
        expect_equal_disks(self.replicas)


@contextlib.contextmanager
def deployment(name, stage, kind):
    """Its nodes are still off."""
    with CorosyncCluster(name, stage, NAMES, environment=ENVIRONMENT, transport="udpu") as cluster:
        made = Deployment(cluster, kind)
        try:
            yield made
        except Failed:
            made.tell_all()
            raise


def uses_padding(node, kind):
    """libblkid 2.40 and later do not recognize such a disk."""
    padding = 4096 - (104 if kind == "pair-v08" else 1392)
    last_block = f"dd if=/dev/sdb1 bs=4k skip={DISK // 4096 - 1} iflag=direct status=none"
    return node.shell(f"{last_block} | tail -c {padding} | tr -d '\\0' | wc -c").strip() != "0"
