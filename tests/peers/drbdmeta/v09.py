#!/usr/bin/env python3
"""Every command on metadata of DRBD 9, over sizes, placements and numbers of peers: ours against the
original.

usage: v09.py OUR_DRBDMETA ORIGINAL_DRBDMETA [SEED]
"""
import os
import random
import re
import sys

from harness.tap import Tap

from apply_al import Log84
from edit_and_restore import FORCE, random_words
from pair import GIB, KIB, MIB, TIB, DiskPair, enter, same, show

LOOKS = (("dump-md",), ("get-gi", "--node-id", "0"), ("show-gi", "--node-id", "31"), ("dstate",),
         ("read-dev-uuid",))
PRIMARY = 0x2


def look(tap, pair, name):
    """Both programs read one disk: the other one has the same bytes."""
    for words in LOOKS:
        answers = [pair.run(program, 0, *words, options=FORCE) for program in (0, 1)]
        tap.check(f"{words[0]}, {name}", answers[0].code == 0 and same(answers, err=True),
                  show(answers))


def shapes(rng):
    """Where one bitmap ends and the next begins is decided by size and number of peers alike."""
    yield from ((64 * MIB, "internal", peers) for peers in (1, 2, 3, 7, 30, 31))
    yield from ((MIB, "internal", 3), (128 * MIB, "internal", 1), (128 * MIB, "internal", 2),
                (20970496 * KIB, "internal", 3), (TIB, "internal", 7), (128 * MIB, 0, 7),
                (272 * MIB, 1, 31), (MIB, "flex-external", 1), (33 * MIB, "flex-external", 5))
    for _ in range(15):
        index = rng.choice(("internal", "internal", "flex-external", 0))
        size = 512 * rng.randrange(2048, 2 * 2 ** rng.randrange(11, 28 if index == "internal"
                                                                else 16))
        peers = rng.randrange(1, 32)
        yield max(size, 128 * MIB if index == 0 else 2 * MIB), index, peers


def compare_creation(tap, rng):
    for size, index, peers in shapes(rng):
        name = f"{peers} peers, {index} on {size} bytes"
        with DiskPair(size, index, "v09") as pair:
            answers = pair.both("create-md", str(peers))
            tap.check(f"create-md, {name}: same answer", same(answers) and answers[0].code == 0,
                      show(answers))
            tap.check(f"create-md, {name}: same bytes", pair.same_bytes(), pair.difference())
            look(tap, pair, name)


def usable(pair):
    """Sectors that the metadata leave for data, from the place of the bitmap."""
    fields = dict(line[2:].split(" ") for line in pair.run(1, 1, "dump-md").out.splitlines()
                  if "_offset " in line)
    return int(fields["bm_offset"]) // 512


def random_dump(rng, sectors, peers):
    """The text, and the bits of each bitmap as bytes."""
    indices = list(range(peers)) + [-1] * 32
    rng.shuffle(indices)
    records = "".join(
        f"peer[{node}] {{ bitmap-index {indices[node]}; bitmap-uuid 0x{rng.getrandbits(64):016X}; "
        f"bitmap-dagtag 0x{rng.getrandbits(64):016X}; flags 0x{rng.getrandbits(5):08X}; }}\n"
        for node in rng.sample(range(32), 32))
    history = " ".join(f"0x{rng.getrandbits(64):016X};" for _ in range(32))
    words = ((sectors + 7) // 8 + 63) // 64
    bitmaps = [random_words(rng, words) for _ in range(peers)]
    return f"""version "v09"; max-peers {peers}; node-id {rng.randrange(-1, 32)};
current-uuid 0x{rng.getrandbits(64):016X}; flags 0x{0x11 | rng.getrandbits(11):08X};
{records} history-uuids {{ {history} }}
la-size-sect {sectors}; bm-byte-per-bit 4096; device-uuid 0x{rng.getrandbits(64):016X};
la-peer-max-bio-size 4096; al-stripes 1; al-stripe-size-4k 8;
""" + "".join(f"bitmap[{i}] {{ {text} }}\n" for i, (text, _) in enumerate(bitmaps)), [
        data for _, data in bitmaps]


def interleaved(bitmaps):
    return b"".join(one[at:at + 4] for at in range(0, len(bitmaps[0]), 4) for one in bitmaps)


class Used:
    """Both disks with the same random metadata."""

    def __init__(self, tap, rng, size, peers, index="internal"):
        self.pair = DiskPair(size, index, "v09")
        self.pair.both("create-md", str(peers))
        room = usable(self.pair) if index == "internal" else 64 * MIB // 512
        self.sectors = room - rng.choice((0, 1, 9, 1029))
        text, self.bitmaps = random_dump(rng, self.sectors, peers)
        path = os.path.join(self.pair.directory, "dump")
        with open(path, "w", encoding="ascii") as file:
            file.write(text)
        self.path = path
        self.answers = self.pair.both("restore-md", path, options=FORCE)
        tap.check(f"restore-md, {peers} peers, {index} on {size} bytes: same answer and bytes",
                  same(self.answers) and self.answers[0].code == 0 and self.pair.same_bytes(),
                  show(self.answers) + self.pair.difference())

    def offsets(self):
        fields = dict(line[2:].split(" ") for line in
                      self.pair.run(1, 1, "dump-md", options=FORCE).out.splitlines()
                      if "_offset " in line)
        return [int(fields[name]) for name in ("md_offset", "al_offset", "bm_offset")]

    def __enter__(self):
        return self

    def __exit__(self, *args):
        self.pair.__exit__(*args)


def compare_use(tap, rng):
    for size, peers, index in ((64 * MIB, 1, "internal"), (64 * MIB, 3, "internal"),
                               (GIB, 7, "internal"), (300 * MIB, 31, "internal"),
                               (200 * MIB + 512, 2, "internal"), (4 * MIB, 5, "flex-external"),
                               (128 * MIB, 4, 0), (128 * MIB + 80 * KIB, 1, "internal")):
        with Used(tap, rng, size, peers, index) as used:
            pair, name = used.pair, f"{peers} peers, {index} on {size} bytes"
            superblock, log, bitmap = used.offsets()
            expected = interleaved(used.bitmaps)
            tap.check(f"the bitmaps are those of the dump, {name}",
                      pair.disks[0].read(bitmap, len(expected)) == expected)
            answers = pair.both("verify-dump", used.path)
            tap.check(f"verify-dump, {name}", answers[0].code == answers[1].code == 0 and
                      answers[0].out == "input file parsed ok\n", show(answers))
            look(tap, pair, name)
            compare_log(tap, rng, used, name, superblock, log)
            compare_edits(tap, rng, pair, name)


def compare_log(tap, rng, used, name, superblock, log):
    """What a crashed node was writing is marked in the bitmaps of all peers."""
    pair, extents = used.pair, (used.sectors + 8191) // 8192
    written = Log84(1, 8, 67, rng.choice((0, 0xfffffff8)))
    for _ in range(9):
        written.commit([(rng.randrange(67), rng.randrange(extents))
                        for _ in range(rng.randrange(64))])
    written.commit([(3, extents - 1)])
    flags = int.from_bytes(pair.disks[0].read(superblock + 56, 4), "big") & ~0x80 | PRIMARY
    for disk in pair.disks:
        disk.write((log, written.area()), (superblock + 56, flags.to_bytes(4, "big")))
    answers = pair.both("dump-md")
    tap.check(f"dump-md of a log that is not applied, {name}",
              same(answers, err=True) and answers[0].code == 1, show(answers))
    answers = pair.both("apply-al")
    tap.check(f"apply-al, {name}: same answer", same(answers, err=True) and answers[0].code == 0,
              show(answers))
    tap.check(f"apply-al, {name}: same bytes", pair.same_bytes(), pair.difference())


def compare_edits(tap, rng, pair, name):
    fields = [f"{rng.getrandbits(64):X}" for _ in range(4)] + [
        str(rng.getrandbits(1)) for _ in range(12)]
    for words in (("set-gi", "--node-id", "5", ":".join(fields)),
                  ("set-gi", "--node-id", "31", "::7:8:1:1"), ("set-gi", "--node-id", "0", "::::2"),
                  ("set-gi", "1:2"), ("outdate",), ("get-gi",), ("get-gi", "--node-id", "5"),
                  ("show-gi", "--node-id", "5"), ("write-dev-uuid", "ABCDEF0123456789"),
                  ("outdate", "--node-id", "1"), ("invalidate",), ("outdate",), ("dstate",),
                  ("get-gi", "--node-id", "9"), ("wipe-md",), ("dump-md",)):
        answers = pair.both(*words, options=FORCE)
        tap.check(f"{' '.join(words)}, {name}: same answer",
                  same(answers) and bool(answers[0].err) >= bool(answers[1].err), show(answers))
        if words[0] not in ("get-gi", "show-gi", "dstate", "dump-md"):
            tap.check(f"{words[0]}, {name}: same bytes", pair.same_bytes(), pair.difference())


def compare_conversions(tap, rng):
    """What the original does right: a pair that was in sync, and one bitmap that belongs to node 0."""
    for size, index in ((64 * MIB, "internal"), (5 * MIB, "flex-external"), (128 * MIB, 0)):
        for flags in ("1:1:0:1:0:1:0", "1:0:0:0:0:0:0", "0:0:0:0:0:0:0"):
            with DiskPair(size, index) as pair:
                pair.both("create-md")
                pair.both("set-gi", f"ABCDEF:0:1234:5678:{flags}", options=FORCE)
                pair.version = "v09"
                answers = pair.both("create-md", "5", options=FORCE)
                tap.check(f"v08 with {flags} to v09, {index}: same exit code and bytes",
                          answers[0].code == answers[1].code == 0 and pair.same_bytes(),
                          show(answers) + pair.difference())
                answers = pair.both("dump-md")
                tap.check(f"and the same dump, {index}", same(answers), show(answers))
        with Used(tap, rng, size, 1, index) as used:
            pair = used.pair
            with open(used.path, encoding="ascii") as file:
                text = re.sub(r"bitmap-index 0;", "bitmap-index -1;", file.read())
            text = re.sub(r"node-id -?\d+; c", "node-id 1; c", text)
            text = re.sub(r"\nc(.*) flags 0x\w+;", r"\nc\1 flags 0x00000091;", text)
            text = re.sub(r"peer\[0\] { bitmap-index -1", "peer[0] { bitmap-index 0", text)
            with open(used.path, "w", encoding="ascii") as file:
                file.write(text)
            pair.both("restore-md", used.path, options=FORCE)
            pair.both("apply-al")
            pair.version = "v08"
            answers = pair.both("create-md", options=FORCE)
            tap.check(f"v09 to v08, {index}: same exit code and bytes",
                      answers[0].code == answers[1].code == 0 and pair.same_bytes(),
                      show(answers) + pair.difference())
            answers = pair.both("dump-md")
            tap.check(f"and the same dump, {index}", same(answers), show(answers))


def compare_refusals(tap):
    with DiskPair(4 * MIB, "internal", "v09") as pair:
        for command in ("get-gi", "dump-md", "dstate", "apply-al", "outdate", "invalidate",
                        "wipe-md"):
            answers = pair.both(command, *(("--node-id", "1") if command == "get-gi" else ()))
            tap.check(f"{command} without metadata: same answer", same(answers), show(answers))
        for words in ((), ("0",), ("32",), ("x",), ("3x",), ("-1",), ("3k",)):
            answers = pair.both("create-md", "--", *words)
            tap.check(f"create-md {' '.join(words)}: same refusal",
                      same(answers) and answers[0].code == 20 and answers[0].err, show(answers))
        tap.check("nothing was written", not pair.disks[0].blocks())


def main():
    enter()
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else random.SystemRandom().randrange(1 << 32)
    print(f"# seed {seed}")
    rng = random.Random(seed)
    tap = Tap()
    compare_creation(tap, rng)
    compare_use(tap, rng)
    compare_conversions(tap, rng)
    compare_refusals(tap)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
