"""Three nodes: alpha and beta with a disk, gamma, which only votes. A database takes orders on the
replicated filesystem, and its customer keeps count while the node that runs it dies."""

import contextlib
import json
import os
import time

from harness.checks import expect, until
from harness.corosync import CorosyncCluster, Lines
from harness.nodes import NETWORK
from harness.power_switch import PowerSwitch, put_agent

import customer
from demo_steps import answer, say, show, show_each, show_file, watch_sync

HERE = os.path.dirname(os.path.abspath(__file__))
DISK = 128 << 20
ADDRESS = f"{NETWORK}.100"

RESOURCE = """resource r0 {{
    net      {{ ping-int 1; }}
    disk     {{ fencing resource-and-stonith; c-min-rate 40M; }}
    handlers {{ fence-peer "lockstep fence-peer"; }}
{hosts}}}
"""
HOST = """    on {name} {{
        device    /dev/drbd0 minor 0;
        disk      /dev/sdb1;
        address   {address}:7789;
        meta-disk internal;
    }}
"""
LINKS = """mountpoint('/srv')
link('/var/lib/orders')
"""
POLICY = """resource r0 {{
    promotion self;
    prefer alpha;
    services {{
        mount /dev/drbd0 /srv ext4;
        links /etc/drbdlinks.conf;
        command orders {{ start "orders start"; stop "orders stop"; monitor "orders status"; }}
        address {address}/24 eth0 {{ stop-limit 2; }}
    }}
}}
fencing {{
    action {action};
    device switch {{ agent fence_power; ip {switch}; }}
    node alpha {{ device switch; }}
    node beta {{ device switch; }}
}}
"""

# What the time without service consists of: the line in the survivor's log that ends each part.
STAGES = (("until corosync had missed alpha", "the daemons of nodes"),
          ("until beta was primary", "this node is primary"),
          ("until the database ran", "command orders runs"))

ORDER = ("node alpha is fenced: turned off", "this node is primary", "mount /srv runs",
         "links /etc/drbdlinks.conf runs", "command orders runs", f"address {ADDRESS} runs")


def in_order(lines):
    """Each of ORDER is there, one after the other."""
    rest = iter(lines)
    return all(any(words in line for line in rest) for words in ORDER)


def stages(log, began, ended):
    """(what, how long it took); the times of `log` are those of `began` and `ended`."""
    for what, words in STAGES:
        reached = [when for when, text in log if when > began and words in text]
        expect(reached, f"the log of the survivor does not say {words!r}")
        yield what, reached[0] - began
        began = reached[0]
    yield "until it had its address, and the customer had called again", ended - began


def make_filesystem(alpha, beta):
    """Replicated by both, and mounted on alpha."""
    show_each((alpha, beta), "drbdadm", "create-md", "r0")
    show_each((alpha, beta), "drbdadm", "up", "r0")
    show(alpha, "drbdadm", "primary", "--force", "r0")
    show(alpha, "mkfs.ext4", "-q", "/dev/drbd0")
    show(alpha, "mount", "/dev/drbd0", "/srv")
    watch_sync(alpha)


class Orders:
    """What the customer on a node has had confirmed: (number, by which node, when)."""

    def __init__(self, node):
        self.node = node
        self.lines = Lines(node.command("customer", ADDRESS))

    def wait_for(self, node, since=0.0):
        def confirmed(line):
            """an order that the node has confirmed"""
            _, name, when = line.split()
            return name == node.name and float(when) > since
        self.lines.wait(confirmed, 90)

    def all(self):
        while self.lines.next(0) is not None:
            pass
        return [(int(number), node, float(when))
                for number, node, when in map(str.split, self.lines.all)]

    def pause(self, since):
        """The longest without a confirmation: when it began and ended."""
        times = [when for _, _, when in self.all()]
        return max(((before, after) for before, after in zip(times, times[1:]) if after > since),
                   key=lambda each: each[1] - each[0])

    def check(self, steps, when):
        """Each one that was confirmed is there, as it was sent."""
        confirmed = {number for number, _, _ in self.all()}
        kept = dict(line.split() for line in
                    self.node.run("customer", ADDRESS, "show").splitlines())
        missing = [each for each in sorted(confirmed)
                   if kept.get(str(each)) != customer.text_of(each)]
        expect(not missing, f"{len(missing)} of {len(confirmed)} confirmed orders are missing "
                            f"{when}: {missing[:10]}")
        say(f"{len(confirmed)} orders were confirmed so far")
        steps.proof(f"no confirmed order is missing {when}")

    def end(self):
        self.lines.close()


class FailoverStory:
    hints = (f"Try on gamma: customer {ADDRESS}, which prints each order as it is confirmed.\n"
             "Meanwhile, on beta: lockstep status, lockstep explain r0, lockstep log, lockstep evict\n"
             "r0; or lockstep fence alpha, which switches it off and on again.")

    def __init__(self, name, stage):
        self.cluster = CorosyncCluster(name, stage, ("alpha", "beta", "gamma"), real_time=True)
        self.switch = PowerSwitch(self.cluster, self.boot_again)
        self.left = contextlib.ExitStack()
        self.orders = None

    def __enter__(self):
        with contextlib.ExitStack() as entered:
            entered.enter_context(self.cluster)
            for node in self.cluster.nodes:
                put_agent(node)
                for program in ("orders", "customer"):
                    node.put_program(f"{HERE}/{program}.py", program)
            entered.enter_context(self.switch)
            self.left = entered.pop_all()
        return self

    def __exit__(self, *how):
        self.left.__exit__(*how)

    # --- nodes ---

    def boot(self, node):
        """What systemd starts on a real one: drbdlinksclean, corosync, lockstepd, drbd."""
        node.run("drbdlinks", "clean")
        node.start_corosync()
        node.shell("setsid lockstepd >/dev/null 2>&1 </dev/null &")
        if node.disks:
            node.run("drbdadm", "up", "r0")

    def boot_again(self, node):
        """After the switch has restarted it: no real one is back before the others miss it."""
        other = next(each for each in self.cluster.nodes if each is not node)
        until(lambda: node.id not in self.status(other)["corosync"]["nodes"], "it is missed")
        self.boot(node)

    def status(self, node):
        return json.loads(node.run("lockstep", "status", "--json"))

    def wait_for(self, node):
        """The services run there, and both disks have everything."""
        def reached():
            its = self.status(self.cluster.nodes[2])["resources"][0]
            running = [each["name"] for each in its["nodes"] if each["services"] == "running"]
            return running == [node.name] and its.get("record", {}).get("in-sync") == [1, 2]
        until(reached, f"the services run on {node.name}, and both disks are in sync", 90)

    # --- the story ---

    def tell(self, steps):
        self.form_the_cluster(steps)
        self.make_the_disk(steps)
        self.start_the_service(steps)
        self.kill_the_primary(steps)
        self.let_it_return(steps)
        self.move_it_back(steps)
        self.hang_the_engine(steps)

    def form_the_cluster(self, steps):
        alpha, beta, gamma = self.cluster.nodes
        steps.step("three nodes with corosync; alpha and beta have a disk, gamma votes")
        for each in (alpha, beta):
            each.add_disk("sdb1", DISK)
        for each in (alpha, beta, gamma):
            each.start()
        show_each((alpha, beta, gamma), "corosync")
        until(lambda: "gamma" in alpha.try_run("corosync-quorumtool", "-l").stdout, "corosync")
        show(alpha, "corosync-quorumtool", "-l")

        steps.step("the daemons keep a record of who may be primary: a majority decides")
        hosts = "".join(HOST.format(name=each.name, address=each.address) for each in (alpha, beta))
        show_file((alpha, beta, gamma), "/etc/drbd.d/r0.res", RESOURCE.format(hosts=hosts))
        for each in (alpha, beta, gamma):
            say(f"{each.name}# systemctl start lockstepd")
            each.shell("setsid lockstepd >/dev/null 2>&1 </dev/null &")
            # As systemctl does.
            until(lambda: "can't be reached" not in each.try_run("lockstep", "status").stdout,
                  f"lockstepd of {each.name} answers")
        show(alpha, "lockstep", "init")
        show(alpha, "lockstep", "add-node", "beta")
        show(alpha, "lockstep", "add-node", "gamma")
        show(alpha, "lockstep", "create", "r0", "--in-sync", "alpha")

    def make_the_disk(self, steps):
        alpha, beta, _ = self.cluster.nodes
        steps.step("the replicated disk, and a filesystem on it")
        make_filesystem(alpha, beta)
        steps.proof("the first sync made both disks UpToDate")

    def start_the_service(self, steps):
        alpha, beta, gamma = self.cluster.nodes
        steps.step("a database whose files are on it, under an address that goes where it runs")
        for each in (alpha, beta):
            each.run("mkdir", "-p", "/var/lib/orders")
        show_file((alpha, beta), "/etc/drbdlinks.conf", LINKS)
        show(alpha, "drbdlinks", "initialize_shared_storage")
        show_file((alpha, beta, gamma), "/etc/lockstep.conf", self.policy("off"))
        show_each((alpha, beta, gamma), "lockstep", "reload")
        self.orders = Orders(gamma)
        self.orders.wait_for(alpha)
        self.wait_for(alpha)
        show(alpha, "lockstep", "status")
        steps.proof("the daemons have started the service on the preferred node")

    def policy(self, action):
        return POLICY.format(address=ADDRESS, switch=self.switch.address, action=action)

    def kill_the_primary(self, steps):
        alpha, beta, _ = self.cluster.nodes
        self.orders.wait_for(alpha, time.time() + 1)
        steps.step("alpha's plug is pulled while it takes orders")
        pulled = time.time()
        self.switch.pull_plug(alpha)
        say("it is off, and has told nobody")
        self.orders.wait_for(beta)
        began, ended = self.orders.pause(pulled)
        say("beta takes over by itself. Its daemon said, in seconds after that:")
        log = [(each["time-ms"] / 1000 - pulled, each["text"])
               for each in json.loads(beta.run("lockstep", "log", "--json"))]
        for when, text in log:
            if when > 0:
                answer(f"{when:5.2f} {text}")
        expect(in_order([text for when, text in log if when > 0]),
               f"its log does not have, in this order, {ORDER}")
        steps.proof("the dead node was fenced, then beta was promoted, then the services started")
        say(f"The customer waited {ended - began:.2f} s between two confirmations:")
        for text, took in stages(log, began - pulled, ended - pulled):
            answer(f"{took:5.2f} s {text}")
        self.orders.check(steps, "after the death of its node")
        show(beta, "lockstep", "explain", "r0")

    def let_it_return(self, steps):
        alpha, beta, gamma = self.cluster.nodes
        steps.step("alpha has power again")
        alpha.start()
        self.boot(alpha)
        watch_sync(beta)
        self.wait_for(beta)
        show(alpha, "lockstep", "explain", "r0")
        steps.proof("it was resynced while beta took orders, and took nothing away from it")

    def move_it_back(self, steps):
        alpha, beta, _ = self.cluster.nodes
        steps.step("the service is moved back by hand")
        asked = time.time()
        show(beta, "lockstep", "evict", "r0")
        self.orders.wait_for(alpha, asked)
        began, ended = self.orders.pause(asked)
        say(f"The customer waited {ended - began:.2f} s between two confirmations")
        self.orders.check(steps, "after the move")
        self.wait_for(alpha)
        show(alpha, "lockstep", "status")

    def hang_the_engine(self, steps):
        alpha, beta, _ = self.cluster.nodes
        steps.step("a partial failure: alpha stays online, but its engine hangs")
        heir = alpha if "recovery:yes" in alpha.run("drbdsetup", "status", "--verbose") else beta  # by the kernel's version
        hung = time.time()
        show(alpha, "pkill", "-STOP", "-x", "lockstep-engine")
        until(lambda: self.status(beta)["faults"], "status names the fault")
        show(beta, "lockstep", "status")
        self.orders.wait_for(heir, time.time())
        began, ended = self.orders.pause(hung)
        then = "a new one took over its open requests" if heir is alpha else "beta took over"
        say(f"lockstepd killed that engine, and {then}. The customer waited {ended - began:.2f} s")
        self.orders.check(steps, "after the engine hung")
        self.wait_for(heir)
        show(beta, "lockstep", "history")
        steps.proof("alpha's engine was restarted and resynced without an administrator")

    # --- afterwards ---

    def tell_what_is_known(self):
        """For whoever looks for the cause of a failure."""
        for node in filter(lambda each: each.is_up, self.cluster.nodes):
            for words in (("explain", "r0"), ("status",), ("log",)):
                say(f"{node.name}# lockstep {' '.join(words)}")
                answer(node.try_run("lockstep", *words).stdout)

    def leave(self):
        """A node that is fenced comes back by itself from now on."""
        self.orders.end()
        for node in self.cluster.nodes:
            node.write("/etc/lockstep.conf", self.policy("reboot"))
            node.run("lockstep", "reload")

    def stay(self):
        self.switch.go_on()
