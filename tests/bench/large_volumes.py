"""What users run: /dev/drbdN on a sparse volume of 200 GiB, with default options."""

import contextlib
import json
import mmap
import os
import random
import statistics
import subprocess
import time
from functools import partial

from servers import BareMirror, Engine, run, wait_until

VOLUME = 200 << 30
BLOCKS = 40_000
ADJACENT = ("--bs=4k", f"--size={BLOCKS * 4096}")


class DefaultEngine(Engine):
    """One of `count` hosts: a pair, or a mesh with quorum."""

    def __init__(self, bench, name, node_id, count, port=7810, **disk):
        self.node_id, self.count, self.port = node_id, count, port
        super().__init__(bench, f"{name}-{node_id}", port + node_id, port + 1 - node_id, device_nodes=True, **disk)

    def is_mesh(self):
        return self.count > 2

    def address_of(self, node_id):
        return f"127.0.0.1{node_id}:{self.port + 2}"

    def net_options(self, _peer):
        return []

    def bring_up(self, is_new=True):
        peers = [each for each in range(self.count) if each != self.node_id]
        version = "v09" if self.is_mesh() else "v08"
        if is_new:
            self.create_metadata(version, *(["2"] if self.is_mesh() else []))
        run(f"{self.bench.stage}/usr/sbin/drbdmeta", "--force", "0", version, self.image, "internal", "apply-al",
            env=self.environment)
        self.setup("new-resource", "r0", *([self.node_id, "--quorum=majority"] if self.is_mesh() else []))
        self.setup("new-minor", "r0", "0", "0")
        if not self.is_mesh():
            self.setup("attach", "0", self.image, self.image, "internal")
            self.join(1 - self.node_id)
            return
        for peer in peers:
            self.setup("new-peer", "r0", peer, f"--_name=n{peer}", *self.net_options(peer))
            self.setup("new-path", "r0", peer, self.address_of(self.node_id), self.address_of(peer))
        self.setup("attach", "0", self.image, self.image, "internal")
        for peer in peers:
            self.join(peer)

    def join(self, peer):
        self.setup("connect", "r0", *([peer] if self.is_mesh() else self.addresses))

    def all_disks_are(self, state):
        return self.setup("status", "r0").count(f"disk:{state}") == self.count

    def status(self):
        return json.loads(self.setup("status", "r0", "--json"))[0]

    def peer_device(self, index=0):
        return self.status()["connections"][index]["peer_devices"][0]


def fio(bench, path, kind, *words, seconds=None):
    """Operations per second, and the median and 99th percentile of their latency in us."""
    text = run("fio", "--name=x", f"--filename={path}", "--direct=1", f"--rw={kind}", "--norandommap", "--randrepeat=0",
               "--time_based", f"--runtime={round((seconds or bench.seconds) * 1000)}ms", "--output-format=json", *words)
    job = json.loads(text[text.index("{"):])["jobs"][0]["write" if "write" in kind else "read"]
    percentiles = job["clat_ns"]["percentile"]
    return job["iops"], percentiles["50.000000"] / 1000, percentiles["99.000000"] / 1000


def stride_of(volume):
    """5 MiB on 200 GiB."""
    return volume // BLOCKS >> 20 << 20


def spread(volume=VOLUME):
    return "--bs=4k", f"--blockalign={stride_of(volume)}", f"--size={BLOCKS * stride_of(volume)}"


@contextlib.contextmanager
def processors_awake():
    """A busy engine asks for this by itself (--cpu-latency), so its references must get it too."""
    with open("/dev/cpu_dma_latency", "wb", buffering=0) as request:
        request.write(bytes(4))
        yield


def depth(count):
    return "--ioengine=io_uring", f"--iodepth={count}"


def after_a_flush(bench, measurement):
    """Otherwise one candidate would flush what the previous one has left in the disk's cache."""
    run("sync", "--file-system", bench.directory)
    return measurement()


def in_turns(bench, **measurements):
    with processors_awake():
        turns = [[after_a_flush(bench, each) for each in measurements.values()] for _ in range(bench.runs)]
    return {name: [statistics.median(column) for column in zip(*seen)] for name, seen in zip(measurements, zip(*turns))}


def started(bench, name, count, **disk):
    hosts = [DefaultEngine(bench, name, each, count, **disk) for each in range(count)]
    wait_until(lambda: hosts[0].all_disks_are("Inconsistent"), "the hosts to connect")
    return hosts


def in_sync(bench, name, count, volume=VOLUME, **more):
    hosts = started(bench, name, count, size=volume, data=1 << 20, **more)
    hosts[0].setup("new-current-uuid", "0", "--clear-bitmap")
    wait_until(lambda: hosts[0].all_disks_are("UpToDate"), "the skipped sync")
    hosts[0].primary()
    return hosts


def allocated(bench, name, count, volume=VOLUME, **more):
    """The blocks are allocated below the engines, which therefore begin with an empty activity log and no mark."""
    hosts = in_sync(bench, name, count, volume, **more)
    block = mmap.mmap(-1, 4096)
    block.write(os.urandom(4096))
    for each in hosts:
        image = os.open(each.image, os.O_WRONLY | os.O_DIRECT)
        for stride in (4096, stride_of(volume)):
            for index in range(BLOCKS):
                os.pwrite(image, block, index * stride)
        os.fsync(image)
        os.close(image)
    return hosts


def warm_up(bench, device, volume=VOLUME):
    """An idle minute removes the write-intent marks."""
    fio(bench, device, "randwrite", *spread(volume), *depth(32), seconds=3)


def writer(bench, device, area, count):
    return partial(fio, bench, device, "randwrite", *area, *depth(count))


def spread_writes(bench, name, device, goals, volume=VOLUME):
    """Returns the measurements at depth 1."""
    seen = {}
    for count, goal in zip((1, 32), goals):
        warm_up(bench, device, volume)
        seen[count] = in_turns(bench, near=writer(bench, device, ADJACENT, count), far=writer(bench, device, spread(volume), count))
        bench.row(f"{name}, spread writes, depth {count}", seen[count]["far"][0], "iops", "adjacent writes",
                  seen[count]["near"][0], goal)
    return seen[1]


def receipts(bench):
    """A spread write waits for a receipt of the peers, and an adjacent one does not. The bare mirror shows what that costs here."""
    for name, count in (("pair", 2), ("three replicas", 3)):
        hosts = allocated(bench, f"receipts-{count}", count)
        mirror = partial(BareMirror, bench, flush_interval=1024)
        bare = mirror(f"flushing-{count}", *(each.image for each in hosts), port=7837)
        waiting = mirror(f"waiting-{count}", *(each.image for each in hosts), port=7847, options=["--receipts"])
        for requests in (1, 32):
            warm_up(bench, hosts[0].node)
            seen = in_turns(bench, **{key: writer(bench, each.node, area, requests) for key, each, area in (
                ("near", hosts[0], ADJACENT), ("far", hosts[0], spread()), ("bare near", bare, ADJACENT),
                ("the bare mirror with receipts", waiting, spread()), ("the bare mirror", bare, spread()))})
            what = f"{name}, spread writes, depth {requests}"
            bench.row(what, seen["far"][0], "iops", "adjacent writes", seen["near"][0], 0.9)
            for key in ("the bare mirror with receipts", "the bare mirror"):
                bench.row(f"{what}, {key}", seen[key][0], "iops", "its adjacent writes", seen["bare near"][0], None)
        for each in (bare, waiting, *hosts):
            each.stop()


def median_latencies(bench, stride=4096, **devices):
    """Of single writes, in us. A host's latency drifts within the time that fio needs to start, so these turns are shorter."""
    block = mmap.mmap(-1, 4096)
    block.write(os.urandom(4096))
    seen = {name: [] for name in devices}
    with contextlib.ExitStack() as cleanup, processors_awake():
        opened = {name: cleanup.enter_context(os.fdopen(os.open(path, os.O_WRONLY | os.O_DIRECT), "wb")).fileno()
                  for name, path in devices.items()}
        end = time.monotonic() + bench.runs * bench.seconds * len(devices)
        while time.monotonic() < end:
            for name, device in opened.items():
                for index in random.choices(range(min(BLOCKS, os.lseek(device, 0, os.SEEK_END) // stride)), k=150):
                    began = time.perf_counter()
                    os.pwrite(device, block, index * stride)
                    seen[name].append((time.perf_counter() - began) * 1e6)
    return {name: statistics.median(each) for name, each in seen.items()}


def against_the_bare_mirror(bench, name, hosts, bare):
    seen = median_latencies(bench, ours=hosts[0].node, bare=bare.node)
    bench.row(f"{name}, adjacent writes, median latency", seen["ours"], "us", "the bare mirror", seen["bare"], 1.176, below=True)
    flushing = BareMirror(bench, f"flushing-{len(hosts)}", *(each.image for each in hosts), port=7847, flush_interval=1024)
    seen = in_turns(bench, **{key: writer(bench, each.node, ADJACENT, 32)
                              for key, each in (("ours", hosts[0]), ("bare", bare), ("flushing", flushing))})
    flushing.stop()
    for against, key in (("the bare mirror", "bare"), ("the flushing mirror", "flushing")):
        bench.row(f"{name}, adjacent writes, depth 32", seen["ours"][0], "iops", against, seen[key][0], 0.85)


def against_the_disk(bench, host, bare):
    for what, goal, words in (("random reads, depth 32", 0.75, ("randread", *ADJACENT, *depth(32))),
                              ("write and fdatasync", 0.6, ("randwrite", *ADJACENT, "--fdatasync=1"))):
        seen = in_turns(bench, **{name: partial(fio, bench, path, *words)
                                  for name, path in (("disk", host.image), ("pair", host.node), ("bare mirror", bare.node))})
        for name, wanted in (("pair", goal), ("bare mirror", None)):
            bench.row(f"{name}, {what}", seen[name][0], "iops", "the backing file", seen["disk"][0], wanted)


def large(bench):
    pair, three = allocated(bench, "large-pair", 2), allocated(bench, "large-three", 3)
    cold = writer(bench, pair[0].node, spread(), 1)(seconds=5)
    seen = spread_writes(bench, "pair", pair[0].node, (0.9, 0.9))
    bench.row("pair, spread writes, depth 1, the first 5 s", cold[0], "iops", "adjacent writes", seen["near"][0], None)
    for what, column in (("median latency", 1), ("p99", 2)):
        bench.row(f"pair, spread writes, depth 1, {what}", seen["far"][column], "us", "adjacent writes", seen["near"][column], None)
    spread_writes(bench, "three replicas", three[0].node, (0.9, 0.9))
    warm_up(bench, pair[0].node)
    seen = in_turns(bench, pair=writer(bench, pair[0].node, spread(), 32), three=writer(bench, three[0].node, spread(), 32))
    bench.row("three replicas, depth 32", seen["three"][0], "iops", "a pair", seen["pair"][0], 0.6)
    for name, hosts in (("three replicas", three), ("pair", pair)):
        bare = BareMirror(bench, f"bare-{len(hosts)}", *(each.image for each in hosts), port=7837)
        against_the_bare_mirror(bench, name, hosts, bare)
        if hosts is pair:
            against_the_disk(bench, pair[0], bare)
        bare.stop()
    memory(bench, "three replicas", three, VOLUME)
    for each in pair + three:
        each.stop()
    pair = allocated(bench, "huge-pair", 2, 2 << 40)
    spread_writes(bench, "pair of 2 TiB", pair[0].node, (0.9, 0.9), 2 << 40)
    memory(bench, "pair of 2 TiB", pair, 2 << 40)
    for each in pair:
        each.stop()


def memory(bench, name, hosts, volume):
    if not hosts[0].all_disks_are("UpToDate"):
        raise SystemExit("a replica was lost while it was measured")
    bitmaps_mib = (len(hosts) - 1) * volume / 4096 / 8 / (1 << 20)
    bench.row(f"{name}, memory of an engine", max(each.memory_mib() for each in hosts), "MiB", "its bitmaps plus 32 MiB",
              bitmaps_mib + 32, 1.0, below=True)


@contextlib.contextmanager
def rare_writes(device, area):
    """They keep the default c-max-rate in force, so that a resync does not end before a writer has begun."""
    with subprocess.Popen(["fio", "--name=x", "--thread", f"--filename={device}", "--direct=1", "--rw=randwrite", "--rate_iops=10",
                           "--time_based", "--runtime=1d", *area], stdout=subprocess.DEVNULL) as writer:
        try:
            yield
        finally:
            writer.kill()


def yielding(bench):
    """A first sync of random data, alone and beside a light and a saturating writer."""
    first, second = both = started(bench, "yielding", 2)
    # The resync does not get this far, so the writer does not do its work.
    area = ("--bs=4k", f"--offset={bench.size * 15 // 16}", "--size=1M")

    def sync_beside(writer):
        """Its rate in MiB/s, and what the writer returns."""
        second.setup("disconnect", "r0")
        run("fio", "--name=x", f"--filename={second.image}", "--direct=1", "--rw=write", "--bs=1M", "--refill_buffers",
            f"--size={bench.size * 15 // 16}", "--end_fsync=1")
        second.setup("invalidate", "0")
        second.setup("connect", "r0", *second.addresses)
        wait_until(lambda: second.peer_device()["replication-state"] == "SyncTarget", "the resync")
        began, left = time.monotonic(), second.out_of_sync_kib()
        written = writer()
        rate = (left - second.out_of_sync_kib()) / 1024 / (time.monotonic() - began)
        if first.all_disks_are("UpToDate"):
            raise SystemExit("the resync has ended too early: give a larger --size, or fewer --seconds")
        wait_until(lambda: first.all_disks_are("UpToDate"), "the resync to end", 600)
        return rate, *written

    def saturating():
        return fio(bench, first.node, "randwrite", *area, *depth(32))

    began = time.monotonic()
    first.primary()
    wait_until(lambda: first.all_disks_are("UpToDate"), "the first sync", 600)
    bench.row("first sync with default options", (bench.size >> 20) / (time.monotonic() - began), "MiB/s", "c-max-rate", 100, 2)
    with rare_writes(first.node, area):
        seen = in_turns(bench, alone=saturating,
                        idle=lambda: sync_beside(lambda: fio(bench, first.node, "randread", *area, "--rate_iops=1")),
                        light=lambda: sync_beside(lambda: fio(bench, first.node, "randwrite", *area, "--fsync=1", "--rate_iops=20")),
                        busy=lambda: sync_beside(saturating))
    bench.row("resync beside 20 fsyncs a second", seen["light"][0], "MiB/s", "one beside rare writes", seen["idle"][0], 0.7)
    bench.row("resync beside a saturating writer", seen["busy"][0], "MiB/s", "one beside rare writes", seen["idle"][0], None)
    bench.row("a saturating writer beside a resync", seen["busy"][1], "iops", "itself alone", seen["alone"][0], 0.7)
    for each in both:
        each.stop()
