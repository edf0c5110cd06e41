"""What lockstepd needs a real kernel for: protection under memory pressure, and a watchdog. One story.

    supervised_scenarios.py BUILD IMAGES     prints TAP; IMAGES is made if it is not there
"""

import sys
from pathlib import Path

from machine_pair import Pair  # first: it knows where the next ones are
from machines import Room

from nodes import SLOWNESS, main, run_scenarios, until
from package_scenarios import debian, make_package, needs_of
from pair import expect, same

# An emulated machine on a busy one may be silent for seconds.
COROSYNC = """totem {
version: 2
cluster_name: machines
transport: udpu
token: 20000
seqno_unchanged_const: 2
}
quorum {
provider: corosync_votequorum
}
nodelist {
""" + "".join(f"node {{\nname: {name}\nnodeid: {at}\nring0_addr: 10.76.0.1{at}\n}}\n"
              for at, name in enumerate(("alpha", "beta"), 1)) + "}"
POLICY = """common { watchdog /dev/watchdog; }
resource r0 { promotion self; services {
    mount /dev/drbd0 /mnt ext4;
    command idle { start "sleep infinity >/dev/null 2>&1 & echo $! >/run/idle";
                   stop "test ! -e /run/stuck && rm -f /run/idle"; monitor "test -e /run/idle"; }
} }"""
PROTECTED = "pgrep -x 'lockstepd|lockstep-engine|lockstep-keeper'"


def until_served(machine):
    until(lambda: "command idle: running" in machine.try_run("lockstep status")[1], f"{machine.name} serves", 240)


def start_daemons(pair):
    """r0 is Primary on alpha, and has a file system."""
    for machine in pair.both:
        machine.run(f"cat >/etc/corosync/corosync.conf <<'E'\n{COROSYNC}\nE\ncat >/etc/lockstep.conf <<'E'\n{POLICY}\nE\n"
                    "sed -i 's/^disk {/handlers { fence-peer \"lockstep fence-peer\"; } & fencing resource-and-stonith;/' "
                    "/etc/drbd.d/r0.res && drbdadm adjust r0 && modprobe softdog && systemctl restart corosync lockstepd", 300)
    # beta has the majority alone, in place of a third machine.
    pair.beta.run("lockstep --wait 120 init --votes 2 && lockstep --wait 120 add-node alpha", 300)
    pair.alpha.run("lockstep --wait 120 create r0 --in-sync alpha", 300)
    until_served(pair.alpha)


def the_daemons_start_with_a_watchdog(pair):
    pair.create("r0", 0, pair.disks[0])
    pair.alpha.run("mkfs.ext4 -q /dev/drbd0")
    start_daemons(pair)
    same(pair.alpha.run("cat /sys/class/watchdog/watchdog0/state"), "active\n")
    status = pair.alpha.run("lockstep status")
    expect("watchdog /dev/watchdog: time-out 45 s; a stop of lockstepd disarms it" in status, status)


def buffered_writes_go_on_while_the_oom_killer_works(pair):
    alpha = pair.alpha
    before = alpha.run(PROTECTED)
    for pid in before.split():
        same(alpha.run(f"cat /proc/{pid}/oom_score_adj"), "-1000\n")
        expect(int(alpha.run(f"grep VmLck /proc/{pid}/status").split()[1]) > 0, f"process {pid} has no locked memory")
    same(alpha.run("cat /proc/$(cat /run/idle)/oom_score_adj"), "0\n")
    # systemd stops a unit in which the OOM killer strikes, so the victims must not run in the unit of the test's agent.
    alpha.run("(for _ in 1 2 3; do systemd-run --wait tail /dev/zero || true; done; touch /run/over) >/dev/null 2>&1 &\n"
              "until test -e /run/over; do dd if=/dev/zero of=/mnt/dirty bs=1M count=40 conv=notrunc || exit; done; "
              "echo kept >/mnt/last && sync /mnt/dirty /mnt/last", 600)
    expect(int(alpha.run("grep oom_kill /proc/vmstat").split()[1]) >= 3, "the memory did not run out")
    same(alpha.run(PROTECTED), before)
    pair.in_sync("r0")
    until_served(alpha)


def the_watchdog_resets_a_node_that_cannot_stop_its_service(pair):
    alpha, beta = pair.both
    until(lambda: "in sync: alpha beta" in beta.run("lockstep status"), "both are in sync", 120)
    alpha.run("touch /run/stuck")
    beta.try_run("lockstep evict r0")
    alpha.process.wait(180 * SLOWNESS)
    expect("softdog: Initiating system reboot" in alpha.console(), alpha.console()[-2000:])
    until_served(beta)
    same(beta.run("cat /mnt/last"), "kept\n")


def an_orderly_stop_disarms_the_watchdog(pair):
    same(pair.beta.run("systemctl stop lockstepd && cat /sys/class/watchdog/watchdog0/state"), "inactive\n")


def run_all():
    build, images = sys.argv[1:]
    package = Path(make_package(Path(build).resolve()))
    with Room(Path(images).resolve(), debian(), sorted({*needs_of(package), "corosync"})) as room:
        return 1 if run_scenarios([
            the_daemons_start_with_a_watchdog,
            buffered_writes_go_on_while_the_oom_killer_works,
            the_watchdog_resets_a_node_that_cannot_stop_its_service,
            an_orderly_stop_disarms_the_watchdog,
        ], Pair(room, package), is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
