"""Lockstep from its package on whole machines with this one's release of Debian: what an administrator
types, and what pulls the plug.

    machine_scenarios.py BUILD IMAGES [PART-OF-A-NAME]     prints TAP; IMAGES is made if it is not there
"""

from concurrent.futures import ThreadPoolExecutor

from harness.checks import expect, until
from harness.machine.machine_pair import UNIT_FILES, MachinePair, run_groups
from harness.runner import main

import systemd_group

# Has a view of the file system of its own.
CONTAINER = """
mkfs.ext4 -qF /dev/drbd0
unshare --mount sh -c 'mount /dev/drbd0 /mnt && exec sleep 1000' </dev/null >/dev/null 2>&1 &
echo $! >/run/container
until grep -q drbd0 /proc/$!/mounts; do sleep 0.1; done
"""


def a_service_moves_and_survives_a_pulled_plug(pair: MachinePair) -> None:
    alpha, beta = pair.both
    pair.create("r0", 0, pair.disks[0])
    alpha.run("mkfs.ext4 -q /dev/drbd0 && mount /dev/drbd0 /mnt && "
              "dd if=/dev/urandom of=/mnt/first bs=1M count=8 conv=fsync status=none")
    first = alpha.run("cd /mnt && sha256sum first")
    alpha.run("umount /mnt && drbdadm secondary r0")
    beta.run("drbdadm primary r0 && mount /dev/drbd0 /mnt")
    expect(beta.run("cd /mnt && sha256sum first") == first, "the file has changed on its way")
    beta.run("echo acknowledged >/mnt/second && sync /mnt/second")
    beta.crash()
    until(lambda: alpha.run("drbdadm cstate r0").strip() == "WFConnection", "alpha notices", 60)
    alpha.run("drbdadm primary r0 && mount /dev/drbd0 /mnt")
    expect(alpha.run("cat /mnt/second") == "acknowledged\n", "an acknowledged write is lost")
    expect(alpha.run("cd /mnt && sha256sum first") == first, "the file has changed")
    beta.turn_on()
    beta.run("drbdadm up r0")
    pair.in_sync("r0")
    alpha.run("umount /mnt && drbdadm secondary r0")


def who_holds_the_device_is_named(pair: MachinePair) -> None:
    """Also where it is the kernel itself, and not a process."""
    alpha = pair.alpha
    alpha.run("drbdadm primary r0")
    for take, give, name in (
            ("mkswap /dev/drbd0 && swapon /dev/drbd0", "swapoff /dev/drbd0", "swap ("),
            ("losetup /dev/loop40 /dev/drbd0", "losetup -d /dev/loop40", "/dev/loop40"),
            ("dmsetup create upon --table '0 2048 linear /dev/drbd0 0'", "dmsetup remove upon",
             "/dev/mapper/upon"),
            (CONTAINER, "kill $(cat /run/container)", "mounted on /mnt for sleep (pid ")):
        alpha.run(take)
        status, said = alpha.try_run("drbdadm secondary r0")
        alpha.run(give)
        expect(status != 0 and name in said, f"{name} is not named, exit {status}:\n{said}")
    until(lambda: alpha.try_run("drbdadm secondary r0")[0] == 0, "it can be demoted when all have ended", 10)


def usual_tools_know_the_device(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run("drbdadm primary r0 && udevadm settle && mount /dev/drbd0 /mnt")
    for asked, answer in (
            ("lsblk -no FSTYPE /dev/drbd0", "ext4"), ("blkid -o value -s TYPE /dev/drbd0", "ext4"),
            ("findmnt -no SOURCE /mnt", "/dev/drbd0"), ("df --output=source /mnt | tail -n 1", "/dev/drbd0"),
            ("udevadm info -q property --property ID_FS_TYPE --value /dev/drbd0", "ext4"),
            ("stat -c '%U %G %a' /dev/drbd0", "root disk 660"),
            ("runuser -u nobody -- readlink -f /dev/drbd/by-res/r0", "/dev/drbd0")):
        said = alpha.run(asked).strip()
        expect(said == answer, f"{asked}: {said}")
    alpha.run("umount /mnt && drbdadm secondary r0")


def setup_offers_the_unused_disks_and_makes_a_pair(pair: MachinePair) -> None:
    alpha, beta = pair.both
    disk = "/dev/mapper/vg-spare"
    for machine in pair.both:
        machine.run(f"{UNIT_FILES} disable drbd && lvcreate -qy -L 8M -n spare vg && blkdiscard -fz {disk}")
    _, offered = alpha.try_run("script -qec 'lockstep setup' /dev/null </dev/null")
    expect(f"not in use: {disk}  8M" in offered and pair.disks[1] not in offered and "root" not in offered, offered)
    line = (f"lockstep setup --yes --resource spare --first alpha --first-address {alpha.address} --first-disk {disk} "
            f"--second beta --second-address {beta.address} --second-disk {disk} --minor 77 --port 7877")
    with ThreadPoolExecutor(2) as beside:
        list(beside.map(lambda machine: machine.run(line, 300), pair.both))
    alpha.run("mkfs.ext4 -q /dev/drbd77 && udevadm settle")
    for machine in pair.both:
        machine.run(f"systemctl is-enabled drbd && {UNIT_FILES} disable drbd && drbdadm down spare && "
                    f"rm /etc/drbd.d/spare.res && blkdiscard -fz {disk} && lvremove -qy vg/spare")


GROUPS = [[setup_offers_the_unused_disks_and_makes_a_pair],
          [a_service_moves_and_survives_a_pulled_plug, *systemd_group.SCENARIOS, usual_tools_know_the_device,
           who_holds_the_device_is_named]]

if __name__ == "__main__":
    main(lambda: run_groups(GROUPS))
