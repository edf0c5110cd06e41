"""How the parts of a MatrixCluster fail. Each fault is a context manager of a node, and is gone when that ends."""

import contextlib
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness.checks import expect
from harness.matrix.cluster import HANDLER_FAULT, STATE, processes_of, send_signal
from harness.programs import commit_log

CLIENT, REPLICATION = 0, 1


def briefly(fault, seconds=2.5):
    @contextmanager
    def injected(node):
        with fault(node):
            time.sleep(seconds)
        yield
    return injected


def repeated(fault, failing, working):
    @contextmanager
    def injected(node):
        ended = threading.Event()

        def repeat():
            while not ended.wait(working) and node.is_up:
                with fault(node):
                    ended.wait(failing)
        with ThreadPoolExecutor(1) as pool:
            repeating = pool.submit(repeat)
            try:
                yield
            finally:
                ended.set()
            repeating.result()  # a fault that could not be injected fails the cell
    return injected


def flapping(fault):
    return repeated(fault, 4, 3)


def slow(hang, stall=0.35):
    return repeated(hang, stall, 0.03)


@contextmanager
def power_loss(node):
    node.cluster.switch.pull_plug(node)
    yield


def stopped(*names):
    """Without a name: all processes of the node."""
    @contextmanager
    def injected(node):
        pids = [pid for name in names or [None] for pid in processes_of(node, name)]
        send_signal(pids, signal.SIGSTOP)
        try:
            yield
        finally:
            send_signal(set(pids) & set(processes_of(node)), signal.SIGCONT)
    return injected


def killed(name):
    @contextmanager
    def injected(node):
        pids = processes_of(node, name)
        expect(pids, f"{name} runs on {node.name}")
        send_signal(pids, signal.SIGKILL)
        yield
    return injected


def daemon_ended(name, number=signal.SIGKILL):
    @contextmanager
    def injected(node):
        node.stop_daemon(name, number)
        yield
        if node.is_up:
            node.start_daemons()
    return injected


def unplugged(*networks, everywhere=False):
    @contextmanager
    def injected(node):
        ports = [each.ports[network] for each in (node.cluster.nodes if everywhere else [node]) for network in networks]
        for each in ports:
            node.cluster.in_hub("ip", "link", "set", each, "down")
        yield
        for each in ports:
            node.cluster.in_hub("ip", "link", "set", each, "up", check=False)  # the node may have been fenced
    return injected


def dropped(network, sent=True, received=True, percent=100, everywhere=False):
    """The switch drops frames, and the node keeps its link."""
    @contextmanager
    def injected(node):
        ports = ", ".join(f'"{each.ports[network]}"' for each in (node.cluster.nodes if everywhere else [node]))
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; "
                         f"{side} {{ {ports} }} numgen random mod 100 < {percent} drop; }}\n".replace("< 100", "<= 99")
                         for hook, side, wanted in (("prerouting", "iifname", sent), ("postrouting", "oifname", received))
                         if wanted)
        node.cluster.in_hub("nft", "-f", "-", input=f"table bridge fault {{\n{chains}}}\n")
        yield
        node.cluster.in_hub("nft", "delete", "table", "bridge", "fault")
    return injected


def throttled(network):
    @contextmanager
    def injected(node):
        root = ("dev", node.ports[network], "root")
        node.cluster.in_hub("tc", "qdisc", "add", *root, "tbf", "rate", "1mbit", "burst", "4k", "latency", "100ms")
        yield
        node.cluster.in_hub("tc", "qdisc", "del", *root, check=node.is_up)
    return injected


def disk_errors(device, *kinds):
    @contextmanager
    def injected(node):
        for each in kinds:
            os.mknod(f"{node.faulty[device]}.{each}")
        yield
        for each in kinds:
            os.remove(f"{node.faulty[device]}.{each}")
    return injected


def disk_hung(device):
    @contextmanager
    def injected(node):
        node.hang(node.faulty[device], True)
        try:
            yield
        finally:
            node.hang(node.faulty[device], False)
    return injected


def by_commands(begin, end):
    @contextmanager
    def injected(node):
        node.shell(begin)
        yield
        if node.is_up:
            node.shell(end)
    return injected


system_disk_full = by_commands(f"! dd if=/dev/zero of={STATE}/filler bs=1k conv=fsync", f"rm {STATE}/filler")
# What errors=remount-ro leaves of a disk that has failed.
system_disk_dead = by_commands(f"mount --bind -o ro {STATE} {STATE}", f"umount {STATE}")
service_broken = by_commands(f"touch {commit_log.BROKEN}; commit_log stop", f"rm {commit_log.BROKEN}")

file_system_shut_down = by_commands("xfs_io -x -c shutdown /srv", "true")


def file_missing(path):
    return by_commands(f"mv {path} {path}.away", f"mv {path}.away {path}")


def then_cleaned_up(fault):
    """Pacemaker remembers a failed start until an administrator has seen it."""
    @contextmanager
    def injected(node):
        with fault(node):
            yield
        next(each for each in node.cluster.nodes if each.is_up).run("crm_resource", "--cleanup")
    return injected


def then_attached(fault):
    @contextmanager
    def injected(node):
        with fault(node):
            yield
        node.run("drbdadm", "attach", "r0")
    return injected


@contextmanager
def quorum_device_dead(node):
    node.cluster.device.stop()
    yield
    node.cluster.device.start()


def handler_fails_once(script):
    """The Primary calls its fence-peer handler when it loses this node."""
    @contextmanager
    def injected(node):
        node.cluster.alpha.write(HANDLER_FAULT, f"rm {HANDLER_FAULT}; {script}\n")
        with power_loss(node):
            yield
        node.cluster.alpha.run("test", "!", "-e", HANDLER_FAULT)
    return injected


def switch_fails(how):
    @contextmanager
    def injected(node):
        with contextlib.ExitStack() as undo:
            setattr(node.cluster.switch, how, True)
            undo.callback(setattr, node.cluster.switch, how, False)
            yield
    return injected
