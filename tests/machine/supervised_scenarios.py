"""What lockstepd needs a real kernel for: protection under memory pressure, the limits of a rehearsal, and a watchdog. One story.

    supervised_scenarios.py BUILD IMAGES     prints TAP; IMAGES is made if it is not there
"""

import subprocess
import sys
from pathlib import Path

from harness.checks import SLOWNESS, Failed, expect, same, until
from harness.machine.machine_pair import MachinePair
from harness.machine.machines import Room
from harness.package import debian, make_package, needs_of
from harness.runner import main, run_scenarios

from supervised import PROTECTED, start_daemons, until_served

REHEARSAL = "/sys/fs/cgroup/system.slice/lockstep-rehearsal-system.scope"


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
    alpha.run("(for _ in 1 2 3; do systemd-run --wait tail /dev/zero || true; done; touch /run/over) >/dev/null 2>&1 &\n"
              "until test -e /run/over; do dd if=/dev/zero of=/mnt/dirty bs=1M count=40 conv=notrunc || exit; done; "
              "echo kept >/mnt/last && sync /mnt/dirty /mnt/last", 600)
    expect(int(alpha.run("grep oom_kill /proc/vmstat").split()[1]) >= 3, "the memory did not run out")
    same(alpha.run(PROTECTED), before)
    pair.in_sync("r0")
    until_served(alpha)


def a_rehearsal_keeps_to_its_limits(pair):
    def used_microseconds():
        return [int(beta.run(f"head -n 1 {each}/cpu.stat").split()[1]) for each in (REHEARSAL, "/sys/fs/cgroup/system.slice/busy.service")]

    alpha, beta = pair.both
    until(lambda: "in sync: alpha beta" in beta.run("lockstep status"), "both are in sync", 120)
    beta.run("sed -i 's/promotion self;/& rehearse never { memory 128; processors 1; }/' /etc/lockstep.conf && lockstep reload")
    kills = beta.run("dmesg | grep -c CONSTRAINT_NONE || true")
    code, said = beta.try_run("lockstep rehearse r0 --check 'tail /dev/zero' 2>&1", 900)
    expect(code == 2 and "limit of memory" in said, f"{code}: {said}")
    beta.run("dmesg | grep CONSTRAINT_MEMCG | grep -q lockstep-rehearsal")
    same(beta.run("dmesg | grep -c CONSTRAINT_NONE || true"), kills)

    beta.run("systemd-run -q -u spinning lockstep rehearse r0 --check 'exec sha1sum /dev/zero'")
    until(lambda: beta.try_run("pgrep -x sha1sum")[0] == 0, "the check runs", 600)
    # The machine has one processor, so only the weight can take effect here.
    same(beta.run(f"cat {REHEARSAL}/cpu.max"), "100000 100000\n")
    beta.run("systemd-run -q -u busy md5sum /dev/zero")
    before = used_microseconds()
    after = until(lambda: (now := used_microseconds())[1] > before[1] + 5e6 and now, "the node's own work goes on", 120)
    expect(3 * (after[0] - before[0]) < after[1] - before[1], f"the rehearsal took too much: {before} {after}")
    beta.run("systemctl stop busy lockstep-rehearsal")
    until_served(alpha)


def the_watchdog_resets_a_node_that_cannot_stop_its_service(pair):
    alpha, beta = pair.both
    until(lambda: "in sync: alpha beta" in beta.run("lockstep status"), "both are in sync", 120)
    # A planned move would be cancelled, so the service fails.
    alpha.run("touch /run/stuck && rm /run/idle")
    try:
        alpha.process.wait(180 * SLOWNESS)
    except subprocess.TimeoutExpired as error:
        raise Failed(f"alpha was not reset:\n{alpha.try_run('lockstep status; journalctl -n 40 -u lockstepd')[1]}") from error
    expect("softdog: Initiating system reboot" in alpha.console(), alpha.console()[-2000:])
    until_served(beta)
    same(beta.run("cat /mnt/last"), "kept\n")


def an_orderly_stop_disarms_the_watchdog(pair):
    same(pair.beta.run("systemctl stop lockstepd && cat /sys/class/watchdog/watchdog0/state"), "inactive\n")


def run_all():
    build, images = sys.argv[1:]
    package = Path(make_package(Path(build).resolve()))
    with Room(Path(images).resolve(), debian(), sorted({*needs_of(package), "corosync", "systemd-container"})) as room:
        return 1 if run_scenarios([
            the_daemons_start_with_a_watchdog,
            buffered_writes_go_on_while_the_oom_killer_works,
            a_rehearsal_keeps_to_its_limits,
            the_watchdog_resets_a_node_that_cannot_stop_its_service,
            an_orderly_stop_disarms_the_watchdog,
        ], MachinePair(room, package), is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
