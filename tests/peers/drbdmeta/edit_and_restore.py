#!/usr/bin/env python3
"""Commands that change metadata, and dump-md against restore-md: ours against the original.

usage: edit_and_restore.py OUR_DRBDMETA ORIGINAL_DRBDMETA [SEED]
"""
import os
import random
import sys

from harness.tap import Tap

from pair import GIB, MIB, TIB, DiskPair, enter, same, show

FORCE = ("--force",)


def compare_edits(tap, rng):
    words = ["4:0:0:0:1:1", "0x1234:::::", ":5::6", "::::1:1:1:1:1:1:1", "::::0:0:0:0:0:0:0",
             "DEADBEEFDEADBEEF:0:0:0:1", ":::::::::1", "::::2", "xyz", "1:2:3:4:x",
             "11111111111111111", ""]
    words = [(word, f"'{word}'") for word in words]
    words += [(":".join([f"{rng.getrandbits(64):X}" for _ in range(4)] +
                        [str(rng.getrandbits(1)) for _ in range(7)]), f"random {number}")
              for number in range(10)]
    with DiskPair(8 * MIB, "internal") as pair:
        pair.both("create-md")
        for word, name in words:
            answers = pair.both("set-gi", word, options=FORCE)
            tap.check(f"set-gi {name}: same answer", same(answers), show(answers))
            tap.check(f"set-gi {name}: same bytes", pair.same_bytes(), pair.difference())
            for command in ("get-gi", "show-gi", "dstate"):
                answers = pair.both(command)
                tap.check(f"{command} after set-gi {name}", same(answers, err=True),
                          show(answers))
        for command in (("set-gi", "1:2"), ("wipe-md",), ("create-md",)):
            answers = pair.both(*command)
            tap.check(f"{command[0]} without a terminal: asked, not answered, nothing done",
                      same(answers, err=True) and pair.same_bytes(), show(answers))
        for gi in ("::::1:1", "::::1:0", "::::0:0"):
            for command in (("outdate",), ("invalidate",), ("write-dev-uuid", "ABCDEF0123456789"),
                            ("read-dev-uuid",), ("write-dev-uuid",)):
                pair.both("set-gi", gi, options=FORCE)
                answers = pair.both(*command)
                tap.check(f"{' '.join(command)} after {gi}: same answer", same(answers),
                          show(answers))
                tap.check(f"{' '.join(command)} after {gi}: same bytes", pair.same_bytes(),
                          pair.difference())
        for command in ("wipe-md", "wipe-md", "create-md", "create-md"):
            answers = pair.both(command, options=FORCE)
            tap.check(f"--force {command}: same answer", same(answers), show(answers))
            tap.check(f"--force {command}: same bytes", pair.same_bytes(), pair.difference())


def random_words(rng, count):
    """Runs and single words, as text of a dump and as bytes."""
    text, data = [], bytearray()
    while count > 0:
        run = min(count, rng.choice((1, 1, 2, 4, 7, 8, 12, 64, 5000)))
        half = rng.choice((0, 0xffffffff, rng.getrandbits(32)))
        word = half << 32 | half if rng.random() < 0.7 else rng.getrandbits(64)
        text.append(f"{run} times 0x{word:016X};" if run > 1 else f"0x{word:016X};")
        data += word.to_bytes(8, "little") * run
        count -= run
    return "\n".join(text), bytes(data)


def dump_file(pair, name, sectors, words, stripes=1, blocks=8, flags=0x91):
    path = os.path.join(pair.directory, name)
    with open(path, "w", encoding="ascii") as file:
        file.write(f"""# a comment; {{ with tokens
version "v08";
uuid {{ 0x0123456789ABCDEF; 0x1111222233334444; 0x5555666677778888; 0x9999aaaabbbbcccc;
flags 0x{flags:08X}; }} la-size-sect {sectors}; bm-byte-per-bit 4096;
device-uuid 0xFEDCBA9876543210; la-peer-max-bio-size 1048576;
al-stripes {stripes}; al-stripe-size-4k {blocks};
bm {{ {words} }} # end""")
    return path


def compare_restores(tap, rng):
    for size, index, sectors in ((64 * MIB, "internal", 130992), (64 * MIB, "internal", 0),
                                 (64 * MIB, "internal", 1), (2 * GIB, "internal", 4100001),
                                 (5 * MIB, "flex-external", 80 * MIB // 512 * 8),
                                 (272 * MIB, 1, TIB // 512), (64 * MIB, "internal", 1 << 40)):
        with DiskPair(size, index) as pair:
            name = f"{sectors} sectors, {index} on {size} bytes"
            pair.both("create-md")
            fits = min(sectors, 130992) if size == 64 * MIB else sectors
            words = ((fits + 7) // 8 + 63) // 64
            words = (words + 511) // 512 * 512
            text, data = random_words(rng, words)
            path = dump_file(pair, "dump", sectors, text)
            answers = pair.both("verify-dump", path)
            tap.check(f"verify-dump, {name}", answers[0].code == answers[1].code == 0 and
                      answers[0].out == "input file parsed ok\n", show(answers))
            answers = pair.both("restore-md", path, options=FORCE)
            tap.check(f"restore-md, {name}: same answer", same(answers), show(answers))
            tap.check(f"restore-md, {name}: same bytes", pair.same_bytes(), pair.difference())
            answers = pair.both("dump-md", options=FORCE)
            tap.check(f"dump-md after restore-md, {name}", same(answers, err=True), show(answers))
            if data:
                lines = [line for line in answers[0].out.splitlines() if "bm_offset" in line]
                at = int(lines[0].split()[-1])
                tap.check(f"the bitmap is the one in the dump, {name}",
                          pair.disks[0].read(at, len(data)) == data)
            round_trip(tap, pair, name)


def restore_large(tap, rng):
    """Bitmaps above 32 MiB: there verify-dump of 9.22 crashes and its restore-md writes wrong
    words, so only what it reads can be compared."""
    with DiskPair(272 * MIB, 1) as pair:
        pair.both("create-md")
        sectors = 3 * TIB // 512 - 7
        text, data = random_words(rng, 3 * TIB // 4096 // 64)
        path = dump_file(pair, "dump", sectors, text)
        verified = pair.run(0, 0, "verify-dump", path)
        restored = pair.run(0, 0, "restore-md", path, options=FORCE)
        tap.check("a bitmap of 96 MiB is verified and restored",
                  verified.code == restored.code == 0, f"{verified}{restored}")
        tap.check("it is the one in the dump",
                  pair.disks[0].read(128 * MIB + 36864, len(data)) == data)
        looks = [pair.run(program, 0, "dump-md", options=FORCE) for program in (0, 1)]
        tap.check("the original dumps it as we do", same(looks, err=True), "texts differ")


def round_trip(tap, pair, name):
    """dump by one, restore by the other, both ways."""
    pair.both("apply-al")
    before = [disk.blocks() for disk in pair.disks]
    for dumper, restorer in ((0, 1), (1, 0)):
        device = pair.disks[dumper].device
        path = os.path.join(pair.directory, f"round{dumper}")
        raw = pair.run(dumper, dumper, "dump-md")
        with open(path, "w", encoding="ascii") as file:
            file.write(raw.out.replace("DEVICE", device))
        verified = pair.run(restorer, restorer, "verify-dump", path)
        tap.check(f"program {restorer} verifies the dump of program {dumper}, {name}",
                  verified.code == 0, verified)
        restored = pair.run(restorer, dumper, "restore-md", path, options=FORCE)
        applied = pair.run(restorer, dumper, "apply-al")
        # The flags are not in a dump of v08: bring them back by hand before comparing.
        pair.run(restorer, dumper, "set-gi", "::::1:1:0:0:0:0:0", options=FORCE)
        tap.check(f"program {restorer} restores the dump of program {dumper}, {name}",
                  restored.code == applied.code == 0 and
                  pair.disks[dumper].blocks() == before[dumper], f"{restored}{applied}")


def compare_striping_change(tap, rng):
    with DiskPair(64 * MIB, "internal") as pair:
        pair.both("create-md")
        for options in ((), FORCE):
            answers = pair.both("create-md", "-s", "4", "-z", "64", options=options)
            tap.check(f"create-md {' '.join(options)} with other stripes: same answer",
                      same(answers, err=True) and pair.same_bytes(), show(answers))
        path = dump_file(pair, "dump", 100000, random_words(rng, 512)[0])
        for words in ((), ("-s", "4", "-z", "64")):
            answers = pair.both("restore-md", *words, path, options=FORCE)
            tap.check(f"restore-md {' '.join(words)}: same answer", same(answers), show(answers))
            ours, theirs = pair.both("dump-md", options=FORCE)
            tap.check(f"restore-md {' '.join(words)}: same dump", same((ours, theirs)),
                      show((ours, theirs)))


def compare_broken_dumps(tap, rng):
    with DiskPair(64 * MIB, "internal") as pair:
        pair.both("create-md")
        before = pair.disks[0].blocks()
        path = dump_file(pair, "good", 100000, random_words(rng, 512)[0])
        with open(path, encoding="ascii") as file:
            good = file.read()
        broken = [good.replace('"v08"', '"v09"'), good.replace("uuid {", "uuid"),
                  good.replace("0x0123456789ABCDEF", "0x0123456789ABCDE"),
                  good.replace("la-size-sect 100000", "la-size-sect"),
                  good.replace("al-stripes 1", "al-stripes one"),
                  good.replace("bm {", "bm { 12 0x0000000000000000;"),
                  good.replace("bm {", "bm { 5 times 0x00;"), good.split("bm {", maxsplit=1)[0],
                  good.replace("# end", "garbage"), "", "\0" * 100,
                  good.replace("version", "This_is_an_unclean_meta_data_dump._Don't"),
                  good.replace("100000;", "99999999999999999999;"),
                  good.replace("bm-byte-per-bit 4096", "bm-byte-per-bit 1000")]
        for number, text in enumerate(broken):
            path = os.path.join(pair.directory, "broken")
            with open(path, "w", encoding="ascii") as file:
                file.write(text)
            answers = pair.both("verify-dump", path)
            tap.check(f"broken dump {number} is refused with the same exit code",
                      answers[0].code == answers[1].code == 10 and answers[0].err != "",
                      show(answers))
            ours = pair.run(0, 0, "restore-md", path, options=FORCE)
            tap.check(f"and nothing of broken dump {number} is written",
                      ours.code == 10 and pair.disks[0].blocks() == before, ours)
        answers = pair.both("verify-dump", "/no/such/file")
        tap.check("a dump that is not there", answers[0].code == answers[1].code == 20,
                  show(answers))


def main():
    enter()
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else random.SystemRandom().randrange(1 << 32)
    print(f"# seed {seed}")
    rng = random.Random(seed)
    tap = Tap()
    compare_edits(tap, rng)
    compare_restores(tap, rng)
    restore_large(tap, rng)
    compare_striping_change(tap, rng)
    compare_broken_dumps(tap, rng)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
