"""A cluster that is watched while it fails: three or more nodes with corosync and lockstepd in one
network, two of them with a disk that they replicate through another. On these an application
(device_user.py) uses the device whenever it is there, all the time.

    with failover_cluster("name", stage, 3) as it:
        it.forbid(writes(it.secondary))           # until the next step()
        it.cut(CLUSTER, it.secondary)             # a fault
        it.expect(members(it.primary, it.voter))  # an event after it
        it.mend()                                 # all is well again, and nothing is lost

Events (timeline.py) are each fault, what the daemons log, and where the application writes. At any
time two nodes that write are an error, and so is an answer that a single disk would not have given
(device_history.py).
"""

import contextlib
import functools
import glob
import json
import os
import random
import re
import signal
import subprocess
import threading
import time
from typing import NamedTuple

from harness import TREE
from harness.checks import SLOWNESS, Failed, expect, until
from harness.corosync import CorosyncCluster
from harness.disks import data_checksum
from harness.resources import resource_text
from harness.timeline import UseOfDevice
from harness.traffic import Traffic

NAMES = ("alpha", "beta", "gamma", "delta", "epsilon")
DISK = 16 << 20
BLOCKS = 64
PACE_MS = 4
SHARED = 1 << 20  # from here on the device is the scenarios'
DEVICE = "/dev/drbd0"
USER = f"{TREE}/tests/harness/programs/device_user.py"
TOKEN = int(300 * SLOWNESS)  # ms
RECORD = re.compile(r"resource r0: version (\d+)\.(\d+): primary (\w+), in sync ([\w ]+)(, held)?")
PLACEMENT = "common { promotion self; }\n"
LOG_HEAD = re.compile(r"^\w{3} +\d+ [\d:]+ +")  # its own time
WRITES_OF_A_RUN = 10_000_000  # more than there are


def writes(node):
    return f"{node.name} writes"


def opens(node):
    """The first thing that shows that its device can be written to."""
    return f"{node.name} opens the device"


def record(primary, *in_sync):
    """What a majority has agreed on; nodes, or None for no primary."""
    return re.compile(f"primary {primary.name if primary else 'none'}, "
                      f"in sync {names(in_sync) or 'none'}(,|$)")


def members(node, *others):
    """What corosync tells on a node."""
    return f"{node.name} notice  corosync: nodes {names((node, *others))},"


def names(nodes):
    return " ".join(each.name for each in sorted(nodes, key=lambda each: each.id))


class Record(NamedTuple):
    """As a daemon has told it."""
    version: tuple[int, int]
    primary: str  # its name, or "none"
    in_sync: list[str]
    held: bool


class Daemon(subprocess.Popen):
    """lockstepd on a node; each line of its log is an event."""

    def __init__(self, node, tell, *options):
        super().__init__(node.command("lockstepd", "--log-to-stderr", *options), text=True, errors="replace",
                         stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                         stderr=subprocess.PIPE)
        threading.Thread(target=self._read, args=(node.name, tell), daemon=True).start()

    def _read(self, name, tell):
        for line in self.stderr:
            tell(time.monotonic_ns(), name, LOG_HEAD.sub("", line.strip()))


class Failover(UseOfDevice):
    def __init__(self, cluster, seed=0):
        super().__init__(BLOCKS)
        self.cluster = cluster
        self.nodes = cluster.nodes
        self.replicas = self.nodes[:2]
        self.traffic = Traffic(cluster)
        self.dice = random.Random(seed)
        self.well = False  # since the last mend(), and no fault after it
        self.record = None  # the newest that a daemon has told
        self.daemons = {}
        self.daemon_options = []  # from their next start on
        self.users = {}
        self.user_runs = 0
        self.still = set()  # nodes that were paused
        self.unplugged = set()  # on which somebody typed `drbdadm disconnect`
        self.text = resource_text(
            "r0", self.replicas, handlers='fence-peer "lockstep fence-peer";',
            disk_options="fencing resource-and-stonith; c-min-rate 0;",  # the application never rests
            net=f"ping-int 1; ping-timeout {round(5 * SLOWNESS)}; connect-int 1;")
        for node in self.replicas:
            self.history.follow(node.name, f"{cluster.directory}/{node.name}.account")

    # --- events ---

    def tell(self, when, who, text):
        super().tell(when, who, text)
        found = RECORD.search(text)
        if found:
            view, counter, primary, in_sync, held = found.groups()
            told = Record((int(view), int(counter)), primary, in_sync.split(), bool(held))
            if self.record is None or told.version > self.record.version:
                self.record = told

    def does(self, text):
        self.well = False
        super().does(text)

    # --- life ---

    def found(self):
        """The cluster as its administrator makes it; the first node is primary."""
        for node in self.nodes:
            node.start()
            node.write("/etc/drbd.conf", self.text)
            node.write("/etc/lockstep.conf", PLACEMENT)
            node.start_corosync()
            self.start_daemon(node)
        first = self.nodes[0]
        everybody = f"the daemons of nodes {names(self.nodes)} are online"
        self.expect(*(f"{each.name} notice  {everybody}" for each in self.nodes))
        first.run("lockstep", "init")
        for node in self.nodes[1:]:
            first.run("lockstep", "add-node", node.id)
        first.run("lockstep", "create", "r0", "--in-sync", first.id)
        for node in self.replicas:
            node.run("drbdadm", "--force", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        first.wait_for("Connected")
        first.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", "r0")
        for node in self.replicas:
            self.start_user(node)
        self.until_well()
        self.well = True

    def boot(self, node):
        """Its monotonic clocks begin anew, as a machine's do, or are those of one that ran long."""
        node.clock_ahead = self.dice.choice((0, 1 - int(time.monotonic()), 1_000_000))
        self.does(f"{node.name} is switched on, its clocks {node.clock_ahead:+} s")
        node.start()
        node.start_corosync()
        self.start_daemon(node)
        if node in self.replicas:
            node.run("drbdadm", "up", "r0")
            self.start_user(node)

    def start_daemon(self, node):
        node.wait_for_corosync()  # else it looks again a second later
        self.daemons[node] = Daemon(node, self.tell, *self.daemon_options)

    def start_user(self, node):
        self.user_runs += 1
        self.history.starts(node.name)
        with open(f"{self.cluster.directory}/{node.name}.account", "ab") as log:
            self.users[node] = subprocess.Popen(
                node.command("python3", "-B", USER, DEVICE, BLOCKS, self.user_runs * WRITES_OF_A_RUN,
                             self.dice.randrange(1 << 30), node.clock_ahead, PACE_MS),
                stdin=subprocess.PIPE, stdout=log, text=True, bufsize=1)

    @property
    def primary(self):
        """By the record."""
        return next((each for each in self.replicas if each.name == self.record.primary), None)

    @property
    def secondary(self):
        return next(each for each in self.replicas if each is not self.primary)

    @property
    def voter(self):
        return self.nodes[2]

    @staticmethod
    def runs(node, program):
        """A program that has ended is there until its parent has heard of it."""
        for path in glob.glob(f"/proc/{node.pid}/root/proc/[0-9]*/stat"):
            with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as file:
                name, _, rest = file.read().partition("(")[2].rpartition(")")
                if name == program and rest.split()[0] not in "ZX":
                    return True
        return False

    # --- faults ---

    def power_off(self, *nodes):
        """Of all at the same time, as far as that goes."""
        self.does(f"{' and '.join(each.name for each in nodes)}: power off")
        for node in nodes:
            self.still.discard(node)
            node.power_off()
            for program in (self.daemons.pop(node, None), self.users.pop(node, None)):
                if program is not None:
                    program.wait(10 * SLOWNESS)

    def kill(self, node, program):
        """lockstepd, lockstep-engine or corosync, as a crash ends them."""
        self.does(f"{node.name}: kill -9 {program}")
        node.run("pkill", "-KILL", "-x", program)
        until(lambda: not self.runs(node, program), f"the end of {program}")
        if program == "lockstepd":
            self.daemons.pop(node).wait(10 * SLOWNESS)

    def cut(self, network, node):
        """Between this node and all others nothing passes."""
        self.does(f"{node.name}: network {network} is cut")
        self.traffic.cut(network, node, self.nodes)

    def lose(self, network, sender, receivers):
        """In one direction only."""
        others = names(each for each in receivers if each is not sender)
        self.does(f"{sender.name}: network {network} loses what it sends to {others}")
        self.traffic.lose(network, sender, receivers)

    def pause(self, node):
        """All of its processes stand still. Their clocks run on, as those of a busy machine do."""
        self.does(f"{node.name} stands still")
        self.still.add(node)
        self._signal(node, signal.SIGSTOP)

    def resume(self, node):
        self.does(f"{node.name} goes on")
        self.still.discard(node)
        self._signal(node, signal.SIGCONT)
        # nsenter stops with the program that it runs, outside of the node.
        for program in (self.daemons.get(node), self.users.get(node)):
            if program is not None:
                program.send_signal(signal.SIGCONT)

    @staticmethod
    def _signal(node, number):
        for entry in glob.glob("/proc/[0-9]*/ns/pid"):
            with contextlib.suppress(OSError):
                if os.stat(entry).st_ino == node.pid_namespace:
                    os.kill(int(entry.split("/")[2]), number)

    def by_hand(self, node, *words):
        """A command of the administrator's, which may be refused."""
        self.does(f"{node.name}: {' '.join(map(str, words))}")
        if "disconnect" in words:
            self.unplugged.add(node)
        done = node.try_run(*words)
        self.tell(time.monotonic_ns(), node.name, f"exit {done.returncode} {done.stdout.strip()}")
        if "down" in words and done.returncode == 0:
            until(lambda: not self.runs(node, "lockstep-engine"), "the engine's end")
        return done.returncode == 0

    # --- and their end ---

    def mend(self):
        """Everything runs again, as a service manager and an administrator see to it; then nothing
        is lost."""
        self.traffic.mend()
        for node in list(self.still):
            self.resume(node)
        for node in self.nodes:
            if not node.is_up:
                self.boot(node)
                continue
            if not self.runs(node, "corosync"):
                self.does(f"{node.name}: corosync starts")
                node.run("rm", "-f", "/run/corosync.pid")
                node.start_corosync()
            if not self.runs(node, "lockstepd"):
                self.does(f"{node.name}: lockstepd starts")
                self.start_daemon(node)
            if node in self.replicas:
                if not self.runs(node, "lockstep-engine"):
                    self.by_hand(node, "drbdadm", "up", "r0")
                elif node in self.unplugged:
                    self.by_hand(node, "drbdadm", "connect", "r0")
        self.unplugged.clear()
        self.does("all is mended")
        self.until_well()
        self.prove()

    def until_well(self, seconds=40):
        """One primary, on which the application writes, and two replicas in sync."""
        def well():
            self.look()
            if self.record is None or len(self.record.in_sync) < 2:
                return False
            if self.record.held:
                self.by_hand(self.nodes[0], "lockstep", "release", "r0")
                return False
            if self.primary is None:
                return False
            if self.history.state_of(self.primary.name) != "writing":
                return False
            return all(self.is_well(node) for node in self.replicas)
        try:
            until(well, "", seconds)
        except Failed as failure:
            raise Failed(f"{failure}all is well again; the record: {self.record}") from failure

    def is_well(self, node):
        said = node.try_run("lockstep", "status", "--json")
        if said.returncode != 0:
            return False  # its daemon is about to start
        now = json.loads(said.stdout)
        its = next(each for each in now["resources"] if each["name"] == "r0")
        engine = its.get("engine", {})
        return (now["majority"] and len(now["members"]) == len(self.nodes)
                and engine.get("primary") == (node is self.primary)
                and all(engine.get(each) for each in ("up-to-date", "connected", "peer-up-to-date")))

    def rest(self):
        """The applications close the device."""
        for user in self.users.values():
            user.stdin.write("pause\n")
        until(lambda: self.look() or all(
            self.history.state_of(each.name) == "closed" for each in self.users),
            "the applications are at rest", 10)

    def go_on(self):
        for user in self.users.values():
            user.stdin.write("go\n")

    def are_equal(self):
        """Or their link was lost only now, long after it was cut."""
        sums = {data_checksum(node.disks["sdb1"][0], DISK) for node in self.replicas}
        is_well = all(self.is_well(node) for node in self.replicas)
        expect(len(sums) == 1 or not is_well, "the replicas differ")
        return is_well

    def prove(self):
        """With the applications at rest both disks are equal, and their history is that of one."""
        self.rest()
        until(self.are_equal, "both replicas have everything", 20)
        self.history.check()
        self.go_on()
        until(lambda: self.look() or self.history.state_of(self.primary.name) == "writing",
              "the application writes again", 10)
        self.well = True


@contextlib.contextmanager
def failover_cluster(name, stage, nodes, seed=0):
    with CorosyncCluster(name, stage, NAMES[:nodes], token=TOKEN, transport="udpu", networks=2,
                         environment=["LOCKSTEP_ENGINE_OPTIONS=--log=/var/log/engine.log --recovery=no"]) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", DISK)
        it = Failover(cluster, seed)
        it.begin("a new cluster")
        try:
            it.found()
        except Failed as failure:
            raise Failed(f"{failure}\n{it.account()}") from failure
        yield it


def watched(scenario):
    """From its fault until all is well again."""
    @functools.wraps(scenario)
    def course(it):
        began = time.monotonic()
        it.begin(scenario.__name__.replace("_", " "))
        try:
            if not it.well:
                it.mend()
            scenario(it)
            it.mend()
        except Failed as failure:
            raise Failed(f"{failure}\n{it.account()}") from failure
        print(f"# {time.monotonic() - began:.1f} s", flush=True)
    return course
