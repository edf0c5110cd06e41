"""The outage that a client sees through the service address, under lockstepd and under Pacemaker. Each measurement has
a new cluster of the fault matrix. Pacemaker has the shipped example, a pair with a voter and a fencing device."""

import contextlib
import os
import statistics
import time

from harness import booted_pair
from harness.checks import Failed, until
from harness.commands import run
from harness.matrix.client import Client
from harness.matrix.cluster import TOPOLOGIES, MatrixCluster
from harness.matrix.pacemaker import PacemakerMatrixCluster
from harness.matrix.rows import DETECTION, ROWS
from harness.package import make_package, make_root

import power_loss

GIVEN_UP_AFTER = 75  # seconds
RUNS_MAX = 3  # timeouts decide an outage, so it varies little
# The fault as a row of the matrix; the goals in seconds without and with a fencing device.
FAULTS = {"power loss": ("node/dies", DETECTION + 0.8, DETECTION + 0.5),
          "partition": ("node/partitioned", DETECTION + 0.8, DETECTION + 0.5),
          "client network lost": ("client-network/dies", 10, 10),
          "engine hangs": ("engine/hangs", None, 15),
          "disk hangs": ("disk/hangs", None, 35),
          "replication out for 2.5 s": ("replication/brief-everywhere", None, 5)}
INJECT = {f"{each.part}/{each.fault}": each.inject for each in ROWS}


@contextlib.contextmanager
def under_lockstepd(bench, topology):
    with MatrixCluster("outage", bench.stage, TOPOLOGIES[topology], ("alpha", "sdb1")) as cluster:
        cluster.start()
        yield cluster


@contextlib.contextmanager
def under_pacemaker(bench):
    with PacemakerMatrixCluster("outage", bench.stage, TOPOLOGIES["pacemaker_pair"], ("alpha", "sdb1")) as cluster:
        cluster.start()
        yield cluster


def outage(bench, make_cluster, inject):
    def once():
        with make_cluster() as cluster, Client(cluster) as client:
            client.until_served()
            began = time.time()
            with inject(cluster.nodes[0]):
                try:
                    client.until_served(GIVEN_UP_AFTER)
                except Failed:
                    return GIVEN_UP_AFTER
                return client.outage(began)
    return statistics.median(once() for _ in range(min(bench.runs, RUNS_MAX)))


def evict(node):
    node.run("lockstep", "evict", "r0")
    return contextlib.nullcontext()


def outages(bench):
    move = outage(bench, lambda: under_lockstepd(bench, "pair"), evict)
    bench.row("outage: a move", move, "s", "a second", 1, None)
    for name, (row, unfenced, fenced) in FAULTS.items():
        goals = {"pair": unfenced, "three": unfenced, "fenced_pair": fenced, "fenced_three": fenced,
                 "two_nodes": fenced if name == "power loss" else None}
        for topology in filter(goals.get, goals):
            took = outage(bench, lambda: under_lockstepd(bench, topology), INJECT[row])
            what = f"outage: {name}, {topology.replace('_', ' ')}"
            bench.row(what, took, "s", f"{goals[topology]:g} s + a move", goals[topology] + move, 1.0, below=True)
            if topology == "fenced_pair":
                theirs = outage(bench, lambda: under_pacemaker(bench), INJECT[row])
                bench.row(what, took, "s", f"Pacemaker's {theirs:.1f} s{' or more' * (theirs == GIVEN_UP_AFTER)}",
                          theirs, 1.0, below=True)


# For the manual: the fault, the topology, and the reference. Pacemaker has the fenced pair.
# The words of the page; then the row of the matrix and the topology, or a cluster of power_loss.py; then the reference.
USUAL = {"the Primary loses power": (None, "a voter", "corosync's detection"),
         "that with three replicas": (None, "three replicas", "corosync's detection"),
         "that with a token of 200 ms": (None, "a voter, token 200", "corosync's detection"),
         "that with two nodes and a quorum device": (None, "a quorum device", "corosync's detection"),
         "that with a voter and a fencing device": ("node/dies", "fenced_pair", "under Pacemaker"),
         "the engine is killed": ("engine/dies", "fenced_pair", "under Pacemaker"),
         "the engine hangs": ("engine/hangs", "fenced_pair", "under Pacemaker")}


def usual_outages(bench):
    for name, (row, topology, against) in USUAL.items():
        if row:
            took = outage(bench, lambda: under_lockstepd(bench, topology), INJECT[row])
            other = outage(bench, lambda: under_pacemaker(bench), INJECT[row])
        else:
            took, other = power_loss.medians(bench, *power_loss.CLUSTERS[topology][:2])
        bench.row(f"outage: {name}", took, "s", against, other, None)


def unit_crash(bench):
    """On nodes that boot systemd, with a unit that needs no time to start."""
    package = make_package(os.path.dirname(bench.stage))
    cache = os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache"))
    run("dpkg-deb", "--extract", package, f"{bench.directory}/files")
    with booted_pair.booted(f"{bench.directory}/files:{make_root(f'{cache}/lockstep/debian-root', package)}") as it:
        booted_pair.start_empty_pair(it)
        booted_pair.run_idle_unit(it.alpha, "restarts 1000;")
        took = []
        for _ in range(bench.runs):
            until(lambda: "services running" in it.alpha.run("lockstep", "status"), "the unit runs")
            began = time.monotonic()
            booted_pair.crash_idle_unit(it.alpha)
            took.append(time.monotonic() - began)
        bench.row("outage: a systemd service crashes", statistics.median(took), "s", "a second", 1, 1.0, below=True)
