"""The package replaces drbd-utils and the last release on a whole machine, and gives way again. One story.

    replacement_scenarios.py BUILD IMAGES     prints TAP; IMAGES is made if it is not there
"""

import shutil
import sys
import tempfile
from pathlib import Path

from harness import TREE
from harness.checks import expect, same
from harness.commands import run
from harness.kept import kept
from harness.machine.machines import Room
from harness.package import debian, make_package, needs_of
from harness.runner import main, run_scenarios

RELEASE = "e9994da6"  # The last scenario depends on a defect of this release.
APT = "DEBIAN_FRONTEND=noninteractive apt-get -y --no-install-recommends -o Dpkg::Options::=--force-confold"
COMMON = "global { usage-count no; cmd-timeout-short 60; }"
RESOURCE = """resource r0 {{
    startup {{ wfc-timeout 1; degr-wfc-timeout 1; outdated-wfc-timeout 1; }}
    device /dev/drbd0 minor 0; disk {}; meta-disk internal;
    on alpha {{ address 10.76.0.11:7789; }}
    on beta {{ address 10.76.0.12:7789; }}
}}"""


def comes_up_after_a_reboot(machine, driver):
    machine.run("date >>/mnt/history")
    written = machine.run("cat /mnt/history")
    machine.power_off()
    machine.turn_on()
    same(machine.run("drbdadm primary r0 && mount /dev/drbd0 /mnt && cat /mnt/history"), written)
    same(machine.run("if test -e /proc/drbd; then echo kernel; else ps -C lockstep-engine -o comm=; fi").strip(), driver)


def dpkg_alone_refuses_and_leaves_drbd_utils_whole(machine):
    machine.run(f"""dpkg --install /root/drbd-utils.deb
        echo '{COMMON}' >/etc/drbd.d/global_common.conf
        echo '{RESOURCE.format(machine.disks[0].path)}' >/etc/drbd.d/r0.res
        modprobe drbd && drbdadm create-md r0 && systemctl enable --now drbd
        drbdadm primary --force r0 && mkfs.ext4 -q /dev/drbd0 && mount /dev/drbd0 /mnt""", 400)
    before = machine.try_run("dpkg --verify drbd-utils")
    status, said = machine.try_run("dpkg --install /root/lockstep.deb")
    expect(status != 0 and "apt-get install" in said, said)
    same(machine.try_run("dpkg --verify drbd-utils"), before)
    same(machine.run("drbdadm role r0"), "Primary/Unknown\n")


def apt_replaces_a_running_drbd(machine):
    said = machine.run(f"{APT} install /root/lockstep.deb", 400)
    expect("Reboot this node" in said, said)
    comes_up_after_a_reboot(machine, "lockstep-engine")


def a_purge_of_drbd_utils_takes_nothing_away(machine):
    machine.run("dpkg --purge drbd-utils")
    changed = [line.split()[-1] for line in machine.try_run("dpkg --verify lockstep")[1].splitlines()
               if "/usr/share/doc" not in line and "/usr/share/man" not in line]  # the image excludes them
    same(changed, ["/etc/drbd.d/global_common.conf"])
    comes_up_after_a_reboot(machine, "lockstep-engine")


def drbd_utils_comes_back(machine):
    machine.run(f"{APT} install /root/drbd-utils.deb && dpkg --purge lockstep", 400)
    comes_up_after_a_reboot(machine, "kernel")


def an_upgrade_repairs_the_unit_that_the_last_release_broke(machine):
    machine.run(f"""umount /mnt && drbdadm down r0 && rmmod drbd
        {APT} install /root/released.deb
        test ! -x /etc/init.d/drbd
        drbdadm up r0 && drbdadm primary r0 && mount /dev/drbd0 /mnt
        {APT} install /root/lockstep.deb && dpkg --purge drbd-utils""", 600)
    comes_up_after_a_reboot(machine, "lockstep-engine")


def build_released_package(into):
    with tempfile.TemporaryDirectory() as source:
        run("bash", "-ec", 'git -C "$0" archive "$1" | tar -x; . tests/support/prepare.sh; '
            "prepare_build release programs; cd build/release; cpack -G DEB", TREE, RELEASE, cwd=source)
        into.mkdir()
        shutil.move(next(Path(source).glob("build/release/*.deb")), into / "released.deb")


def run_all():
    build, images = (Path(each).resolve() for each in sys.argv[1:])
    package = Path(make_package(build))
    released = kept(images.parent / f"package-{debian()}-{RELEASE}", build_released_package) / "released.deb"
    with Room(images, debian(), sorted(needs_of(package))) as room:
        run("apt-get", "download", "drbd-utils", cwd=room.folder)
        machine = room.boot("alpha", ["64M"])
        for name, file in ("lockstep", package), ("released", released), ("drbd-utils", next(room.folder.glob("*.deb"))):
            machine.put(file, f"/root/{name}.deb")
        return 1 if run_scenarios([
            dpkg_alone_refuses_and_leaves_drbd_utils_whole,
            apt_replaces_a_running_drbd,
            a_purge_of_drbd_utils_takes_nothing_away,
            drbd_utils_comes_back,
            an_upgrade_repairs_the_unit_that_the_last_release_broke,
        ], machine, is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
