"""Nodes (see corosync.py) that run Pacemaker, as it ships, with a fence device that turns them
off and on.

    with PacemakerCluster("name", stage, ("alpha", "beta", "gamma")) as cluster:
        alpha, beta, gamma = cluster.nodes
        cluster.start()                             # until all are online
        alpha.crm("configure", "primitive", "d", "ocf:pacemaker:Dummy")
        cluster.until_runs("d", on=alpha)
        cluster.switch.pull_plug(alpha)             # the others fence it, and it boots again
        cluster.until_online()
        cluster.view().online                       # {"alpha", "beta", "gamma"}

What Pacemaker and the agents log is in /var/log/pacemaker/pacemaker.log of each node; `tell_all`
prints its end. At boot a node runs corosync, then `cluster.at_boot(node)`, then Pacemaker.
"""

import contextlib
import subprocess
import threading
import xml.etree.ElementTree as ElementTree

from harness.checks import SLOWNESS, Failed, until
from harness.corosync import CorosyncCluster, CorosyncNode
from harness.nodes import NodeIsOff
from harness.power_switch import PowerSwitch, put_agent

CIB = "/var/lib/pacemaker/cib/cib.xml"
LOG = "/var/log/pacemaker/pacemaker.log"
PROMOTED = ("Promoted", "Master")


class View:
    """What crm_mon tells."""

    def __init__(self, text):
        self.document = ElementTree.fromstring(text)
        dc = self.document.find("summary/current_dc")
        self.dc = dc.get("name") if dc is not None else None
        self.has_quorum = dc is not None and dc.get("with_quorum") == "true"
        self.online = {each.get("name") for each in self.document.findall("nodes/node")
                       if each.get("online") == "true" and each.get("pending") == "false"}

    def __str__(self):
        return "; ".join([f"online {sorted(self.online)}"] + [
            f"{each.get('id')} {each.get('role')} on {[node.get('name') for node in each.findall('node')]}"
            for each in self.document.iter("resource") if each.findall("node")])

    def _instances(self, resource):
        """Of a primitive; those of a clone may have a number after the name. What is about to start
        counts as active already for Pacemaker, not here."""
        for each in self.document.iter("resource"):
            if (each.get("id", "").split(":")[0] == resource and each.get("active") == "true"
                    and each.get("role") != "Starting"):
                yield each

    def runs_on(self, resource):
        """Names of nodes, in whatever role."""
        return {node.get("name") for each in self._instances(resource)
                for node in each.findall("node")}

    def promoted_on(self, resource):
        return {node.get("name") for each in self._instances(resource)
                if each.get("role") in PROMOTED for node in each.findall("node")}

    @property
    def failures(self):
        """(operation, node, exit reason) of what went wrong and was not cleaned up."""
        return [(each.get("op_key") or each.get("id"), each.get("node"), each.get("exitreason"))
                for each in self.document.findall("failures/failure")]


def first_cib(cluster, properties, device):
    """With Pacemaker's own start values a cluster takes 20 s to find its first DC."""
    def pairs(owner, values):
        return "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>'
                       for name, value in values.items())
    # A node that starts more slowly than the others is not turned off for that.
    properties = {"dc-deadtime": "1s", "startup-fencing": "false", "stonith-enabled": "true", **properties}
    options = {"ip": cluster.switch.address, "user": "pacemaker", "pcmk_host_check": "static-list",
               "pcmk_host_list": " ".join(cluster.names), **device}
    if len(cluster.names) == 2:
        options.setdefault("pcmk_delay_base", f"{cluster.names[0]}:5s;{cluster.names[1]}:0s")
    empty = subprocess.run(["cibadmin", "--empty"], stdout=subprocess.PIPE, text=True,
                           check=True).stdout
    return empty.replace(
        "<crm_config/>", '<crm_config><cluster_property_set id="cib-bootstrap-options">'
        f'{pairs("cib-bootstrap-options", properties)}</cluster_property_set></crm_config>'
    ).replace(
        "<resources/>", '<resources><primitive id="switch" class="stonith" type="fence_power">'
        f'<instance_attributes id="switch-options">{pairs("switch", options)}'
        "</instance_attributes></primitive></resources>"
    ).replace('epoch="0"', 'epoch="1"')


class PacemakerNode(CorosyncNode):
    def boot(self):
        """Power on, and all that is started then."""
        self.start()
        self.start_services()

    def start_services(self):
        self.start_corosync()
        self.wait_for_corosync()
        self.cluster.at_boot(self)
        self.start_pacemaker()

    def start_pacemaker(self):
        """It is online some time after that."""
        self.shell("install -d -o hacluster -g haclient -m 750 /run/crm\n"
                   "setsid pacemakerd >/run/pacemakerd.out 2>&1 </dev/null &")

    def stop_pacemaker(self):
        """Its resources stop, or go elsewhere, before it ends."""
        self.shell("kill $(pidof pacemakerd)")
        until(lambda: self.try_run("pidof", "pacemakerd").returncode != 0,
              f"the end of Pacemaker on {self.name}", 120)

    def crm(self, *words, **options):
        """A command line of crmsh, as one types it; its output."""
        return self.run("crm", *words, **options)

    def configure(self, text):
        """Lines of `crm configure`, committed together."""
        self.write("/tmp/configuration.crm", text)
        return self.crm("configure", "load", "update", "/tmp/configuration.crm")

    def attribute(self, name, node=None):
        """A transient attribute of a node (of this one), or None."""
        done = self.try_run("crm_attribute", "--query", "--quiet", "--lifetime", "reboot",
                            "--node", (node or self).name, "--name", name)
        return done.stdout.strip() if done.returncode == 0 else None


class PacemakerCluster(CorosyncCluster):
    """`properties`: of the cluster, beside those that it starts with. `device`: more options of the
    fence device. Of two nodes that lose each other the first one lives."""

    node_type = PacemakerNode

    def __init__(self, name, stage, names, properties=None, device=None, **options):
        if len(names) == 2:
            options.setdefault("quorum", "two_node: 1")
        super().__init__(name, stage, names, **options)
        self.properties = properties or {}
        self.device = device or {}
        self.at_boot = lambda node: None
        self.coordinator = None  # the name of the last one
        self.may_boot = {name: threading.Lock() for name in names}
        self.switch = PowerSwitch(self, started=self._started_by_switch)

    def __enter__(self):
        super().__enter__()
        try:
            self.switch.__enter__()
            text = first_cib(self, self.properties, self.device)
            for node in self.nodes:
                put_agent(node)
                node.put(CIB[1:], text)
        except BaseException:
            super().__exit__()
            raise
        return self

    def __exit__(self, *failure):
        self.switch.__exit__(*failure)
        super().__exit__(*failure)

    def start(self):
        for node in self.nodes:
            node.start()
            # Made by whoever wrote the file, it would be refused.
            node.shell(f"chown hacluster:haclient {CIB} && chmod 600 {CIB}")
            node.start_services()
        self.until_online()

    @contextlib.contextmanager
    def slow_to_boot(self, node):
        """As a real machine is. These boot in a second, and on a busy host may be back before Pacemaker
        has given their work to another one: it is free to leave it with them then."""
        with self.may_boot[node.name]:
            yield

    def _started_by_switch(self, node):
        with self.may_boot[node.name]:
            pass
        with contextlib.suppress(Failed, OSError, subprocess.SubprocessError):  # it was turned off again
            node.start_services()

    # --- what the cluster says ---

    def view(self, node=None):
        """As a node sees it: by default the coordinator. The copies of the others may be older."""
        if node:
            try:
                done = node.try_run("crm_mon", "-1", "--output-as=xml")
            except NodeIsOff:
                return None
            return View(done.stdout) if done.returncode == 0 else None
        seen = None
        for each in sorted(self.nodes, key=lambda each: each.name != self.coordinator):
            its = self.view(each)
            seen = seen or its
            if its and its.dc == each.name:
                self.coordinator = each.name
                return its
        return seen

    def is_idle(self):
        """Pacemaker has nothing left to do: what crm_mon shows as running may be about to be stopped."""
        view = self.view()
        if view is None or view.dc is None:
            return False
        coordinator = next(each for each in self.nodes if each.name == view.dc)
        try:
            return "S_IDLE" in coordinator.try_run("crmadmin", "--status", view.dc).stdout
        except NodeIsOff:
            return False

    def until(self, condition, what, seconds=60):
        """... condition(view) holds."""
        view = None

        def holds():
            nonlocal view
            view = self.view()
            return view is not None and condition(view)
        try:
            return until(holds, what, seconds)
        except Failed as late:
            raise Failed(f"{late}; Pacemaker says: {view}") from late

    def until_online(self, *nodes, seconds=60):
        """These, and no others; without any: all."""
        names = {each.name for each in nodes or self.nodes}
        self.until(lambda view: view.online == names and view.has_quorum,
                   f"online: {sorted(names)}", seconds)

    def until_runs(self, resource, on, seconds=60):
        self.until(lambda view: view.runs_on(resource) == {on.name},
                   f"{resource} runs on {on.name}", seconds)

    def until_promoted(self, resource, on, seconds=60):
        self.until(lambda view: view.promoted_on(resource) == {on.name},
                   f"{resource} is promoted on {on.name}", seconds)

    def settle(self, node=None, seconds=60):
        """Until Pacemaker has nothing more to do, as a node sees it. It looks every two seconds."""
        node = node or next(each for each in self.nodes if each.is_up)
        node.run("crm_resource", "--wait", f"--timeout={seconds * SLOWNESS:.0f}s", seconds=seconds + 10)

    def tell_all(self, lines=80):
        """For whoever looks for the cause of a failure."""
        for node in self.nodes:
            if node.is_up:
                for words in (("crm_mon", "-1", "-rfA"),
                              ("sh", "-c", f"grep -v '\tinfo: ' {LOG} | tail -n {lines}")):
                    print(f"# {node.name}:", node.try_run(*words).stdout.replace("\n", "\n#   "))
