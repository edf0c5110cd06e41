"""A distant copy that is not in sync, behind 50 ms and 100 Mbit/s, with default options: in a pair, and as the third of three replicas."""

import contextlib
import copy
import mmap
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterator

from harness.checks import until

from distant_site import ADDRESSES, burst, in_memory, long_link, plain_stream
from large_volumes import DefaultEngine, fio
from servers import wait_until

ROUND_TRIP_MS = 50
MBIT_PER_SECOND = 100
ALLOWANCE_MS = 1000


class Host(DefaultEngine):
    """With `is_split`, the last host is at the far site, and gets its writes by protocol A."""

    def __init__(self, bench, name: str, node_id: int, count: int, sites: list[str], port: int, is_split: bool) -> None:
        self.far = count - 1 if is_split else None
        self.prefix = ("nsenter", f"--net={sites[node_id == self.far]}")
        super().__init__(bench, name, node_id, count, port=port)

    def address_of(self, node_id: int) -> str:
        if self.far is None:
            return f"127.0.0.1{node_id}:{self.port + node_id}"
        return f"{ADDRESSES[2 if node_id == self.far else node_id]}:{self.port + node_id}"

    def net_options(self, peer: int) -> list[str]:
        return ["--protocol=A"] if self.far in (self.node_id, peer) else []

    def join(self, peer: int) -> None:
        if self.is_mesh():
            self.setup("connect", "r0", peer)
        else:
            self.setup("connect", "r0", self.address_of(self.node_id), self.address_of(peer), *self.net_options(peer))

    def cut(self, peer: int) -> None:
        self.setup("disconnect", "r0", *([peer] if self.is_mesh() else []), "--force")

    def lag_mib(self) -> float:
        return self.peer_device(-1).get("lag-bytes", 0) / (1 << 20)

    def write(self) -> None:
        device = os.open(self.node, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
        try:
            os.pwrite(device, mmap.mmap(-1, 4096), self.bench.size * 7 // 8)
        finally:
            os.close(device)


def wait_in_sync(hosts: list[Host]) -> None:
    until(lambda: all(each.all_disks_are("UpToDate") for each in hosts) and hosts[0].lag_mib() == 0,
          lambda: f"all disks to be in sync: {hosts[0].status()}", 300, 0.2)


@contextlib.contextmanager
def started(bench, name: str, count: int, sites: list[str], port: int, is_split: bool) -> Iterator[list[Host]]:
    with contextlib.ExitStack() as cleanup:
        scoped = copy.copy(bench)
        scoped.cleanup = cleanup
        if is_split:  # a distant site does not share the Primary's disk
            cleanup.enter_context(in_memory(f"{bench.directory}/{name}-{count - 1}"))
        hosts = [Host(scoped, name, each, count, sites, port, is_split) for each in range(count)]
        wait_until(lambda: all(each.all_disks_are("Inconsistent") for each in hosts), "the hosts to connect")
        hosts[0].setup("new-current-uuid", "0", "--clear-bitmap")
        wait_in_sync(hosts)
        hosts[0].primary()
        wait_until(lambda: os.path.exists(hosts[0].node), "the device node")
        yield hosts


def commits(bench, primary: Host) -> float:
    """A second's worth, of one writer that pauses for 1 ms. It keeps away from the blocks of a burst."""
    return fio(bench, primary.node, "write", "--bs=4k", f"--offset={bench.size * 3 // 4}", "--size=8M", "--fdatasync=1", "--thinktime=1ms")[0]


def commits_beside_resync(bench, primary: Host) -> tuple[float, float]:
    """The commits a second, and the MiB/s of the resync meanwhile."""
    wait_until(lambda: primary.peer_device(-1)["replication-state"] == "SyncSource", "the resync")
    at_start = primary.peer_device(-1)["out-of-sync"]
    wait_until(lambda: primary.peer_device(-1)["out-of-sync"] <= at_start - (bench.size >> 16), "the resync to reach its speed")
    before, began = primary.peer_device(-1)["out-of-sync"], time.monotonic()
    rate = commits(bench, primary)
    after, took = primary.peer_device(-1), time.monotonic() - began
    if after["replication-state"] != "SyncSource":
        sys.exit("the resync has ended while it was measured: raise --size, or lower --seconds")
    return rate, (before - after["out-of-sync"]) / 1024 / took


def resync_rows(bench, name: str, hosts: list[Host], link_mib: float) -> None:
    primary, far = hosts[0], len(hosts) - 1
    turns = []
    for _ in range(min(bench.runs, 3)):
        in_sync = commits(bench, primary)
        wait_in_sync(hosts)
        primary.cut(far)
        burst(primary, bench.size >> 23)
        alone = commits(bench, primary)
        primary.join(far)
        turns.append((in_sync, alone, *commits_beside_resync(bench, primary)))
        wait_in_sync(hosts)
    in_sync, alone, syncing, resync_mib = map(statistics.median, zip(*turns))
    bench.row(f"{name}, commits beside a distant sync target", syncing, "iops", "the copy disconnected", alone, 0.7)
    bench.row(f"{name}, commits beside a distant copy in sync", in_sync, "iops", "the copy disconnected", alone, None)
    bench.row(f"{name}, resync beside those commits", resync_mib, "MiB/s", "what they leave of the link", link_mib - syncing / 256, 0.7)


def timed_ms(action: Callable[[], object], then_on: Host) -> float:
    """Until a write has completed."""
    began = time.monotonic()
    action()
    then_on.write()
    return (time.monotonic() - began) * 1000


def loss(hosts: list[Host]) -> float:
    """The Primary sees the connection close, as after a crash of the Secondary's engine."""
    def cut() -> None:
        hosts[1].cut(0)
        wait_until(lambda: not hosts[0].all_disks_are("UpToDate"), "the Primary to miss the Secondary")

    took = timed_ms(cut, hosts[0])
    hosts[1].join(0)
    wait_until(lambda: hosts[0].all_disks_are("UpToDate"), "the Secondary's return", 300)
    return took


def down(hosts: list[Host]) -> float:
    took = timed_ms(lambda: hosts[1].setup("down", "r0"), hosts[0])
    hosts[1].bring_up(is_new=False)
    wait_until(lambda: hosts[0].all_disks_are("UpToDate"), "the Secondary's return", 300)
    return took


def move(hosts: list[Host]) -> float:
    def hand_over(old: Host, new: Host) -> None:
        old.setup("secondary", "0")
        wait_until(lambda: all(each["peer-role"] != "Primary" for each in new.status()["connections"]), "the demotion to be known")
        new.setup("primary", "0")

    took = timed_ms(lambda: hand_over(hosts[0], hosts[1]), hosts[1])
    wait_in_sync(hosts[1:])
    hand_over(hosts[1], hosts[0])
    return took


def under_backlog(bench, hosts: list[Host], event: Callable[[list[Host]], float]) -> float:
    """Seven eighths of the default buffer, since a write waits for the link when the buffer is quite full."""
    mib = min(224, bench.size * 7 >> 24)
    if hosts[0].far is not None:
        burst(hosts[0], max(1, mib - round(hosts[0].lag_mib())))
        if hosts[0].lag_mib() < mib / 2:
            sys.exit("the disk is too slow to build up a backlog")
    return event(hosts)


def pause_rows(bench, name: str, distant: list[Host], local: list[Host], link_mib: float) -> None:
    is_pair = len(distant) == 2
    events = {"the Secondary is lost": loss, "a planned move": move} if is_pair else \
             {"the Secondary is lost": loss, "the Secondary goes down": down, "a planned move": move}
    seen: dict[str, list[tuple[float, float]]] = {what: [] for what in events}
    for _ in range(1 if is_pair else min(bench.runs, 3)):
        for what, event in events.items():
            control = under_backlog(bench, local, event)
            seen[what].append((under_backlog(bench, distant, event), control))
    for what, turns in seen.items():
        ours, control = map(statistics.median, zip(*turns))
        if is_pair and events[what] is move:  # the new Primary is the distant copy, and needs the backlog
            bench.row(f"{name}, backlog, {what}", ours, "ms", "the link's time for it", min(224, bench.size * 7 >> 24) / link_mib * 1000, None)
        else:
            bench.row(f"{name}, backlog, {what}", ours, "ms", "all local, plus 1 s", control + ALLOWANCE_MS, 1.0, below=True)
        bench.row(f"{name}, all local, {what}", control, "ms", "a second", 1000, None)


def backlog(bench) -> None:
    with long_link(bench, ROUND_TRIP_MS, MBIT_PER_SECOND) as sites:
        link_mib = plain_stream(bench, sites, bench.size >> 23)
        for name, count in (("pair", 2), ("mesh", 3)):
            with started(bench, f"{name}-distant", count, sites, 7940, True) as distant, \
                    started(bench, f"{name}-local", count, sites, 7950, False) as local:
                resync_rows(bench, name, distant, link_mib)
                pause_rows(bench, name, distant, local, link_mib)
