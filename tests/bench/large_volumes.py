"""What users run: /dev/drbdN on a sparse volume of 200 GiB, with default options."""

import json
import os
import signal
import statistics
import time

from servers import Engine, run, wait_until

VOLUME = 200 << 30
BLOCKS = 40_000
STRIDE = 5 << 20
ADJACENT = ("--bs=4k", f"--size={BLOCKS * 4096}")
SPREAD = ("--bs=4k", f"--blockalign={STRIDE}", f"--size={BLOCKS * STRIDE}")


class DefaultEngine(Engine):
    """One of `count` hosts: a pair, or a mesh with quorum."""

    def __init__(self, bench, name, node_id, count, **disk):
        self.node_id, self.count = node_id, count
        super().__init__(bench, f"{name}-{node_id}", 7810 + node_id, 7811 - node_id, device_nodes=True, **disk)

    def bring_up(self, is_new=True):
        peers = [str(each) for each in range(self.count) if each != self.node_id]
        version = "v08" if self.count == 2 else "v09"
        if is_new:
            self.create_metadata(version, *(["2"] if self.count > 2 else []))
        run(f"{self.bench.stage}/usr/sbin/drbdmeta", "--force", "0", version, self.image, "internal", "apply-al",
            env=self.environment)
        self.setup("new-resource", "r0", *([str(self.node_id), "--quorum=majority"] if self.count > 2 else []))
        self.setup("new-minor", "r0", "0", "0")
        if self.count == 2:
            self.setup("attach", "0", self.image, self.image, "internal")
            self.setup("connect", "r0", *self.addresses)
            return
        for peer in peers:
            self.setup("new-peer", "r0", peer, f"--_name=n{peer}")
            self.setup("new-path", "r0", peer, f"127.0.0.1{self.node_id}:7812", f"127.0.0.1{peer}:7812")
        self.setup("attach", "0", self.image, self.image, "internal")
        for peer in peers:
            self.setup("connect", "r0", peer)

    def all_disks_are(self, state):
        return self.setup("status", "r0").count(f"disk:{state}") == self.count

    def peer_device(self):
        return json.loads(self.setup("status", "r0", "--json"))[0]["connections"][0]["peer_devices"][0]


def fio(bench, path, kind, *words, seconds=None):
    """Operations per second, and the median and 99th percentile of their latency in us."""
    text = run("fio", "--name=x", f"--filename={path}", "--direct=1", f"--rw={kind}", "--norandommap", "--randrepeat=0",
               "--time_based", f"--runtime={round((seconds or bench.seconds) * 1000)}ms", "--output-format=json", *words)
    job = json.loads(text[text.index("{"):])["jobs"][0]["write" if "write" in kind else "read"]
    percentiles = job["clat_ns"]["percentile"]
    return job["iops"], percentiles["50.000000"] / 1000, percentiles["99.000000"] / 1000


def depth(count):
    return "--ioengine=io_uring", f"--iodepth={count}"


def in_turns(bench, **measurements):
    turns = [[each() for each in measurements.values()] for _ in range(bench.runs)]
    return {name: [statistics.median(column) for column in zip(*seen)] for name, seen in zip(measurements, zip(*turns))}


def started(bench, name, count, **disk):
    hosts = [DefaultEngine(bench, name, each, count, **disk) for each in range(count)]
    wait_until(lambda: hosts[0].all_disks_are("Inconsistent"), "the hosts to connect")
    return hosts


def allocated(bench, name, count):
    hosts = started(bench, name, count, size=VOLUME, data=1 << 20)
    first = hosts[0]
    first.setup("new-current-uuid", "0", "--clear-bitmap")
    wait_until(lambda: first.all_disks_are("UpToDate"), "the skipped sync")
    first.primary()
    for pattern in (("--rw=write", "--bs=1M", f"--size={160 << 20}"),
                    (f"--rw=write:{STRIDE - 4096}", "--bs=4k", f"--size={BLOCKS * STRIDE}", f"--number_ios={BLOCKS}")):
        run("fio", "--name=x", f"--filename={first.node}", "--direct=1", *depth(32), *pattern, "--end_fsync=1")
    return hosts


def warm_up(bench, device):
    """Each region misses the activity log twice before it is marked, and an idle minute removes the mark."""
    fio(bench, device, "randwrite", *SPREAD, *depth(32), seconds=5)


def spread_writes(bench, name, device, goals):
    warm_up(bench, device)
    for count, goal in zip((1, 32), goals):
        seen = in_turns(bench, near=lambda count=count: fio(bench, device, "randwrite", *ADJACENT, *depth(count)),
                        far=lambda count=count: fio(bench, device, "randwrite", *SPREAD, *depth(count)))
        what = f"200 GiB, {name}, spread writes, depth {count}"
        bench.row(what, seen["far"][0], "iops", "adjacent writes", seen["near"][0], goal)
        if count == 1:
            bench.row(f"{what}, median latency", seen["far"][1], "us", "adjacent writes", seen["near"][1], None)
            bench.row(f"{what}, p99", seen["far"][2], "us", "adjacent writes", seen["near"][2], None)


def against_the_disk(bench, host):
    for what, goal, words in (("random reads, depth 32", 0.75, ("randread", *ADJACENT, *depth(32))),
                              ("write and fdatasync", 0.6, ("randwrite", *ADJACENT, "--fdatasync=1"))):
        seen = in_turns(bench, disk=lambda words=words: fio(bench, host.image, *words),
                        device=lambda words=words: fio(bench, host.node, *words))
        bench.row(f"200 GiB, pair, {what}", seen["device"][0], "iops", "the backing file", seen["disk"][0], goal)


def crash(bench, first, second):
    """The price of the write-intent marks, when they cover the whole volume."""
    warm_up(bench, first.node)
    os.kill(first.pid(), signal.SIGKILL)
    wait_until(lambda: not second.connected(), "the peer to notice")
    first.stop()
    second.setup("primary", "0")
    sent = second.peer_device()["sent"]
    first.bring_up(is_new=False)
    began = time.monotonic()
    marked = first.out_of_sync_kib()
    wait_until(lambda: first.all_disks_are("UpToDate"), "the resync after the crash", 3600)
    bench.row("200 GiB, resync after a crash with all regions marked", time.monotonic() - began, "s",
              "copying them at c-max-rate", marked / 102400, None)
    bench.row("200 GiB, data copied by that resync", (second.peer_device()["sent"] - sent) / 1024, "MiB",
              "what was marked", marked / 1024, None)


def large(bench):
    pair, three = allocated(bench, "large-pair", 2), allocated(bench, "large-three", 3)
    spread_writes(bench, "pair", pair[0].node, (0.8, 0.8))
    spread_writes(bench, "three replicas", three[0].node, (0.8, 0.75))
    warm_up(bench, pair[0].node)
    seen = in_turns(bench, pair=lambda: fio(bench, pair[0].node, "randwrite", *SPREAD, *depth(32)),
                    three=lambda: fio(bench, three[0].node, "randwrite", *SPREAD, *depth(32)))
    bench.row("200 GiB, three replicas, depth 32", seen["three"][0], "iops", "a pair", seen["pair"][0], 0.6)
    against_the_disk(bench, pair[0])
    for each in pair + three:
        each.stop()


def large_crash(bench):
    pair = allocated(bench, "crashed", 2)
    crash(bench, *pair)
    for each in pair:
        each.stop()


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

    first.primary()
    wait_until(lambda: first.all_disks_are("UpToDate"), "the first sync", 600)
    seen = in_turns(bench, alone=saturating,
                    idle=lambda: sync_beside(lambda: fio(bench, first.node, "randread", *area, "--rate_iops=1")),
                    light=lambda: sync_beside(lambda: fio(bench, first.node, "randwrite", *area, "--fsync=1", "--rate_iops=20")),
                    busy=lambda: sync_beside(saturating))
    bench.row("resync beside 20 fsyncs a second", seen["light"][0], "MiB/s", "an idle resync", seen["idle"][0], 0.7)
    bench.row("resync beside a saturating writer", seen["busy"][0], "MiB/s", "an idle resync", seen["idle"][0], None)
    bench.row("a saturating writer beside a resync", seen["busy"][1], "iops", "itself alone", seen["alone"][0], 0.7)
    for each in both:
        each.stop()
