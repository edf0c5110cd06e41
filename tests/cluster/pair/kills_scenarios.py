"""Ten kills at random instants under a writer: engines, keepers and nodes of either side, and the
link. After each, everything that the writer's own log says was acknowledged is found, and the pair
is whole again; in the end both disks are the same.

    kills_scenarios.py STAGE [SEED]     prints TAP and the seed
"""

import random
import sys
import time

from harness.account import Account, Writer, contents
from harness.checks import Failed, expect, until
from harness.disks import data_checksum
from harness.nodes import Cluster
from harness.resources import resource_text
from harness.runner import main, run_scenarios

DISK = 32 << 20
KILLS = 10


class Story:
    def __init__(self, cluster, seed):
        self.dice = random.Random(seed)
        self.cluster = cluster
        self.primary, self.secondary = cluster.node("alpha"), cluster.node("beta")
        for node in self.nodes:
            node.add_disk("sdb1", DISK)
            self.boot(node)
        self.account = Account(f"{cluster.directory}/acknowledged")
        for node in self.nodes:
            node.run("drbdadm", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        self.primary.wait_for("Connected", "Inconsistent/Inconsistent")
        self.primary.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", "r0")
        self.wait_until_whole()
        self.primary.run("drbdadm", "primary", "r0")
        self.writer = self.new_writer()

    @property
    def nodes(self):
        return self.primary, self.secondary

    def boot(self, node):
        node.start()
        node.write("/etc/drbd.conf", resource_text(
            "r0", self.cluster.nodes, net="ping-int 1; ping-timeout 5; connect-int 1;",
            disk_options="c-min-rate 0;"))  # the writer never pauses, and a resync has to end

    def new_writer(self):
        return Writer(self.primary, self.account, self.dice.randrange(1 << 30))

    def wait_until_whole(self):
        for node in self.nodes:
            node.wait_for("Connected", "UpToDate/UpToDate", seconds=60)

    # --- what can die ---

    @staticmethod
    def kill_process(node, name):
        pid = node.run("pgrep", "-o", "-x", name).split()[0]
        node.run("kill", "-KILL", pid)

    def primary_engine(self):
        self.kill_process(self.primary, "lockstep-engine")
        self.fail_over()

    def primary_node(self):
        self.primary.power_off()
        self.fail_over()

    def primary_keeper(self):
        """Nothing of the data path is the keeper's; the engine is restarted when it suits."""
        self.kill_process(self.primary, "lockstep-keeper")
        self.writer.wait_for_more(5)
        self.verify(self.primary)
        self.kill_process(self.primary, "lockstep-engine")
        self.fail_over()

    def secondary_engine(self):
        self.kill_process(self.secondary, "lockstep-engine")
        self.go_on_alone()
        self.secondary.run("drbdadm", "up", "r0")

    def secondary_node(self):
        self.secondary.power_off()
        self.go_on_alone()
        self.boot(self.secondary)
        self.secondary.run("drbdadm", "up", "r0")

    def secondary_keeper(self):
        self.kill_process(self.secondary, "lockstep-keeper")
        self.writer.wait_for_more(5)
        self.kill_process(self.secondary, "lockstep-engine")
        self.go_on_alone()
        self.secondary.run("drbdadm", "up", "r0")

    def link(self):
        self.secondary.link(False)
        self.go_on_alone()
        self.secondary.link(True)

    # --- what then must hold ---

    def go_on_alone(self):
        """The Primary's writer is not disturbed by what happens to the peer."""
        self.primary.wait_for("WFConnection")
        self.writer.wait_for_more(5)
        self.verify(self.primary)

    def fail_over(self):
        """The other takes over if it has the data; else the one that died must come back."""
        dead, survivor = self.nodes
        self.writer.end()
        survivor.wait_for("WFConnection")
        if survivor.state()[2].startswith("UpToDate"):
            self.primary, self.secondary = survivor, dead
        else:
            refused = survivor.try_run("drbdadm", "primary", "r0")
            expect(refused.returncode != 0, "a node without the data was promoted")
            self.come_back(dead)
        self.primary.run("drbdadm", "primary", "r0")
        self.verify(self.primary)
        self.writer = self.new_writer()
        if self.secondary is dead:
            self.come_back(dead)

    def come_back(self, node):
        if not node.is_up:
            self.boot(node)
        node.run("drbdadm", "up", "r0")

    def verify(self, node):
        """Everything acknowledged until now is on the node's device."""
        try:
            self.account.check(lambda: contents(node))
        except Failed as failure:
            raise Failed(f"on {node.name}: {failure}") from failure

    def kill(self, what):
        began = time.monotonic()
        self.writer.wait_for_more(3)
        time.sleep(self.dice.uniform(0, 0.5))
        getattr(self, what)()
        until(lambda: self.primary.state()[0] not in ("WFConnection", "?"), "the connection", 30)
        print(f"# {what}: {self.account.count} writes acknowledged; "
              f"{self.primary.name} is Primary, {time.monotonic() - began:.1f} s", flush=True)


def everything_acknowledged_is_found_after_each_of_ten_kills(story):
    kinds = ["primary_engine", "primary_keeper", "primary_node", "link", "secondary_engine",
             "secondary_keeper", "secondary_node"]
    plan = kinds + story.dice.choices(kinds, k=KILLS - len(kinds))
    story.dice.shuffle(plan)
    for what in plan:
        story.kill(what)


def both_disks_hold_the_same_in_the_end(story):
    story.writer.wait_for_more(3)
    story.writer.end()
    story.wait_until_whole()
    story.verify(story.primary)
    until(lambda: story.primary.try_run("drbdadm", "secondary", "r0").returncode == 0,
          "the device to be free", 10)
    story.secondary.run("drbdadm", "primary", "r0")
    story.verify(story.secondary)
    for node in story.nodes:
        node.run("drbdadm", "down", "r0")
    sums = [data_checksum(node.disks["sdb1"][0], DISK) for node in story.nodes]
    expect(sums[0] == sums[1], "the data areas of the two disks differ")


def kills():
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else random.SystemRandom().randrange(1 << 30)
    print(f"# seed {seed}", flush=True)
    with Cluster("kills", sys.argv[1], environment=["LOCKSTEP_ENGINE_OPTIONS=--recovery=no"]) as cluster:
        try:
            story = Story(cluster, seed)
        except Failed as failure:
            raise Failed(f"seed {seed}: {failure}") from failure
        return 1 if run_scenarios([everything_acknowledged_is_found_after_each_of_ten_kills,
                                   both_disks_hold_the_same_in_the_end], story) else 0


if __name__ == "__main__":
    main(kills)
