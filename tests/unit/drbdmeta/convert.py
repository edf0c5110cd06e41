#!/usr/bin/env python3
"""Metadata of DRBD 9 become those of 8.4: no generation and no bit is lost, whatever happens.

usage: convert.py DRBDMETA STOP_AT_WRITE_LIBRARY DIRECTORY_OF_V09_IMAGES
Needs root for the state directory of minors; skipped otherwise.
"""
import lzma
import json
import os
import random
import re
import subprocess
import sys
import tempfile

from harness.tap import Tap, skip

from crash import KNOWN, MIB, MINOR, STOPPED, MetadataImage

SEEN, FULL_SYNC, OUTDATED = 0x10, 0x8, 0x2
CONSISTENT, UP_TO_DATE, CRASHED, AL_CLEAN, LOST_QUORUM = 0x1, 0x10, 0x40, 0x80, 0x200


def words_of(text):
    found = []
    for count, word in re.findall(r"(?:(\d+) times )?0x([0-9A-F]{16});", text):
        found += [int(word, 16)] * int(count or 1)
    return found


class Disk(MetadataImage):
    """One image, on which both versions are spoken."""

    def v09(self, *words, **more):
        return self.run(*words, version="v09", **more)

    def bitmaps(self):
        """Of v09, one for each peer that there is room for."""
        text = self.v09("dump-md").stdout
        return [words_of(part) for part in re.split(r"\nbitmap\[\d+\]", text)[1:]]

    def unpack(self, path):
        with lzma.open(path) as packed, open(self.path, "wb") as file:
            file.write(packed.read())


def copy(path, to):
    subprocess.run(["cp", "--sparse=always", path, to], check=True)


def united(*bitmaps):
    sums = [0] * max(map(len, bitmaps))
    for one in bitmaps:
        for at, word in enumerate(one):
            sums[at] |= word
    return sums


def same_bits(left, right):
    """One of them may have more padding."""
    short = min(len(left), len(right))
    return left[:short] == right[:short] and not any(left[short:]) and not any(right[short:])


def convert_used_disks(tap, disk, images):
    """Disks of three nodes, the first of which lost its power as Primary; see the fixtures' README."""
    name = os.path.join(images, "internal-64m-3peers-crashed-primary.img.xz")
    disk.unpack(name)
    disk.v09("apply-al")
    of_c, of_b, _ = disk.bitmaps()
    disk.unpack(name)
    refused = disk.run("apply-al")
    tap.check("apply-al for v08 names what it found, and the way on", refused.returncode == 1 and
              "have format DRBD 9 (v09): create-md converts them" in refused.stderr, refused)
    done = disk.run("create-md")
    tap.check("create-md converts", done.returncode == 0 and "convert to v08?" in done.stderr, done)
    tap.check("it is said that two peers become one", "2 peers have had a disk" in done.stderr, done)
    applied = disk.run("apply-al")
    tap.check("the log of the crash is applied afterwards",
              applied.returncode == 0 and "Marked additional" in applied.stderr, applied)
    tap.check("all generations and flags are there", disk.flags() ==
              "5D90B785D27B3923:5BF2865B27DE7CEE:0000000000000000:0000000000000000:1:1:1:1:0:0:1"
              .split(":"), disk.flags())
    tap.check("what either peer lacks is marked", same_bits(disk.bitmap(), united(of_b, of_c)))

    disk.unpack(name)
    forgotten = disk.v09("forget-peer", "--node-id", "2")
    disk.run("create-md")
    disk.run("apply-al")
    tap.check("with one of them forgotten, only what the other one lacks",
              forgotten.returncode == 0 and same_bits(disk.bitmap(), of_b) and
              disk.flags()[1] == "0" * 16, disk.flags())

    disk.unpack(os.path.join(images, "internal-64m-3peers-left-early.img.xz"))
    disk.run("create-md")
    tap.check("who left early is Outdated, and lacks nothing of its own",
              disk.run("dstate").stdout == "Outdated\n" and not any(disk.bitmap()))


def used_metadata(disk, rng, size, peers, records, flags=CONSISTENT | UP_TO_DATE | AL_CLEAN):
    """v09 metadata with random bitmaps; records: {node: (bitmap, generation, flags)}, 5 is this
    node."""
    with open(disk.path, "wb") as file:
        file.truncate(size)
    assert disk.v09("create-md", str(peers)).returncode == 0
    text = disk.v09("dump-md").stdout
    sectors = int(re.search(r"# bm_offset (\d+)", text)[1]) // 512
    text = text.replace("node-id -1", "node-id 5").replace(
        "la-size-sect 0", f"la-size-sect {sectors}").replace(
        "current-uuid 0x0000000000000004", "current-uuid 0x1111111111111110")
    text = re.sub(r"\nflags 0x\w+", f"\nflags 0x{flags:08X}", text)
    for node, (index, generation, peer_flags) in records.items():
        text = re.sub(rf"peer\[{node}\] {{.*?}}", f"peer[{node}] {{ bitmap-index {index}; "
                      f"bitmap-uuid 0x{generation:016X}; bitmap-dagtag 0x0000000000000000; "
                      f"flags 0x{peer_flags:08X}; }}", text, flags=re.S)
    bits = (sectors + 7) // 8
    bitmaps = []
    for index in range(peers):
        words = [rng.choice((0, 0, rng.getrandbits(64))) for _ in range((bits + 63) // 64)]
        words[-1] &= (1 << ((bits - 1) % 64 + 1)) - 1
        bitmaps.append(words)
        body = " ".join(f"0x{word:016X};" for word in words)
        text = re.sub(rf"bitmap\[{index}\] {{.*?}}", f"bitmap[{index}] {{ {body} }}", text,
                      flags=re.S)
    path = disk.path + ".dump"
    with open(path, "w", encoding="ascii") as file:
        file.write(text)
    restored = disk.v09("restore-md", path)
    assert restored.returncode == 0, restored
    return bitmaps


def convert_random_disks(tap, disk, rng):
    for size, peers in ((MIB, 1), (64 * MIB, 2), (300 * MIB, 3), (1200 * MIB + 512, 7),
                        (2 << 30, 31), (18 << 30, 5)):
        slot = rng.randrange(peers)
        bitmaps = used_metadata(disk, rng, size, peers, {9: (slot, 0xABCDEF0, SEEN | OUTDATED)},
                                CONSISTENT | UP_TO_DATE | AL_CLEAN | LOST_QUORUM)
        done = disk.run("create-md")
        now = disk.flags()
        tap.check(f"{size} bytes, bitmap {slot} of {peers}: its bits, its generation, its flags",
                  done.returncode == 0 and same_bits(disk.bitmap(), bitmaps[slot]) and
                  now[:2] == ["1111111111111110", "000000000ABCDEF0"] and
                  now[4:] == ["1", "1", "0", "0", "0", "1", "1"], f"{done}{now}")


def refuse_what_would_be_lost(tap, disk, rng):
    records = {0: (0, 0xAAAA, SEEN), 1: (2, 0xBBBB, SEEN | FULL_SYNC)}
    bitmaps = used_metadata(disk, rng, 64 * MIB, 3, records)
    with open(disk.path, "rb") as file:
        before = file.read()
    refused = disk.run("create-md")
    with open(disk.path, "rb") as file:
        tap.check("peers that miss different things: refused with their names, untouched",
                  refused.returncode == 20 and "node 0, missing since" in refused.stderr and
                  "node 1, missing since" in refused.stderr and
                  "forget-peer --node-id" in refused.stderr and file.read() == before, refused)
    forgotten = disk.v09("forget-peer", "--node-id", "0")
    # Bitmap 1 was the lowest free one, and bitmap 0 takes its place.
    tap.check("a forgotten peer's bitmap stands for nodes that were never seen",
              forgotten.returncode == 0 and same_bits(disk.bitmaps()[0], bitmaps[1]), forgotten)
    done = disk.run("create-md")
    tap.check("then the other one is converted, its full sync included", done.returncode == 0 and
              same_bits(disk.bitmap(), bitmaps[2]) and disk.flags()[1] == "000000000000BBBB" and
              disk.flags()[8] == "1", done)

    used_metadata(disk, rng, 64 * MIB, 3, records)
    with open(disk.path, "r+b") as file:
        file.seek(64 * MIB - 4096 + 112 + 20)
        file.write(bytes((0, 0, 0, 77)))
    refused = disk.run("create-md")
    tap.check("a superblock that speaks of bitmaps which are not there is refused",
              refused.returncode == 20 and "node 0 has bitmap 77 of 3" in refused.stderr and
              "cannot be used as it is" in refused.stderr, refused)

    used_metadata(disk, rng, 64 * MIB, 1, {0: (0, 0, SEEN)})
    disk.v09("forget-peer", "--node-id", "0")
    tap.check("without a free bitmap, nothing is known of nodes that were never seen: all is set",
              all(word == (1 << 64) - 1 for word in disk.bitmaps()[0]))
    disk.run("create-md")
    refused = disk.v09("create-md", "1")
    tap.check("back to v09 with a peer that lacks something: refused with the way out",
              refused.returncode == 20 and "until they are in sync" in refused.stderr, refused)


def repair_and_show_the_superblock(tap, disk, rng):
    def dumped():
        return subprocess.run([disk.program, "--force", MINOR, "v09", disk.path, "internal", "dump-superblock"],
                              capture_output=True, check=False)

    used_metadata(disk, rng, 64 * MIB, 3, {0: (0, 0xAAAA, SEEN), 1: (-1, 0xBBBB, 0)})
    with open(disk.path, "rb") as file:
        before = file.read()[-4096:]
    tap.check("repair-md --tentative only tells",
              disk.v09("repair-md", "--tentative").returncode == 1 and dumped().stdout == before)
    tap.check("repair-md mends the record of a node that was never seen",
              disk.v09("repair-md").returncode == 0 and disk.v09("repair-md", "--tentative").returncode == 0 and
              dumped().stdout == before[:144] + bytes(8) + before[152:])
    wanted = subprocess.check_output(["hexdump", "-C", "-s", str(64 * MIB - 4096), disk.path], text=True,
                                     env={**os.environ, "LC_ALL": "C"})
    tap.check("hexdump-superblock prints what hexdump does", disk.v09("hexdump-superblock").stdout == wanted)
    fields = json.loads(disk.v09("dump-superblock", "--output-format", "json").stdout)
    tap.check("dump-superblock prints the UUIDs as JSON",
              int(fields["current_uuid"], 16).to_bytes(8, "big") == before[8:16] and
              int(fields["peers"][0]["bitmap_uuid"], 16) == 0xAAAA, fields)
    disk.v09("wipe-md")
    tap.check("what is no superblock is dumped all the same",
              (dumped().returncode, len(dumped().stdout)) == (3, 4096))


def follow_a_disk_that_grew(tap, disk, rng):
    for size, grown, peers in ((64 * MIB, 300 * MIB, 3), (2 << 30, (2 << 30) + 64 * 1024, 7)):
        bitmaps = used_metadata(disk, rng, size, peers, {0: (1, 0xAAAA, SEEN)})
        os.truncate(disk.path, grown)
        refused = disk.run("create-md")
        tap.check(f"{size} grown to {grown}: what is at the old end is not overlooked",
                  refused.returncode == 20 and f"{MINOR} v09 {disk.path} internal check-resize" in
                  refused.stderr, refused)
        moved = disk.v09("check-resize")
        tap.check("check-resize moves the bitmaps of all peers", moved.returncode == 0 and
                  all(same_bits(*pair) for pair in zip(disk.bitmaps(), bitmaps)), moved)
        done = disk.run("create-md")
        tap.check("then they are converted", done.returncode == 0 and
                  same_bits(disk.bitmap(), bitmaps[1]), done)


def crash_at_every_write(tap, disk, rng):
    for size, peers, slots in ((64 * MIB, 1, [0]), (64 * MIB, 3, [1]), (25 << 30, 4, [1, 3])):
        records = {node: (slot, 0xAAAA, SEEN) for node, slot in enumerate(slots)}
        bitmaps = used_metadata(disk, rng, size, peers, records)
        expected = united(*(bitmaps[slot] for slot in slots))
        copy(disk.path, disk.path + ".before")
        for stop_at in range(1, 50):
            copy(disk.path + ".before", disk.path)
            crashed = disk.run("create-md", stop_at=stop_at)
            if crashed.returncode != STOPPED:
                tap.check(f"{peers} peers: {stop_at - 1} writes, then all is done",
                          crashed.returncode == 0 and same_bits(disk.bitmap(), expected), crashed)
                break
            again = disk.run("create-md") if "v09" in disk.run("dstate").stderr else None
            now = disk.flags()
            whole = same_bits(disk.bitmap(), expected) and now[8] == "0"
            tap.check(f"{peers} peers, crash at write {stop_at}: converted by the next run, "
                      f"{'unchanged' if whole else 'asking for a full sync'}",
                      (again is None or again.returncode == 0) and (whole or now[8] == "1") and
                      now[:2] == ["1111111111111110", "000000000000AAAA"], f"{again}{now}")


def make_room_for_more_peers(tap, disk, rng):
    def kept(bitmaps):
        return all(same_bits(*pair) for pair in zip(disk.bitmaps(), bitmaps))

    for size, before, after in ((1 << 30, 1, 2), (64 * MIB, 2, 31), (25 << 30, 3, 4), (9 << 30, 1, 7)):
        bitmaps = used_metadata(disk, rng, size, before, {0: (0, 0xAAAA, SEEN)})
        generations = disk.v09("get-gi", "--node-id", "0").stdout
        refused = disk.v09("set-max-peers", str(after))
        more = re.search(r"Enlarge it by (\d+) MiB", refused.stderr)
        tap.check(f"{before} to {after} peers: set-max-peers takes no room from the data",
                  refused.returncode == 20 and more and kept(bitmaps), refused)
        os.truncate(disk.path, size + int(more[1]) * MIB)
        disk.v09("check-resize")
        copy(disk.path, disk.path + ".before")
        for stop_at in range(1, 50):
            copy(disk.path + ".before", disk.path)
            done = disk.v09("set-max-peers", str(after), stop_at=stop_at)
            if done.returncode != STOPPED:
                break
            again = disk.v09("set-max-peers", str(after))
            asks_for_all = disk.v09("get-gi", "--node-id", "0").stdout.split(":")[-2] == "1"
            tap.check(f"crash at write {stop_at}: the bits are kept, or a full sync is asked for",
                      again.returncode == 0 and (asks_for_all or kept(bitmaps)), again)
        now = disk.bitmaps()
        tap.check("with that much more all is kept, and the new bitmaps are full",
                  done.returncode == 0 and len(now) == after and kept(bitmaps) and
                  all(set(each[:size >> 19]) == {(1 << 64) - 1} for each in now[before:]) and
                  disk.v09("get-gi", "--node-id", "0").stdout == generations, done)
    tap.check("no room is given back", disk.v09("set-max-peers", "1").returncode == 20 and kept(bitmaps))


def make_room_in_external_metadata(tap, disk, rng):
    bitmaps = used_metadata(disk, rng, 25 << 30, 2, {0: (1, 0xAAAA, SEEN)})
    dump = disk.v09("dump-md").stdout
    os.truncate(disk.path, 8 * MIB)

    def external(*words):
        return subprocess.run([disk.program, "--force", "-", "v09", disk.path, "flex-external", *words],
                              capture_output=True, text=True, check=False)
    with open(disk.path + ".dump", "w", encoding="ascii") as file:
        file.write(dump)
    external("restore-md", file.name)
    refused, done = external("set-max-peers", "31"), external("set-max-peers", "5")
    now = [words_of(part) for part in re.split(r"\nbitmap\[\d+\]", external("dump-md").stdout)[1:]]
    tap.check("external metadata get as many bitmaps as fit", refused.returncode == 20 and len(now) == 5 and
              all(same_bits(*pair) for pair in zip(now, bitmaps)), done)


def main():
    if os.geteuid() != 0:
        skip("needs root for the state directory of minors")
    tap, rng = Tap(), random.Random(1)
    with tempfile.TemporaryDirectory(prefix="drbdmeta-convert-") as directory:
        disk = Disk(sys.argv[1], sys.argv[2], directory)
        convert_used_disks(tap, disk, sys.argv[3])
        convert_random_disks(tap, disk, rng)
        refuse_what_would_be_lost(tap, disk, rng)
        repair_and_show_the_superblock(tap, disk, rng)
        follow_a_disk_that_grew(tap, disk, rng)
        crash_at_every_write(tap, disk, rng)
        make_room_for_more_peers(tap, disk, rng)
        make_room_in_external_metadata(tap, disk, rng)
    for path in (KNOWN, f"/var/lock/drbd-147-{MINOR}"):
        if os.path.exists(path):
            os.unlink(path)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
