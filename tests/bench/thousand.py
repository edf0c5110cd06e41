"""100 and 1,000 resources with three replicas each under lockstepd: how time and memory grow with their number.

$COUNTS: the two numbers, with a comma."""

import contextlib
import os
import select
import signal
import subprocess
import time

from harness import disks
from harness.checks import until
from harness.commands import run
from harness.corosync import CorosyncCluster
from harness.daemons import Daemons

from footprint import own_mib
from node_loss import METADATA, SMALL, host_pid
from servers import cpu_us

COUNTS = [int(each) for each in os.environ.get("COUNTS", "100,1000").split(",")]
LIMIT = 1800
CONTROL = "linear work"


def drbd_conf(nodes, count):
    def resource(index):
        hosts = "".join(f"on {each.name} {{ node-id {number}; address {each.replication_address}:{7000 + index}; }} "
                        for number, each in enumerate(nodes))
        return (f"resource r{index} {{ device minor {index}; disk /dev/disk{index}; meta-disk internal; {hosts}"
                f"connection-mesh {{ hosts {' '.join(each.name for each in nodes)}; }} }}\n")
    return "common { options { quorum majority; on-no-quorum io-error; } }\n" + "".join(map(resource, range(count)))


def on_all(nodes, script):
    running = [subprocess.Popen(node.command("sh", "-ec", script), stdout=subprocess.DEVNULL) for node in nodes]
    if any([each.wait(LIMIT) for each in running]):
        raise SystemExit(f"{script} has failed")


def processes_named(pattern, node):
    found = []
    for pid in run("pgrep", "-x", pattern).stdout.split():
        with contextlib.suppress(OSError):
            found += [pid] if os.stat(f"/proc/{pid}/ns/pid").st_ino == node.pid_namespace else []
    return found


def processes_of(node):
    """Its engines with their keepers and log writers, and its daemon."""
    return [host_pid(node, "lockstepd"), *processes_named("lockstep-(engine|keeper|log)", node)]


def percent_of_a_processor(pids):
    """Over two periods of the pings."""
    before, began = sum(map(cpu_us, pids)), time.monotonic()
    time.sleep(20)
    return (sum(map(cpu_us, pids)) - before) / (time.monotonic() - began) / 1e4


class Fleet(Daemons):
    def __init__(self, cluster, count):
        super().__init__(cluster)
        self.count = count

    def primaries(self, node):
        return node.run("drbdsetup", "status", seconds=LIMIT).count(" role:Primary\n  disk:UpToDate")

    def seconds_to_come_up(self):
        """From `drbdadm up all` until all are Primary on the first node. As at a boot, lockstepd starts after that command."""
        nodes = self.cluster.nodes
        for node in nodes:
            node.write("/etc/drbd.conf", drbd_conf(nodes, self.count))
            node.write("/etc/lockstep.conf", "common { promotion self; prefer alpha; }\n")
            node.run("drbdadm", "--force", "create-md", "r0")
            node.run("python3", "-c", METADATA, self.count, seconds=LIMIT)
            self.start_daemon(node)
        self.alpha.run("lockstep", "init")
        for node in nodes[1:]:
            self.alpha.run("lockstep", "add-node", node.name)
        self.alpha.shell(f"for i in $(seq 0 {self.count - 1}); do lockstep create r$i --in-sync alpha; done", seconds=LIMIT)
        for node in nodes:
            self.kill_daemon(node)
        began = time.monotonic()
        on_all(nodes, "drbdadm up all")
        for node in nodes:
            self.start_daemon(node)
        self.alpha.shell("drbdadm wait-connect all; drbdadm -- --clear-bitmap new-current-uuid all", seconds=LIMIT)
        until(lambda: self.primaries(self.alpha) == self.count, "all to be Primary", LIMIT, 1)
        return time.monotonic() - began

    def seconds_of_linear_work(self):
        """The control for coming up, which starts about ten programs for each resource on each node.
        It shows how much the machine itself slows down beside so many idle processes. ninja is any small C++ program."""
        began = time.monotonic()
        on_all(self.cluster.nodes, f"for i in $(seq {10 * self.count}); do ninja --version; done")
        return time.monotonic() - began

    def idle(self):
        """Percent of a processor, and MiB, of the first node."""
        pids = processes_of(self.alpha)
        seen = []

        def has_settled():  # lockstepd treats a resource as active for a minute after its last change
            seen.append(percent_of_a_processor(pids))
            return len(seen) >= 6 and sum(seen[-2:]) > 0.95 * sum(seen[-4:-2])

        until(has_settled, "the load to stop falling after the promotions", 600, 0.1)
        return sum(seen[-2:]) / 2, sum(map(own_mib, pids))

    def seconds_to_end_hung_engines(self):
        """Of ten idle Secondaries, until lockstepd has killed the last one."""
        engines = processes_named("lockstep-engine", self.gamma)
        hung = [os.pidfd_open(int(pid)) for pid in engines[::max(len(engines) // 10, 1)]]
        began = time.monotonic()
        for each in hung:
            signal.pidfd_send_signal(each, signal.SIGSTOP)
        for each in hung:
            if not select.select([each], [], [], 120)[0]:
                raise SystemExit("lockstepd has not killed a hung engine within two minutes")
            os.close(each)
        took = time.monotonic() - began
        until(lambda: self.alpha.run("drbdsetup", "status", seconds=LIMIT).count("peer-disk:UpToDate") == 2 * self.count,
              "their successors to be in sync", LIMIT, 1)
        return took

    def seconds_to_fail_over(self):
        """From the loss of power until all are Primary elsewhere."""
        began = time.monotonic()
        self.alpha.pull_plug()
        until(lambda: self.primaries(self.beta) + self.primaries(self.gamma) == self.count, "the failover", LIMIT, self.count / 500)
        took = time.monotonic() - began
        self.alpha.clear_away()
        return took


def measured(bench, count):
    usual, disks.LOOP_NODES = disks.LOOP_NODES, 7 * count
    earlier_loops = disks.loop_numbers() | set(range(usual))
    with CorosyncCluster("thousand", bench.stage, ("alpha", "beta", "gamma"), real_time=True) as cluster:
        for node in cluster.nodes:
            for index in range(count):
                node.add_disk(f"disk{index}", SMALL)
        cluster.start()
        fleet = Fleet(cluster, count)
        yield "coming up", "s", fleet.seconds_to_come_up()
        percent, mib = fleet.idle()
        bench.row(f"{count} resources, idle", percent, "%", "5 % of a processor", 5, 1.0, below=True)
        yield "memory", "MiB", mib
        yield CONTROL, "s", fleet.seconds_of_linear_work()
        yield "end of a hung engine", "s", fleet.seconds_to_end_hung_engines()
        yield "failover", "s", fleet.seconds_to_fail_over()
    disks.LOOP_NODES = usual
    disks.remove_loop_devices(disks.loop_numbers() - earlier_loops)


def thousand(bench):
    few, many = COUNTS
    seen = {what: value for what, _, value in measured(bench, few)}
    for what, unit, value in measured(bench, many):
        bench.row(f"{many} resources, {what}", value, unit, f"{few} resources", seen[what],
                  None if what == CONTROL else 1.2 * many / few, below=True)
