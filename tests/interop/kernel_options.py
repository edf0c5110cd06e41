"""Lockstep and the in-kernel DRBD 8.4: two Primaries, discards, disks that go and come back, split
brain.

    kernel_options.py STAGE LAB-DIRECTORY [NAME]     prints TAP
"""

from harness.checks import expect, same, until
from harness.disks import data_bytes
from harness.inline_programs import Opener
from harness.runner import main

from kernel_pair import DISK, run_kernel_pair


def discards_and_zeroes_reach_the_other_side(pair):
    pair.synced()
    pair.primary(pair.ours)
    pair.write(pair.ours, 0, 12)
    pair.ours.run("blkdiscard", "-o", 1 << 20, "-l", 2 << 20, "/dev/drbd0")
    pair.ours.run("blkdiscard", "-z", "-o", 4 << 20, "-l", 2 << 20, "/dev/drbd0")
    zeroes = pair.ours.run("cmp", "-n", 2 << 20, "-i", f"{4 << 20}:0", "/dev/drbd0", "/dev/zero")
    expect(zeroes == "", zeroes)
    pair.primary(pair.theirs)
    pair.theirs.run(f"cmp -n {2 << 20} -i {4 << 20}:0 /dev/drbd0 /dev/zero")
    pair.theirs.run(f"blkdiscard -o {7 << 20} -l {2 << 20} /dev/drbd0")
    pair.theirs.run(f"blkdiscard -z -o {9 << 20} -l {2 << 20} /dev/drbd0")
    pair.primary(pair.ours)
    pair.ours.run("cmp", "-n", 2 << 20, "-i", f"{9 << 20}:0", "/dev/drbd0", "/dev/zero")
    pair.secondary(pair.ours)
    pair.connected()
    pair.equal()


def two_primaries_that_write_the_same_blocks_stay_equal(pair):
    pair.synced(net="allow-two-primaries;")
    pair.ours.run("drbdadm", "primary", "r0")
    pair.theirs.run("drbdadm primary r0")
    theirs = pair.theirs.run(
        "for i in 1 2 3 4 5 6; do for j in 1 2 3 4; do dd if=/dev/urandom of=/dev/drbd0 bs=4k "
        "count=16 seek=$((i * 4)) oflag=direct 2>/dev/null & done; done; echo started")
    expect(theirs == "started\n", theirs)
    pair.ours.shell("for i in 1 2 3 4 5 6 7 8; do dd if=/dev/urandom of=/dev/drbd0 bs=4k count=64 "
                    "oflag=direct status=none & done; wait")
    pair.theirs.run("while pidof dd > /dev/null; do sleep 0.2; done")
    pair.both_secondary()
    pair.connected()
    pair.equal()
    pair.adjust(net="allow-two-primaries no;")
    pair.primary(pair.ours)
    status, text = pair.theirs.try_run("drbdadm primary r0")
    expect(status == 11, f"a second Primary after the option was taken back: {text}")
    pair.secondary(pair.ours)


def a_write_counts_that_overtakes_the_disk_of_the_kernel(pair):
    """Ours follows one of the kernel's that we have acknowledged, and that its own disk has not taken yet.
    Where the kernel decides it calls ours superseded; who decides depends on who connects first."""
    ours, theirs = pair.ours, pair.theirs
    block = "dd if=/dev/urandom of=/dev/drbd0 bs=4k count=1 oflag=direct status=none"

    def first_block():
        with open(pair.image, "rb") as image:
            return image.read(4096)

    def written(begin):
        before = first_block()
        begin()
        until(lambda: first_block() != before, "the block is on our disk")

    pair.synced(net="allow-two-primaries;")
    theirs.run(f"drbdadm down r0 && dmsetup create slow --table '0 {DISK // 512} linear /dev/vda 0' && "
               "dmsetup mknodes && sed -i s,/dev/vda,/dev/mapper/slow, /etc/drbd.conf && drbdadm up r0")
    try:
        for first, second in ((ours, theirs), (theirs, ours)):
            for verb in ("disconnect", "connect"):
                pair.adm(first, verb, "r0")
                pair.adm(second, verb, "r0")
            pair.connected()
            for side in (ours, theirs):
                pair.adm(side, "primary", "r0")
            theirs.run(f"{block} && dmsetup suspend --nolockfs slow")  # the activity log has the block now
            written(lambda: theirs.run(f"{block} >/dev/null 2>&1 &"))
            written(lambda: ours.shell(f"flock /run/writer {block} >/dev/null 2>&1 &"))
            theirs.run("dmsetup resume slow; while pidof dd > /dev/null; do sleep 0.2; done")
            ours.run("flock", "/run/writer", "true")
            pair.equal()
            pair.both_secondary()
    finally:
        theirs.try_run("dmsetup resume slow; drbdadm down r0; dmsetup remove slow")


def either_side_goes_on_without_its_disk(pair):
    pair.synced()
    for side, other, reads in ((pair.ours, pair.theirs, "Diskless/UpToDate"),
                               (pair.theirs, pair.ours, "Diskless/UpToDate")):
        pair.primary(side)
        pair.write(side, 2)
        before = checksum(pair, side, 2)
        pair.adm(side, "detach", "r0")
        side.wait_for("Connected", reads)
        expect(checksum(pair, side, 2) == before, "read through the peer: other data")
        pair.write(side, 5)
        after = checksum(pair, side, 5)
        pair.adm(side, "attach", "r0")
        pair.connected()
        expect(checksum(pair, side, 5) == after, "read after the attach: other data")
        pair.secondary(side)
        pair.equal()


def checksum(pair, side, offset_mib):
    command = (f"dd if=/dev/drbd0 bs=64k count=16 skip={offset_mib * 16} iflag=direct 2>/dev/null "
               "| sha256sum")
    return side.shell(command) if side is pair.ours else side.run(command)


def split_brain_is_refused_and_either_side_can_give_in(pair):
    pair.synced()
    for victim, survivor in ((pair.ours, pair.theirs), (pair.theirs, pair.ours)):
        pair.adm(victim, "disconnect", "r0")
        for side, place in ((victim, 11), (survivor, 12)):
            side.run(*pair.words(side, "primary", "r0"))
            pair.write(side, place)
            pair.secondary(side)
        survivor.run(*pair.words(survivor, "primary", "r0"))
        kept = checksum(pair, survivor, 12)
        pair.adm(victim, "connect", "r0")
        until(lambda: "StandAlone" in (pair.ours.state()[0], pair.theirs.state()[0]),
              "the refusal")
        for side in (victim, survivor):
            pair.try_adm(side, "disconnect", "r0")
        pair.adm(victim, "--", "--discard-my-data", "connect", "r0")
        pair.adm(survivor, "connect", "r0")
        pair.connected()
        expect(checksum(pair, survivor, 12) == kept, "the survivor's data changed")
        pair.secondary(survivor)
        pair.equal()


def the_kernel_answers_each_resize(pair):
    """Also one that changes nothing: the command waits for that."""
    pair.synced()
    pair.primary(pair.ours)
    for words, size in ((["--size=32M"], 32 << 20), ([], data_bytes(DISK)), ([], data_bytes(DISK))):
        pair.ours.run("drbdsetup", "resize", "0", "--assume-clean", *words)
        found = int(pair.ours.run("blockdev", "--getsize64", "/dev/drbd0"))
        expect(found == size and int(pair.theirs.run("cat /sys/block/drbd0/size")) * 512 == size,
               f"{size} bytes were asked for, ours has {found}")
        pair.connected()
    pair.secondary(pair.ours)


def auto_promote_takes_turns_with_the_kernel(pair):
    """The kernel asks for no openers, so a reader here cannot refuse its promotion."""
    pair.synced(ours="options { auto-promote yes; }")
    pair.write(pair.ours, 3)
    until(lambda: pair.ours.state()[1] == "Secondary/Secondary", "the demotion")
    reader = Opener(pair.ours)
    same(reader.ask("read"), 0)
    pair.adm(pair.theirs, "primary", "r0")
    pair.write(pair.theirs, 3)
    written = checksum(pair, pair.theirs, 3)
    pair.secondary(pair.theirs)
    same(reader.ask("add"), -1)
    reader.close()
    until(lambda: checksum(pair, pair.ours, 3).split() == written.split(), "the kernel's data are read here")
    pair.equal()


SCENARIOS = [two_primaries_that_write_the_same_blocks_stay_equal,
             a_write_counts_that_overtakes_the_disk_of_the_kernel,
             discards_and_zeroes_reach_the_other_side, either_side_goes_on_without_its_disk,
             split_brain_is_refused_and_either_side_can_give_in, the_kernel_answers_each_resize,
             auto_promote_takes_turns_with_the_kernel]


if __name__ == "__main__":
    main(lambda: run_kernel_pair("kopt", SCENARIOS))
