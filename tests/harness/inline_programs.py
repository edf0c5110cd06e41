"""Short programs that a scenario passes to `python3 -c` on a node."""

import subprocess

from harness.checks import same

WRITER = """
import os, select, time
file, longest = os.open("/srv/load", os.O_WRONLY | os.O_CREAT | os.O_DSYNC), 0
print("started", flush=True)
while not select.select([0], [], [], 0.005)[0]:
    began = time.monotonic()
    os.pwrite(file, os.urandom(4096), 0)
    longest = max(longest, time.monotonic() - began)
print(f"{longest:.2f}")
"""
# Its counter lies behind the file system. It uses the page cache.
OPENER = """
import os, sys
device, place = os.open("/dev/drbd0", os.O_RDWR), 40 << 20
print("open", flush=True)
for line in sys.stdin:
    try:
        value = int.from_bytes(os.pread(device, 8, place), "big")
        if line == "add\\n":
            os.pwrite(device, (value + 1).to_bytes(8, "big"), place)
            os.fsync(device)
        print(value, flush=True)
    except OSError:
        print(-1, flush=True)
"""


class Opener:
    def __init__(self, node):
        self.process = subprocess.Popen(node.command("python3", "-ISc", OPENER), stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        same(self.process.stdout.readline(), "open\n")

    def ask(self, what):
        """The value that it has read, or -1."""
        print(what, file=self.process.stdin, flush=True)
        return int(self.process.stdout.readline())

    def close(self):
        self.process.communicate()
