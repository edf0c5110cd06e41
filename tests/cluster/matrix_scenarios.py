"""The fault matrix: one fault of one part on one node, in each topology, judged by a client.

    matrix_scenarios.py STAGE [--jobs N] [PATTERN...]     prints TAP

A cell is named TOPOLOGY/ROLE/PART/FAULT. The patterns are those of the shell; without any, all cells run.
"""

import argparse
import contextlib
import fnmatch
import functools
import signal
import subprocess
import sys
import threading
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Callable

import matrix_faults as faults
from corosync_nodes import TOKEN
from matrix_client import Client
from matrix_cluster import TOPOLOGIES, MatrixCluster
from matrix_faults import CLIENT, REPLICATION, briefly, dropped, flapping, killed, slow, stopped, unplugged
from nodes import SLOWNESS, main, until
from pair import expect

NAMED_WITHIN = 15
# For the stop and start of the services beside other tests. tests/bench measures the outages themselves.
MARGIN = 3
DETECTION = 2.2 * TOKEN / 1000 / SLOWNESS
NODE_LOST = DETECTION + 4


@dataclass(frozen=True)
class Row:
    part: str
    fault: str
    inject: Callable
    on_primary: float | None  # the longest outage in seconds; None: the fault does not occur there
    elsewhere: float | None
    named: tuple = ()  # the monitors must name one of these parts
    undisturbed: bool = False  # on the Primary too, the service is neither restarted nor moved
    warned: tuple = ()  # as `named`, but the part is only slow or is repaired meanwhile, so a warning will do


def process_rows(part, name, ends):
    """Of a daemon that the data path does not need."""
    row = functools.partial(Row, part, on_primary=0, elsewhere=0, undisturbed=True)
    seen_as = (part,) if part == "lockstepd" else ABSENT + ("lockstepd",)
    return [row("dies", ends(name), named=(part,)),
            row("hangs", stopped(name), named=(part,)),
            row("slow", slow(stopped(name)), warned=(part,)),
            row("restarts", briefly(ends(name, signal.SIGTERM)), warned=seen_as),
            row("flaps", flapping(ends(name)), warned=seen_as)]


ABSENT = ("node", "corosync")
ROWS = [
    Row("node", "dies", faults.power_loss, NODE_LOST, DETECTION, ABSENT),
    Row("node", "hangs", stopped(), NODE_LOST, DETECTION, ABSENT),
    Row("node", "partitioned", unplugged(CLIENT, REPLICATION), NODE_LOST, DETECTION, ABSENT),
    Row("node", "slow", slow(stopped()), 1, 1, undisturbed=True, warned=("lockstepd",)),
    Row("node", "brief", briefly(stopped()), 10, DETECTION, warned=ABSENT + ("lockstepd",)),
    Row("client-network", "dies", unplugged(CLIENT), 10, DETECTION, ABSENT),
    Row("client-network", "dies-alone", unplugged(CLIENT), 10, 0, ("client-network",)),  # corosync is on eth1
    Row("client-network", "hangs", dropped(CLIENT), 10, DETECTION, ABSENT),
    Row("client-network", "sends-only", dropped(CLIENT, sent=False), 10, DETECTION, ABSENT),
    Row("client-network", "receives-only", dropped(CLIENT, received=False), 10, DETECTION, ABSENT),
    Row("client-network", "lossy", dropped(CLIENT, percent=5), 2, 0, undisturbed=True, warned=("cluster-network",)),
    Row("client-network", "slow", faults.throttled(CLIENT), 1, 0, undisturbed=True, warned=("cluster-network",)),
    Row("client-network", "brief", briefly(dropped(CLIENT)), 3, 0, undisturbed=True,
        warned=ABSENT + ("cluster-network",)),
    Row("client-network", "flaps", flapping(unplugged(CLIENT)), 10, DETECTION, warned=ABSENT),
    Row("replication", "dies", unplugged(REPLICATION), 10, 2, ("replication",)),
    Row("replication", "sends-only", dropped(REPLICATION, sent=False), 10, 2, ("replication",)),
    Row("replication", "receives-only", dropped(REPLICATION, received=False), 10, 2, ("replication",)),
    Row("replication", "lossy", dropped(REPLICATION, percent=5), 10, 3, warned=("replication",)),
    Row("replication", "slow", faults.throttled(REPLICATION), 1, 1, undisturbed=True, warned=("replication",)),
    Row("replication", "brief", briefly(dropped(REPLICATION)), 4, 2, undisturbed=True, warned=("replication",)),
    Row("replication", "brief-everywhere", briefly(dropped(REPLICATION, everywhere=True)), 4, None, undisturbed=True,
        warned=("replication",)),
    Row("replication", "reset-everywhere", briefly(unplugged(REPLICATION, everywhere=True)), 4, None, undisturbed=True,
        warned=("replication",)),
    Row("replication", "flaps", flapping(unplugged(REPLICATION)), 10, 2, warned=("replication",)),
    Row("disk", "dies", faults.disk_errors("sdb1", "read", "write"), 0, 0, ("disk",), undisturbed=True),
    Row("disk", "full", faults.disk_errors("sdb1", "write"), 0, 0, ("disk",), undisturbed=True),
    Row("disk", "hangs", faults.disk_hung("sdb1"), 32, 32, ("disk",), undisturbed=True),
    Row("disk", "slow", slow(faults.disk_hung("sdb1"), 0.7), 2, 2, undisturbed=True, warned=("disk",)),
    Row("disk", "brief", briefly(faults.disk_errors("sdb1", "read", "write")), 0, 0, undisturbed=True, warned=("disk",)),
    Row("disk", "flaps", flapping(faults.disk_hung("sdb1")), 4, 4, undisturbed=True, warned=("disk",)),
    Row("system-disk", "dies", faults.system_disk_dead, 0, 0, ("system-disk",), undisturbed=True),
    Row("system-disk", "full", faults.system_disk_full, 0, 0, ("system-disk",), undisturbed=True),
    Row("system-disk", "hangs", faults.disk_hung("sda1"), 0, 0, ("system-disk",), undisturbed=True),
    Row("system-disk", "slow", slow(faults.disk_hung("sda1"), 3.5), 0, 0, undisturbed=True, warned=("system-disk",)),
    Row("engine", "dies", killed("lockstep-engine"), 2, 1, warned=("engine",)),
    Row("engine", "hangs", stopped("lockstep-engine"), 12, 3, ("engine",)),
    Row("engine", "slow", slow(stopped("lockstep-engine")), 1, 1, undisturbed=True, warned=("engine",)),
    Row("engine", "brief", briefly(stopped("lockstep-engine")), 4, 3, undisturbed=True, warned=("engine",)),
    Row("engine", "flaps", flapping(stopped("lockstep-engine")), 12, 3, warned=("engine",)),
    Row("keeper", "dies", killed("lockstep-keeper"), 3, 1, warned=("keeper",)),
    Row("keeper", "hangs", stopped("lockstep-keeper"), 3, 1, warned=("keeper",)),
    Row("keeper", "brief", briefly(stopped("lockstep-keeper")), 0, 0, undisturbed=True, warned=("keeper",)),
    Row("fence-handler", "dies", faults.handler_fails_once("kill -KILL $$"), None, DETECTION + 1,
        warned=("fence-handler",)),
    Row("fence-handler", "hangs", faults.handler_fails_once("sleep 1000"), None, DETECTION + 7, warned=("fence-handler",)),
    *process_rows("lockstepd", "lockstepd", faults.daemon_ended),
    *process_rows("corosync", "corosync", faults.daemon_ended),
    Row("address-lease", "dies", killed("lockstep-address"), 0, None, undisturbed=True, warned=("address-lease",)),
    Row("address-lease", "hangs", stopped("lockstep-address"), 2, None, undisturbed=True, warned=("address-lease",)),
    Row("service", "dies", killed("commit_log"), 10, None, warned=("service",)),
    Row("service", "hangs", stopped("commit_log"), 14, None, warned=("service",)),
    Row("service", "brief", briefly(stopped("commit_log")), 2.5, None, undisturbed=True, warned=("service",)),
    Row("service", "broken", faults.service_broken, 11, None, ("service",)),
    Row("fencing-device", "dies", faults.switch_fails("broken"), 0, None, ("fencing-device",), undisturbed=True),
    Row("fencing-device", "hangs", faults.switch_fails("hung"), 0, None, ("fencing-device",), undisturbed=True),
]
ROLES = {"primary": "alpha", "secondary": "beta", "voter": "gamma"}


def is_meaningful(topology, role, row):
    if (row.on_primary if role == "primary" else row.elsewhere) is None:
        return False
    if role == "voter" and (topology.nodes == topology.disks or row.part in ("disk", "fence-handler") or
                            row.fault == "dies-alone" or (
            topology.hosts == 2 and row.part in ("replication", "engine", "keeper"))):
        return False
    if row.part in ("fence-handler", "fencing-device"):
        return topology.hosts == 2 if row.part == "fence-handler" else topology.fenced
    if row.fault in ("slow", "lossy", "flaps", "full", "dies-alone") or row.part in ("keeper", "address-lease", "service"):
        return topology.name in (("tiebreaker",) if role == "voter" else ("pair", "three"))  # one for each arbiter
    # Beside a majority, a fencing device matters only where a replica or its daemon is lost.
    return not topology.name.startswith("fenced") or (
        (role == "primary" or (role, row.fault) == ("secondary", "dies")) and not row.fault.endswith("only") and
        row.part in ("node", "client-network", "replication", "engine", "lockstepd", "corosync"))


CELLS = {f"{topology.name}/{role}/{row.part}/{row.fault}": (topology, role, row)
         for row in ROWS for role in ROLES for topology in TOPOLOGIES.values() if is_meaningful(topology, role, row)}


class Cell:
    def __init__(self, cluster, client, role, row):
        self.cluster, self.client, self.row = cluster, client, row
        self.victim = getattr(cluster, ROLES[role])
        self.witness = cluster.beta if role == "primary" else cluster.alpha
        self.limit = MARGIN + (row.on_primary if role == "primary" else row.elsewhere)
        self.is_undisturbed = row.undisturbed or role != "primary"
        self.suspects = {self.victim.name}
        if row.part == "fencing-device" or row.fault.endswith("everywhere") or (
                row.part == "replication" and len(cluster.hosts) == 2):  # nobody can tell which end has failed
            self.suspects = set(cluster.names)
        self.cuts_all_links = role == "primary" and row.part in ("node", "replication", "engine")
        self.out_of_sync = [set()]
        self.silent_monitors = {"status", "check_drbd", "metrics"}

    def ask_monitors(self, status):
        nodes = self.suspects if self.row.fault.endswith("everywhere") else [self.victim.name]
        wanted = [("alpha" if part == "fence-handler" else node, part, kind) for node in nodes
                  for kind, parts in (("fault", self.row.named + self.row.warned), ("warning", self.row.warned))
                  for part in parts]
        if not any((each["node"], each["part"], kind) in wanted
                   for kind in ("fault", "warning") for each in status.get(kind + "s", ())):
            return
        for monitor, words, form in (("status", ("lockstep", "status"), "{1} {2} on {0}"),
                                     ("check_drbd", ("/usr/lib/drbd/check_drbd",), "{1} {2} on {0}"),
                                     ("metrics", ("lockstep-exporter", "--once"), '{2}{{node="{0}",part="{1}"')):
            if monitor in self.silent_monitors:
                said = self.witness.ask(*words)
                if any(form.format(*each) in said for each in wanted) and (self.row.warned or not said.startswith("DRBD OK")):
                    self.silent_monitors.remove(monitor)

    def check_blame(self):
        status = self.witness.status()
        expect(status, f"the daemon of {self.witness.name} does not answer")
        blamed = {each["node"] for each in status.get("faults", ()) if each["part"] != "fence-handler"}
        self.ask_monitors(status)
        in_sync = status["resources"][0].get("record", {}).get("in-sync")
        dropped_nodes = {each.name for each in self.cluster.replicas if in_sync and each.id not in in_sync}
        if self.cuts_all_links:  # each peer then needs a resync, which must be over a few seconds later
            self.out_of_sync.append(dropped_nodes)
            dropped_nodes = set.intersection(*self.out_of_sync[-3:])
        fenced = {name for _, name, _ in self.cluster.switch.done}
        expect(blamed | dropped_nodes | fenced <= self.suspects,
               f"a healthy node is blamed: {status.get('faults')}, dropped: {dropped_nodes}, or fenced: {fenced}")

    def watch(self, began):
        """Until the monitors' time is over and the service runs. Returns the outage."""
        while time.time() < began + NAMED_WITHIN * SLOWNESS:
            time.sleep(1)
            self.check_blame()
        expect(not self.silent_monitors, f"{self.silent_monitors} did not name the {self.row.part} of {self.victim.name}")
        self.client.until_served(self.limit)
        self.check_blame()
        outage = self.client.outage(began)
        expect(outage <= self.limit * SLOWNESS, f"the outage took {outage:.1f} s; its limit is {self.limit} s")
        expect(not self.is_undisturbed or len(self.client.instances()) == 1,
               f"the service was restarted or moved: {self.client.instances()}")
        return outage

    def cut_power(self):
        note(f"{self.client.server().name} loses power")
        self.cluster.switch.pull_plug(self.client.server())
        self.client.check_safety()

    def judge(self):
        self.client.until_served()
        if {"cluster-network", "replication"} & set(self.row.warned):
            time.sleep(3 * SLOWNESS)  # the daemons first see a path work for 2 s, which no status shows
        began = time.time()
        note("the fault begins")
        with self.row.inject(self.victim):
            outage = self.watch(began)
            was_safe = self.witness.says_safe() or (self.row.part != "node" and self.victim.says_safe())
            if was_safe:
                self.cut_power()
        note("the fault is gone")
        self.cluster.power_on()
        if self.row.fault == "broken":  # only a start shows the repair, and the node must be eligible without a person
            until(lambda: "has not run there since" in " ".join(self.witness.status_on_terminal().split()),
                  "the node is eligible again")
            expect(not self.witness.says_safe(), "status relies on a service that failed its last start")
            self.cut_power()
            self.cluster.power_on()
        self.cluster.until_redundant()
        self.client.check_safety()
        if not was_safe:
            until(self.witness.says_safe, "status says Safe")
            self.cut_power()
        return outage


def note(text):
    print(f"# {time.strftime('%T')}.{int(time.time() % 1 * 1000):03d} {text}", flush=True)


def run_cell(stage, name):
    topology, role, row = CELLS[name]
    device = {"disk": "sdb1", "system-disk": "sda1"}.get(row.part)
    transport = "knet" if row.part in ("node", "client-network", "corosync") else "udpu"  # which starts faster
    with MatrixCluster(f"matrix-{zlib.crc32(name.encode()):x}", stage, topology,
                       device and (ROLES[role], device), row.part == "fence-handler", transport=transport,
                       ring="replication_address" if row.fault == "dies-alone" else "address") as cluster:
        if (row.part, row.fault) == ("service", "brief"):  # only a monitor that runs during a stall can see it
            cluster.policy = cluster.policy.replace("command log {", "command log { monitor-interval 1;")
        cluster.start()
        with Client(cluster) as client:
            print(f"# outage: {Cell(cluster, client, role, row).judge():.1f} s")


def run():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stage")
    parser.add_argument("patterns", nargs="*", default=["*"])
    parser.add_argument("--jobs", type=int, default=4)
    parser.add_argument("--cell", help="runs this cell in this process")
    options = parser.parse_intermixed_args()
    if options.cell:
        return run_cell(options.stage, options.cell)
    for each in options.patterns:
        expect(fnmatch.filter(CELLS, each), f"no cell matches {each}")
    names = [name for name in CELLS if any(fnmatch.fnmatch(name, each) for each in options.patterns)]
    starting = threading.Semaphore(2)  # clusters are costly to start

    def in_own_process(name):
        with contextlib.ExitStack() as turn:
            turn.enter_context(starting)
            with subprocess.Popen([sys.executable, "-B", __file__, options.stage, "--cell", name], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as cell:
                output = cell.stdout.readline()  # its first note follows the start
                turn.close()
                output += cell.stdout.read()
        return subprocess.CompletedProcess(name, cell.returncode, output)
    print(f"1..{len(names)}", flush=True)
    failed = 0
    with ThreadPoolExecutor(options.jobs) as pool:
        for number, (name, done) in enumerate(zip(names, pool.map(in_own_process, names)), 1):
            failed += done.returncode != 0
            *log, last = sorted(done.stdout.splitlines() or [""], key=lambda line: not line.startswith("#"))
            print(f"{'not ' * bool(done.returncode)}ok {number} - {name}", "# " + last.removeprefix("# "),
                  *(log if done.returncode else ()), sep="\n", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    main(run)
