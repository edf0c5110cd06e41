"""The memory of an idle resource, and of one of 100 TiB."""

import copy
import re
import time

from distant_site import in_memory
from large_volumes import DefaultEngine, depth, fio, in_sync
from servers import wait_until

HUGE = 100 << 40


class TieBreaker(DefaultEngine):
    def setup(self, *words, check=True):
        if words[0] == "attach":
            return ""
        return super().setup(*words, *(["--diskless"] if words[0] == "new-minor" else []), check=check)


def own_mib(pid):
    """The anonymous memory and the page tables of a process. All engines share the pages of the program."""
    with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as rollup, open(f"/proc/{pid}/status", encoding="ascii") as status:
        return sum(map(int, re.findall(r"(?:Pss_Anon|VmPTE):\s+(\d+)", rollup.read() + status.read()))) / 1024


def resource_mib(host):
    """Of its engine, keeper and log writer."""
    pid = host.pid()
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as children:
        return sum(own_mib(each) for each in (pid, *children.read().split()))


def idle(bench):
    hosts = [kind(bench, f"idle-{index}", index, 3, size=1 << 30, data=1 << 20)
             for index, kind in enumerate((DefaultEngine, DefaultEngine, TieBreaker))]
    primary = hosts[0]
    wait_until(lambda: primary.setup("status", "r0").count("disk:Inconsistent") == 2, "the hosts to connect")
    primary.primary()
    wait_until(lambda: primary.setup("status", "r0").count("disk:UpToDate") == 2, "the first sync")
    for block in ("4k", "1M"):
        fio(bench, primary.node, "randwrite", f"--bs={block}", "--size=64M", *depth(32))
    busy = resource_mib(primary)
    end = time.monotonic() + 20
    wait_until(lambda: max(map(resource_mib, hosts)) <= 5 or time.monotonic() > end, "the memory to shrink")
    for name, host in zip(("Primary", "Secondary", "tie-breaker"), hosts):
        bench.row(f"memory of an idle {name}", resource_mib(host), "MiB", "5 MiB", 5, 1.0, below=True)
    bench.row("memory of a busy Primary", busy, "MiB", "itself idle", resource_mib(primary), None)
    for each in hosts:
        each.stop()


def huge(bench):
    """ext4 has no files of that size. The two bitmaps take 6.3 GiB of the tmpfs."""
    scoped = copy.copy(bench)
    scoped.directory = f"{bench.directory}/huge"
    with in_memory(scoped.directory):
        began = time.monotonic()
        hosts = in_sync(scoped, "huge", 2, HUGE)
        bench.row("100 TiB, from create-md to a Primary in sync", time.monotonic() - began, "s", "a minute", 60, None)
        bench.row("100 TiB in sync, memory", max(map(resource_mib, hosts)), "MiB", "128 MiB", 128, 1.0, below=True)
        hosts[1].setup("invalidate", "0")
        wait_until(lambda: 0 < hosts[1].out_of_sync_kib() < (HUGE >> 10) - (5 << 20), "the resync to advance", 600)
        bench.row("100 TiB in a full resync, memory", max(map(resource_mib, hosts)), "MiB", "128 MiB", 128, 1.0, below=True)
        for each in hosts:
            each.stop()
