"""Nodes are really turned off: by our own fence devices, and by Pacemaker's.

    fencing_scenarios.py STAGE PROBE     prints TAP
"""

import subprocess
import sys

from harness.checks import expect, until
from harness.corosync import CorosyncCluster, Lines
from harness.power_switch import PowerSwitch, put_agent
from harness.runner import main, run_scenarios

CONF = "/etc/lockstep.conf"


class Fencing:
    """A fencer on alpha."""

    def __init__(self, cluster, switch):
        self.cluster = cluster
        self.switch = switch
        self.alpha, self.beta, self.gamma = cluster.nodes
        self.probe = None

    def start_probe(self):
        self.alpha.write(CONF, f"""fencing {{
    action off;
    device switch {{ agent fence_power; ip {self.switch.address}; user lockstep; }}
    node beta {{ device switch {{ plug beta; }} }}
    node gamma {{ device switch; }}       # its plug has the node's name
}}
""")
        until(lambda: self.alpha.try_run("corosync-quorumtool").returncode in (0, 2), "corosync")
        self.probe = Lines(self.alpha.command("fencing_probe", CONF))

    def wait_for_members(self, wanted):
        """By the fencer's own view, which may have been that for a while."""
        told = [line for line in self.probe.all if line.startswith("members")]
        if told[-1:] != [f"members {wanted}"]:
            self.probe.wait(f"members {wanted}", 30)

    def start_again(self, node):
        if not node.is_up:
            node.start()
        node.start_corosync()


def resources(switch):
    """The device of the whole cluster, which Pacemaker knows before it starts."""
    def pairs(owner, **values):
        return "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>'
                       for name, value in values.items())
    options = pairs("switch", ip=switch.address, user="pacemaker",
                    pcmk_host_check="static-list", pcmk_host_list="alpha beta gamma")
    properties = pairs("all", **{"dc-deadtime": "1s", "stonith-enabled": "true",
                                 "stonith-action": "off", "startup-fencing": "false"})
    empty = subprocess.run(["cibadmin", "--empty"], stdout=subprocess.PIPE, text=True,
                           check=True).stdout
    return empty.replace("<crm_config/>", f'<crm_config><cluster_property_set id="all">{properties}'
                         "</cluster_property_set></crm_config>").replace(
        "<resources/>", '<resources><primitive id="switch" class="stonith" type="fence_power">'
        f'<instance_attributes id="options">{options}</instance_attributes></primitive></resources>')


def start_pacemaker(node, text):
    node.write("/var/lib/pacemaker/cib/cib.xml", text)
    node.shell("chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml\n"
               "chmod 600 /var/lib/pacemaker/cib/cib.xml\n"
               "install -d -o hacluster -g haclient -m 750 /run/crm\n"
               "setsid pacemakerd >/run/pacemakerd.out 2>&1 </dev/null &")


def a_node_is_turned_off_by_our_device(it):
    it.start_probe()
    it.probe.wait_each("way 2 own", "way 3 own", "way 1 none", "device switch good")
    it.wait_for_members("1 2 3")
    it.probe.say("fence 2")
    it.probe.wait("fenced 2 switch/switch")
    expect(not it.beta.is_up, "beta is off")
    expect(it.switch.done == [("off", "beta", "lockstep")], it.switch.done)


def a_device_that_fails_turns_nobody_off(it):
    # Whoever comes back while a second attempt waits is not turned off; and when beta is lost, each
    # of the others may be alone before they find each other again.
    it.wait_for_members("1 3")
    it.switch.broken = True
    it.probe.say("fence 3")
    it.probe.wait(lambda line: line.startswith("failed 3 switch/switch: off: exit code 1"))
    expect(it.gamma.is_up, "gamma is on")
    it.switch.broken = False
    it.probe.say("fence 3")
    it.probe.wait("fenced 3 switch/switch")
    expect(not it.gamma.is_up, "gamma is off")


def pacemaker_is_asked_where_it_has_a_device(it):
    for node in (it.beta, it.gamma):
        it.start_again(node)
    text = resources(it.switch)
    for node in it.cluster.nodes:
        start_pacemaker(node, text)
    until(lambda: "Online: [ alpha beta gamma ]" in it.alpha.try_run("crm_mon", "-1").stdout,
          "all three run Pacemaker", 60)
    it.probe.wait("way 2 pacemaker", 60)
    it.switch.done.clear()
    it.probe.say("fence 2")
    it.probe.wait("fenced 2 pacemaker", 60)
    expect(not it.beta.is_up, "beta is off")
    expect(it.switch.done == [("off", "beta", "pacemaker")], it.switch.done)


def its_action_counts_by_the_name_of_later_versions(it):
    """fencing-action, since 3.0.2, in place of stonith-action."""
    option = ["crm_attribute", "--type", "crm_config", "--name", "fencing-action"]
    it.alpha.run(*option, "--update", "reboot")
    watch = Lines(it.alpha.command("/usr/lib/lockstep/lockstep-stonith", "watch", "beta"))
    watch.wait("action reboot", 30)
    watch.process.kill()
    it.alpha.run(*option, "--delete")
    watch = Lines(it.alpha.command("/usr/lib/lockstep/lockstep-stonith", "watch", "beta"))
    watch.wait("action off", 30)
    watch.process.kill()


def what_pacemaker_does_by_itself_counts(it):
    it.start_again(it.beta)
    until(lambda: "beta" in it.alpha.run("corosync-quorumtool", "-l"), "beta is a member")
    it.switch.done.clear()
    it.gamma.link(False)
    it.probe.wait("off 3", 60)
    expect(not it.gamma.is_up, "gamma is off")
    it.probe.say("fence 3")
    it.probe.wait("fenced 3 pacemaker")
    expect(it.switch.done == [("off", "gamma", "pacemaker")], it.switch.done)


def scenarios():
    stage, probe = sys.argv[1:]
    with CorosyncCluster("fencing", stage, ("alpha", "beta", "gamma"),
                         programs=(probe,)) as cluster, PowerSwitch(cluster) as switch:
        for node in cluster.nodes:
            put_agent(node)
        cluster.start()
        it = Fencing(cluster, switch)
        bad = run_scenarios([
            a_node_is_turned_off_by_our_device,
            a_device_that_fails_turns_nobody_off,
            pacemaker_is_asked_where_it_has_a_device,
            its_action_counts_by_the_name_of_later_versions,
            what_pacemaker_does_by_itself_counts,
        ], it, is_story=True)
        if bad:
            print("# the probe:", *it.probe.all, sep="\n#   ")
            print("# the switch:", it.switch.done)
            print("#", it.alpha.try_run("tail", "-n", "60", "/var/log/pacemaker/pacemaker.log")
                  .stdout.replace("\n", "\n#   "))
        return 1 if bad else 0


if __name__ == "__main__":
    main(scenarios)
