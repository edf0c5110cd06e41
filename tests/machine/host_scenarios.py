"""What udev, LVM and needrestart of Debian 13 do beside Lockstep, whatever this machine's release is.

    host_scenarios.py BUILD IMAGES [PART-OF-A-NAME]     prints TAP
"""

import sys
from pathlib import Path

from harness import TREE
from harness.checks import expect, same
from harness.machine.machine_pair import MIB, MachinePair, room_for
from harness.machine.machines import Machine
from harness.package import make_package
from harness.runner import main, run_scenarios


def signatures(machine: Machine, disk: str) -> list[str]:
    """What a probe finds, and what udev has found after the event of a boot."""
    return machine.run(f"blockdev --flushbufs {disk}; blkid -p -o value -s TYPE {disk}; "
                       f"udevadm trigger --action=add --settle {disk}; "
                       f"udevadm info -q property --property ID_FS_TYPE --value {disk}").split()


def udev_and_lvm_leave_a_used_backing_disk_alone(pair: MachinePair) -> None:
    alpha, disk = pair.alpha, pair.disks[0]
    for version, bitmaps in ("v08", ""), ("v09", "1"):
        for machine in pair.both:
            machine.run(f"blkdiscard -fz {disk}")
        pair.create("r0", 0, disk, create=f"drbdmeta --force 0 {version} {disk} internal create-md {bitmaps}")
        alpha.run("vgcreate -q --devices /dev/drbd0 top /dev/drbd0 && "
                  "lvcreate -q --devices /dev/drbd0 -n lv -L 8M top && vgchange -q --devices /dev/drbd0 -an top")
        # That stores the checkpoints, and the disconnect the time of a bitmap.
        alpha.run("drbdadm suspend-io r0 && drbdadm resume-io r0 && drbdadm disconnect r0")
        for machine in pair.both:
            same(signatures(machine, disk), ["drbd", "drbd"])
            machine.run("drbdadm down r0")
            expect("checkpoint-own" in machine.run("drbdadm -- --force dump-md r0"), "it has no checkpoints")
            same(signatures(machine, disk), ["drbd", "drbd"])
            expect("top-lv" not in machine.run("dmsetup ls"), f"{machine.name} has activated the group on its disk")
            machine.run("drbdadm up r0 && drbdadm down r0")


def a_released_disk_is_recognized_after_its_first_attach(pair: MachinePair) -> None:
    alpha = pair.alpha
    for kind in "pair-v08", "pair-v09":
        alpha.put(Path(TREE, f"tests/fixtures/released/51837eae/{kind}.tar.xz"), "/root/released.tar.xz")
        disk = alpha.run("tar -C /root -xf /root/released.tar.xz beta/sdb1.img && "
                         "losetup --find --show /root/beta/sdb1.img").strip()
        expect("drbd" not in alpha.try_run(f"blkid -p {disk}")[1], "this libblkid does not check the padding")
        pair.configure("old", 5, disk)
        alpha.run("drbdadm up old")
        same(alpha.run(f"blockdev --flushbufs {disk}; blkid -p -o value -s TYPE {disk}"), "drbd\n")
        alpha.run(f"drbdadm down old && losetup -d {disk}")


def zeroes_stay_zeroes_in_a_pool_that_does_not_zero(pair: MachinePair) -> None:
    """The pool's free chunks hold old data. The first write to a chunk makes the rest of it visible."""
    alpha, beta = pair.both
    for machine in pair.both:
        machine.run("lvcreate -q --type thin-pool --size 32M --chunksize 64k --zero n --name pool vg && "
                    "lvcreate -q --virtualsize 32M --thin --name old vg/pool && "
                    "head -c 31M </dev/zero | tr '\\0' x | dd of=/dev/vg/old bs=1M iflag=fullblock oflag=direct && "
                    "lvremove -qy vg/old && lvcreate -q --virtualsize 16M --thin --name thin vg/pool", 300)
    pair.create("r1", 1, "/dev/vg/thin")
    fill = "dd of=/dev/drbd1 bs=1M iflag=fullblock oflag=direct status=none"
    alpha.run(f"head -c 4M /dev/urandom | {fill} && blkdiscard -fz --length 1M /dev/drbd1 && "
              "{ fallocate --punch-hole --offset 1M --length 1M /dev/drbd1 || blkdiscard -fz -o 1M -l 1M /dev/drbd1; }")
    beta.run("drbdadm disconnect r1")
    alpha.run(f"head -c 2M /dev/zero | {fill} seek=2")
    beta.run("drbdadm connect r1")
    pair.in_sync("r1")
    alpha.run("for chunk in $(seq 0 8 63); do "
              "dd if=/dev/zero of=/dev/drbd1 bs=4k count=1 seek=$((chunk * 16)) oflag=direct status=none; done")
    for machine in pair.both:
        other = machine.run("dd if=/dev/vg/thin bs=1M count=4 iflag=direct status=none | tr -d '\\0' | wc -c")
        expect(int(other) == 0, f"{int(other)} of {4 * MIB} bytes that were zeroed hold old data on {machine.name}")
    # With zeroing the same pool frees space.
    for machine in pair.both:
        machine.run("drbdadm down r1 && lvchange -q --zero y vg/pool && drbdadm up r1")
    pair.in_sync("r1")
    alpha.run("drbdadm primary r1 && blkdiscard -f /dev/drbd1")
    for machine in pair.both:
        sectors = int(machine.run("drbdadm down r1; dmsetup status vg-thin").split()[3])
        expect(sectors * 512 <= MIB, f"{sectors} sectors stay allocated on {machine.name}")


def doctor_and_setup_know_lvm(pair: MachinePair) -> None:
    alpha = pair.alpha
    for machine in pair.both:
        machine.run("lvcreate -qy -L 16M -n below vg")
    pair.create("r3", 3, "/dev/vg/below")
    alpha.run("echo 'devices { scan_lvs = 1 }' >/etc/lvm/lvmlocal.conf; pvcreate -q --devices /dev/drbd3 /dev/drbd3")
    line = 'global_filter = [ "r|^/dev/vg/below$|" ]'
    said = alpha.try_run("lockstep doctor")[1]
    expect(line in said, said)
    said = alpha.try_run(f"echo 'devices {{ scan_lvs = 1 {line} }}' >/etc/lvm/lvmlocal.conf; lockstep doctor")[1]
    expect(line not in said and "as alpha has them" in said, said)
    # The first scenario leaves a volume group on the disk of r0; no other disk may be named.
    expect(said.count("global_filter") == said.count("the volume group of resource r0 "), said)

    alpha.run("lvcreate -q --type thin-pool --size 8M --name offers vg && lvcreate -q -V 8M --thin --name free vg/offers", 300)
    offered = alpha.try_run("script -qec 'lockstep setup' /dev/null </dev/null")[1]
    expect("vg-free" in offered and "vg-offers" not in offered, offered)


def an_update_of_a_library_leaves_the_primary_alone(pair: MachinePair) -> None:
    alpha = pair.alpha
    for machine in pair.both:
        machine.run("lvcreate -qy -L 16M -n plain vg")
    pair.create("r2", 2, "/dev/vg/plain")
    alpha.run("mkfs.ext4 -q /dev/drbd2 && mount /dev/drbd2 /mnt && cd /usr/lib/x86_64-linux-gnu && "
              "for each in $(realpath liburing.so.2); do cp -a $each new && mv new $each; done")
    said = alpha.run("needrestart -l -r a", 600)
    same(alpha.run("drbdadm role r2; findmnt -no SOURCE /mnt || true").split(), ["Primary/Secondary", "/dev/drbd2"])
    expect("drbd.service" in said.partition("deferred")[2], f"needrestart does not name the engine:\n{said}")


def run_all() -> int:
    build, images, *part = sys.argv[1:]
    package = Path(make_package(Path(build).resolve()))
    with room_for(Path(images).resolve(), package, "trixie", "needrestart") as room:
        pair = MachinePair(room, package, ["64M", "256M"])
        scenarios = [udev_and_lvm_leave_a_used_backing_disk_alone, a_released_disk_is_recognized_after_its_first_attach,
                     zeroes_stay_zeroes_in_a_pool_that_does_not_zero, doctor_and_setup_know_lvm,
                     an_update_of_a_library_leaves_the_primary_alone]
        return 1 if run_scenarios([each for each in scenarios if "".join(part) in each.__name__], pair) else 0


if __name__ == "__main__":
    main(run_all)
