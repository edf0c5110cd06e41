"""Watches a MatrixCluster from outside, as its clients do."""

import sys
import threading
import time

from harness.checks import expect, until
from harness.corosync import Lines
from harness.matrix.cluster import ADDRESS
from harness.matrix.witness import Witness
from harness.programs import commit_log


class Client:
    def __init__(self, cluster):
        self.cluster = cluster
        self.lines = Lines(["ip", "netns", "exec", cluster.hub, sys.executable, "-IS", commit_log.__file__,
                            "client", ADDRESS])
        self.duplicates = []
        self.witness = Witness(cluster, ADDRESS)
        self.ended = threading.Event()
        self.watcher = threading.Thread(target=self._watch_address, daemon=True)

    def __enter__(self):
        self.watcher.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.watcher.join()
        self.witness.close()
        self.lines.close()

    def _watch_address(self):
        witness = Witness(self.cluster, ADDRESS)
        while not self.ended.wait(0.02):
            holders = [each for each in self.cluster.nodes if each.has_address()]
            holders = [each for each in holders if len(holders) > 1 and witness.gets_answer(each)]
            if len(holders) > 1 and witness.gets_answer(holders[0]):  # it did not move between the two probes
                self.duplicates.append(time.strftime("%T"))
        witness.close()

    def commits(self):
        """(number, instance of the service, time)"""
        while self.lines.next(0) is not None:
            pass
        return [(number, instance, float(when)) for number, instance, when in map(str.split, self.lines.all)]

    def until_served(self, seconds=30):
        """Returns the node. The first commit may have been under way already."""
        before = len(self.commits())
        until(lambda: len(self.commits()) > before + 1, "the service acknowledges commits", seconds)
        return self.server()

    def server(self):
        return self.cluster.nodes[self.cluster.names.index(self.commits()[-1][1].partition(":")[0])]

    def instances(self):
        return sorted({instance for _, instance, _ in self.commits()})

    def outage(self, since):
        times = [since] + [when for _, _, when in self.commits() if when > since]
        return max(after - before for before, after in zip(times, times[1:]))

    def check_safety(self):
        server = self.until_served()
        acknowledged = {number for number, _, _ in self.commits()}
        lost = acknowledged - set(server.run("cat", commit_log.DATA).split())
        expect(not lost, f"acknowledged commits are lost: {sorted(lost)}")
        expect(not self.duplicates, f"two nodes answered for the address at {sorted(set(self.duplicates))}")
        active = {}  # from the end of an instance's first commit until the start of its last successful one
        for node in self.cluster.nodes:
            for instance, began, ended in map(str.split, node.read_file(commit_log.ACTIVITY).splitlines()):
                active[instance] = (active.get(instance, (float(ended),))[0], float(began))
        spans = sorted(active.values())
        expect(all(one[1] < other[0] for one, other in zip(spans, spans[1:])),
               f"the service was active on two nodes: {active}")
