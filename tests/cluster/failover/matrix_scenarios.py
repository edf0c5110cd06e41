"""The fault matrix: one fault of one part on one node, in each topology, judged by a client.

    matrix_scenarios.py STAGE [--jobs N] [PATTERN...]     prints TAP

A cell is named TOPOLOGY/ROLE/PART/FAULT. The patterns are those of the shell; without any, all cells run.
"""

import argparse
import contextlib
import fnmatch
import subprocess
import sys
import threading
import time
import zlib
from concurrent.futures import ThreadPoolExecutor

from harness.checks import SLOWNESS, expect, until
from harness.matrix.client import Client
from harness.matrix.cluster import MatrixCluster
from harness.matrix.monitors import compare_monitors, in_one_line
from harness.matrix.pacemaker import PacemakerMatrixCluster
from harness.matrix.rows import CELLS, ROLES, WITHOUT_RECOVERY
from harness.runner import main
from harness.tap import Tap

NAMED_WITHIN = 15
# For the stop and start of the services beside other tests. tests/bench measures the outages themselves.
MARGIN = 3


class Cell:
    def __init__(self, cluster, client, role, row):
        self.cluster, self.client, self.row = cluster, client, row
        self.victim = getattr(cluster, ROLES[role])
        self.witness = cluster.beta if role == "primary" else cluster.alpha
        self.limit = MARGIN + (row.on_primary if role == "primary" else row.elsewhere)
        self.is_undisturbed = row.undisturbed or role != "primary"
        self.suspects = {self.victim.name}
        if row.part in ("fencing-device", "quorum-device") or row.fault.endswith("everywhere") or (
                row.part == "replication" and len(cluster.hosts) == 2):  # nobody can tell which end has failed
            self.suspects = set(cluster.names)
        self.cuts_all_links = role == "primary" and row.part in ("node", "replication", "engine")
        self.out_of_sync = [set()]
        self.silent_monitors = {"status", "check_drbd", "metrics"} if row.named or row.warned else set()
        self.has_daemon = cluster.topology.has_daemon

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
        fenced = {name for _, name, _ in self.cluster.switch.done}
        expect(fenced <= self.suspects, f"a healthy node was fenced: {fenced}")
        if not self.has_daemon:
            return
        status = self.witness.status()
        expect(status, f"the daemon of {self.witness.name} does not answer")
        blamed = {each["node"] for each in status.get("faults", ()) if each["part"] != "fence-handler"}
        self.ask_monitors(status)
        in_sync = status["resources"][0].get("record", {}).get("in-sync")
        dropped_nodes = {each.name for each in self.cluster.replicas if in_sync and each.id not in in_sync}
        if self.cuts_all_links:  # each peer then needs a resync, which must be over a few seconds later
            self.out_of_sync.append(dropped_nodes)
            dropped_nodes = set.intersection(*self.out_of_sync[-3:])
        expect(blamed | dropped_nodes <= self.suspects,
               f"a healthy node is blamed: {status.get('faults')}, or dropped: {dropped_nodes}")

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
        old = self.client.server()
        note(f"{old.name} loses power")
        self.cluster.switch.pull_plug(old)
        self.client.check_safety()
        if self.has_daemon and self.cluster.topology.has_pacemaker:
            new = self.client.server()
            until(lambda: f"r0 moved from {old.name} to {new.name}" in new.ask("lockstep", "history"),
                  "the history lists the failover")

    def judge(self):
        self.client.until_served()
        if {"cluster-network", "replication"} & set(self.row.warned):
            time.sleep(3 * SLOWNESS)  # the daemons first see a path work for 2 s, which no status shows
        began = time.time()
        note("the fault begins")
        with self.row.inject(self.victim):
            outage = self.watch(began)
            compare_monitors(self.witness)
            until(lambda: self.row.cause in in_one_line(self.witness.status_on_terminal()),
                  f"status says {self.row.cause!r}", 5)
            was_safe = self.witness.says_safe() or (self.row.part != "node" and self.victim.says_safe())
            if was_safe:
                self.cut_power()
        note("the fault is gone")
        self.cluster.power_on()
        if self.row.fault == "broken" and not self.cluster.topology.has_pacemaker:
            # Only a start shows the repair, and the node must be eligible without a person.
            until(lambda: "has not run there since" in " ".join(self.witness.status_on_terminal().split()),
                  "the node is eligible again")
            expect(not self.witness.says_safe(), "status relies on a service that failed its last start")
            self.cut_power()
            self.cluster.power_on()
        self.cluster.until_redundant()
        self.client.check_safety()
        if not was_safe:
            until(lambda: not self.has_daemon or self.witness.says_safe(), "status says Safe")
            self.cut_power()
        return outage


def note(text):
    print(f"# {time.strftime('%T')}.{int(time.time() % 1 * 1000):03d} {text}", flush=True)


def run_cell(stage, name):
    topology, role, row = CELLS[name]
    device = {"disk": "sdb1", "system-disk": "sda1"}.get(row.part)
    transport = "knet" if row.part in ("node", "client-network", "corosync") else "udpu"  # which starts faster
    kind = PacemakerMatrixCluster if topology.has_pacemaker else MatrixCluster
    with kind(f"matrix-{zlib.crc32(name.encode()):x}", stage, topology,
              device and (ROLES[role], device), row.part == "fence-handler", transport=transport,
              ring="replication_address" if row.fault == "dies-alone" else "address") as cluster:
        if (row.part, row.fault) == ("service", "brief"):  # only a monitor that runs during a stall can see it
            cluster.policy = cluster.policy.replace("command log {", "command log { monitor-interval 1;")
        if row.fault == WITHOUT_RECOVERY:
            cluster.environment = [each + " --recovery=no" * each.startswith("LOCKSTEP_ENGINE_OPTIONS=")
                                   for each in cluster.environment]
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
    tap = Tap(len(names))
    with ThreadPoolExecutor(options.jobs) as pool:
        for name, done in zip(names, pool.map(in_own_process, names)):
            *log, last = sorted(done.stdout.splitlines() or [""], key=lambda line: not line.startswith("#"))
            notes = [last, *log] if done.returncode else [last]
            tap.result(name, done.returncode == 0, "\n".join(line.removeprefix("# ") for line in notes))
    return tap.end()


if __name__ == "__main__":
    main(run)
