"""The rate of a scrub, with three engines on the loopback."""

import concurrent.futures
import statistics
import time

from servers import Engine, run, wait_until

NODES = range(3)


class Replica(Engine):
    def __init__(self, bench, node_id: int, name: str = "replica") -> None:
        self.node_id = node_id
        super().__init__(bench, f"{name}-{node_id}", 0, 0)

    def bring_up(self) -> None:
        peers = [str(each) for each in NODES if each != self.node_id]
        self.create_metadata("v09", str(len(peers)))
        self.setup("new-resource", "r0", str(self.node_id), "--quorum=majority")
        self.setup("new-minor", "r0", "0", "0")
        for peer in peers:
            self.setup("new-peer", "r0", peer, f"--_name=n{peer}", "--protocol=C", "--max-buffers=8192")
            self.setup("new-path", "r0", peer, f"127.0.0.1{self.node_id}:7880", f"127.0.0.1{peer}:7880")
            self.setup("peer-device-options", "r0", peer, "0", "--c-max-rate=4096M", "--c-fill-target=4M")
        self.setup("attach", "0", self.image, self.image, "internal")
        for peer in peers:
            self.setup("connect", "r0", peer)

    def all_disks_are(self, state: str) -> bool:
        return self.setup("status", "r0").count(f"disk:{state}") == len(NODES)


def synced_replicas(bench, name: str) -> list[Replica]:
    first, *others = [Replica(bench, each, name) for each in NODES]
    wait_until(lambda: first.all_disks_are("Inconsistent"), "the three to connect")
    first.primary()
    wait_until(lambda: first.all_disks_are("UpToDate"), "the first sync", 120)
    return [first, *others]


def scrub(bench) -> None:
    """The three images share a disk, so the control also reads them at the same time."""
    replicas = synced_replicas(bench, "scrubbed")
    first = replicas[0]
    scrubs, reads = [], []
    for _ in range(bench.runs):
        began = time.monotonic()
        run(f"{bench.stage}/usr/sbin/lockstep", "scrub", "r0", "--state-directory", first.directory,
            env=first.environment)
        scrubs.append(bench.size / 2**20 / (time.monotonic() - began))
        with concurrent.futures.ThreadPoolExecutor(len(replicas)) as pool:
            reads.append(statistics.mean(pool.map(lambda each: bench.fio(each.image, "read", "1M", 8)[1], replicas)))
    bench.row("scrub of three replicas", statistics.median(scrubs), "MiB/s", "a sequential read of each disk",
              statistics.median(reads), 0.7)
    for each in replicas:
        each.stop()
