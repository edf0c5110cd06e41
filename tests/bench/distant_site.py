"""Two local replicas and a third one by protocol A, behind a long link of 200 Mbit/s, with default options."""

import concurrent.futures
import contextlib
import copy
import ctypes
import json
import socket
import statistics
import subprocess
import sys
import time
from functools import partial

from harness.checks import until

from large_volumes import DefaultEngine, depth, fio, in_turns
from servers import built, run, wait_until

MBIT_PER_SECOND = 200
ADDRESSES = ("10.9.0.1", "10.9.0.2", "10.9.0.3")
CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def long_link(bench, round_trip_ms, mbit_per_second=MBIT_PER_SECOND):
    """The paths of two network namespaces. The near one has the first two addresses, and the far one has the third."""
    with contextlib.ExitStack() as cleanup:
        sites = [f"{bench.directory}/{name}-{round_trip_ms}" for name in ("near", "far")]
        for site in sites:
            run("touch", site)
            run("unshare", f"--net={site}", "ip", "link", "set", "lo", "up")
            cleanup.callback(run, "umount", site)
        line = cleanup.enter_context(subprocess.Popen(
            [built(bench, "bench/delay_line"), *sites, str(round_trip_ms // 2), str(mbit_per_second)], stdout=subprocess.PIPE))
        cleanup.callback(line.terminate)
        if not line.stdout.readline():
            sys.exit("the delay line has not started")
        for site, address in zip((sites[0], *sites), ADDRESSES):
            run("nsenter", f"--net={site}", "ip", "address", "add", f"{address}/24", "dev", "wan")
            run("nsenter", f"--net={site}", "ip", "link", "set", "wan", "txqueuelen", "10000", "up")
        yield sites


class SiteEngine(DefaultEngine):
    """One of `count` hosts. With `is_split`, the third one is at the far site."""

    def __init__(self, bench, name, node_id, count, sites, port, is_split):
        self.prefix = ("nsenter", f"--net={sites[is_split and node_id == 2]}")
        self.is_split = is_split
        super().__init__(bench, name, node_id, count, port=port)

    def is_mesh(self):
        return True

    def address_of(self, node_id):
        return f"{ADDRESSES[node_id]}:{self.port}" if self.is_split else super().address_of(node_id)

    def net_options(self, peer):
        return ["--protocol=A"] if self.is_split and 2 in (self.node_id, peer) else []


@contextlib.contextmanager
def replicas(bench, name, count, sites, port, is_split=False):
    """The engines must end before their namespaces do."""
    with contextlib.ExitStack() as cleanup:
        scoped = copy.copy(bench)
        scoped.cleanup = cleanup
        hosts = [SiteEngine(scoped, name, each, count, sites, port, is_split) for each in range(count)]
        wait_until(lambda: all(each.all_disks_are("Inconsistent") for each in hosts), "the hosts to connect")
        hosts[0].setup("new-current-uuid", "0", "--clear-bitmap")
        wait_until(lambda: hosts[0].all_disks_are("UpToDate"), "the skipped sync")
        yield hosts[0].primary()


@contextlib.contextmanager
def in_memory(directory):
    run("mount", "--mkdir", "-t", "tmpfs", "tmpfs", directory)
    try:
        yield
    finally:
        run("umount", "--lazy", directory)


def socket_in(site):
    def enter_and_create():
        with open(site, "rb") as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) != 0:
                sys.exit(f"cannot enter {site}")
        return socket.socket()
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(enter_and_create).result()


def plain_stream(bench, sites, mib):
    """In MiB/s."""
    with socket_in(sites[0]) as sender, socket_in(sites[1]) as listener:
        listener.bind((ADDRESSES[2], 0))
        listener.listen()
        sender.connect(listener.getsockname())
        with listener.accept()[0] as receiver:
            began = time.monotonic()
            sent = bench.background.submit(sender.sendall, bytes(mib << 20))
            for _ in range(mib):
                receiver.recv(1 << 20, socket.MSG_WAITALL)
            sent.result()
            return mib / (time.monotonic() - began)


def burst(primary, mib):
    """Of new random data, until it is flushed; in MiB/s."""
    text = run("fio", "--name=x", f"--filename={primary.node}", "--direct=1", "--rw=write", "--bs=1M", f"--size={mib}M",
               "--randrepeat=0", "--end_fsync=1", "--output-format=json", *depth(8))
    return (json.loads(text[text.index("{"):])["jobs"][0]["write"]["bw"] / 1024,)


def resync(primary, mib):
    """In MiB/s. The target saves the overwritten blocks, as it does by default."""
    primary.setup("disconnect", "r0", "2")
    burst(primary, mib)
    primary.setup("connect", "r0", "2")
    wait_until(lambda: primary.peer_device(1)["replication-state"] == "SyncSource", "the resync")
    began = time.monotonic()
    until(lambda: primary.all_disks_are("UpToDate"), "the end of the resync", 600, 0.1)
    return mib / (time.monotonic() - began)


def drained(primary, load):
    """The next measurement must not pay for what is still buffered."""
    seen = load(primary)
    until(lambda: primary.peer_device(-1).get("lag-bytes", 0) == 0, "the buffer to drain", 120, 0.2)
    if not primary.all_disks_are("UpToDate"):
        sys.exit("a replica was lost while it was measured")
    return seen


def writes(bench, sites, distant):
    area = ("--bs=4k", f"--size={bench.size * 15 // 16}")
    loads = {"commits": ("iops", 0.8, lambda on: fio(bench, on.node, "randwrite", *area, "--fdatasync=1")),
             "random writes, depth 32, for 3 s": ("iops", 0.7, lambda on: fio(bench, on.node, "randwrite", *area, *depth(32), seconds=3)),
             "a burst of 128 MiB": ("MiB/s", 0.7, lambda on: burst(on, 128))}
    with replicas(bench, "local", 2, sites, 7910) as local, replicas(bench, "control", 3, sites, 7920) as control, \
            in_memory(f"{bench.directory}/unshared-2"), replicas(bench, "unshared", 3, sites, 7930, True) as unshared:
        candidates = {"local": local, "distant": distant, "control": control, "unshared": unshared}
        for what, (unit, goal, load) in loads.items():
            seen = in_turns(bench, **{name: partial(drained, primary, load) for name, primary in candidates.items()})
            bench.row(f"distant copy, {what}", seen["distant"][0], unit, "two local replicas", seen["local"][0], goal)
            bench.row(f"third local replica, {what}", seen["control"][0], unit, "two local replicas", seen["local"][0], None)
            bench.row(f"distant copy on tmpfs, {what}", seen["unshared"][0], unit, "two local replicas", seen["local"][0], None)


def distant_site(bench):
    mib = bench.size >> 21
    for round_trip_ms in (50, 150):
        with long_link(bench, round_trip_ms) as sites, replicas(bench, f"distant-{round_trip_ms}", 3, sites, 7900, True) as primary:
            ours, plain = map(statistics.median, zip(*[(resync(primary, mib), plain_stream(bench, sites, mib))
                                                       for _ in range(min(bench.runs, 3))]))
            bench.row(f"resync at a round trip of {round_trip_ms} ms", ours, "MiB/s", "one plain TCP stream", plain, 0.8)
            if round_trip_ms == 50:
                writes(bench, sites, primary)
