"""Writes to two volumes, one write after the other. Its number alone gives the place and the content of a write,
so the highest number on the volumes tells what all other places must hold.

    ordered_writer.py write     continues after the highest number; each input line gives the pause between writes
    ordered_writer.py check     prints the highest number, or fails
"""

import mmap
import os
import random
import select
import sys

CHUNK = 32 << 10
CHUNKS = 256


def place(number):
    """Every other series of writes goes almost only to volume 0."""
    draw = random.Random(number)
    return int(draw.random() < (0.03 if number // 200 % 2 else 0.5)), draw.randrange(CHUNKS)


def content(number):
    return number.to_bytes(8, "big") * (CHUNK // 8)


def read_all(devices, buffer):
    found = {}
    for volume, device in enumerate(devices):
        for chunk in range(CHUNKS):
            os.preadv(device, [buffer], chunk * CHUNK)
            found[volume, chunk] = buffer[:]
    return found, max(int.from_bytes(each[:8], "big") for each in found.values())


def write(devices, buffer):
    # The last write may have been cut off.
    number, pause = max(1, read_all(devices, buffer)[1]), 0.02
    while True:
        volume, chunk = place(number)
        buffer[:] = content(number)
        os.pwrite(devices[volume], buffer, chunk * CHUNK)
        os.write(1, b"%d\n" % number)
        number += 1
        if select.select([0], [], [], pause)[0]:
            line = os.read(0, 100)
            if not line:
                return
            pause = float(line.split()[-1])


def check(devices, buffer):
    found, highest = read_all(devices, buffer)
    wanted = {place(number): number for number in range(1, highest)}
    wrong = [f"volume {volume} chunk {chunk} has write {int.from_bytes(data[:8], 'big')}, not {wanted.get((volume, chunk), 0)}"
             for (volume, chunk), data in found.items()
             if (volume, chunk) != place(highest) and data != content(wanted.get((volume, chunk), 0))]
    if wrong:
        sys.exit(f"write {highest} is there, but {len(wrong)} places are wrong: {wrong[0]}")
    print(highest)


if __name__ == "__main__":
    {"write": write, "check": check}[sys.argv[1]](
        [os.open(f"/dev/drbd{minor}", os.O_RDWR | os.O_DIRECT) for minor in (0, 1)], mmap.mmap(-1, CHUNK))
