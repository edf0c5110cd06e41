"""A client's outage when the Primary loses power, in clusters with the corosync.conf that `lockstep setup` writes.
The control is corosync's detection in the same run."""

import contextlib
import json
import os
import statistics
import subprocess
import time

from harness.matrix.client import Client
from harness.matrix.cluster import TOPOLOGIES, MatrixCluster
from harness.matrix.faults import power_loss

# The topology and the token; the goal in seconds, and the one beyond the detection.
CLUSTERS = {"a voter": ("pair", 1000, 3, 0.8), "three replicas": ("three", 1000, 3, 0.8),
            "a voter, token 200": ("pair", 200, 1, None), "three replicas, token 200": ("three", 200, 1, None),
            "a quorum device": ("quorum_device", 1000, 5, None), "two nodes with fencing": ("two_nodes", 1000, 3, None)}
SOAK_S = int(os.environ.get("SOAK_S", 1800))


@contextlib.contextmanager
def serving(bench, topology, token):
    with MatrixCluster("loss", bench.stage, TOPOLOGIES[topology], token=token, real_time=True, as_setup=True) as cluster:
        cluster.start()
        with Client(cluster) as client:
            client.until_served()
            yield cluster, client


def log_since(node, began):
    return [(each["time-ms"] / 1000 - began, each["text"]) for each in json.loads(node.run("lockstep", "log", "--json"))
            if each["time-ms"] / 1000 > began]


def one_loss(bench, topology, token):
    """(the outage, the detection)"""
    with serving(bench, topology, token) as (cluster, client):
        began = time.time()
        with power_loss(cluster.alpha):
            log = log_since(client.until_served(), began)
            if os.environ.get("BENCH_TRACE"):
                print("\n".join(f"  {when:6.3f} {text}" for when, text in log), flush=True)
            client.check_safety()
            return client.outage(began), next(when for when, text in log if text.startswith("corosync: nodes"))


def medians(bench, topology, token):
    return map(statistics.median, zip(*(one_loss(bench, topology, token) for _ in range(min(bench.runs, 3)))))


def losses(bench):
    for name, (topology, token, goal, beyond) in CLUSTERS.items():
        if name not in os.environ.get("ONLY", name).split(";"):
            continue
        outage, detection = medians(bench, topology, token)
        bench.row(f"power loss: {name}", outage, "s", f"{goal} s", goal, 1.0, below=True)
        bench.row(f"power loss: {name}", outage, "s", "corosync's detection", detection, None)
        if beyond:
            bench.row(f"power loss: {name}", outage, "s", f"the detection + {beyond} s", detection + beyond, 1.0, below=True)


def soak(bench):
    """A saturating writer and busy processors. $SOAK_S: for how long."""
    with serving(bench, "pair", 1000) as (cluster, client):
        limit = ["timeout", str(SOAK_S + 5)]
        loads = [subprocess.Popen(command, stdout=subprocess.DEVNULL) for command in (
            cluster.alpha.command(*limit, "fio", "--name=load", "--filename=/srv/load", "--size=16M", "--rw=randwrite", "--direct=1",
                                  "--ioengine=libaio", "--iodepth=32", "--time_based", f"--runtime={SOAK_S + 2}"),
            *([*limit, "sh", "-c", "while :; do :; done"] for _ in range(2 * os.cpu_count())))]
        unanswered = 0
        end = time.monotonic() + SOAK_S
        while time.monotonic() < end:
            unanswered += not client.witness.gets_answer(cluster.alpha)
            time.sleep(0.01)
        assert loads[0].wait() == 0, "the writer has failed"
        for each in loads:
            each.wait()
        client.check_safety()
        bench.row(f"{SOAK_S} s of load: starts of the service", len(client.instances()), "", "the first one", 1, 1.0, below=True)
        bench.row(f"{SOAK_S} s of load: unanswered ARP probes", unanswered, "", "one", 1, 0, below=True)
