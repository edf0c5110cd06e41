"""The same service as in demo_failover.py, kept by Pacemaker: configured by the example for crm in
conf/pacemaker."""

import contextlib
import os
import time

from harness.checks import Failed, expect, until
from harness.pacemaker import PacemakerCluster
from harness.pacemaker_service import lines_for_crm

from demo_failover import ADDRESS, DISK, HERE, HOST, LINKS, RESOURCE, Orders, make_filesystem
from demo_steps import say, show, show_each

POLICY = "common { promotion pacemaker; }\n"
ORDERS = """primitive orders lsb:orders \\
    op start timeout=60s interval=0 op stop timeout=60s interval=0 \\
    op monitor interval=10s timeout=20s
"""


def service():
    """The example, with the orders between the links and the address."""
    lines = lines_for_crm()
    for old, new in (("/srv/data", "/srv"), (f"ip={ADDRESS} cidr_netmask=24", f"ip={ADDRESS} cidr_netmask=24 nic=eth0"),
                     ("group service data links address",
                      f"{ORDERS}group service data links orders address")):
        expect(old in lines, f"the example has {old}")
        lines = lines.replace(old, new)
    return lines


class PacemakerStory:
    hints = (f"Try on gamma: customer {ADDRESS}, which prints each order as it is confirmed.\n"
             "Meanwhile, on alpha: crm status, crm node standby, crm node online, crm resource move\n"
             "service beta, or crm node fence beta, which switches it off and on again.")

    def __init__(self, name, stage):
        self.cluster = PacemakerCluster(name, stage, ("alpha", "beta", "gamma"), real_time=True)
        self.cluster.at_boot = self.at_boot
        self.left = contextlib.ExitStack()
        self.orders = None

    def __enter__(self):
        with contextlib.ExitStack() as entered:
            entered.enter_context(self.cluster)
            hosts = "".join(HOST.format(name=each.name, address=each.address)
                            for each in self.cluster.nodes[:2])
            for node in self.cluster.nodes:
                node.put_program(f"{HERE}/customer.py", "customer")
                with open(f"{HERE}/orders.py", encoding="utf-8") as program:
                    node.put("etc/init.d/orders", program.read())
                os.chmod(f"{node.directory}/up/etc/init.d/orders", 0o755)
                node.put("etc/drbd.d/r0.res", RESOURCE.format(hosts=hosts))
                node.put("etc/lockstep.conf", POLICY)
                node.put("etc/drbdlinks.conf", LINKS)
            self.left = entered.pop_all()
        return self

    def __exit__(self, *how):
        self.left.__exit__(*how)

    @staticmethod
    def at_boot(node):
        """What systemd starts on a real one, beside corosync and Pacemaker."""
        node.run("drbdlinks", "clean")
        node.shell("setsid lockstepd >/dev/null 2>&1 </dev/null &")

    def active(self):
        """The node that runs the service."""
        self.cluster.until(lambda view: view.runs_on("address"), "the service runs", 90)
        names = self.cluster.view().runs_on("address")
        return next(each for each in self.cluster.nodes if each.name in names)

    def wait_for(self, node):
        """The service runs there, and both disks have everything."""
        self.cluster.until(lambda view: view.runs_on("address") == {node.name}
                           and view.runs_on("r0") == {"alpha", "beta"},
                           f"the service runs on {node.name}", 90)
        until(lambda: node.state()[2] == "UpToDate/UpToDate", "both disks are in sync", 90)
        # Only then is a failover promised.
        until(lambda: "in sync: alpha beta" in node.run("lockstep", "status"), "the record lists both disks", 90)
        until(self.cluster.is_idle, "Pacemaker has finished", 90)

    # --- the story ---

    def tell(self, steps):
        self.form_the_cluster(steps)
        self.make_the_disk(steps)
        self.configure_the_service(steps)
        primary = self.active()
        survivor = next(each for each in self.cluster.nodes[:2] if each is not primary)
        self.kill(primary, survivor, steps)
        self.move_it_back(primary, survivor, steps)

    def form_the_cluster(self, steps):
        alpha, beta, gamma = self.cluster.nodes
        steps.step("three nodes with corosync, Pacemaker, lockstepd and a fence device")
        for each in (alpha, beta):
            each.add_disk("sdb1", DISK)
        self.cluster.start()
        for path in ("/etc/drbd.d/r0.res", "/etc/lockstep.conf", "/etc/drbdlinks.conf"):
            show(alpha, "cat", path)
        show(alpha, "crm_mon", "-1")
        show(alpha, "lockstep", "init")
        show(alpha, "lockstep", "add-node", beta.name)
        show(alpha, "lockstep", "add-node", gamma.name)
        show(alpha, "lockstep", "create", "r0", "--in-sync", "alpha")

    def make_the_disk(self, steps):
        alpha, beta, _ = self.cluster.nodes
        steps.step("the replicated disk, with the files of a database; then it is Pacemaker's")
        make_filesystem(alpha, beta)
        for each in (alpha, beta):
            each.run("mkdir", "-p", "/var/lib/orders")
        show(alpha, "drbdlinks", "initialize_shared_storage")
        show(alpha, "umount", "/srv")
        show_each((alpha, beta), "drbdadm", "down", "r0")

    def configure_the_service(self, steps):
        alpha, _, gamma = self.cluster.nodes
        steps.step("the service is configured")
        alpha.write("/root/service.crm", service())
        show(alpha, "cat", "/root/service.crm")
        show(alpha, "crm", "configure", "load", "update", "/root/service.crm")
        self.orders = Orders(gamma)
        self.orders.wait_for(self.active())
        self.wait_for(self.active())
        show(alpha, "crm_mon", "-1")
        steps.proof("Pacemaker has promoted a node, and started the service there")

    def kill(self, primary, survivor, steps):
        self.orders.wait_for(primary, time.time() + 1)
        steps.step(f"the plug of {primary.name} is pulled while it takes orders")
        self.cluster.switch.done.clear()
        pulled = time.time()
        with self.cluster.slow_to_boot(primary):
            self.cluster.switch.pull_plug(primary)
            say("it is off, and has told nobody")
            try:
                self.orders.wait_for(survivor)
            except Failed as late:
                view = self.cluster.view()
                raise Failed(f"no takeover; fenced: {[name for _, name, _ in self.cluster.switch.done]}; {view}; "
                             f"{view and view.failures}; {survivor.state()}") from late
        began, ended = self.orders.pause(pulled)
        fenced = self.cluster.switch.done
        expect(fenced == [("reboot", primary.name, "pacemaker")], f"it was fenced once: {fenced}")
        say(f"Pacemaker fenced it, and {survivor.name} took over: the customer waited "
            f"{ended - began:.2f} s")
        self.orders.check(steps, "after the death of its node")
        steps.step(f"{primary.name} comes back, for fencing has switched it on again")
        self.wait_for(survivor)
        show(survivor, "crm_mon", "-1")
        steps.proof("it was resynced while the other took orders, and took nothing away from it")

    def move_it_back(self, primary, survivor, steps):
        steps.step("the service is moved back by hand")
        asked = time.time()
        show(survivor, "crm", "resource", "move", "service", primary.name)
        self.orders.wait_for(primary, asked)
        began, ended = self.orders.pause(asked)
        say(f"The customer waited {ended - began:.2f} s between two confirmations")
        show(survivor, "crm", "resource", "clear", "service")
        self.orders.check(steps, "after the move")
        self.wait_for(primary)

    # --- afterwards ---

    def tell_what_is_known(self):
        """For whoever looks for the cause of a failure."""
        self.cluster.tell_all()

    def leave(self):
        self.orders.end()

    def stay(self):
        self.cluster.switch.go_on()
