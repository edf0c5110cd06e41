"""lockstepd on three nodes that run corosync, with r0 on the first two. Their engines log to LOG, which
the cluster's environment has to say (ENVIRONMENT)."""

import json

from harness.checks import SLOWNESS, until
from harness.corosync import Lines
from harness.resources import resource_text

FENCING = "fencing resource-and-stonith;"
HANDLERS = 'fence-peer "lockstep fence-peer";'
DEVICE = "/dev/drbd0"
LOG = "/var/log/engine.log"
ENVIRONMENT = [f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]
DISK = 24 << 20


def is_in_group(line):
    """... the daemons of nodes alpha beta are online"""
    return "the daemons of nodes" in line


class Daemons:
    def __init__(self, cluster):
        self.cluster = cluster
        self.alpha, self.beta = cluster.nodes[:2]
        self.gamma = cluster.nodes[-1]
        self.running = {}

    def configure(self, disk_options="", handlers=HANDLERS, net="ping-int 120;", **options):
        """The same drbd.conf on all nodes."""
        text = resource_text("r0", [self.alpha, self.beta], handlers=handlers,
                             disk_options=FENCING + disk_options,
                             net=net, **options)
        for node in self.cluster.nodes:
            node.write("/etc/drbd.conf", text)

    def start_daemon(self, node, *options, program="lockstepd"):
        self.running[node] = Lines(node.command(program, "--log-to-stderr", *options))
        self.running[node].wait(is_in_group)

    def start(self, node):
        """Power on, all that is started at boot, and the engine where there is a disk."""
        if not node.is_up:
            node.start()
            node.start_corosync()
        self.start_daemon(node)
        if node.disks:
            node.run("drbdadm", "up", "r0")

    def kill_daemon(self, node):
        node.run("sh", "-c", "kill -KILL $(pidof lockstepd lockstepd-later)")
        self.running.pop(node).process.wait(10 * SLOWNESS)

    def power_off(self, node):
        node.power_off()
        self.running.pop(node)

    def status(self, node):
        return json.loads(node.run("lockstep", "status", "--json"))

    def resource(self, node):
        return next(each for each in self.status(node)["resources"] if each["name"] == "r0")

    def committed_record(self, node):
        """Status has none while a change waits for its majority."""
        return until(lambda: self.resource(node).get("record"), "the record is committed")

    def until_record(self, node, **wanted):
        """The record, as the daemon of the node has it."""
        def reached():
            record = self.resource(node).get("record", {})
            return all(record.get(key.replace("_", "-")) == value for key, value in wanted.items())
        until(reached, f"the record is {wanted}", 30)

    def write(self, node, mib):
        node.run("dd", "if=/dev/urandom", f"of={DEVICE}", "bs=1M", f"count={mib}", "oflag=direct",
                 "conv=fsync")

    def checksum(self, node):
        return node.run("sh", "-c", f"dd if={DEVICE} bs=1M iflag=direct status=none | cksum")

    def tell_all(self):
        """For whoever looks for the cause of a failure."""
        for node, lines in self.running.items():
            while lines.next(0.1):
                pass
            print(f"# lockstepd of {node.name}:", *lines.all, sep="\n#   ")
            for words in (("drbdsetup", "status", "--verbose"),
                          ("tail", "-n", "60", LOG)):
                print("#", node.try_run(*words).stdout.replace("\n", "\n#   "))
