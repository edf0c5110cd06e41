"""The verdict with the examples of conf/pacemaker, which ban each fence device from its own target. One story.

    fencing_forecast_scenarios.py STAGE two-nodes|three-nodes     prints TAP
"""

import json
import re
import sys

from harness.checks import until
from harness.nodes import NETWORK
from harness.pacemaker import PacemakerCluster
from harness.pacemaker_service import DISK, Service, example
from harness.runner import main, run_scenarios
from harness.screen import status_says


class Example(Service):
    def keep_record(self):
        until(lambda: len(json.loads(self.alpha.run("lockstep", "status", "--json"))["members"]) == len(self.cluster.nodes),
              "all daemons are online")
        self.alpha.run("lockstep", "init")
        for node in self.cluster.nodes[1:]:
            self.alpha.run("lockstep", "add-node", node.name)
        self.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")

    def all_say(self, sentence):
        for node in self.cluster.nodes:
            status_says(node, sentence)


def all_nodes_say_safe(it):
    it.found()
    it.alpha.crm("--force", "configure", "delete", "switch")
    lines = example(f"{sys.argv[2]}.crm").replace("fence_ipmilan", "fence_power").replace("192.0.2.10", f"{NETWORK}.100")
    it.alpha.configure(re.sub(r"ip=192\S+ username=admin password=secret lanplus=1", f"ip={it.cluster.switch.address}", lines))
    it.until_served_somewhere()
    it.all_say("Safe: ")


def a_level_with_a_disabled_device_is_not_safe(it):
    old = it.active.name
    it.alpha.configure(f"primitive pdu2 stonith:fence_power params ip={it.cluster.switch.address} pcmk_host_list={old} "
                       f"meta target-role=Stopped\nfencing_topology {old}: fence-{old},pdu2\n")
    it.all_say(f"each fencing level of {old} has a fencing device that no other node can use: pdu2")


def nor_is_a_device_that_only_its_target_may_use(it):
    old = it.active
    it.alpha.configure("".join(f"location pdu2-not-{each.name} pdu2 -inf: {each.name}\n"
                               for each in it.cluster.nodes if each is not old))
    it.alpha.crm("resource", "start", "pdu2")
    it.cluster.until_runs("pdu2", on=old)
    it.cluster.settle()
    it.all_say("no other node can use: pdu2")


def a_second_level_is_safe_and_the_service_moves(it):
    old = it.active
    it.alpha.run("cibadmin", "--create", "--scope=fencing-topology", "--xml-text",
                 f'<fencing-level id="last" index="9" target="{old.name}" devices="fence-{old.name}"/>')
    it.all_say("Safe: ")
    with it.cluster.switch.without_power(old):
        it.cluster.switch.pull_plug(old)
        it.until_served(it.other(old), 120)


def run():
    names = ("alpha", "beta") if sys.argv[2] == "two-nodes" else ("alpha", "beta", "gamma")
    with PacemakerCluster(f"forecast-{len(names)}", sys.argv[1], names, transport="udpu",
                          environment=["LOCKSTEP_ENGINE_OPTIONS=--log=/var/log/engine.log"]) as cluster:
        it = Example(cluster)
        for node in it.replicas:
            node.add_disk("sdb1", DISK)
        failed = run_scenarios([
            all_nodes_say_safe,
            a_level_with_a_disabled_device_is_not_safe,
            nor_is_a_device_that_only_its_target_may_use,
            a_second_level_is_safe_and_the_service_moves,
        ], it, is_story=True)
        if failed:
            for node in cluster.nodes:
                print(f"# {node.name}:", node.is_up and node.on_terminal("lockstep", "status", "all").replace("\n", "\n#   "))
            it.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
