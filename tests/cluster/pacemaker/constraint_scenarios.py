"""Fencing by constraint in a real cluster: Pacemaker with a fence device on three nodes, r0 on the first
two, and drbd.conf with the handlers of Pacemaker's guide. Nobody is turned off twice for one loss, and
no constraint stays behind.

    constraint_scenarios.py STAGE [NAME...]     prints TAP
"""

import subprocess
import sys

from harness.checks import SLOWNESS, expect, until
from harness.commands import run
from harness.daemons import DEVICE, ENVIRONMENT, LOG
from harness.pacemaker import PacemakerCluster
from harness.resources import resource_text
from harness.runner import after, main, run_scenarios

HANDLERS = """fence-peer "/usr/lib/drbd/crm-fence-peer.9.sh --timeout 60";
              after-resync-target "/usr/lib/drbd/crm-unfence-peer.9.sh";"""
ID = "drbd-fence-by-handler-r0-ms_r0"
# Stands for the agent: Pacemaker only has to know who runs r0.
CLONE = """<clone id="ms_r0"><meta_attributes id="ms_r0-meta">
<nvpair id="ms_r0-promotable" name="promotable" value="true"/>
<nvpair id="ms_r0-max" name="clone-max" value="2"/></meta_attributes>
<primitive id="p_r0" class="ocf" provider="pacemaker" type="Stateful">
<instance_attributes id="p_r0-options"><nvpair id="p_r0-name" name="drbd_resource" value="r0"/>
</instance_attributes></primitive></clone>"""


class FencedPair:
    def __init__(self, cluster):
        self.cluster = cluster
        self.alpha, self.beta, self.gamma = cluster.nodes
        self.with_daemons = False
        cluster.at_boot = self.boot

    def boot(self, node):
        node.write("/etc/drbd.conf", resource_text(
            "r0", [self.alpha, self.beta], handlers=HANDLERS, net="ping-int 1; ping-timeout 5;",
            disk_options="fencing resource-and-stonith;"))
        if self.with_daemons:
            node.shell("setsid lockstepd --log-file /var/log/lockstepd.log >/dev/null 2>&1 </dev/null &")
        if node.disks:
            node.run("drbdadm", "up", "r0")

    def start_daemons(self):
        self.with_daemons = True
        for node in self.cluster.nodes:
            node.shell("setsid lockstepd --log-file /var/log/lockstepd.log >/dev/null 2>&1 </dev/null &")

    def replication(self, up):
        """The network that only the replicas use."""
        run("ip", "-n", self.cluster.hub, "link", "set", self.beta.ports[-1], "up" if up else "down")

    def permitted(self):
        """The nodes that the constraint permits; None: there is none."""
        text = self.alpha.run("cibadmin", "--query", "--scope", "constraints")
        if ID not in text:
            return None
        return {name for name in self.cluster.names if f'operation="ne" value="{name}"' in text}

    def until_permitted(self, wanted, seconds=40):
        until(lambda: self.permitted() == wanted, f"the constraint permits {wanted}", seconds)

    def write(self):
        self.alpha.run("dd", "if=/dev/urandom", f"of={DEVICE}", "bs=64k", "count=16", "oflag=direct",
                       seconds=90)

    def lose_beta(self):
        """Its plug is pulled; the fence device turns it off, too, and somebody turns it on."""
        self.cluster.switch.done.clear()
        self.cluster.switch.pull_plug(self.beta)
        self.write()
        self.until_permitted({"alpha"})
        self.cluster.settle()
        done = self.cluster.switch.done
        expect([each[:2] for each in done] == [("off", "beta")], f"fenced once: {done}")
        self.beta.boot()
        self.cluster.until_online(seconds=90)
        self.in_sync()
        self.until_permitted(None)

    def in_sync(self):
        self.alpha.wait_for("Connected", "UpToDate/UpToDate", seconds=60)

    def tell_all(self):
        self.cluster.tell_all(30)
        for node in self.cluster.nodes:
            if node.is_up:
                print(f"# {node.name}:", node.try_run(
                    "sh", "-c", f"tail -n 40 {LOG} /var/log/lockstepd.log; cibadmin -Q -o constraints"
                ).stdout.replace("\n", "\n#   "))


def a_lost_link_excludes_the_peer_until_it_is_in_sync(it):
    it.replication(False)
    it.write()
    it.until_permitted({"alpha"})
    expect(not it.cluster.switch.done, f"nobody was turned off: {it.cluster.switch.done}")
    it.replication(True)
    it.in_sync()
    it.until_permitted(None)


def links_that_fail_at_once_leave_one_constraint_against_all(it):
    """As if r0 had a third replica, on gamma: a call for each lost peer, several times, and the engine's
    own, all at the same time."""
    of_nodes = [f"DRBD_NODE_ID_{number}={node.name}" for number, node in enumerate(it.cluster.nodes)]
    it.replication(False)
    until(lambda: it.alpha.state()[0] != "Connected", "the loss of the link")
    calls = [subprocess.Popen(it.alpha.command(
        "env", "DRBD_RESOURCE=r0", "DRBD_MINOR=0", "DRBD_MY_NODE_ID=0", *of_nodes,
        f"UP_TO_DATE_NODES={without}", "/usr/lib/drbd/crm-fence-peer.9.sh", "--timeout", "60"),
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for without in ["0x5", "0x3"] * 4]
    it.write()
    codes = [each.wait(120 * SLOWNESS) for each in calls]
    expect(set(codes) <= {4, 5, 7}, f"the handlers end by {codes}")
    expect(it.permitted() == {"alpha"}, f"the constraint permits {it.permitted()}")
    constraints = it.alpha.run("cibadmin", "--query", "--scope", "constraints")
    expect(constraints.count("<rsc_location") == 1, constraints)
    expect(not it.cluster.switch.done, f"nobody was turned off: {it.cluster.switch.done}")
    it.replication(True)
    it.in_sync()
    it.until_permitted(None)


def a_lost_node_is_turned_off_once(it):
    it.lose_beta()
    log = it.alpha.run("grep", "helper command: fence-peer exit code", LOG).splitlines()
    expect("exit code 7 " in log[-1], log[-1])


def what_a_killed_handler_left_goes_with_the_daemon(it):
    """Its handler for the end of a resync is killed, too: nobody else would remove it."""
    it.beta.shell("ln -sf /bin/false /usr/lib/drbd/crm-unfence-peer.9.sh")
    it.replication(False)
    it.write()
    it.until_permitted({"alpha"})
    it.replication(True)
    it.in_sync()
    expect(it.permitted() == {"alpha"}, "nobody has removed the constraint")
    it.start_daemons()
    it.until_permitted(None)


@after(what_a_killed_handler_left_goes_with_the_daemon)
def what_yesterdays_configuration_brings_back_goes(it):
    it.gamma.run("cibadmin", "--create", "--scope", "constraints", "--xml-text",
                 f'<rsc_location id="{ID}" rsc="ms_r0"><rule id="old" role="Master" '
                 'score="-INFINITY"><expression id="older" attribute="#uname" operation="ne" '
                 'value="beta"/></rule></rsc_location>')
    it.until_permitted(None)


@after(what_a_killed_handler_left_goes_with_the_daemon)
def rhcs_fence_has_the_peer_turned_off_by_the_daemon(it):
    """As cman's fenced did it; here the daemon knows Pacemaker's device."""
    it.cluster.switch.done.clear()
    done = it.alpha.try_run("env", "DRBD_RESOURCE=r0", "DRBD_MINOR=0", "DRBD_PEER=beta",
                            "/usr/lib/drbd/rhcs_fence")
    expect(done.returncode == 7, f"exit {done.returncode}: {done.stdout}")
    expect(it.cluster.switch.done[0][1] == "beta", f"{it.cluster.switch.done}")
    it.cluster.settle()  # Pacemaker has missed it as well, and may turn it off once more
    if not it.beta.is_up:
        it.beta.boot()
    it.cluster.until_online(seconds=90)
    it.in_sync()
    it.until_permitted(None)


@after(what_a_killed_handler_left_goes_with_the_daemon)
def with_a_record_the_constraint_follows_it(it):
    it.alpha.run("lockstep", "init")
    for name in ("beta", "gamma"):
        it.alpha.run("lockstep", "add-node", name)
    it.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
    it.until_permitted(None)
    it.lose_beta()


SCENARIOS = [a_lost_link_excludes_the_peer_until_it_is_in_sync,
             links_that_fail_at_once_leave_one_constraint_against_all, a_lost_node_is_turned_off_once,
             what_a_killed_handler_left_goes_with_the_daemon,
             what_yesterdays_configuration_brings_back_goes,
             rhcs_fence_has_the_peer_turned_off_by_the_daemon,
             with_a_record_the_constraint_follows_it]


def scenarios():
    stage, *names = sys.argv[1:]
    wanted = [each for each in SCENARIOS
              if not names or any(part in each.__name__ for part in names)]
    with PacemakerCluster("constraints", stage, ("alpha", "beta", "gamma"), networks=2,
                          properties={"stonith-action": "off", "startup-fencing": "false"},
                          environment=ENVIRONMENT) as cluster:
        it = FencedPair(cluster)
        for node in (it.alpha, it.beta):
            node.add_disk("sdb1", 32 << 20)
        # Made before the engines are up for good.
        boot, cluster.at_boot = cluster.at_boot, lambda node: None
        cluster.start()
        cluster.at_boot = boot
        for node in cluster.nodes:
            node.write("/etc/drbd.conf", resource_text("r0", [it.alpha, it.beta]))
            if node.disks:
                node.run("drbdadm", "create-md", "r0")
            it.boot(node)
        it.alpha.run("drbdadm", "primary", "--force", "r0")
        it.in_sync()
        it.alpha.run("cibadmin", "--create", "--scope", "resources", "--xml-text", CLONE)
        bad = run_scenarios(wanted, it)
        if bad:
            it.tell_all()
    return 1 if bad else 0


if __name__ == "__main__":
    main(scenarios)
