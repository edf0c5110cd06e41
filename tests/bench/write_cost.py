"""What each engine of a pair does for one write through /dev/drbdN, with and without fdatasync."""

import shutil
import subprocess
import sys

from large_volumes import ADJACENT, allocated

EVENTS = {"system calls": "raw_syscalls:sys_enter", "packets sent": "syscalls:sys_enter_sendmsg",
          "wake-ups": "context-switches", "us of a processor": "task-clock"}
WRITES = 10_000


def counted(engine, device, *words):
    """For one write."""
    said = subprocess.run(["perf", "stat", "-x,", "-e", ",".join(EVENTS.values()), "-p", str(engine.pid()), "--",
                           "fio", "--name=x", f"--filename={device}", "--direct=1", "--rw=randwrite", *ADJACENT,
                           f"--io_size={WRITES << 12}", *words], capture_output=True, text=True, check=True).stderr
    fields = [line.split(",") for line in said.splitlines()[-len(EVENTS):]]
    return {name: float(value) * (1000 if unit == "msec" else 1) / WRITES
            for name, (value, unit, *_) in zip(EVENTS, fields)}


def cost(bench):
    if shutil.which("perf") is None:
        sys.exit("perf is not there: install linux-perf, or name the other groups")
    pair = allocated(bench, "cost", 2)
    for role, engine in zip(("Primary", "Secondary"), pair):
        plain = counted(engine, pair[0].node)
        for name, value in counted(engine, pair[0].node, "--fdatasync=1").items():
            bench.row(f"a write with fdatasync, {role}", value, name, "a write alone", plain[name], None)
    for each in pair:
        each.stop()
