"""Two nodes only, as most clusters of DRBD's time are: neither has a majority alone, so the survivor
goes on when the other one is known to be off, and not before.

    two_nodes_scenarios.py STAGE     prints TAP
"""

import json
import sys

from harness.checks import expect, until
from harness.corosync import CorosyncCluster
from harness.daemons import DISK, Daemons
from harness.power_switch import PowerSwitch, put_agent
from harness.runner import main, run_scenarios
from harness.screen import status_says

POLICY = "common { promotion self; }\n"


class TwoNodes(Daemons):
    def __init__(self, cluster, switch):
        self.switch = switch
        super().__init__(cluster)

    def explained(self, node):
        return json.loads(node.run("lockstep", "explain", "r0", "--json"))


def nobody_takes_over_without_a_device(it):
    it.configure()
    for node in it.cluster.nodes:
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    expect("without a fencing device" in it.alpha.run("lockstep", "log"), "the log warns")
    # In one group before anything is asked for: a daemon that is only joining has no majority yet.
    until(lambda: len(it.status(it.alpha)["members"]) == 2, "the daemons see each other")
    it.alpha.run("lockstep", "init")
    it.alpha.run("lockstep", "add-node", "beta")
    it.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
    for node in it.cluster.nodes:
        node.run("drbdadm", "--force", "create-md", "r0")
        node.run("drbdadm", "up", "r0")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    it.until_record(it.beta, primary=1, in_sync=[1, 2])
    it.power_off(it.alpha)
    until(lambda: not it.status(it.beta)["majority"], "beta has no majority")
    said = it.explained(it.beta)
    expect(said["reason"] == "no-majority" and "1 of 2 votes" in said["evidence"], said)
    expect("Secondary/" in it.beta.run("drbdadm", "role", "r0"), "beta is not promoted")
    it.start(it.alpha)
    # The first whose engine runs has it: the other one's is not started yet.
    it.until_record(it.beta, primary=2, in_sync=[1, 2])


def a_survivor_fences_and_takes_over(it):
    text = POLICY + f"""fencing {{
    action off;
    device switch {{ agent fence_power; ip {it.switch.address}; }}
    node alpha {{ device switch; }}
    node beta {{ device switch; }}
}}
"""
    for node in it.cluster.nodes:
        node.write("/etc/lockstep.conf", text)
        node.run("lockstep", "reload")
    it.alpha.run("lockstep", "evict", "r0", "--to", "alpha")
    it.write(it.alpha, 4)
    before = it.checksum(it.alpha)
    it.power_off(it.alpha)
    it.until_record(it.beta, primary=2, in_sync=[2])
    until(lambda: "Primary/" in it.beta.run("drbdadm", "role", "r0"), "beta is Primary")
    expect(("off", "alpha") in [each[:2] for each in it.switch.done], it.switch.done)
    expect(it.checksum(it.beta) == before, "with every byte")
    it.write(it.beta, 1)
    it.start(it.alpha)
    it.until_record(it.beta, primary=2, in_sync=[1, 2])


def a_node_is_fenceable_if_its_peer_could_fence_it(it):
    def load(node, **methods):
        node.write("/etc/lockstep.conf", POLICY + f"""fencing {{
    action off; monitor-interval 1;
    device switch {{ agent fence_power; ip {it.switch.address}; }}
    device dead {{ agent fence_power; ip 127.0.0.1:1; }}
    node alpha {{ {methods["alpha"]} }}
    node beta {{ {methods["beta"]} }}
}}
""")
        node.run("lockstep", "reload")

    def all_say(sentence):
        until(lambda: len(it.status(it.alpha)["faults"]) == 2, "both have found the dead device")
        for node in it.cluster.nodes:
            status_says(node, sentence)

    # Neither node reaches its own management board, and the first method for alpha is broken.
    load(it.alpha, alpha="device dead;", beta="device switch;")
    load(it.beta, alpha="method first { device dead; } method second { device switch; }", beta="device dead;")
    all_say("Safe: ")
    load(it.beta, alpha="method both { device switch; device dead; }", beta="device switch;")
    all_say("died now, no majority would be left. It needs a fencing device that works")
    load(it.beta, alpha="device switch;", beta="device switch;")
    all_say("Safe: ")


def the_primary_wins_when_they_lose_each_other(it):
    it.switch.done.clear()
    it.alpha.link(False)
    it.write(it.beta, 1)
    expect([each[:2] for each in it.switch.done] == [("off", "alpha")], it.switch.done)
    expect(not it.alpha.is_up, "alpha is off")
    it.until_record(it.beta, primary=2, in_sync=[2])


def run(stage):
    with CorosyncCluster("two-nodes", stage, ("alpha", "beta"),
                         quorum="two_node: 1") as cluster, PowerSwitch(cluster) as switch:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
            put_agent(node)
        cluster.start()
        it = TwoNodes(cluster, switch)
        bad = run_scenarios([
            nobody_takes_over_without_a_device,
            a_survivor_fences_and_takes_over,
            a_node_is_fenceable_if_its_peer_could_fence_it,
            the_primary_wins_when_they_lose_each_other,
        ], it, is_story=True)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(lambda: run(sys.argv[1]))
