"""A file system and its links under Pacemaker, configured from the examples in conf/pacemaker."""

import contextlib
import os

from harness import TREE
from harness.checks import expect, until
from harness.nodes import NETWORK
from harness.pacemaker import LOG
from harness.resources import resource_text

EXAMPLES = f"{TREE}/conf/pacemaker"
DISK = 64 << 20
DATA = "/srv/data"
SERVICE = "/etc/hello"
LINBITS = "/usr/lib/ocf/resource.d/linbit/drbd"
LOCKSTEP = "common { promotion pacemaker; }\n"
LINKS = f"mountpoint('{DATA}')\nlink('{SERVICE}')\nselinux(0)\n"


def example(name):
    """One of the files that an administrator copies."""
    with open(f"{EXAMPLES}/{name}", encoding="utf-8") as file:
        return file.read()


def lines_for_crm(name="three-nodes.crm"):
    """All but the fence devices, which the cluster has; with an address of its network."""
    device, _, lines = example(name).partition("# The replicated device")[2].partition("\n")
    expect(device, f"{name} has the replicated device")
    return lines.replace("192.0.2.10", f"{NETWORK}.100")


def agent_of_linbit():
    with open(LINBITS, "rb") as file:
        return file.read()


def add_disk_and_linbits_agent(node):
    node.add_disk("sdb1", DISK)
    node.put(LINBITS[1:], agent_of_linbit().decode())
    os.chmod(f"{node.directory}/up{LINBITS}", 0o755)


class Service:
    def __init__(self, cluster):
        self.cluster = cluster
        self.alpha, self.beta = self.replicas = tuple(cluster.nodes[:2])
        self.gamma = cluster.nodes[-1]
        cluster.at_boot = self.at_boot

    def at_boot(self, node):
        # Nodes have the machine's /srv, else.
        node.shell(f"mount -t tmpfs srv /srv && mkdir {DATA}")
        node.run("drbdlinks", "clean")  # as drbdlinksclean.service
        self.start_daemon(node)

    @staticmethod
    def start_daemon(node):
        node.shell("setsid lockstepd --log-to-stderr >>/var/log/lockstepd.log 2>&1 </dev/null &")

    def drbd_conf(self, disk_options=""):
        return resource_text("r0", self.replicas, net="ping-int 1; ping-timeout 5;",
                             disk_options=f"fencing resource-and-stonith; {disk_options}",
                             handlers='fence-peer "lockstep fence-peer";')

    def found(self):
        """As an administrator does, up to a file system on the device."""
        text = self.drbd_conf()
        for node in self.cluster.nodes:
            node.put("etc/drbd.conf", text)
            node.put("etc/lockstep.conf", LOCKSTEP)
            node.put("etc/drbdlinks.conf", LINKS)
            node.put(f"{SERVICE[1:]}/greeting", f"local on {node.name}\n")
        self.cluster.start()
        self.keep_record()
        alpha = self.alpha
        for node in self.replicas:
            node.run("drbdadm", "--", "--force", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        alpha.wait_for("Connected")
        alpha.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", "r0")
        alpha.wait_for("Connected", "UpToDate/UpToDate")
        alpha.run("drbdadm", "primary", "r0")
        alpha.shell(f"mkfs.ext4 -q /dev/drbd0 && mount /dev/drbd0 {DATA} && mkdir -p {DATA}{SERVICE} && "
                    f"echo replicated >{DATA}{SERVICE}/greeting && umount {DATA}")
        for node in self.replicas:
            node.run("drbdadm", "down", "r0")

    def keep_record(self):
        alpha = self.alpha
        until(lambda: alpha.try_run("lockstep", "init").returncode == 0, "the record of the cluster")
        for node in (self.beta, self.gamma):
            alpha.run("lockstep", "add-node", node.name)
        alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")

    def tell_all(self):
        self.cluster.tell_all()
        for node in self.cluster.nodes:
            if node.is_up:
                print(f"# {node.name}:", node.try_run(
                    "sh", "-c", "tail -n 60 /var/log/engine.log /var/log/lockstepd.log"
                ).stdout.replace("\n", "\n#   "))

    @property
    def active(self):
        names = self.cluster.view().promoted_on("r0")
        return next((each for each in self.replicas if each.name in names), None)

    def other(self, node):
        return next(each for each in self.replicas if each is not node)

    def until_served(self, node, seconds=60):
        """There and nowhere else, with its files in their places."""
        self.cluster.until(
            lambda view: view.promoted_on("r0") == view.runs_on("links") == {node.name},
            f"the service runs on {node.name}", seconds)
        expect(node.run("cat", f"{SERVICE}/greeting") == "replicated\n", "its files are the replicated ones")
        for each in self.replicas:
            if each is not node and each.is_up:
                expect(each.run("cat", f"{SERVICE}/greeting") == f"local on {each.name}\n",
                       f"the files of {each.name} are its own")

    def until_served_somewhere(self):
        self.cluster.until(lambda view: view.runs_on("links")
                           and view.runs_on("links") == view.promoted_on("r0"), "the service runs", 90)
        self.until_served(self.active)

    def until_in_sync(self):
        self.cluster.until(lambda view: view.runs_on("r0") == {"alpha", "beta"}, "both replicas run")
        for node in self.replicas:
            node.wait_for("Connected", "UpToDate/UpToDate")

    def write(self, node, name):
        node.shell(f"mountpoint {DATA} && echo {name} >{DATA}/{name} && sync {DATA}/{name}")

    def reloaded(self):
        """Both replicas were told of a parameter."""
        said = [node.try_run("grep", "Result of reload operation for r0 on .*: ok", LOG).returncode
                for node in self.replicas]
        return said == [0, 0]

    def score(self, node):
        return node.attribute("master-r0")

    @staticmethod
    def grade(node):
        """For rules of an administrator's."""
        return node.attribute("drbd-promotion-score-r0")

    def set_score_delay(self, seconds):
        for node in self.replicas:
            node.write("/etc/lockstep.conf", LOCKSTEP.replace(";", f"; score-delay {seconds};"))
            node.run("lockstep", "reload")

    @contextlib.contextmanager
    def maintenance(self):
        """No monitor runs."""
        self.alpha.crm("configure", "property", "maintenance-mode=true")
        self.cluster.settle()
        yield
        self.alpha.crm("configure", "property", "maintenance-mode=false")
