"""What is compared: engines on plain files, and the bare mirror."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import time

from harness import seccomp
from harness.checks import until_with

wait_until = until_with(seconds=60, interval=0.02)


def run(*command, **options):
    done = subprocess.run([str(each) for each in command], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}: exit {done.returncode}\n{done.stdout}")
    return done.stdout


def fill(path, size):
    with open(path, "wb") as image:
        block = os.urandom(1 << 20)
        for _ in range(size >> 20):
            image.write(block)
        os.fsync(image.fileno())
        # Pages in the cache would send direct writes to a worker thread of io_uring.
        os.posix_fadvise(image.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def cpu_us(pid):
    """Processor time of all threads, worker threads of io_uring included."""
    total = 0
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(OSError), \
                open(f"/proc/{pid}/task/{thread}/schedstat", encoding="ascii") as file:
            total += int(file.read().split()[0])
    return total / 1000


def main_thread_us(pid):
    with open(f"/proc/{pid}/schedstat", encoding="ascii") as file:
        return int(file.read().split()[0]) / 1000


class Engine:
    """One engine on a plain file; two of them make a pair on the loopback. `data` bytes of the
    device are written at the start, the rest of `size` is a hole."""

    prefix: tuple[str, ...] = ()  # of its commands

    def __init__(self, bench, name, port, peer_port, size=None, data=None, device_nodes=False,
                 options=""):
        self.directory = f"{bench.directory}/{name}"
        os.makedirs(f"{self.directory}/dev")
        self.image = f"{self.directory}/disk"
        self.bench = bench
        nodes = f"--device-directory={self.directory}/dev" if device_nodes else "--no-device-nodes"
        self.environment = {
            **os.environ,
            "LOCKSTEP_RUNTIME_DIRECTORY": f"{self.directory}/run",
            "LOCKSTEP_ENGINE": f"{bench.stage}/usr/lib/lockstep/lockstep-engine",
            "LOCKSTEP_ENGINE_OPTIONS": f"--files {nodes} --helper=disabled "
                                       f"--log={self.directory}/log {options}",
        }
        self.addresses = (f"ipv4:127.0.0.1:{port}", f"ipv4:127.0.0.1:{peer_port}")
        self.node = f"{self.directory}/dev/drbd0"
        size = size or bench.size
        fill(self.image, data or size)
        os.truncate(self.image, size)
        bench.cleanup.callback(self.stop)
        self.bring_up()

    def create_metadata(self, version: str, *peers: str) -> None:
        run(f"{self.bench.stage}/usr/sbin/drbdmeta", "--force", "0", version, self.image, "internal",
            "create-md", *peers, env=self.environment)

    def bring_up(self) -> None:
        self.create_metadata("v08")
        self.setup("new-resource", "r0")
        self.setup("new-minor", "r0", "0", "0")
        self.setup("attach", "0", self.image, self.image, "internal",
                   "--c-max-rate=4096M", "--c-min-rate=0", "--c-fill-target=4M")

    def setup(self, *words, check=True):
        program = f"{self.bench.stage}/usr/sbin/drbdsetup"
        if words[0] == "new-resource" and self.bench.refuses_io_uring:
            return run(*self.prefix, sys.executable, "-IS", seccomp.__file__, program, *words, env=self.environment)
        if check:
            return run(*self.prefix, program, *words, env=self.environment)
        return subprocess.run([*self.prefix, program, *words], env=self.environment, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False).stdout

    def primary(self):
        self.setup("primary", "0", "--force")
        return self

    def stop(self):
        self.setup("down", "r0", check=False)

    def uri(self):
        for where, _, files in os.walk(f"{self.directory}/run"):
            for each in files:
                if each.startswith("nbd"):
                    return f"nbd+unix:///?socket={os.path.join(where, each)}"
        return sys.exit(f"no NBD socket below {self.directory}/run")

    def connect(self, protocol, *options):
        self.setup("connect", "r0", *self.addresses, f"--protocol={protocol}",
                   "--max-buffers=8192", *options)

    def state(self):
        return self.setup("dstate", "0", check=False).strip()

    def connected(self):
        return self.setup("cstate", "0", check=False).strip() == "Connected"

    def stands_alone(self):
        return self.setup("cstate", "0", check=False).strip() == "StandAlone"

    def out_of_sync_kib(self):
        text = self.setup("status", "r0", "--verbose", "--statistics")
        return int(re.search(r"out-of-sync:(\d+)", text).group(1))

    def pid(self):
        """Of the engine; the keeper beside it has no ring."""
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                with open(f"/proc/{pid}/environ", "rb") as file:
                    if f"={self.directory}/run\0".encode() not in file.read() + b"\0":
                        continue
                links = [os.readlink(f"/proc/{pid}/fd/{each}")
                         for each in os.listdir(f"/proc/{pid}/fd")]
                with open(f"/proc/{pid}/comm", encoding="ascii") as file:
                    is_engine = self.bench.refuses_io_uring and file.read() == "lockstep-engine\n"
                if is_engine or any("io_uring" in each for each in links):
                    return int(pid)
        return sys.exit(f"no engine runs for {self.directory}")

    def memory_mib(self):
        with open(f"/proc/{self.pid()}/status", encoding="ascii") as file:
            return int(re.search(r"VmRSS:\s+(\d+)", file.read()).group(1)) / 1024

    @contextlib.contextmanager
    def frozen(self):
        pid = self.pid()
        os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)


def synced(left, right, protocol, *options):
    """Makes a pair, and returns how long its first sync took."""
    left.connect(protocol, *options)
    right.connect(protocol, *options)
    wait_until(lambda: left.state() == "Inconsistent/Inconsistent", "the pair to connect")
    began = time.monotonic()
    left.primary()
    wait_until(lambda: left.state() == "UpToDate/UpToDate", "the first sync", 120)
    return time.monotonic() - began


def built(bench, path):
    """A program of the tests, which is not installed."""
    program = os.path.join(os.path.dirname(bench.stage), "tests", path)
    if not os.access(program, os.X_OK):
        sys.exit(f"{program} is not there: build the target `{os.path.basename(path)}`, or name the other groups")
    return program


class BareMirror:
    """bare_mirror/main.cpp on one file, or on more with its peers on the loopback, from `port` on."""

    def __init__(self, bench, name, *images, port, flush_interval=0, options=()):
        self.node = f"{bench.directory}/{name}"
        self.processes = []
        bench.cleanup.callback(self.stop)
        peers = {image: ["127.0.0.1", str(port + at)] for at, image in enumerate(images[1:])}
        for words in [*([image, "peer", *address, str(flush_interval)] for image, address in peers.items()),
                      [images[0], "loop", self.node, *(word for address in peers.values() for word in address)]]:
            self.processes.append(subprocess.Popen([built(bench, "bench/bare_mirror"), *words, *options],
                                                   stdout=subprocess.PIPE, start_new_session=True))
            if not self.processes[-1].stdout.readline():
                sys.exit("the bare mirror has not started")

    def stop(self):
        for each in reversed(self.processes):
            each.terminate()
            each.communicate()
        self.processes = []
