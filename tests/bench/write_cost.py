"""Where the time of a replicated write goes: what each engine does for one, and what the Secondary's flushes cost."""

import shutil
import subprocess
import sys

from servers import Engine, synced

EVENTS = {"system calls": "raw_syscalls:sys_enter", "sendmsg": "syscalls:sys_enter_sendmsg",
          "wake-ups": "context-switches", "us of a processor": "task-clock"}
WRITES = 20_000


def counted(bench, engine: Engine, writer: Engine, depth: int) -> dict[str, float]:
    """For one write."""
    said = subprocess.run(["perf", "stat", "-x,", "-e", ",".join(EVENTS.values()), "-p", str(engine.pid()), "--",
                           "fio", "--name=x", "--ioengine=nbd", f"--uri={writer.uri()}", "--rw=randwrite",
                           f"--iodepth={depth}", f"--size={bench.size // 2}", f"--io_size={WRITES << 12}",
                           "--norandommap"], capture_output=True, text=True, check=True).stderr
    fields = [line.split(",") for line in said.splitlines()[-len(EVENTS):]]
    return {name: float(value) * (1000 if unit == "msec" else 1) / WRITES
            for name, (value, unit, *_) in zip(EVENTS, fields)}


def cost(bench) -> None:
    if shutil.which("perf") is None:
        sys.exit("perf is not there: install linux-perf, or name the other groups")
    alone = Engine(bench, "cost-alone", 7871, 7872).primary()
    left, right = Engine(bench, "cost-left", 7873, 7874), Engine(bench, "cost-right", 7874, 7873)
    synced(left, right, "C")
    for depth in (1, 32):
        without = counted(bench, alone, alone, depth)
        for role, engine in (("Primary", left), ("Secondary", right)):
            for name, value in counted(bench, engine, left, depth).items():
                bench.row(f"a write at depth {depth}, {role}", value, name, "our own StandAlone", without[name], None)
    right.setup("disk-options", "0", "--disk-flushes=no")
    for kind, block, depth in (("randwrite", "4k", 32), ("write", "1M", 8)):
        seen = bench.compare({"alone": alone.uri(), "pair": left.uri()}, kind, block, depth)
        bench.row(f"protocol C, the Secondary does not flush, {kind} {block} depth {depth}", seen["pair"][0], "iops",
                  "our own StandAlone", seen["alone"][0], None)
    for each in (alone, left, right):
        each.stop()
