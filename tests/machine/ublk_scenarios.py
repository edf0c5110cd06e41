"""/dev/drbdN by ublk, on whole machines with Linux 6.12: Debian 13's, or that of the backports of 12.

    ublk_scenarios.py BUILD IMAGES [PART-OF-A-NAME]     prints TAP; $LOCKSTEP_KILLS: how many, if not 4
"""

import os
import sys
from pathlib import Path

from harness.checks import expect, until
from harness.machine.machine_pair import MIB, MachinePair, room_with_ublk
from harness.package import make_package
from harness.runner import after, first_of, main, run_scenarios
from harness.verified_load import KILL_ENGINE, VerifiedLoad

IN_A_ROW = 4
READER = """
head -c 1 /dev/drbd0 >/run/reader 2>&1 </dev/null &
until drbdsetup status -vs r0 | grep 'upper-pending:[1-9]'; do sleep 0.1; done
"""


def ready(pair: MachinePair) -> None:
    until(lambda: pair.alpha.try_run("drbdsetup role 0")[1].startswith("Primary"), "the next engine answers", 90)


def nothing_is_left(pair: MachinePair) -> None:
    until(lambda: "ublk" not in pair.alpha.run("ls /dev/mapper /sys/block /sys/class/ublk-char/ | grep -v :"),
          "the kernel has no device of it any more", 30)


def both_disks_are_equal(pair: MachinePair) -> None:
    pair.in_sync("r0")
    sums = {each.run("dd if=/dev/vg/r0 bs=1M count=39 iflag=direct status=none | md5sum") for each in pair.both}
    expect(len(sums) == 1, "the disks differ")


def the_device_is_ublk_and_says_what_it_can(pair: MachinePair) -> None:
    alpha = pair.alpha
    for machine in pair.both:
        machine.run("lvcreate -q -L 40M -n r0 vg")
    pair.create("r0", 0, "/dev/vg/r0", "c-min-rate 0;")
    status = alpha.run("drbdsetup status --verbose r0")
    expect("front-end:ublk" in status and "recovery:yes" in status, status)
    limits = alpha.run("cd /sys/dev/block/$(stat -c %Hr:%Lr /dev/drbd0)/queue && "
                       "cat write_cache fua logical_block_size max_hw_sectors_kb discard_granularity").split("\n")
    expect(limits == ["write back", "1", "512", "1024", "4096", ""], str(limits))
    alpha.run("dd if=/dev/urandom of=/dev/drbd0 bs=16M count=1 oflag=direct && blkdiscard -z -l 1M /dev/drbd0 && "
              "cmp -n 1M /dev/drbd0 /dev/zero && mkfs.ext4 -q /dev/drbd0")
    expect(alpha.try_run("blkid -p /dev/ublkb0")[0] == 2, "the file system is seen twice")
    code, said = alpha.try_run("sleep 60 </dev/drbd0 >/dev/null 2>&1 & until [ -b /proc/$!/fd/0 ]; do :; done; "
                               "drbdadm secondary r0; code=$?; kill $!; wait; exit $code")
    expect(code == 11 and "sleep (pid" in said, f"exit {code}: {said}")
    alpha.run("drbdadm secondary r0")
    nothing_is_left(pair)
    alpha.run("drbdadm primary r0")


def large_reads_at_a_time_return_what_was_written(pair: MachinePair) -> None:
    """Worker threads of the kernel copy them."""
    said = pair.alpha.run("fio --name=job --filename=/dev/drbd0 --direct=1 --ioengine=libaio --iodepth=16 --rw=randwrite "
                          "--bsrange=32k-1M --size=32M --verify=crc32c --verify_fatal=1 --verify_state_save=0 && mkfs.ext4 -qF /dev/drbd0", 300)
    expect("READ:" in said, said)


def a_snapshot_takes_no_link_of_its_original(pair: MachinePair) -> None:
    pair.alpha.run("mkfs.ext4 -qF -L original /dev/drbd0")
    said = pair.beta.run("lockstep snapshot r0 -- sh -c 'udevadm settle; ls; udevadm info $(findmnt -no SOURCE .)'")
    expect("lost+found" in said and "SYSTEMD_READY=0" in said and "by-label" not in said and "by-uuid" not in said, said)


def kills_under_a_file_system_are_pauses(pair: MachinePair) -> None:
    alpha = pair.alpha
    for _ in range(0, int(os.environ.get("LOCKSTEP_KILLS", IN_A_ROW)), IN_A_ROW):
        with VerifiedLoad(alpha.run, loops=3) as load:
            for script in (KILL_ENGINE, KILL_ENGINE, f"{KILL_ENGINE}sleep 0.$RANDOM{KILL_ENGINE}"):
                alpha.run(script)
                ready(pair)
                load.goes_on()
        both_disks_are_equal(pair)
        alpha.run("drbdadm down r0 && drbdadm up r0 && drbdadm primary r0")


def the_package_is_replaced_and_the_device_grows_under_a_file_system(pair: MachinePair) -> None:
    """The next engine finds its metadata on a disk that has grown already."""
    alpha = pair.alpha
    with VerifiedLoad(alpha.run) as load:
        for machine in pair.both:
            machine.run("lvextend -q -L 64M vg/r0")
        alpha.run("dpkg --install /root/lockstep.deb && drbdsetup restart-engine r0", 300)
        load.goes_on()
        pair.in_sync("r0")
        alpha.run("drbdadm resize r0")
        size = int(alpha.run("blockdev --getsize64 /dev/drbd0"))
        expect(size > 63 * MIB, f"it has {size} bytes")
    program = alpha.run("readlink /proc/$(pgrep -nx lockstep-engine)/exe").strip()
    expect(program == "/usr/lib/lockstep/lockstep-engine", f"it runs {program}")
    both_disks_are_equal(pair)


def nobody_waits_for_an_engine_that_will_not_come(pair: MachinePair) -> None:
    """After a forced demotion; without its disk; and when the keeper has died, too."""
    alpha = pair.alpha
    for end in ("drbdsetup secondary --force 0 && drbdadm down r0",
                "drbdsetup detach --force 0 && pkill -KILL -x lockstep-engine",
                "pkill -KILL -x lockstep-keeper && pkill -KILL -x lockstep-engine && "
                "until drbdadm adjust r0; do sleep 1; done"):
        alpha.run(f"udevadm settle && drbdadm suspend-io r0{READER}{end}")
        until(lambda: "Input/output error" in alpha.run("cat /run/reader"), f"an error after {end}", 30)
        nothing_is_left(pair)
        alpha.run("drbdadm adjust r0")
        pair.in_sync("r0")
        alpha.run("drbdadm primary r0")


def a_device_that_somebody_removes_is_given_back(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run("udevadm settle && dmsetup remove /dev/mapper/drbd0-ublk*")
    until(lambda: alpha.try_run("head -c 1 /dev/drbd0 >/dev/null")[0] == 0, "it can be read again", 30)


def the_device_has_the_topology_of_its_disk(pair: MachinePair) -> None:
    for machine in pair.both:
        machine.run("lvcreate -q -L 8M -n left vg && lvcreate -q -L 8M -n right vg && "
                    "dmsetup create stripes --table '0 32768 striped 2 128 /dev/vg/left 0 /dev/vg/right 0'")
    pair.create("r1", 1, "/dev/mapper/stripes", "c-min-rate 0;")
    below, above = (pair.alpha.run(f"lsblk -dnro MIN-IO,OPT-IO,ALIGNMENT,PHY-SEC,ROTA {each}")
                    for each in ("/dev/mapper/stripes", "/dev/drbd1"))
    expect(above == below and above.startswith("65536 131072 0 "), f"{above} on {below}")
    for machine in pair.both:
        machine.run("udevadm settle && drbdadm down r1")


def the_scrub_works_in_its_sandbox(pair: MachinePair) -> None:
    code, said = pair.alpha.try_run("systemctl start lockstep-scrub; code=$?; journalctl --sync; "
                                    "journalctl -t lockstep; exit $code")
    expect(code == 0 and "r0" in said, said)


def a_loop_device_can_be_chosen(pair: MachinePair) -> None:
    alpha = pair.alpha
    status = alpha.run("udevadm settle && drbdadm down r0 && LOCKSTEP_ENGINE_OPTIONS=--device=loop drbdadm up r0 && "
                       "drbdadm primary r0 && drbdsetup status --verbose r0")
    expect("front-end:loop" in status and "recovery:yes" in status, status)
    nothing_is_left(pair)


def drbd_9_mode_keeps_one_device_that_scanners_leave_alone(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run("""drbdadm down all && lvcreate -q -y -L 16M -n nine vg
        echo 'resource nine { options { auto-promote no; }
            on alpha { node-id 0; volume 0 { device minor 9; disk /dev/vg/nine; meta-disk internal; } } }' \\
            >/etc/drbd.d/nine.res
        echo 9 >/etc/drbd.d/mode && drbdadm --force create-md nine""")
    describe = "udevadm settle && lsblk -dnbro MAJ:MIN,SIZE /dev/drbd/by-res/nine/0"
    for kind in ("ublk", "loop"):
        alpha.run(f"dmesg --clear && LOCKSTEP_ENGINE_OPTIONS=--device={kind} drbdadm up nine")
        first = alpha.run(describe)
        for command, is_ready in (("primary --force nine && mkfs.ext4 -qF /dev/drbd9", True), ("secondary nine", False)):
            alpha.run(f"drbdadm {command}")
            expect(alpha.run(describe) == first, f"{kind} was {first}, and has changed by {command}")
            known = alpha.run("udevadm info /dev/drbd9")
            expect(("SYSTEMD_READY=0" not in known) == is_ready, known)
        expect("I/O error" not in alpha.run("dmesg"), alpha.run("dmesg"))
        said = alpha.run("pvs 2>&1 && drbdadm role nine && dmesg")
        expect("Secondary" in said and said.count("rror") < 5, said)
        for refused in ("head -c1 /dev/drbd9", "blockdev --setrw /dev/drbd9; dd if=/dev/zero of=/dev/drbd9 bs=4k count=1"):
            expect(alpha.try_run(refused)[0] == 1, f"{kind} on a Secondary: {refused}")
        alpha.run("drbdadm down nine")
        nothing_is_left(pair)


@after(drbd_9_mode_keeps_one_device_that_scanners_leave_alone)
def a_mount_unit_promotes_and_scanners_do_not(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run("sed -i 's/auto-promote no;//' /etc/drbd.d/nine.res && mkdir -p /nine")
    for kind in ("ublk", "loop"):
        alpha.run(f"dmesg --clear && LOCKSTEP_ENGINE_OPTIONS=--device={kind} drbdadm up nine && udevadm settle")
        expect(" read:0 " in alpha.run("drbdsetup events2 --now --statistics nine"), "udev has read the device")
        expect(" written:0 " in alpha.run("pvs && blkid -p /dev/drbd9 && drbdsetup events2 --now --statistics nine"),
               "a scanner has written")
        # Any command of this kind first looks for openers.
        role = alpha.run("systemd-mount -q --fsck=no /dev/drbd9 /nine && sync && drbdadm resume-io nine && drbdadm role nine")
        expect("Primary" in role, f"{kind} is {role} under a mount")
        alpha.run("systemd-umount /nine && timeout 60 sh -c 'until drbdadm role nine | grep -q Secondary; do :; done'")
        expect("I/O error" not in alpha.run("dmesg"), alpha.run("dmesg"))
        alpha.run("drbdadm down nine")
        nothing_is_left(pair)


@after(a_mount_unit_promotes_and_scanners_do_not)
def multipath_neither_reads_nor_holds_the_device(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run("systemctl start multipathd")
    for kind in ("ublk", "loop"):
        alpha.run(f"dmesg --clear && LOCKSTEP_ENGINE_OPTIONS=--device={kind} drbdadm up nine && udevadm settle")
        alpha.run("multipathd reconfigure && multipath && multipathd show paths && udevadm settle")
        state = alpha.run("drbdsetup events2 --now --statistics nine")
        expect(all(each in state for each in ("role:Secondary", " read:0 ", " written:0 ")), state)
        expect("I/O error" not in alpha.run("dmesg"), alpha.run("dmesg"))
        alpha.run("drbdadm down nine")
        nothing_is_left(pair)


@after(a_mount_unit_promotes_and_scanners_do_not)
def the_device_has_the_configured_discard_granularity(pair: MachinePair) -> None:
    alpha = pair.alpha
    for bytes_ in ("65536", "0"):
        alpha.run(f"sed -i 's/^resource nine {{.*/resource nine {{ disk {{ discard-granularity {bytes_}; }}/' "
                  "/etc/drbd.d/nine.res && drbdadm up nine")
        found = alpha.run("udevadm settle && lsblk -bdnro DISC-GRAN /dev/drbd9 && drbdsetup status --verbose nine")
        expect(found.startswith(f"{bytes_}\n") and "front-end:ublk" in found, found)
        alpha.run("drbdadm down nine")


SCENARIOS = first_of([the_device_is_ublk_and_says_what_it_can, large_reads_at_a_time_return_what_was_written,
                      a_snapshot_takes_no_link_of_its_original, kills_under_a_file_system_are_pauses,
                      the_package_is_replaced_and_the_device_grows_under_a_file_system,
                      nobody_waits_for_an_engine_that_will_not_come, a_device_that_somebody_removes_is_given_back,
                      the_device_has_the_topology_of_its_disk, the_scrub_works_in_its_sandbox,
                      a_loop_device_can_be_chosen, drbd_9_mode_keeps_one_device_that_scanners_leave_alone,
                      a_mount_unit_promotes_and_scanners_do_not, multipath_neither_reads_nor_holds_the_device,
                      the_device_has_the_configured_discard_granularity])


def scenarios() -> int:
    build, images, *part = sys.argv[1:]
    package = Path(make_package(Path(build).resolve()))
    wanted = [SCENARIOS[0], *(each for each in SCENARIOS[1:] if "".join(part) in each.__name__)]
    with room_with_ublk(Path(images).resolve(), package, "corosync", "multipath-tools") as room:
        return 1 if run_scenarios(wanted, MachinePair(room, package)) else 0


if __name__ == "__main__":
    main(scenarios)
