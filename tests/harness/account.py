"""What a writer on a node was acknowledged, by its own log (acknowledged_writer.py), against what a
device holds.

    account = Account(path)
    writer = Writer(node, account, seed)
    writer.wait_for_more(5)
    account.check(lambda: contents(node))
"""

import contextlib
import os
import signal
import subprocess

from harness.checks import SLOWNESS, Failed, expect, until
from harness.programs import acknowledged_writer

BLOCKS = (16 << 20) // acknowledged_writer.BLOCK
DEVICE = "/dev/drbd0"
WRITER = os.path.realpath(acknowledged_writer.__file__)


class Account:
    """The writer's log: what it tried, and what of that was acknowledged."""

    def __init__(self, path):
        self.path = path
        self.tried = {}  # number of a write -> its blocks
        self.certain = {}  # block -> the last write of it that was acknowledged
        self.count = 0
        self.offset = 0
        with open(path, "xb"):
            pass

    def read_on(self):
        with open(self.path, "rb") as log:
            log.seek(self.offset)
            text = log.read()
        whole = text.rfind(b"\n") + 1
        self.offset += whole
        for line in text[:whole].decode().splitlines():
            word, number, *where = line.split()
            if word == "try":
                first, count = map(int, where)
                self.tried[int(number)] = range(first, first + count)
            else:
                self.count += 1
                for at in self.tried[int(number)]:
                    self.certain[at] = int(number)

    def check(self, read):
        """What `read` returns has everything acknowledged before, and nothing that was not tried."""
        self.read_on()
        certain = dict(self.certain)
        data = read()
        self.read_on()
        size = acknowledged_writer.BLOCK
        for at, number in certain.items():
            seen = acknowledged_writer.number_in(data[at * size:(at + 1) * size], at)
            expect(seen is not None, f"block {at} is damaged")
            expect(seen >= number and at in self.tried.get(seen, ()),
                   f"block {at}: write {number} was acknowledged, {seen} is there")


def contents(node):
    """What the node's device holds where the writer writes."""
    size = BLOCKS * acknowledged_writer.BLOCK
    done = subprocess.run(
        node.command("dd", f"if={DEVICE}", "bs=1M", f"count={size >> 20}", "iflag=direct",
                     "status=none"), capture_output=True, timeout=60 * SLOWNESS)
    expect(done.returncode == 0, f"{DEVICE} can't be read: {done.stderr.decode()}")
    return done.stdout


class Writer:
    """Runs on a node, with its log outside of it."""

    def __init__(self, node, account, seed):
        self.node = node
        self.account = account
        account.read_on()
        number = max(account.tried, default=0) + 1
        with open(account.path, "ab") as log:
            self.process = subprocess.Popen(
                node.command("python3", "-B", WRITER, DEVICE, BLOCKS, seed, number),
                stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.PIPE, text=True,
                start_new_session=True)

    def wait_for_more(self, writes):
        """Until so many more are acknowledged; it must not end."""
        self.account.read_on()
        goal = self.account.count + writes

        def more():
            if self.process.poll() is not None:
                raise Failed(f"the writer ended: {self.process.stderr.read()}")
            self.account.read_on()
            return self.account.count >= goal
        until(more, "writes to be acknowledged", 30)

    def end(self):
        # As a group: nsenter is only the parent of the writer in the node.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate(timeout=30 * SLOWNESS)
