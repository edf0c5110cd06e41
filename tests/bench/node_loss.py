"""How long a resource is missed when its node dies, is cut off, or gives it away: three nodes with
corosync and lockstepd, which place it by themselves. Nobody waits for a fencing device, and the lease
is shorter than corosync's detection.

All times are of one clock: the nodes share the machine's. What the survivor has done when is in its
daemon's log; a program there writes to the device as soon as that takes a write.

$BENCH_TRACE: show that log. $MANY: with how many resources `many` measures (200)."""

import contextlib
import json
import os
import re
import statistics
import subprocess
import time

# pylint: disable=wrong-import-position
from harness import disks
from harness.checks import Failed, until
from harness.commands import run
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import FENCING, HANDLERS, Daemons
from harness.resources import resource_text

from servers import cpu_us

DISK = 24 << 20
LEASE_MS = 500 # lockstepd's own
MANY = int(os.environ.get("MANY", 200)) # resources
SMALL = 4 << 20 # bytes of each disk of those
LIMIT = 900 # seconds, for a step of their making on a busy machine
POLICY = "common { promotion self; }\n"

# Tells when each of the devices has taken a write.
WRITER = """
import mmap, os, sys, time
block = mmap.mmap(-1, 4096)
left = set(sys.argv[1:])
print("tries", flush=True)
while left:
    for path in sorted(left):
        try:
            device = os.open(path, os.O_RDWR | os.O_DIRECT)
        except OSError:
            continue
        try:
            os.pwrite(device, block, 0)
            print("written", path, round(time.time() * 1000, 1), flush=True)
            left.remove(path)
        except OSError:
            pass
        os.close(device)
    time.sleep(0.001 * len(left))
"""

# The metadata of the first disk, at its end, are good for all that are as large.
METADATA = """
import os, sys
with open("/dev/disk0", "rb") as made:
    made.seek(-(1 << 20), os.SEEK_END)
    metadata = made.read()
for index in range(1, int(sys.argv[1])):
    with open(f"/dev/disk{index}", "r+b") as disk:
        disk.seek(-len(metadata), os.SEEK_END)
        disk.write(metadata)
        os.fsync(disk.fileno())
"""


def now_ms():
    return time.time() * 1000


class DaemonPair(Daemons):
    """One resource that is in sync on two nodes, and primary on one of them."""

    def make(self):
        self.configure(net="ping-int 1; ping-timeout 5;")  # as doc/failover.md advises
        for node in self.cluster.nodes:
            node.write("/etc/lockstep.conf", POLICY)
            self.start_daemon(node)
        self.alpha.run("lockstep", "init")
        for node in self.cluster.nodes[1:]:
            self.alpha.run("lockstep", "add-node", node.name)
        self.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
        for node in (self.alpha, self.beta):
            node.run("drbdadm", "--force", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        self.alpha.run("drbdadm", "primary", "--force", "r0")
        self.settled(self.alpha)

    def settled(self, primary):
        """All is as before any failure."""
        for node in self.cluster.nodes:
            self.until_record(node, primary=primary.id, in_sync=[1, 2])

    def other(self, node):
        return self.beta if node is self.alpha else self.alpha

    def writer(self, node, *devices):
        lines = Lines(node.command("python3", "-c", WRITER, *devices or ["/dev/drbd0"]))
        lines.wait("tries")
        return lines

    def primary(self):
        record = self.committed_record(self.gamma)
        return next(node for node in self.cluster.nodes if node.id == record["primary"])

    def trace(self, node, began):
        if os.environ.get("BENCH_TRACE"):
            for when, text in self.log(node, began):
                print(f"  {when - began:8.1f} {text}", flush=True)

    def log(self, node, since):
        """(ms, text) of what its daemon has said since then."""
        said = json.loads(node.run("lockstep", "log", "--json"))
        return [(each["time-ms"], each["text"]) for each in said if each["time-ms"] >= int(since)]


def written_ms(writer):
    return float(writer.wait(lambda line: line.startswith("written"), 60)[-1].split()[2])


def first(log, words, after=0):
    """When it was said; the time `after` if it was not: that stage took no time."""
    return next((when for when, text in log if words in text and when >= (after or 0)), after)


def membership_changed(log):
    when = first(log, "the daemons of nodes", None)
    if when is None:
        raise Failed("a daemon has not said that another one is gone")
    return when


def stages(log, survivor, written):
    """What the time from the membership's change to the first write went into, in ms."""
    members = membership_changed(log)
    known = first(log, "resource r0: version", members)
    claimed = first(log, f"primary {survivor.name}", known)
    told = first(log, "told to promote", claimed)
    answered = first(log, "fence-peer is answered", told)
    return members, {"the view is formed": known - members,
                     "the link is dropped, the claim committed": claimed - known,
                     "the lease has run out": told - claimed,
                     "the engine asks fence-peer": answered - told,
                     "it is Primary, and its device takes a write": written - answered}


def one_loss(pair, primary, lose):
    """(ms from the loss to its detection elsewhere, to the write; from the membership's change to
    the write; the stages of that)"""
    survivor = pair.other(primary)
    writer = pair.writer(survivor)
    began = now_ms()
    lose(pair, primary)
    written = written_ms(writer)
    log = pair.log(survivor, began)
    members, parts = stages(log, survivor, written)
    elsewhere = membership_changed(pair.log(pair.gamma, began))
    pair.trace(survivor, began)
    return elsewhere - began, written - began, written - members, parts


def loses_its_power(pair, node):
    pair.power_off(node)


def is_cut_off(_pair, node):
    """Its engine goes on, and may complete reads for the rest of its lease."""
    node.link(False)


def come_back(pair, node):
    """From either loss."""
    if node.is_up:
        node.link(True)
    else:
        pair.start(node)
    pair.settled(pair.other(node))


def losses(bench, pair, lose):
    """Medians of what one_loss() has told; each time the other node is the one that is lost."""
    seen, parts = [], []
    for _ in range(bench.runs):
        primary = pair.primary()
        *times, its = one_loss(pair, primary, lose)
        seen.append(times)
        parts.append(its)
        come_back(pair, primary)
    return ([statistics.median(column) for column in zip(*seen)],
            {name: statistics.median(each[name] for each in parts) for name in parts[0]})


def show_losses(bench, pair, what, lose, lease_ms):
    (detection, whole, beyond), parts = losses(bench, pair, lose)
    plus = f" + lease of {lease_ms} ms" if lease_ms else ""
    bench.row(f"{what}, from the membership's change to a write", beyond, "ms", f"150 ms{plus}",
              150 + lease_ms, 1.0, below=True)
    for name, took in parts.items():
        bench.row(f"{what}: {name}", took, "ms", "all of it", beyond, None)
    bench.row(f"{what}, until a write elsewhere", whole, "ms",
              f"corosync's detection + 250 ms{plus}", detection + 250 + lease_ms, 1.0, below=True)


def eviction(bench, pair):
    took = []
    for _ in range(bench.runs):
        primary = pair.primary()
        other = pair.other(primary)
        writer = pair.writer(other)
        began = now_ms()
        primary.run("lockstep", "evict", "r0")
        took.append(written_ms(writer) - began)
        pair.trace(other, began)
        pair.settled(other)
    bench.row("lockstep evict, until a write elsewhere", statistics.median(took), "ms", "300 ms",
              300, 1.0, below=True)


def failover(bench):
    with CorosyncCluster("bench", bench.stage, ("alpha", "beta", "gamma"), real_time=True) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", DISK)
        cluster.start()
        pair = DaemonPair(cluster)
        pair.make()
        eviction(bench, pair)
        show_losses(bench, pair, "node death", loses_its_power, 0)
        show_losses(bench, pair, "node cut off", is_cut_off, LEASE_MS)


def many_text(pair):
    """Of as many resources as `count`, on files."""
    head = ""
    sections = []
    for index in range(MANY):
        text = resource_text(f"r{index}", [pair.alpha, pair.beta], handlers=HANDLERS,
                             disk_options=FENCING, net="ping-int 1; ping-timeout 5;", minor=index,
                             port=7000 + index).replace("/dev/sdb1", f"/dev/disk{index}")
        at = text.index("resource r")
        head = text[:at]
        sections.append(text[at:])
    return head + "".join(sections)


class Many(DaemonPair):
    """As many resources on each of two nodes, all of them primary on the first."""

    def make(self):
        text = many_text(self)
        for node in self.cluster.nodes:
            node.write("/etc/drbd.conf", text)
            node.write("/etc/lockstep.conf", "common { promotion self; prefer alpha; }\n")
            self.start_daemon(node)
        self.alpha.run("lockstep", "init")
        for node in self.cluster.nodes[1:]:
            self.alpha.run("lockstep", "add-node", node.name)
        for node in (self.alpha, self.beta):
            node.run("drbdadm", "--force", "create-md", "r0")
            node.run("python3", "-c", METADATA, MANY)
        self.alpha.shell(f"for i in $(seq 0 {MANY - 1}); do lockstep create r$i --in-sync alpha; done",
                         seconds=LIMIT)
        began = now_ms()
        ups = [subprocess.Popen(node.command("drbdadm", "up", "all"), stdout=subprocess.DEVNULL)
               for node in (self.alpha, self.beta)]
        for each in ups:
            each.wait(LIMIT)
        self.up_ms = now_ms() - began
        self.alpha.shell("drbdadm wait-connect all; drbdadm -- --clear-bitmap new-current-uuid all",
                         seconds=LIMIT)
        until(lambda: self.placed(self.gamma, 1, [1, 2]), "all are in sync, and primary", 120)

    def placed(self, node, primary, in_sync):
        """All have this record."""
        records = [each.get("record", {}) for each in self.status(node)["resources"]]
        return len(records) == MANY and all(
            its.get("primary") == primary and its.get("in-sync") == in_sync for its in records)


def idle(node, seconds):
    """(percent of a processor, MiB) that its daemon needs."""
    pid = host_pid(node, "lockstepd")
    before = cpu_us(pid)
    time.sleep(seconds)
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        memory_kib = int(re.search(r"VmRSS:\s+(\d+)", file.read()).group(1))
    return (cpu_us(pid) - before) / seconds / 1e4, memory_kib / 1024


def host_pid(node, name):
    """The machine's number of that process of the node."""
    for pid in run("pgrep", "-x", name).stdout.split():
        if os.stat(f"/proc/{pid}/ns/pid").st_ino == node.pid_namespace:
            return int(pid)
    raise Failed(f"no {name} on {node.name}")


@contextlib.contextmanager
def many_resources(bench):
    disks.LOOP_NODES = 6 * MANY # a disk and a device for each on two nodes, and others' ones
    with CorosyncCluster("many", bench.stage, ("alpha", "beta", "gamma"), real_time=True) as cluster:
        for node in cluster.nodes[:2]:
            for index in range(MANY):
                node.add_disk(f"disk{index}", SMALL)
        cluster.start()
        pair = Many(cluster)
        pair.make()
        yield pair


def many(bench):
    with many_resources(bench) as pair:
        cpu, memory = idle(pair.alpha, 10)
        bench.row(f"lockstepd with {MANY} resources, idle", cpu, "%", "1 % of a processor", 1, 1.0,
                  below=True)
        bench.row(f"lockstepd with {MANY} resources, memory", memory, "MiB", "64 MiB", 64, 1.0,
                  below=True)
        writer = pair.writer(pair.beta, *(f"/dev/drbd{index}" for index in range(MANY)))
        began = now_ms()
        pair.alpha.pull_plug()
        written = [written_ms(writer) for _ in range(MANY)]
        pair.alpha.clear_away()
        members = membership_changed(pair.log(pair.gamma, began))
        pair.trace(pair.beta, began)
        for which, when, goal in (("first", written[0], None), ("last", written[-1], 1.0)):
            bench.row(f"one node death with {MANY} resources, until a write to the {which}",
                      when - members, "ms", "5 s beyond detection", 5000, goal, below=True)


def related_policy():
    """Groups of four, in which each resource is with the one before it."""
    return POLICY + "".join(f"resource r{index} {{ {f'with r{index - 1};' if index % 4 else ''} }}\n"
                            for index in range(MANY))


def death_of_many(bench, policy):
    """ms from the membership's change to a write to the last device, on a new cluster."""
    with many_resources(bench) as pair:
        for node in pair.cluster.nodes:
            node.write("/etc/lockstep.conf", policy)
            node.run("lockstep", "reload")
        writer = pair.writer(pair.beta, *(f"/dev/drbd{index}" for index in range(MANY)))
        began = now_ms()
        pair.alpha.pull_plug()
        last = max(written_ms(writer) for _ in range(MANY))
        pair.alpha.clear_away()
        pair.trace(pair.beta, began)
        return last - membership_changed(pair.log(pair.gamma, began))


def related(bench):
    turns = [[death_of_many(bench, policy) for policy in (POLICY, related_policy())] for _ in range(bench.runs)]
    without, within = map(statistics.median, zip(*turns))
    bench.row(f"one node death with {MANY} related resources, until a write to the last", within, "ms",
              "the same without relations", without, 1.2, below=True)
