"""A service that Pacemaker keeps on a replicated device, as the example has it, on three nodes: what a
monitor of our agent costs beside one of LINBIT's, and what the time from the death of a node until the
file system is mounted elsewhere goes into.

All times are of one clock: the nodes share the machine's. $BENCH_TRACE: show the stages of each death."""

import contextlib
import datetime
import json
import os
import re
import statistics

# pylint: disable=wrong-import-position
from harness.checks import Failed, until
from harness.corosync import Lines
from harness.pacemaker import LOG, PacemakerCluster
from harness.pacemaker_service import DATA, LINBITS, Service, add_disk_and_linbits_agent, lines_for_crm

from node_loss import now_ms

OURS = "/usr/lib/ocf/resource.d/lockstep/drbd"
COROSYNC_LOG = "/var/log/corosync/corosync.log"
MONITORS = 40  # of each agent
ALLOWED_MS = 500  # of ours, from a death to the mount

# As Pacemaker calls them for a promoted resource. The number of a node's last process says how many
# were started.
MEASURE = """
import json, os, resource, subprocess, sys
environment = {**os.environ, "OCF_ROOT": "/usr/lib/ocf", "OCF_RESOURCE_INSTANCE": "r0",
               "OCF_RA_VERSION_MAJOR": "1", "OCF_RESOURCE_TYPE": "drbd",
               "OCF_RESKEY_crm_feature_set": "3.16.1", "OCF_RESKEY_drbd_resource": "r0",
               **{f"OCF_RESKEY_CRM_meta_{name}": value for name, value in (
                   ("interval", "10000"), ("timeout", "20000"), ("notify", "true"),
                   ("clone_max", "2"), ("clone_node_max", "1"), ("promoted_max", "1"),
                   ("promoted_node_max", "1"), ("master_max", "1"), ("master_node_max", "1"))}}

def last_process():
    with open("/proc/loadavg", encoding="ascii") as file:
        return int(file.read().split()[-1])

def monitor(agent):
    before, first = resource.getrusage(resource.RUSAGE_CHILDREN), last_process()
    code = subprocess.run([agent, "monitor"], env=environment, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL).returncode
    after, last = resource.getrusage(resource.RUSAGE_CHILDREN), last_process()
    if code != 8:
        sys.exit(f"{agent}: exit {code}")
    return [1000 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime), last - first]

print(json.dumps([[monitor(agent) for agent in sys.argv[2:]] for _ in range(int(sys.argv[1]))]))
"""

# Tells when something is mounted there.
WATCHER = """
import os, select, sys, time
mounts = open("/proc/self/mountinfo", encoding="utf-8")
changes = select.poll()
changes.register(mounts, select.POLLPRI)
print("looks", flush=True)
while not os.path.ismount(sys.argv[1]):
    changes.poll(1000)
    mounts.seek(0)
    mounts.read()
print("mounted", round(time.time() * 1000, 1), flush=True)
"""


@contextlib.contextmanager
def service(bench, name):
    """What is turned off stays so until it is told to boot: a node that does costs the others time."""
    with PacemakerCluster(name, bench.stage, ("alpha", "beta", "gamma"), networks=2, real_time=True,
                          properties={"stonith-action": "off"}) as cluster:
        for node in cluster.nodes[:2]:
            add_disk_and_linbits_agent(node)
        it = Service(cluster)
        it.found()
        it.alpha.configure(lines_for_crm())
        it.until_served_somewhere()
        it.until_in_sync()
        cluster.settle()
        yield it


def monitor(bench):
    with service(bench, "monitor") as it:
        seen = json.loads(it.active.run("python3", "-c", MEASURE, MONITORS, OURS, LINBITS, seconds=300))
    for index, (what, unit, text) in enumerate((("time", "ms", "processor time"),
                                                ("processes", "", "processes started"))):
        ours, theirs = (statistics.median(each[agent][index] for each in seen) for agent in (0, 1))
        bench.row(f"one monitor of ocf:lockstep:drbd, {text}", ours, unit,
                  f"LINBIT's, {theirs:.0f} {unit or what}", theirs, 0.1, below=True)


# --- a death ---

def log_of(node, path):
    """[(ms, text)] of a log with the times of corosync and Pacemaker."""
    year = datetime.date.today().year
    stamps = re.findall(r"^(\w{3} \d\d [\d:]+\.\d{3}) (.*)$", node.run("cat", path), re.M)
    return [(datetime.datetime.strptime(f"{year} {when}", "%Y %b %d %H:%M:%S.%f").timestamp() * 1000, text)
            for when, text in stamps]


def spans(log, begins, ends):
    """[(from, to)]: of each line like the one to the next one like the other."""
    found, since = [], None
    for when, text in log:
        if since is None and re.search(begins, text):
            since = when
        elif since is not None and re.search(ends, text):
            found.append((since, when))
            since = None
    return found


OUR_SHARE = ("our agent", "Pacemaker begins anew for our sake")


def stages(new, other, died, mounted):
    """What the time went into, in ms. Of stages at the same time the first one counts."""
    members = next((when for when, text in log_of(new, COROSYNC_LOG) if when >= died and "Members[" in text),
                   None)
    if members is None:
        raise Failed("corosync has not said that a node is gone")
    own, all_nodes = ([(when, text) for when, text in sorted(log) if died <= when <= mounted]
                      for log in (log_of(new, LOG), log_of(new, LOG) + log_of(other, LOG)))
    start = next(when for when, text in own if "executing - rsc:data action:start" in text)
    parts = {
        "corosync notices it": [(died, members)],
        "the fence agent": spans(all_nodes, "Requesting that .* perform 'off'", "Operation 'off' .* returned"),
        "the file system's agent": [(start, mounted)],
        "our agent": spans(own, "executing - rsc:r0 ", r"info: r0 \w+ \(call \d+"),
        "Pacemaker begins anew for our sake":
            spans(all_nodes, r"aborted by \S*(master-r0|drbd-)", "Processing graph"),
        "Pacemaker": [(died, mounted)],
    }
    took = dict.fromkeys(parts, 0.0)
    edges = sorted({edge for its in parts.values() for span in its for edge in span})
    for begin, end in zip(edges, edges[1:]):
        whose = next(name for name, its in parts.items()
                     if any(since <= begin and end <= till for since, till in its))
        took[whose] += end - begin
    return took


def one_death(it):
    """(ms until the file system is mounted elsewhere, the stages of that)"""
    old = it.active
    new = it.other(old)
    watcher = Lines(new.command("python3", "-c", WATCHER, DATA))
    watcher.wait("looks")
    died = now_ms()
    it.cluster.switch.pull_plug(old)
    mounted = float(watcher.wait(lambda line: line.startswith("mounted"), 120)[-1].split()[1])
    it.until_served(new)
    took = stages(new, it.gamma, died, mounted)
    if os.environ.get("BENCH_TRACE"):
        print(f"  {mounted - died:.0f} ms:", *(f"{name} {ms:.0f}," for name, ms in took.items()), flush=True)
        for when, text in log_of(new, LOG):
            ended = re.search(r"info: (\w+ \w+) \(call .*execution time (\w+)", text)
            if ended and when >= died:
                print(f"    {when - died:.0f}: {ended[1]}, {ended[2]}")
    old.boot()
    it.cluster.until_online(seconds=120)
    it.until_in_sync()
    until(lambda: it.score(old) == "10000", "it may be promoted again", 60)
    it.cluster.settle()
    return mounted - died, took


def pacemaker(bench):
    with service(bench, "pmbench") as it:
        seen = [one_death(it) for _ in range(bench.runs)]
    whole = statistics.median(each for each, _ in seen)
    ours = statistics.median(sum(took[name] for name in OUR_SHARE) for _, took in seen)
    for name in seen[0][1]:
        bench.row(f"node death under Pacemaker: {name}", statistics.median(took[name] for _, took in seen),
                  "ms", "all of it", whole, None)
    bench.row("node death under Pacemaker, until the file system is mounted elsewhere", whole, "ms",
              f"what others take + {ALLOWED_MS} ms", whole - ours + ALLOWED_MS, 1.0, below=True)
