"""What it costs to look at a node with many resources, to which nobody writes."""

import os
import pty
import statistics
import subprocess
import time
from collections.abc import Callable

from node_loss import MANY, host_pid, many_resources
from servers import cpu_us, run, wait_until

SECONDS = 10
# Within the node: the way into it takes longer than what is measured.
TIMED = """import statistics, subprocess, sys, timeit, urllib.request
def once():
    if sys.argv[1].startswith("/"):
        urllib.request.urlopen("http://127.0.0.1:9942" + sys.argv[1]).read()
    else:
        subprocess.run(sys.argv[1].split(), stdout=subprocess.DEVNULL, check=True)
print(statistics.median(timeit.repeat(once, number=1, repeat=int(sys.argv[2]))) * 1000)
"""


def milliseconds_of(work: Callable[[], object], times: int) -> float:
    def once() -> float:
        began = time.monotonic()
        work()
        return (time.monotonic() - began) * 1000
    return statistics.median(once() for _ in range(times))


def per_mille_of_a_processor(pid: int, each_second: Callable[[], object]) -> float:
    each_second()
    before = cpu_us(pid)
    for _ in range(SECONDS):
        time.sleep(1)
        each_second()
    return (cpu_us(pid) - before) / SECONDS / 1000


def onlookers(bench) -> None:
    def row(name: str, value: float, unit: str, limit: int, goal: int | None = 1) -> None:
        bench.row(f"{MANY} resources at rest: {name}", value, unit, f"{limit} {unit}", limit, goal, below=True)

    with many_resources(bench) as pair:
        node = pair.alpha

        def timed(what: str, times: int = 15) -> float:
            return float(node.run("python3", "-c", TIMED, what, times))

        bench.row(f"drbdadm up all, {MANY} resources, on both nodes at once", pair.up_ms, "ms", "100 ms each",
                  100 * MANY, None)
        node.shell("setsid lockstep-exporter >/dev/null 2>&1 </dev/null &")
        wait_until(lambda: node.try_run("python3", "-c", TIMED, "/", 1).returncode == 0, "the exporter listens")
        row("a scrape", timed("/metrics"), "ms", 20)
        row("the exporter for a page",
            per_mille_of_a_processor(host_pid(node, "lockstep-export"), lambda: timed("/state.json", 1)), "ms/s", 10)
        row("drbdsetup status", timed("drbdsetup status"), "ms", 50, None)
        row("drbdadm -d adjust all", timed("drbdadm -d adjust all", bench.runs), "ms", 500, None)
        row("drbdmon's first picture", timed("drbdmon"), "ms", 50)
        screen, terminal = pty.openpty()
        with subprocess.Popen(node.command("TERM=xterm", "drbdmon"), stdin=terminal, stdout=terminal):
            while b"q quit" not in os.read(screen, 1 << 16):
                pass
            row("drbdmon", per_mille_of_a_processor(host_pid(node, "drbdmon"), lambda: None), "ms/s", 10)
            os.write(screen, b"q")


def adjust(bench) -> None:
    """The plan for a node that boots."""
    environment = {**os.environ, "LOCKSTEP_RUNTIME_DIRECTORY": f"{bench.directory}/nothing"}
    reading_ms = []
    for count, limit in ((1000, 500), (10000, 5000)):
        path = f"{bench.directory}/drbd.conf"
        with open(path, "w", encoding="ascii") as file:
            file.writelines(f"""resource r{each} {{ device minor {each}; disk /dev/vg/r{each}; meta-disk internal;
                                on {os.uname().nodename} {{ address 127.0.0.1:{10000 + each}; }}
                                on peer {{ address 127.0.0.2:{10000 + each}; }} }}\n""" for each in range(count))
        words = [f"{bench.stage}/usr/sbin/drbdadm", "-c", path, "-d", "adjust", "all"]
        bench.row(f"drbdadm -d adjust all, {count:,} resources that are down",
                  milliseconds_of(lambda: run(*words, env=environment), bench.runs), "ms", f"{limit} ms", limit, 1,
                  below=True)
        reading_ms.append(milliseconds_of(lambda: run(*words[:3], "sh-nop", env=environment), bench.runs))
    bench.row("reading a drbd.conf of 10,000 resources", reading_ms[1], "ms", "ten times that of 1,000", 10 * reading_ms[0], None)
