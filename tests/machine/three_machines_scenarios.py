"""Three whole machines with Lockstep from its package, as doc/replicas.md sets them up. One story.

    three_machines_scenarios.py BUILD IMAGES     prints TAP; IMAGES is made if it is not there
"""

import re
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import expect, same, until
from harness.machine.machine_pair import UNIT_FILES, install
from harness.machine.machines import Machine, Room
from harness.package import debian, make_package, needs_of
from harness.runner import main, run_scenarios

MANUAL = Path(__file__).resolve().parents[2] / "doc" / "replicas.md"


def in_sync(*machines: Machine) -> None:
    for machine in machines:
        until(lambda here=machine: here.try_run("drbdadm dstate r0")[1].count("UpToDate") == len(machines),
              f"r0 is in sync on {machine.name}", 200)


def the_file_of_the_manual_makes_three_replicas(*machines: Machine) -> None:
    text = re.search(r"^resource r0 .*?^}", MANUAL.read_text(encoding="utf-8"), re.S | re.M)[0]
    text = text.replace("192.0.2.", "10.76.0.1").replace("/dev/sdb1", "/dev/vg/r0")
    # An emulated machine on a busy one may be silent for seconds.
    text = text.replace("ping-int 1;", "ping-int 1; ping-timeout 50; socket-check-timeout 5;")
    for machine in machines:
        machine.run(f"cat >/etc/drbd.d/r0.res <<'E'\n{text}\nE\nlvcreate -qy -L 32M -n r0 vg && "
                    f"drbdadm create-md --max-peers=3 r0 && drbdadm up r0 && {UNIT_FILES} enable -q drbd && sync")
    machines[0].run("drbdadm primary --force r0")
    in_sync(*machines)
    # With the journal that it takes for so small a device, ext4 cannot grow.
    machines[0].run("mkfs.ext4 -q -J size=4 /dev/drbd0 && mount /dev/drbd/by-res/r0 /mnt")


def a_survivor_has_what_was_synced_and_the_dead_one_boots_into_the_mesh(
        alpha: Machine, beta: Machine, gamma: Machine) -> None:
    alpha.run("cp /bin/bash /mnt && sync /mnt/bash && "
              "(while cp /bin/bash /mnt/busy; do sync /mnt/busy; done </dev/null >/dev/null 2>&1 &)")
    alpha.crash()
    in_sync(beta, gamma)
    beta.run("drbdadm primary r0 && mount /dev/drbd0 /mnt && cmp /bin/bash /mnt/bash")
    alpha.turn_on()
    in_sync(alpha, beta, gamma)


def it_grows_under_its_file_system_and_gets_room_for_more_hosts(alpha: Machine, beta: Machine, gamma: Machine) -> None:
    for machine in alpha, beta, gamma:
        machine.run("lvextend -q -L 64M vg/r0")
    gamma.run("drbdadm down r0 && drbdadm set-max-peers --max-peers=7 r0 && drbdadm up r0")
    in_sync(alpha, beta, gamma)
    beta.run("drbdadm resize r0 && resize2fs /dev/drbd0 && dd if=/dev/zero of=/mnt/large bs=1M count=36 conv=fsync")
    in_sync(alpha, beta, gamma)
    beta.run("fsfreeze --freeze /mnt")
    sums = {each.run("dd if=/dev/vg/r0 bs=1M count=63 iflag=direct status=none | cksum") for each in (alpha, beta, gamma)}
    beta.run("fsfreeze --unfreeze /mnt")
    expect(len(sums) == 1, f"the disks differ: {sums}")


def machines_that_shut_down_take_no_quorum_away(alpha: Machine, beta: Machine, gamma: Machine) -> None:
    alpha.power_off()
    gamma.power_off()
    same(beta.run("echo alone >/mnt/last && umount /mnt && mount /dev/drbd0 /mnt && cat /mnt/last"), "alone\n")


def run_all() -> int:
    build, images = sys.argv[1:]
    package = Path(make_package(Path(build).resolve()))
    with Room(Path(images).resolve(), debian(), sorted(needs_of(package))) as room:
        machines = [room.boot(name, ["128M"]) for name in ("alpha", "beta", "gamma")]
        with ThreadPoolExecutor(3) as beside:
            list(beside.map(lambda each: install(each, package, each.disks[0].path), machines))
        return 1 if run_scenarios([
            the_file_of_the_manual_makes_three_replicas,
            a_survivor_has_what_was_synced_and_the_dead_one_boots_into_the_mesh,
            it_grows_under_its_file_system_and_gets_room_for_more_hosts,
            machines_that_shut_down_take_no_quorum_away,
        ], *machines, is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
