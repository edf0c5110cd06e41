"""Lockstep and the in-kernel DRBD 8.4 on sparse disks whose bitmap takes a thousand packets.

    kernel_large_bitmap.py STAGE LAB-DIRECTORY [NAME]     prints TAP
"""

from harness.checks import expect, until
from harness.runner import main

from kernel_pair import run_kernel_pair

SIZE = 128 << 30


def a_busy_primary_is_resynced_in_its_first_connection(pair):
    ours, theirs = pair.ours, pair.theirs
    pair.synced(net="use-rle no;")
    pair.primary(ours)
    pair.adm(theirs, "disconnect", "r0")
    theirs.run("dmesg -c")
    ours.shell("(until [ -e /run/enough ]; do dd if=/dev/urandom of=/dev/drbd0 bs=4k count=256 oflag=direct; "
               "touch /run/begun; done; touch /run/ended) > /dev/null 2>&1 &")
    until(lambda: ours.try_run("test", "-e", "/run/begun").returncode == 0, "the first writes")
    pair.adm(theirs, "connect", "r0")
    until(lambda: any(words in theirs.run("dmesg") for words in ("Began resync", "Connection closed")),
          "the end of the bitmaps", 120)
    ours.run("touch", "/run/enough")
    until(lambda: ours.try_run("test", "-e", "/run/ended").returncode == 0, "the last writes", 120)
    pair.connected()
    said = theirs.run("dmesg")
    expect("Connection closed" not in said, f"the kernel has ended a connection:\n{said}")
    pair.secondary(ours)
    pair.equal()


if __name__ == "__main__":
    main(lambda: run_kernel_pair("kbig", [a_busy_primary_is_resynced_in_its_first_connection], SIZE))
