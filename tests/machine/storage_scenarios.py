"""What lies above and below a device: LVM, thin volumes, partitions, disks of several kinds.

    storage_scenarios.py BUILD IMAGES [PART-OF-A-NAME]     prints TAP
"""

from harness.checks import expect
from harness.machine.machine_pair import MIB, MachinePair, run_groups
from harness.machine.machines import Machine
from harness.runner import main


def volume_groups_on_the_device_are_left_alone(pair: MachinePair) -> None:
    """A guest's, or one that somebody activates: each promotion and demotion works."""
    alpha, beta = pair.both
    for machine in pair.both:
        machine.run("lvcreate -q -L 40M -n below vg")
    pair.create("r2", 2, "/dev/vg/below")
    alpha.run("vgcreate -q above /dev/drbd2 && lvcreate -q -L 16M -n data above && mkfs.ext4 -q /dev/above/data")
    for here, there in ((alpha, beta), (beta, alpha)):
        here.run("vgchange -q -an above && drbdadm secondary r2")
        there.run("drbdadm primary r2 && udevadm settle")
        expect("above-data" not in there.run("dmsetup ls"), f"{there.name} has activated the group by itself")
        there.run("vgchange -q -ay above && mount /dev/above/data /mnt && umount /mnt")


def a_growth_arrives_while_the_device_is_written_to(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run("vgchange -q -an above")
    alpha.run("for i in 1 2 3 4 5 6 7 8; do (while [ ! -e /run/grown ]; do dd if=/dev/zero of=/dev/drbd2 bs=4k "
              "count=50 seek=$((i * 1000)) oflag=direct status=none || exit; done) </dev/null >/dev/null 2>&1 & "
              "done")
    for machine in pair.both:
        machine.run("lvextend -q -L 64M vg/below")
    alpha.run("drbdadm resize r2")
    size = int(alpha.run("blockdev --getsize64 /dev/drbd2"))
    alpha.run("touch /run/grown; sync")
    expect(size > 63 * MIB, f"it has {size} bytes after resize has succeeded")
    pair.in_sync("r2")


def allocated_mib(machine: Machine) -> float:
    """Of the thin volume below the device: "0 393216 thin MAPPED-SECTORS HIGHEST"."""
    machine.run("sync")
    return int(machine.run("dmsetup status vg-thin").split()[3]) * 512 / MIB


def discards_free_the_space_of_thin_volumes(pair: MachinePair) -> None:
    alpha, beta = pair.both
    for machine in pair.both:
        machine.run("lvcreate -q --type thin-pool --size 400M --name pool vg && "
                    "lvcreate -q --virtualsize 192M --thin --name thin vg/pool", 240)
    pair.create("r1", 1, "/dev/vg/thin", "rs-discard-granularity 65536;")

    def allocated(most: int, when: str) -> None:
        for machine in pair.both:
            found = allocated_mib(machine)
            expect(found <= most, f"{found:.0f} MiB are allocated on {machine.name} {when}")

    allocated(8, "after the first sync of an empty device")
    alpha.run("mkfs.ext4 -q /dev/drbd1 && mount /dev/drbd1 /mnt")
    allocated(16, "after mkfs")
    alpha.run("dd if=/dev/urandom of=/mnt/file bs=1M count=100 conv=fsync status=none", 240)
    for machine in pair.both:
        expect(allocated_mib(machine) >= 100, f"{machine.name} has not got the file")
    # ext4 trims what its journal no longer holds.
    alpha.run("rm /mnt/file && sync && fstrim /mnt", 240)
    allocated(24, "after fstrim")
    alpha.run("umount /mnt && blkdiscard /dev/drbd1", 240)
    allocated(8, "after blkdiscard")


def partitions_are_for_whoever_asks_for_them(pair: MachinePair) -> None:
    """As with DRBD: a guest's table on its disk makes no devices here, and keeps nobody from a demotion."""
    alpha = pair.alpha
    alpha.run("echo ,,L | sfdisk -q /dev/drbd1 && drbdadm secondary r1 && drbdadm primary r1 && udevadm settle")
    expect("part" not in alpha.run("lsblk -nro TYPE").split(), "there are partitions")
    part = alpha.run("losetup --find --show --partscan /dev/drbd1").strip()
    alpha.run(f"udevadm settle; mkfs.ext4 -q {part}p1 && mount {part}p1 /mnt && umount /mnt && losetup -d {part}")
    alpha.run("drbdadm secondary r1")
    for machine in pair.both:
        machine.run("drbdadm down r1")


def discards_free_the_space_of_ssds(pair: MachinePair) -> None:
    """NVMe guarantees zeroes. A disk that discards without that guarantee, or not at all, offers no discards."""
    pair.create("r4", 4, pair.disks[3:6], "rs-discard-granularity 65536;")
    alpha = pair.alpha

    def allocated(minor: int) -> list:
        return [machine.disks[minor - 1].allocated_mib() for machine in pair.both]
    alpha.run("mkfs.ext4 -q /dev/drbd5 && mount /dev/drbd5 /mnt && "
              "dd if=/dev/urandom of=/mnt/file bs=1M count=40 conv=fsync status=none")
    full = allocated(5)
    alpha.run("rm /mnt/file && sync && fstrim /mnt && umount /mnt")
    expect(min(full) >= 40 and max(allocated(5)) <= 16, f"{full} MiB before fstrim, {allocated(4)} after")
    for minor in (4, 6):
        before = allocated(minor)
        offered = alpha.run(f"lsblk -nDbo DISC-MAX /dev/drbd{minor}").strip()
        expect(offered == "0", f"/dev/drbd{minor} offers discards of {offered} bytes")
        alpha.run(f"! blkdiscard /dev/drbd{minor}")
        after = allocated(minor)
        expect(max(after) <= max(before) + 1, f"zeroes were written: {before} MiB before blkdiscard, {after} after")
    for machine in pair.both:
        machine.run("drbdadm down r4")


def the_kernels_nbd_client_mounts_what_lies_on_blocks_of_4096_bytes(pair: MachinePair) -> None:
    """It takes blocks of 512 bytes for granted."""
    alpha = pair.alpha
    pair.create("r3", 3, pair.disks[2])
    alpha.run("mkfs.ext4 -q /dev/drbd3 && mount /dev/drbd3 /mnt && echo there >/mnt/file && umount /mnt")
    alpha.run("modprobe nbd && nbd-client -unix /run/lockstep/resources/r3/nbd /dev/nbd0 -N r3/0")
    said = alpha.run("mount /dev/nbd0 /mnt && cat /mnt/file && echo more >/mnt/more && umount /mnt")
    alpha.run("nbd-client -d /dev/nbd0 && mount /dev/drbd3 /mnt")
    expect(said + alpha.run("cat /mnt/more && umount /mnt") == "there\nmore\n", "another file system")
    for machine in pair.both:
        machine.run("drbdadm down r3")


EXCHANGED = """
resource r8 {
    on alpha { address 10.76.0.11:7797; }
    on beta { address 10.76.0.12:7797; }
    volume 0 { device minor 8; disk /dev/one; meta-disk /dev/vg/one; }
    volume 1 { device minor 9; disk /dev/other; meta-disk /dev/vg/other; }
}
"""


def disks_whose_names_were_exchanged_are_known_by_their_numbers(pair: MachinePair) -> None:
    """Their metadata are elsewhere: nothing on them says whose they are."""
    alpha = pair.alpha
    disks = pair.disks[4:6]
    for name, disk in zip(("one", "other"), disks):
        alpha.run(f"lvcreate -q -L 4M -n {name} vg && ln -s {disk} /dev/{name}")
    alpha.run(f"cat >/etc/drbd.d/r8.res <<'E'\n{EXCHANGED}\nE\n"
              "drbdadm -- --force create-md r8 && drbdadm up r8 && drbdadm down r8")
    for name, disk in zip(("other", "one"), disks):
        alpha.run(f"ln -sfn {disk} /dev/{name}")
    status, said = alpha.try_run("drbdadm up r8")
    expect(status != 0 and "/dev/one is the disk that minor 9 had last, and not that of minor 8" in said,
           f"exit {status}:\n{said}")
    alpha.run("drbdadm down r8")


GROUPS = [[volume_groups_on_the_device_are_left_alone, a_growth_arrives_while_the_device_is_written_to],
          [discards_free_the_space_of_thin_volumes, partitions_are_for_whoever_asks_for_them],
          [discards_free_the_space_of_ssds], [disks_whose_names_were_exchanged_are_known_by_their_numbers],
          [the_kernels_nbd_client_mounts_what_lies_on_blocks_of_4096_bytes]]

if __name__ == "__main__":
    main(lambda: run_groups(GROUPS))
