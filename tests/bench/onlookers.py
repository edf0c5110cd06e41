"""What it costs to look at a node with many resources, to which nobody writes."""

import os
import pty
import statistics
import subprocess
import time
import urllib.request
from collections.abc import Callable

from servers import Engine, cpu_us, listens, run, wait_until

RESOURCES = 200
PORT = 19942
SECONDS = 10


def milliseconds_of(work: Callable[[], object], times: int = 15) -> float:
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


def fetch(path: str) -> bytes:
    with urllib.request.urlopen(f"http://127.0.0.1:{PORT}/{path}") as answer:
        return answer.read()


def onlookers(bench) -> None:
    node = Engine(bench, "many", 0, 0, size=4 << 20)
    programs = f"{bench.stage}/usr/sbin"
    for minor in map(str, range(1, RESOURCES)):
        disk = node.image + minor
        run("truncate", "--size=4M", disk)
        run(f"{programs}/drbdmeta", "--force", minor, "v08", disk, "internal", "create-md", env=node.environment)
        bench.cleanup.callback(node.setup, "down", f"r{minor}", check=False)
        node.setup("new-resource", f"r{minor}")
        node.setup("new-minor", f"r{minor}", minor, "0")
        node.setup("attach", minor, disk, disk, "internal")

    def start(*words: str, **options: int) -> subprocess.Popen:
        process = subprocess.Popen(words, env={**node.environment, "TERM": "xterm"}, **options)
        bench.cleanup.callback(process.kill)
        return process

    def row(name: str, value: float, unit: str, limit: int, goal: int | None = 1) -> None:
        bench.row(f"{RESOURCES} resources at rest: {name}", value, unit, f"{limit} {unit}", limit, goal, below=True)

    exporter = start(f"{programs}/lockstep-exporter", f"--port={PORT}")
    wait_until(lambda: listens(PORT), "the exporter listens")
    row("a scrape", milliseconds_of(lambda: fetch("metrics")), "ms", 20)
    row("the exporter for a page", per_mille_of_a_processor(exporter.pid, lambda: fetch("state.json")), "ms/s", 10)
    row("drbdsetup status", milliseconds_of(lambda: node.setup("status")), "ms", 50, None)
    row("drbdmon's first picture", milliseconds_of(lambda: run(f"{programs}/drbdmon", env=node.environment)), "ms", 50)
    screen, terminal = pty.openpty()
    monitor = start(f"{programs}/drbdmon", stdin=terminal, stdout=terminal)
    while b"q quit" not in os.read(screen, 1 << 16):
        pass
    row("drbdmon", per_mille_of_a_processor(monitor.pid, lambda: None), "ms/s", 10)
    monitor.kill()


def adjust(bench) -> None:
    """The plan for a node that boots."""
    environment = {**os.environ, "LOCKSTEP_RUNTIME_DIRECTORY": f"{bench.directory}/nothing"}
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
