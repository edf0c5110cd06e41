"""Nodes (see nodes.py) that run corosync, as it ships, each with its own configuration, state and
shared memory.

    with CorosyncCluster("name", stage, ("alpha", "beta", "gamma")) as cluster:
        cluster.start()
        alpha = cluster.nodes[0]      # its nodeid is 1
        alpha.link(False)             # cut off
        alpha.kill_corosync()         # as a crash does
        alpha.start_corosync()
        probe = Lines(alpha.command("corosync_probe"))
        probe.wait("configured 1,2,3")
"""

import os
import queue
import shutil
import subprocess
import threading
import time

from harness.checks import SLOWNESS, Failed, until
from harness.nodes import Cluster, Node

TOKEN = int(1000 * SLOWNESS)  # ms; a lost node is noticed after 2.2 times that
# After each message the token makes 30 idle rounds, which takes a quarter of the processors in some tests.
FEWER_TOKENS = ("sed -i 's/^totem {/&\\n    seqno_unchanged_const: 2/' /etc/corosync/corosync.conf; "
                "corosync-cmapctl -s totem.seqno_unchanged_const u32 2")


class Lines:
    """A program in a node that tells events as lines; a thread reads them, so that it never waits
    for us."""

    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True, bufsize=1)
        self.arrived = queue.Queue()
        self.all = []
        self.ended = False
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self):
        for line in self.process.stdout:
            self.arrived.put(line.rstrip("\n"))
        self.arrived.put(None)

    def next(self, seconds):
        """The next line; None: not within that time, or no more at all."""
        try:
            line = None if self.ended else self.arrived.get(timeout=max(seconds, 0.001))
        except queue.Empty:
            return None
        if line is None:
            self.ended = True
        else:
            self.all.append(line)
        return line

    def wait(self, wanted, seconds=15.0):
        """The lines up to the wanted one: equal to it, or such that wanted(line)."""
        fits = wanted if callable(wanted) else lambda line: line == wanted
        deadline = time.monotonic() + seconds * SLOWNESS
        passed = []
        while True:
            line = self.next(deadline - time.monotonic())
            if line is None:
                name = getattr(wanted, "__doc__", None) if callable(wanted) else wanted
                how = "before its end" if self.ended else f"within {seconds} s"
                raise Failed(f"no line like {name!r} {how}, the last were {self.all[-12:]}")
            passed.append(line)
            if fits(line):
                return passed

    def wait_each(self, *wanted, seconds=15.0):
        """All of these lines, in whatever order."""
        left = list(wanted)

        def last(line):
            if line in left:
                left.remove(line)
            return not left
        last.__doc__ = f"all of {wanted}"
        return self.wait(last, seconds)

    def say(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def close(self):
        if not self.process.stdin.closed:
            self.process.stdin.close()
        if self.process.wait(10 * SLOWNESS) != 0:
            raise Failed(f"exit {self.process.returncode} at its end: {self.all[-12:]}")


class CorosyncNode(Node):
    """start() and power_off() are a Node's: corosync is started apart."""

    @property
    def id(self):
        return self.cluster.nodes.index(self) + 1

    def put(self, path, text):
        """A file of its own, while it is off."""
        path = f"{self.directory}/up/{path}"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def put_program(self, path, name=None):
        """Into its /usr/bin, while it is off: where it was built may be hidden there."""
        directory = f"{self.directory}/up/usr/bin"
        os.makedirs(directory, exist_ok=True)
        os.chmod(shutil.copy(path, f"{directory}/{name or os.path.basename(path)}"), 0o755)

    def start_corosync(self):
        """It is ready some time after that. It spins through the last millisecond of each of its timers, which is
        most of its work here, unless it may oversleep that; a real-time process never does."""
        # Its own option for a priority would give that to the whole process group of the test.
        self.run("sh", "-c", "echo 1000000 >/proc/self/timerslack_ns; exec nice -n -20 corosync")

    def wait_for_corosync(self):
        """Until it answers; the others are another matter."""
        def listens():
            with open(f"/proc/{self.pid}/net/unix", encoding="ascii", errors="replace") as sockets:
                return "@cmap" in sockets.read()
        until(listens, f"corosync of {self.name} listens")

    def kill_corosync(self):
        """What it told the others stays as it is. It is gone when this returns."""
        pid = self.run("cat", "/run/corosync.pid").strip()
        self.kill(pid)
        gone = f"! test -e /proc/{pid} || grep -q '^State:.*Z' /proc/{pid}/status"
        until(lambda: self.try_run("sh", "-c", gone).returncode == 0, "corosync's end")
        self.run("rm", "-f", "/run/corosync.pid")

    def pause_corosync(self, still):
        """It stands still, or goes on."""
        self.shell(f"kill -{'STOP' if still else 'CONT'} $(cat /run/corosync.pid)")

    def kill(self, pid):
        """A process, by its number in the node."""
        self.run("kill", "-KILL", pid)


class CorosyncCluster(Cluster):
    """`names`: of the nodes; their ids count from 1. `quorum`: more lines of that section. `token`:
    corosync's, in ms. `transport`: knet, as it is without a word; udpu starts with a tenth of the work,
    for clusters whose nodes die all the time. `real_time`: corosync is scheduled as it is without a word;
    else with the highest ordinary priority, see start_corosync(). `encrypted`: with a new key."""

    node_type = CorosyncNode

    def __init__(self, name, stage, names, quorum="", programs=(), token=TOKEN, transport="knet",
                 real_time=False, ring="address", encrypted=False, **options):
        super().__init__(name, stage, **options)
        self.names = names
        self.quorum = quorum
        self.programs = programs
        self.token = token
        self.transport = transport
        self.real_time = real_time
        self.key = os.urandom(128).hex() if encrypted else None
        self.ring = ring  # the attribute of a node that has corosync's address

    def __enter__(self):
        super().__enter__()
        for name in self.names:
            self.node(name)
        text = self.configuration(self.quorum)
        for node in self.nodes:
            node.put("etc/corosync/corosync.conf", text)
            if self.key:
                node.put("etc/corosync/authkey", self.key)
            for directory in ("var/lib/corosync", "var/log/corosync"):
                os.makedirs(f"{node.directory}/up/{directory}", exist_ok=True)
            for program in self.programs:
                node.put_program(program)
        return self

    def start(self):
        for node in self.nodes:
            node.start()
            node.start_corosync()

    def configuration(self, quorum):
        nodes = "".join(f"""    node {{
        name: {node.name}
        nodeid: {node.id}
        ring0_addr: {getattr(node, self.ring)}
    }}
""" for node in self.nodes)
        # Without the coefficient the token's time is that of every number of nodes. Corosync would
        # derive knet's times from it, shorter ones than knet's threads wake up for on a busy machine.
        return f"""totem {{
    version: 2
    cluster_name: {self.hub}
    transport: {self.transport}
    crypto_cipher: {"aes256" if self.key else "none"}
    crypto_hash: {"sha256" if self.key else "none"}
    token: {self.token}
    token_coefficient: 0
    interface {{
        linknumber: 0
        knet_ping_interval: 200
        knet_ping_timeout: 1000
        knet_pong_count: 1
    }}
}}
system {{
    sched_rr: {"yes" if self.real_time else "no"}
}}
logging {{
    to_stderr: no
    to_syslog: no
    to_logfile: yes
    logfile: /var/log/corosync/corosync.log
    timestamp: hires
}}
quorum {{
    provider: corosync_votequorum
    {quorum}
}}
nodelist {{
{nodes}}}
"""
