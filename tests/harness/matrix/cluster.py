"""A cluster that runs commit_log.py on alpha, in one of the TOPOLOGIES. Clients, corosync and the power switch use
eth0, and replication uses eth1. The timeouts are those of `lockstep setup`."""

import contextlib
import json
import os
import re
import signal
import subprocess
from dataclasses import dataclass

from harness.checks import Failed, until
from harness.corosync import CorosyncCluster, CorosyncNode
from harness.daemons import ENVIRONMENT, FENCING, HANDLERS, LOG
from harness.matrix import witness
from harness.matrix.quorum_device import QuorumDevice, device_section
from harness.nodes import NETWORK
from harness.power_switch import PowerSwitch, put_agent
from harness.programs import commit_log
from harness.resources import resource_text

ADDRESS = f"{NETWORK}.100"
STATE = "/var/lib/lockstepd"
DAEMON_LOG = "/var/log/lockstepd.log"
HANDLER_FAULT = "/run/handler-fault"  # the fence-peer handler runs this script first
DISK = 32 << 20
# The warning about a fall back from ublk would keep check_drbd from ever saying OK.
ON_LOOP = [f"{ENVIRONMENT[0]} --device=loop"]
POLICY = f"""resource r0 {{
    promotion self;
    prefer alpha;
    services {{
        mount /dev/drbd0 /srv ext4;
        command log {{ start "commit_log start"; stop "commit_log stop"; monitor "commit_log status"; }}
        address {ADDRESS}/24 eth0;
    }}
}}
"""


@dataclass(frozen=True)
class Topology:
    name: str
    nodes: int
    hosts: int
    disks: int
    fenced: bool
    has_device: bool = False  # a quorum device
    has_pacemaker: bool = False
    has_daemon: bool = True


TOPOLOGIES = {each.name: each for each in (
    Topology("pair", 3, 2, 2, False),
    Topology("fenced_pair", 3, 2, 2, True),
    Topology("two_nodes", 2, 2, 2, True),
    Topology("tiebreaker", 3, 3, 2, False),
    Topology("fenced_tiebreaker", 3, 3, 2, True),
    Topology("three", 3, 3, 3, False),
    Topology("fenced_three", 3, 3, 3, True),
    Topology("quorum_device", 2, 2, 2, False, has_device=True),
    Topology("pacemaker_pair", 3, 2, 2, True, has_pacemaker=True),
    Topology("pacemaker_two_nodes", 2, 2, 2, True, has_pacemaker=True),
    Topology("pacemaker_device", 2, 2, 2, True, has_device=True, has_pacemaker=True),
    Topology("pacemaker_three", 3, 3, 3, True, has_pacemaker=True),
    Topology("pacemaker_alone", 2, 2, 2, True, has_pacemaker=True, has_daemon=False))}


def processes_of(node, name=None):
    """Their IDs on the machine. The kernel cuts names to 15 characters."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc") if node.is_up else ()):
        with contextlib.suppress(OSError):
            if os.stat(f"/proc/{pid}/ns/pid").st_ino == node.pid_namespace and int(pid) != node.pid:
                with open(f"/proc/{pid}/comm", encoding="utf-8") as file:
                    found += [int(pid)] if name is None or file.read().strip() == name[:15] else []
    return found


def send_signal(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


class MatrixNode(CorosyncNode):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.faulty = {}  # by device, see add_faulty_disk()

    def start(self):
        super().start()
        witness.plug_in(self)

    def clear_away(self):
        for path in self.faulty.values():
            self.hang(path, False)  # a process that waits for a disk cannot end
        super().clear_away()

    def start_daemons(self):
        """Those that do not run, as systemd would."""
        if not processes_of(self, "corosync"):
            self.start_corosync()
        if self.cluster.topology.has_device and not processes_of(self, "corosync-qdevice"):
            self.wait_for_corosync()
            self.shell("mkdir -p /run/corosync-qdevice && corosync-qdevice")
        if self.cluster.topology.has_daemon and not processes_of(self, "lockstepd"):
            self.shell(f"setsid lockstepd --log-to-stderr >>{DAEMON_LOG} 2>&1 </dev/null &")

    def stop_daemon(self, name, number=signal.SIGTERM):
        send_signal(processes_of(self, name), number)
        until(lambda: not processes_of(self, name), f"the end of {name}")

    def boot(self, first=False):
        self.start()
        if "sda1" in self.disks:
            self.shell(f"{'mkfs.ext4 -q /dev/sda1 && ' * first}mkdir -p {STATE} && mount /dev/sda1 {STATE}")
        if first and "sdb1" in self.disks:
            self.run("drbdadm", "create-md", "r0")
        if self in self.cluster.hosts and (first or not self.cluster.topology.has_pacemaker):
            self.run("drbdadm", "up", "r0")
        self.start_daemons()

    def ask(self, *words):
        """What a command prints; nothing if the node is off or the command hangs."""
        try:
            return self.try_run("timeout", "3", *words).stdout
        except (Failed, subprocess.TimeoutExpired):
            return ""

    def status(self):
        text = self.ask("lockstep", "status", "--json")
        return json.loads(text) if text.startswith("{") else {}

    def status_on_terminal(self):
        """The details, which end with the sentence "Safe" or "Not safe"."""
        return self.on_terminal("lockstep", "status", "all")

    def says_safe(self):
        return "Safe: " in self.status_on_terminal()

    def has_address(self):
        try:
            with open(f"/proc/{self.pid}/net/fib_trie", encoding="ascii") as file:
                return f" {ADDRESS}\n" in file.read()
        except OSError:
            return False

    def read_file(self, path):
        """Below /var; also while the node is off."""
        try:
            with open(f"{self.directory}/up{path}", encoding="utf-8", errors="replace") as file:
                return file.read()
        except FileNotFoundError:
            return ""


class MatrixCluster(CorosyncCluster):
    """`faulty`: (node name, device) of a disk that can fail. sdb1 has the data, and sda1 the daemon's state.
    `as_setup`: corosync has no settings for busy test machines."""

    node_type = MatrixNode

    def __init__(self, name, stage, topology, faulty=None, faulty_handler=False, as_setup=False, **options):
        super().__init__(name, stage, ("alpha", "beta", "gamma")[:topology.nodes], networks=2, environment=ON_LOOP,
                         quorum=device_section(as_setup) if topology.has_device else "two_node: 1" * (topology.nodes == 2), **options)
        self.topology = topology
        self.as_setup = as_setup
        self.faulty = faulty
        self.policy = POLICY
        self.faulty_handler = faulty_handler
        self.switch = PowerSwitch(self)
        self.device = QuorumDevice(self)

    def __enter__(self):
        super().__enter__()
        self.switch.__enter__()
        self.alpha, self.beta, self.gamma = self.nodes[0], self.nodes[1], self.nodes[-1]
        self.hosts, self.replicas = self.nodes[:self.topology.hosts], self.nodes[:self.topology.disks]
        return self

    def __exit__(self, kind, *rest):
        if kind is not None:
            self.tell_all()
        self.device.stop()
        self.switch.__exit__()
        super().__exit__()

    def configuration(self, quorum):
        text = super().configuration(quorum)
        if self.as_setup:
            text = re.sub(r"    interface {.*?}\n", f"    consensus: {self.token // 2}\n" * (len(self.nodes) == 2), text, flags=re.S)
        return text

    def drbd_conf(self):
        if len(self.hosts) == 2:
            return resource_text("r0", self.hosts, net="ping-int 1;", disk_options=FENCING, handlers=(
                f'fence-peer "[ ! -e {HANDLER_FAULT} ] || . {HANDLER_FAULT}; lockstep fence-peer";' if self.faulty_handler
                else HANDLERS))
        hosts = "".join(f"    on {each.name} {{ node-id {each.id}; address {each.replication_address}:7789; "
                        f"disk {'/dev/sdb1' if each in self.replicas else 'none'}; }}\n" for each in self.hosts)
        return ("resource r0 {\n    options { quorum majority; }\n    net { ping-int 1; }\n"
                f"    device minor 0; meta-disk internal;\n{hosts}    connection-mesh {{ hosts alpha beta gamma; }}\n}}\n")

    def lockstep_conf(self):
        nodes = " ".join(f"node {each} {{ device switch; }}" for each in self.names)
        return self.policy + self.topology.fenced * (
            f"fencing {{ action off; limit 5; {nodes}\n"
            f"    device switch {{ agent fence_power; ip {self.switch.address}; }} }}\n")

    def start(self):
        self.boot_all()
        self.keep_record()
        self.until_redundant()

    def boot_all(self):
        """Until alpha is Primary, with a file system."""
        if self.topology.has_device:
            self.device.start()
        for node in self.nodes:
            if self.faulty and self.faulty[0] == node.name:
                node.faulty[self.faulty[1]] = node.add_faulty_disk(self.faulty[1], DISK)
            if node in self.replicas and "sdb1" not in node.disks:
                node.add_disk("sdb1", DISK)
            put_agent(node)
            node.put_program(commit_log.__file__, "commit_log")
            node.put("etc/drbd.conf", self.drbd_conf())
            node.put("etc/lockstep.conf", self.lockstep_conf())
            node.boot(first=True)
        for node in self.hosts:
            node.run("drbdadm", "wait-connect", "r0")
        if self.topology.has_daemon:
            until(lambda: len(self.alpha.status().get("members", ())) == len(self.nodes), "all daemons are online")
        self.alpha.shell("set -e; drbdadm -- --clear-bitmap new-current-uuid r0; drbdadm primary r0; "
                         "mkfs.ext4 -q /dev/drbd0")

    def keep_record(self):
        self.alpha.shell("set -e; lockstep init; " + "".join(f"lockstep add-node {each}; " for each in self.names[1:])
                         + "lockstep create r0 --in-sync alpha")

    def power_on(self):
        for node in self.nodes:
            if not node.is_up:
                node.boot()

    def until_redundant(self, seconds=45):
        until(lambda: any(each.has_address() for each in self.nodes) and all(
            "Safe: " in text and " fault on " not in text for text in map(MatrixNode.status_on_terminal, self.nodes)),
            "all nodes say Safe, and name no fault", seconds)

    def tell_all(self):
        for node in self.nodes:
            told = node.status_on_terminal() + node.ask("lockstep", "explain", "r0") + node.ask("drbdsetup", "status")
            for path in (DAEMON_LOG, LOG):
                told += "".join(node.read_file(path).splitlines(keepends=True)[-200:])
            for line in told.splitlines():
                print(f"# {node.name}: {line}")
