"""Nodes on one machine: each has its own network, mount, uts, ipc and pid namespaces, its own disks
(loop devices on files), /etc, /dev, /run and /tmp, and sees the installed Lockstep laid over /usr.

    with Cluster("name", stage) as cluster:
        a, b = cluster.node("alpha"), cluster.node("beta")
        disk = a.add_disk("sdb1", 64 << 20)
        a.start(); b.start()
        a.run("drbdadm", "create-md", "r0")
        a.power_off()          # like pulling the plug: peers get no FIN
        a.start()              # its disks are as it left them

Everything is taken away again when the `with` ends, also after an error. When the whole test is
killed, the nodes' first processes notice (their standard input ends) and take their node along, and
a guard (leftovers.py) clears up after them.
"""

import contextlib
import ctypes
import os
import shlex
import signal
import socket
import subprocess
import sys
import zlib

from harness import TREE, disks, leftovers
from harness.checks import SLOWNESS, Failed, until
from harness.commands import has_ended, run, run_entered

NETWORKS = ("10.78.0", "10.78.1")
NETWORK = NETWORKS[0]
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"  # in the nodes


class NodeIsOff(Failed):
    """Nothing can be run there."""


# Makes $state/dev, with the disks of the node.
DEVICES = r"""
mount -t tmpfs -o mode=755 tmpfs "$state/dev"
mkdir -p "$state/dev/pts" "$state/dev/shm" "$state/dev/disk"
for entry in null:1:3 zero:1:5 full:1:7 random:1:8 urandom:1:9 tty:5:0 fuse:10:229 loop-control:10:237; do
    IFS=: read -r node major minor <<<"$entry"
    mknod -m 666 "$state/dev/$node" c "$major" "$minor"
done
python3 -ISc 'import os, stat, sys
for number in range(int(sys.argv[2])):
    os.mknod(f"{sys.argv[1]}/loop{number}", stat.S_IFBLK | 0o660, os.makedev(7, number))
' "$state/dev" "$LOOPS"
while read -r node minor; do mknod -m 660 "$state/dev/$node" b 7 "$minor"; done <"$state/disks"
ln -s /proc/self/fd "$state/dev/fd"
ln -s /proc/self/fd/0 "$state/dev/stdin"
ln -s /proc/self/fd/1 "$state/dev/stdout"
ln -s /proc/self/fd/2 "$state/dev/stderr"
"""
# What the first process of a node does before anything else runs there: a private view of the
# file system. It then waits for the end of its input, which comes at the latest when the test ends.
INIT = r"""
set -e
stage=$1 state=$2 name=$3
mount --make-rprivate /
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/lock
for top in etc usr var; do
    mkdir -p "$state/up/$top" "$state/work/$top" "$stage/$top"
    mount -t overlay overlay -o "lowerdir=$stage/$top:/$top,upperdir=$state/up/$top,workdir=$state/work/$top" "/$top"
done
""" + DEVICES + r"""mount --move "$state/dev" /dev
mount -t devpts devpts /dev/pts
mount -t tmpfs tmpfs /dev/shm
tree=""" + shlex.quote(TREE) + r"""
exec 9<"$tree"
mount -t tmpfs -o mode=1777 tmpfs /tmp
if [ ! -d "$tree" ]; then # it lies in /tmp, and nodes run programs of it
    mkdir -p "$tree"
    mount --no-canonicalize --bind /proc/self/fd/9 "$tree"
fi
exec 9<&-
hostname "$name"
ip link set lo up
echo ready
set +e
while read -r _; do :; done
"""


class Node:
    """One node. `run` raises Failed unless the command succeeds; `try_run` tells how it ended."""

    first_process = INIT

    def __init__(self, cluster, name, number):
        self.cluster = cluster
        self.name = name
        self.addresses = [f"{each}.{10 + number}" for each in cluster.networks]
        self.directory = f"{cluster.directory}/{name}"
        # The other ends of its interfaces, one in each network.
        self.ports = [f"ls{cluster.tag}{number}.{each}" for each in range(len(cluster.networks))]
        self.disks = {}
        self.clock_ahead = 0  # seconds of its monotonic clocks before the machine's, from start() on
        self.helpers = []
        self.init = None
        self.pid_namespace = None
        self.mounts = None
        for each in ("up", "work", "dev"):
            os.makedirs(f"{self.directory}/{each}", exist_ok=True)

    # --- disks ---

    def add_disk(self, device, size):
        """A disk /dev/DEVICE of `size` bytes, kept while the node is off. Before start()."""
        path = f"{self.directory}/{device}.img"
        with open(path, "wb") as image:
            image.truncate(size)
        self.disks[device] = (path, disks.attach_loop(path))
        return path

    def add_faulty_disk(self, device, size):
        """A disk whose writes (reads) fail with EIO while the file PATH.write (PATH.read) exists;
        returns PATH. Served by nbdkit, through FUSE and a loop device. See hang()."""
        path = f"{self.directory}/{device}"
        with open(f"{path}.raw", "wb") as image:
            image.truncate(size)
        mount = f"{path}.mount"
        os.makedirs(mount)
        self.helpers.append(subprocess.Popen(
            ["nbdkit", "--foreground", "--exit-with-parent", "--unix", f"{path}.sock", "--pidfile", f"{path}.pid",
             "--filter=pause", "--filter=error", "file", f"{path}.raw",
             f"pause-control={path}.pause", "error=EIO",
             "error-pwrite-rate=100%", f"error-pwrite-file={path}.write",
             "error-pread-rate=100%", f"error-pread-file={path}.read"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        until(lambda: os.path.exists(f"{path}.pid"), "nbdkit")  # its socket is there before it listens
        self.helpers.append(subprocess.Popen(
            ["nbdfuse", mount, f"nbd+unix:///?socket={path}.sock"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        served = f"{mount}/nbd"
        until(lambda: os.path.exists(served) and os.path.getsize(served) == size, "nbdfuse")
        self.disks[device] = (f"{path}.raw", disks.attach_loop(served))
        return path

    @staticmethod
    def hang(path, still):
        """A faulty disk answers nothing any more, or goes on. It must do so before the end."""
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(f"{path}.pause")
            control.sendall(b"p" if still else b"r")
            control.recv(1)

    # --- life ---

    @property
    def address(self):
        return self.addresses[0]

    @property
    def replication_address(self):
        """In the network that it has for that, if there are two."""
        return self.addresses[-1]

    @property
    def is_up(self):
        # Not by poll(): whoever has forked since is not the parent of what runs there.
        return self.init is not None and self.pid is not None and not has_ended(self.pid)

    def start(self):
        with open(f"{self.directory}/disks", "w", encoding="ascii") as table:
            for device, (_, loop) in self.disks.items():
                table.write(f"{device} {os.minor(os.stat(loop).st_rdev)}\n")
        self.pid = None
        self.init = subprocess.Popen(
            ["unshare", *self._clocks(), "--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child",
             "--propagation", "private", "--mount-proc", "bash", "-c", self.first_process, "init",
             self.cluster.stage, self.directory, self.name],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            stderr=open(f"{self.directory}/init.log", "w", encoding="utf-8"),
            env={"PATH": PATH, "LOOPS": str(disks.LOOP_NODES), "LC_ALL": "C"}, bufsize=1)
        ready = self.init.stdout.readline().strip()
        if ready != "ready":
            with open(f"{self.directory}/init.log", encoding="utf-8") as log:
                raise Failed(f"node {self.name} did not start: {ready}\n{log.read()}")
        children = run("pgrep", "-P", self.init.pid).stdout.split()
        self.pid = int(children[0])
        with open(self.pid_file, "w", encoding="ascii") as file:
            file.write(str(self.pid))
        self.pid_namespace = os.stat(f"/proc/{self.pid}/ns/pid").st_ino
        # What is mounted in the node is unmounted by whoever has this open last. An engine that did
        # it while it dies would wait for itself, and with it every sync of the machine.
        self.mounts = os.open(f"/proc/{self.pid}/ns/mnt", os.O_RDONLY | os.O_CLOEXEC)
        self.cluster.tell_guard(f"node {self.pid}")
        for number, (port, address) in enumerate(zip(self.ports, self.addresses)):
            interface = f"eth{number}"
            run("ip", "link", "add", port, "netns", self.cluster.hub, "type", "veth",
                "peer", "name", interface, "netns", str(self.pid))
            run("ip", "-n", self.cluster.hub, "link", "set", port, "master", f"br{number}", "up")
            self.host_run("ip", "addr", "add", f"{address}/24", "dev", interface,
                          namespaces=["--net"])
            self.host_run("ip", "link", "set", interface, "up", namespaces=["--net"])

    def _clocks(self):
        """Of its own where they differ. That of the wall is the whole machine's."""
        ahead = self.clock_ahead
        return ["--time", f"--monotonic={ahead}", f"--boottime={ahead}"] if ahead else []

    @property
    def pid_file(self):
        """For whoever enters it: it has another first process after each start."""
        return f"{self.directory}/pid"

    def link(self, up):
        """Plugs its cables in, or out."""
        for port in self.ports:
            run("ip", "-n", self.cluster.hub, "link", "set", port, "up" if up else "down")

    def power_off(self):
        """Everything in the node ends at once, and nobody is told."""
        if self.init is not None:
            self.pull_plug()
            self.clear_away()

    def pull_plug(self):
        """The half of power_off() that others notice. The rest keeps the machine busy for a while
        where the node had hundreds of devices."""
        for port in self.ports:
            run("ip", "-n", self.cluster.hub, "link", "set", port, "down", check=False)
        if self.pid is not None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, signal.SIGKILL)
        self.init.kill()

    def clear_away(self):
        """What is left of it then."""
        self.init.wait()
        until(lambda: has_ended(self.pid), f"the end of node {self.name}")
        if self.mounts is not None:
            os.close(self.mounts)
            self.mounts = None
        self.init.stdin.close()
        self.init.stdout.close()
        self.init = None
        for port in self.ports:
            run("ip", "-n", self.cluster.hub, "link", "del", port, check=False)
        leftovers.detach_loops_of(self.pid_namespace)

    # --- commands ---

    def _enter(self, namespaces=("--all",)):
        if not self.is_up:
            raise NodeIsOff(f"node {self.name} is off")
        flags = list(namespaces)
        if flags == ["--all"]:
            flags = ["--mount", "--uts", "--ipc", "--net", "--pid"]
            if self.clock_ahead:
                flags.append("--time")
        return ["nsenter", "--target", str(self.pid), *flags, "--"]

    def host_run(self, *command, namespaces):
        """A program of the machine in some of the node's namespaces."""
        return run(*self._enter(namespaces), *command)

    def command(self, *command):
        """The words that run a command in the node, for Popen."""
        # Behind nsenter: what it preloads belongs into the node.
        environment = ["env", "-i", f"PATH={PATH}", "HOME=/root", "LC_ALL=C",
                       "TERM=" + os.environ.get("TERM", "dumb"), *self.cluster.environment]
        return [*self._enter(), *environment, *map(str, command)]

    def try_run(self, *command, seconds=60, stdin=None):
        return run_entered(self.command(*command), seconds * SLOWNESS, stdin or "")

    def run(self, *command, **options):
        done = self.try_run(*command, **options)
        if done.returncode != 0:
            raise Failed(f"{self.name}: {' '.join(map(str, command))}: exit {done.returncode}\n"
                         f"{done.stdout}")
        return done.stdout

    def on_terminal(self, *words, seconds=3):
        ours, its = os.openpty()
        with open(ours, "rb", buffering=0) as screen:
            with open(its, "wb") as terminal:
                try:
                    program = subprocess.Popen(self.command("NO_COLOR=1", "timeout", seconds, *words),
                                               stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal)
                except Failed:
                    return ""
            text = b""
            with program, contextlib.suppress(OSError):  # the end of a terminal is an error
                while piece := screen.read(4096):
                    text += piece
            return text.decode()

    def shell(self, script, **options):
        return self.run("bash", "-c", script, **options)

    def write(self, path, text):
        self.run("bash", "-c", 'mkdir -p "$(dirname "$1")" && cat > "$1"', "write", path, stdin=text)

    # --- what DRBD says ---

    def state(self, resource="r0"):
        """(connection state, roles, disk states), "?" for what can't be told."""
        return tuple(self._ask(verb, resource) for verb in ("cstate", "role", "dstate"))

    def _ask(self, verb: str, resource: str) -> str:
        done = self.try_run("drbdadm", verb, resource)
        return done.stdout.strip().splitlines()[-1] if done.returncode == 0 and done.stdout.strip() else "?"

    def wait_for(self, connection=None, disks=None, resource="r0", seconds=30):
        def reached():
            return ((connection is None or self._ask("cstate", resource) == connection)
                    and (disks is None or self._ask("dstate", resource) == disks))
        try:
            until(reached, "", seconds)
        except Failed as late:
            raise Failed(f"{self.name}: wanted {connection} {disks}, is {self.state(resource)}; "
                         f"not within {seconds} s") from late


class Cluster:
    """The nodes and the bridges between them, one a network."""

    node_type = Node

    def __init__(self, name, stage, directory=None, environment=(), networks=1):
        self.stage = os.path.abspath(stage)
        # Of this checkout: two of them can run the same test side by side.
        self.name = name = f"{name}-{zlib.crc32((self.stage + os.environ.get('LOCKSTEP_VARIANT', '')).encode()) & 0xffff:04x}"
        self.directory = os.path.abspath(directory or f"/var/tmp/lockstep-{name}")
        self.hub = f"lockstep-{name}"
        self.tag = f"{sum(map(ord, name)) % 1000:03d}"
        self.environment = list(environment)
        self.networks = NETWORKS[:networks]
        self.nodes = []

    def node(self, name):
        made = self.node_type(self, name, len(self.nodes) + 1)
        self.nodes.append(made)
        return made

    def __enter__(self):
        ctypes.CDLL(None).prctl(1, signal.SIGTERM)
        self.taken = self.take_name()
        leftovers.clear(self.directory, self.hub)
        self.guard = subprocess.Popen(
            [sys.executable, "-B", leftovers.__file__, self.directory, self.hub],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, text=True,
            start_new_session=True, pass_fds=[self.taken.fileno()])
        os.makedirs(self.directory)
        run("ip", "netns", "add", self.hub)
        # A bridge's own address would change with its ports, and nodes would talk to the old one for a
        # while.
        for number, network in enumerate(self.networks):
            bridge = f"br{number}"
            run("ip", "-n", self.hub, "link", "add", bridge, "address", f"02:00:00:00:00:{number + 1:02x}",
                "type", "bridge", "stp_state", "0", "forward_delay", "0")
            run("ip", "-n", self.hub, "addr", "add", f"{network}.1/24", "dev", bridge)
            run("ip", "-n", self.hub, "link", "set", bridge, "up")
        run("ip", "-n", self.hub, "link", "set", "lo", "up")
        return self

    def in_hub(self, *words, **options):
        return run("ip", "netns", "exec", self.hub, *words, **options)

    def take_name(self):
        """It is ours while this is open, here or in the guard: the guard of one that was killed may
        still clear up. An abstract address, since that leaves nothing behind."""
        taken = socket.socket(socket.AF_UNIX)

        def free():
            with contextlib.suppress(OSError):
                taken.bind(f"\0{self.hub}")
                return True
            return False
        until(free, f"the end of another run of {self.name}", 60)
        return taken

    def __exit__(self, *_):
        for each in self.nodes:
            with contextlib.suppress(Failed):
                each.power_off()
            for _, loop in each.disks.values():
                run("losetup", "--detach", loop, check=False)
            for process in reversed(each.helpers):
                process.terminate()
                process.wait()
        leftovers.end_nodes(self.directory, set(), 0)
        leftovers.clear(self.directory, self.hub)
        self.tell_guard("done")
        self.guard.stdin.close()
        self.guard.wait()
        self.taken.close()

    def tell_guard(self, line):
        self.guard.stdin.write(line + "\n")
        self.guard.stdin.flush()
