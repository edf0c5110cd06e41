"""Nodes that boot a Debian with systemd, the staged Lockstep and real servers, and form a cluster.

    with server_cluster("name", stage, replicas=2) as site:     # or pacemaker=True
        site.alpha.run("systemctl", "start", "postgresql")      # all servers are installed, and disabled
        site.add(site.alpha, "db", "postgresql")                # on /dev/new, at SERVICE_ADDRESS
        site.until_safe("db")
        site.alpha.power_off()
        site.client.run("psql", ...)                            # gamma

Two or three nodes have the disk /dev/new. With two, gamma only votes.
"""

import contextlib
import hashlib
import json
import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.booted import BootedCluster
from harness.checks import Failed, until
from harness.commands import run
from harness.corosync import TOKEN
from harness.kept import kept
from harness.nodes import NETWORK
from harness.pacemaker import CIB, first_cib
from harness.package import SOURCES, debian
from harness.power_switch import PowerSwitch, put_agent

SERVICE_ADDRESS = f"{NETWORK}.100"
DISK_BYTES = 400 << 20
PACKAGES = """systemd dbus e2fsprogs xfsprogs mount iproute2 iputils-arping kmod procps psmisc python3 locales
    corosync corosync-qdevice corosync-qnetd pacemaker pacemaker-cli-utils crmsh resource-agents
    postgresql mariadb-server samba smbclient tgt libiscsi-bin openssh-server firewalld systemd-container restic
    ?name(^libfmt[0-9]+$) ?name(^liburing[0-9]+$) ?name(^libfuse3-[0-9]+$) ?name(^libmicrohttpd[0-9]+t*[0-9]*$)""".split()
DISABLED = """corosync corosync-qdevice corosync-qnetd pacemaker postgresql mariadb smbd nmbd samba-ad-dc tgt ssh firewalld
    e2scrub_reap.service e2scrub_all.timer apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer fstrim.timer""".split()


def server_root(more=()):
    """The Debian of the nodes, with these further packages. It is made once, for all clones."""
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "lockstep")
    mark = hashlib.sha256(" ".join([debian(), *PACKAGES, *more, *DISABLED]).encode()).hexdigest()[:12]
    source = [each for each in SOURCES if os.path.exists(each)][:1]

    def make(new):
        run("mmdebstrap", "--quiet", "--mode=root", "--variant=apt", *(f"--include={each}" for each in (*PACKAGES, *more)),
            debian(), new, *source)
        for unit in DISABLED:
            run("chroot", new, "systemctl", "disable", unit)
        for unit in Path(new, "etc/systemd/system").glob("*.wants/*"):
            if unit.name.startswith(("pcsd", "libvirt", "virt", "podman", "cni")):
                unit.unlink()
    return str(kept(cache / f"server-root-{mark}", make))


class Site:
    def __init__(self, cluster, replicas):
        self.cluster = cluster
        self.alpha, self.beta, self.gamma = self.nodes = cluster.nodes
        self.servers = self.nodes[:replicas]
        self.client = self.gamma

    @staticmethod
    def on(nodes, work):
        """Does it on all of them at once."""
        with ThreadPoolExecutor(len(nodes)) as beside:
            return list(beside.map(work, nodes))

    def start(self, pacemaker):
        self.cluster.start()
        for node in self.nodes:
            node.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{each.address} {each.name}\n" for each in self.nodes))
        self.on(self.nodes, lambda each: each.run("systemctl", "enable", "--now", "corosync", "lockstepd"))
        until(lambda: len(self.status(self.alpha).get("members", [])) == 3, "all daemons are online", 60)
        self.alpha.shell("lockstep init && lockstep add-node beta && lockstep add-node gamma")
        if pacemaker:
            self.on(self.nodes, lambda each: each.shell(
                f"chown hacluster:haclient {CIB} && chmod 600 {CIB} && systemctl enable --now pacemaker"))
            until(lambda: "Online: [ alpha beta gamma ]" in self.alpha.try_run("crm_mon", "-1").stdout,
                  "Pacemaker has all nodes", 120)

    @staticmethod
    def status(node):
        """Empty while the daemon does not answer."""
        done = node.try_run("lockstep", "status", "--json")
        return json.loads(done.stdout) if done.returncode == 0 else {}

    @staticmethod
    def try_add(node, resource, recipe, *options):
        return node.try_run("lockstep", "add", resource, "--recipe", recipe, "--disk", "/dev/new", "--address",
                            f"{SERVICE_ADDRESS}/24", "--yes", *options, seconds=300)

    def add(self, node, resource, recipe, *options):
        done = self.try_add(node, resource, recipe, *options)
        if done.returncode != 0:
            raise Failed(f"{node.name}: lockstep add {resource}: exit {done.returncode}\n{done.stdout}")
        self.record(node, resource)
        return done.stdout

    def record(self, primary, resource):
        """Under Pacemaker the administrator does that after lockstep add."""
        if not any("record" in each for each in self.status(primary)["resources"] if each["name"] == resource):
            primary.run("lockstep", "create", resource, "--in-sync", primary.name)

    @contextlib.contextmanager
    def without_power(self, node):
        """It loses power, and begins to boot at the end."""
        if switch := getattr(self.cluster, "switch", None):
            with switch.without_power(node):
                switch.pull_plug(node)
                yield
        else:
            node.power_off()
            yield
        node.start()

    def tell_all(self):
        for node in (each for each in self.nodes if each.is_up):
            said = node.try_run("sh", "-c", "lockstep status; lockstep log | tail -n 40; journalctl -p warning -n 20").stdout
            print(f"# {node.name}:", said.replace("\n", "\n#   "))

    def verdict(self, resource, node=None):
        """The last line that lockstep status shows a person for the resource."""
        shown = (node or self.beta).on_terminal("lockstep", "status", "all", seconds=30).replace("\r", "")
        section = re.search(rf"^{resource}:\n(?: .*\n)+", shown, re.M)
        return section[0].splitlines()[-1].strip() if section else shown

    def until_verdict(self, resource, pattern, node=None, seconds=120):
        try:
            return until(lambda: re.search(pattern, said := self.verdict(resource, node)) and said, "", seconds)
        except Failed as late:
            raise Failed(f"no verdict like {pattern!r} within {seconds} s: {self.verdict(resource, node)}") from late

    def until_safe(self, resource, node=None):
        return self.until_verdict(resource, r"\bSafe:", node)


@contextlib.contextmanager
def server_cluster(name, stage, replicas=2, pacemaker=False, before_boot=lambda site: None):
    """Under Pacemaker, `site.cluster.switch` is its fencing device."""
    with contextlib.ExitStack() as stack:
        cluster = BootedCluster(name, f"{os.path.abspath(stage)}:{server_root()}", ("alpha", "beta", "gamma"),
                                encrypted=True, token=max(TOKEN, 2000))
        site = Site(stack.enter_context(cluster), replicas)
        for node in site.servers:
            node.add_disk("new", DISK_BYTES)
        if pacemaker:
            cluster.switch = stack.enter_context(PowerSwitch(cluster))
            for node in site.nodes:
                put_agent(node)
                node.put(CIB[1:], first_cib(cluster, {}, {}))
                node.put("etc/lockstep.conf", "common { promotion pacemaker; }\n")
        before_boot(site)
        site.start(pacemaker)
        yield site
