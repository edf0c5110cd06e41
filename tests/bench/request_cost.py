"""The processor time of the whole machine for a request to a pair, in that of the backing file."""

import json
import os
import shutil
import subprocess
import sys
from functools import partial

from large_volumes import depth, in_turns, in_sync
from servers import BareMirror, cpu_us, main_thread_us

# The load, and the goal for its ratio.
LOADS = {"write of 4 KiB": ("randwrite", "4k", 3), "write of 1 MiB": ("randwrite", "1M", 5),
         "read of 4 KiB": ("randread", "4k", 1.4), "read of 1 MiB": ("randread", "1M", 2.5)}
EVENTS = {"system calls": "raw_syscalls:sys_enter", "wake-ups": "context-switches"}
AREA_MIB = 128


def machine_us():
    with open("/proc/stat", encoding="ascii") as file:
        user, nice, system, _idle, _iowait, irq, softirq = map(int, file.readline().split()[1:8])
    return (user + nice + system + irq + softirq) * 1e6 / os.sysconf("SC_CLK_TCK")


def load(path, kind, block, *how_long, prefix=()):
    """Returns the number of requests, and what `prefix` has said. One fio spends a tenth of a second before the first request."""
    done = subprocess.run([*prefix, "fio", "--name=x", "--thread", f"--filename={path}", "--direct=1", f"--rw={kind}", f"--bs={block}",
                           f"--size={AREA_MIB}M", "--norandommap", "--gtod_reduce=1", "--output-format=json", *depth(32), *how_long],
                          capture_output=True, text=True, check=True)
    job = json.loads(done.stdout[done.stdout.index("{"):])["jobs"][0]
    return job["read"]["total_ios"] + job["write"]["total_ios"], done.stderr


def timed(bench):
    return "--time_based", f"--runtime={round(bench.seconds * 1000)}ms"


def us_for_a_request(bench, path, engine, kind, block):
    """Of the machine, of that process, and of its main thread. The start of fio is measured and subtracted."""
    first = machine_us()
    load(path, kind, block, "--number_ios=1")
    second, own, main = machine_us(), cpu_us(engine), main_thread_us(engine)
    count, _ = load(path, kind, block, *timed(bench))
    return [each / count for each in (machine_us() - second - (second - first), cpu_us(engine) - own, main_thread_us(engine) - main)]


def counts(bench, what, hosts, kind, block):
    for role, host in zip(("Primary", "Secondary"), hosts if "write" in kind else hosts[:1]):
        count, said = load(hosts[0].node, kind, block, *timed(bench),
                           prefix=("perf", "stat", "-x,", "-e", ",".join(EVENTS.values()), "-p", str(host.pid()), "--"))
        for name, line in zip(EVENTS, said.splitlines()[-len(EVENTS):]):
            bench.row(f"{what}, {role}", float(line.split(",")[0]) / count, name, "one for a request", 1, None)


def filled_pair(bench, name, port):
    hosts = in_sync(bench, name, 2, (AREA_MIB + 8) << 20, port=port)
    load(hosts[0].node, "write", "1M", "--end_fsync=1")
    return hosts


def requests(bench):
    if shutil.which("perf") is None:
        sys.exit("perf is not there: install linux-perf, or name the other groups")
    hosts = filled_pair(bench, "requests", 7810)
    bare = BareMirror(bench, "bare-requests", *(each.image for each in hosts), port=7837)
    candidates = {"disk": (hosts[0].image, os.getpid()), "pair": (hosts[0].node, hosts[0].pid()),
                  "bare mirror": (bare.node, bare.processes[-1].pid)}
    earlier = []
    if bench.released_stage:
        released = bench.released()
        earlier = filled_pair(released, "released-requests", 7930)
        candidates["released"] = earlier[0].node, earlier[0].pid()
    for what, (kind, block, goal) in LOADS.items():
        seen = in_turns(bench, **{name: partial(us_for_a_request, bench, *each, kind, block) for name, each in candidates.items()})
        for name in list(candidates)[1:]:
            bench.row(f"{what}, {name}", seen[name][0], "us", "the backing file", seen["disk"][0], goal if name == "pair" else None, below=True)
        for name in list(candidates)[2:]:
            bench.row(f"{what}, the Primary's engine", seen["pair"][1], "us", f"that of the {name}", seen[name][1],
                      0.7 if (name, what) == ("released", "write of 4 KiB") else None, below=True)
            bench.row(f"{what}, its main thread", seen["pair"][2], "us", f"that of the {name}", seen[name][2], None, below=True)
        counts(bench, what, hosts, kind, block)
    bare.stop()
    for each in hosts + earlier:
        each.stop()
