"""This build and an earlier release in turns. Figures of different runs differ by more than the twentieth that a row may lose.

The disks of this build are allocated first, which alone can cost spread writes a tenth on a virtual disk. If such a row misses,
repeat the group with --stage and --released-stage exchanged: the true ratio is the square root of the first by the second.
"""

import contextlib
import json
import math
import os
import statistics

from database import Server, mounted, postgres
from encryption import CertifiedEngine, make_certificates
from large_volumes import (ADJACENT, BLOCKS, VOLUME, allocated, depth, in_sync, median_latencies, processors_awake, spread, stride_of,
                           warm_up)
from servers import run, synced

TURN_MS = 200
LARGE = ("write", "--bs=1M", f"--size={BLOCKS * 4096}", *depth(8))
WRITES = {"adjacent writes, depth 32": ("randwrite", *ADJACENT, *depth(32)),
          "spread writes, depth 32": ("randwrite", *spread(), *depth(32))}
OTHERS = {"random reads, depth 32": ("randread", *ADJACENT, *depth(32)),
          "write and fdatasync": ("randwrite", *ADJACENT, "--fdatasync=1"), "writes of 1 MiB, depth 8": LARGE}


def report(bench, what, unit, turns):
    """`turns` has our rate and the release's. The machine drifts, so the ratio is taken within each turn."""
    ours = statistics.median(each[0] for each in turns)
    bench.row(what, ours, unit, "the earlier release", ours / statistics.median(each[0] / each[1] for each in turns), 0.95)


def order(index):
    """The builds alternate in going first."""
    return ("ours", "released") if index % 2 == 0 else ("released", "ours")


def rate(bench, what, hosts, kind, *words):
    """One fio runs all turns, which can then be short."""
    jobs = [(index, key) for index in range(math.ceil(bench.runs * bench.seconds * 1000 / TURN_MS)) for key in order(index)]
    with processors_awake():
        text = run("fio", "--thread", "--direct=1", f"--rw={kind}", "--norandommap", "--randrepeat=0", "--time_based", "--end_fsync=1",
                   f"--runtime={TURN_MS}ms", "--output-format=json", *words,
                   *(word for _, key in jobs for word in (f"--name={key}", "--stonewall", f"--filename={hosts[key][0].node}")))
    done = {job: each["read"]["total_ios"] + each["write"]["total_ios"] for job, each in zip(jobs, json.loads(text[text.index("{"):])["jobs"])}
    report(bench, what, "iops", [[done[index, key] * 1000 / TURN_MS for key in order(0)] for index in range(len(jobs) // 2)])


def latency(bench, what, stride, hosts):
    seen = median_latencies(bench, stride, **{key: each[0].node for key, each in hosts.items()})
    bench.row(f"{what}, median latency", seen["ours"], "us", "the earlier release", seen["released"], 1.05, below=True)


@contextlib.contextmanager
def both(bench, start):
    """Yields the hosts of each build. The first host is Primary."""
    hosts = {key: start(build, key, port) for key, build, port in (("ours", bench, 7810), ("released", bench.released(), 7930))}
    yield hosts
    for each in (*hosts["ours"], *hosts["released"]):
        each.stop()
        os.unlink(each.image)


def device(bench, name, count, loads):
    with both(bench, lambda build, key, port: allocated(build, f"{key}-of-{count}", count, port=port)) as hosts:
        latency(bench, f"{name}, adjacent writes", 4096, hosts)
        for each in hosts.values():
            warm_up(bench, each[0].node)
        latency(bench, f"{name}, spread writes", stride_of(VOLUME), hosts)
        for what, load in loads.items():
            rate(bench, f"{name}, {what}", hosts, *load)


def certified_pair(bench, name, port):
    pair = (CertifiedEngine(bench, f"{name}-tls-left", port, port + 1, device_nodes=True),
            CertifiedEngine(bench, f"{name}-tls-right", port + 1, port))
    synced(*pair, "C")
    return pair


def with_tls(bench):
    make_certificates(bench)
    with both(bench, certified_pair) as hosts:
        latency(bench, "TLS", 4096, hosts)
        rate(bench, "TLS, writes of 1 MiB, depth 8", hosts, *LARGE)


def with_postgresql(bench):
    with both(bench, lambda build, key, port: in_sync(build, f"{key}-database", 2, port=port)) as hosts, contextlib.ExitStack() as cleanup:
        servers = {key: Server(cleanup, f"{mounted(bench, cleanup, each[0], key)}/server", port)
                   for port, (key, each) in enumerate(hosts.items(), 7801)}
        os.sync()
        for clients in (1, 8):
            with processors_awake():
                turns = [{key: servers[key].measure(servers[key].directory, clients, 1)[0] for key in order(index)}
                         for index in range(math.ceil(bench.runs * bench.seconds * 3))]
            report(bench, f"pgbench, clients: {clients}", "tps", [[each[key] for key in order(0)] for each in turns])


def regressions(bench):
    if not bench.released_stage:
        print("regressions: nothing is measured without --released-stage")
        return
    postgres("pgbench", "--version")  # before the long run
    device(bench, "pair", 2, WRITES | OTHERS)
    device(bench, "three replicas", 3, WRITES)
    with_tls(bench)
    with_postgresql(bench)
