"""An application that is on every node and uses the device wherever it can be opened: it writes
single blocks with direct I/O, reads others, and keeps an account outside of the node.

    device_user.py DEVICE BLOCKS FIRST SEED AHEAD PACE >>LOG

FIRST: number of its first write; no other run may use the same. AHEAD: seconds of this node's clock
before the machine's. PACE: milliseconds between two writes; the machine has other things to do.
A block says which write it came with (acknowledged_writer.py). Its lines, with
instants of the machine's CLOCK_MONOTONIC in nanoseconds:

    open TIME                       another turn begins: the device can be opened here
    try WRITE BLOCK TIME            before a write; without "ok" nobody knows what became of it
    ok WRITE TIME
    read BLOCK FROM TO WRITE...     what was in that block and those after it, -1: damaged
    error TIME TEXT                 the turn is over
    closed TIME                     as it was asked to by the line "pause"; "go" lets it go on
"""

import mmap
import os
import random
import select
import sys
import time

from acknowledged_writer import BLOCK, block, number_in

LOOK_AGAIN = 0.01  # seconds, for a device that is not there
FLUSH_EVERY = 8


def log(*words):
    os.write(sys.stdout.fileno(), (" ".join(map(str, words)) + "\n").encode())


class User:
    def __init__(self, path, blocks, number, seed, ahead, pace):
        self.path = path
        self.blocks = blocks
        self.number = number
        self.dice = random.Random(seed)
        self.ahead = ahead * 1_000_000_000
        self.pace = pace / 1000
        self.memory = mmap.mmap(-1, blocks * BLOCK)  # aligned, as direct I/O wants it

    def now(self):
        return time.monotonic_ns() - self.ahead

    def asked_to_pause(self, seconds):
        """Waits so long for somebody to say so."""
        if not select.select([sys.stdin], [], [], seconds)[0]:
            return False
        return self.command() == "pause"

    @staticmethod
    def command():
        line = sys.stdin.readline()
        if not line:
            sys.exit(0)
        return line.strip()

    def run(self):
        while True:
            pause = self.asked_to_pause(LOOK_AGAIN)
            if not pause:
                try:
                    device = os.open(self.path, os.O_RDWR | os.O_DIRECT)
                except OSError:
                    continue
                log("open", self.now())
                try:
                    self.use(device)
                except OSError as error:
                    log("error", self.now(), error)
                    continue
                finally:
                    os.close(device)
            log("closed", self.now())
            while self.command() != "go":
                pass

    def use(self, device):
        """Until it is asked to pause."""
        self.read(device, 0, self.blocks)
        while not self.asked_to_pause(self.pace):
            self.write(device, self.dice.randrange(self.blocks))
            self.read(device, self.dice.randrange(self.blocks), 1)
            if self.number % FLUSH_EVERY == 0:
                os.fsync(device)

    def write(self, device, at):
        # Never the same twice: one that has failed may still be on its way.
        number = self.number
        self.number += 1
        self.memory[:BLOCK] = block(number, at)
        log("try", number, at, self.now())
        with memoryview(self.memory) as view, view[:BLOCK] as piece:
            if os.pwrite(device, piece, at * BLOCK) != BLOCK:
                raise OSError("a short write")
        log("ok", number, self.now())

    def read(self, device, first, count):
        began = self.now()
        with memoryview(self.memory) as view, view[:count * BLOCK] as piece:
            if os.preadv(device, [piece], first * BLOCK) != count * BLOCK:
                raise OSError("a short read")
        ended = self.now()
        seen = (number_in(self.memory[at * BLOCK:(at + 1) * BLOCK], first + at)
                for at in range(count))
        log("read", first, began, ended, *(-1 if each is None else each for each in seen))


if __name__ == "__main__":
    User(sys.argv[1], *map(int, sys.argv[2:])).run()
