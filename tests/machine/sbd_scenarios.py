"""Two machines under Pacemaker with lockstepd, a quorum device, and SBD with only a watchdog, as doc/two-nodes.md has it.

    sbd_scenarios.py BUILD IMAGES     prints TAP; IMAGES is made if it is not there
"""

import contextlib
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import Failed, has, same, until
from harness.corosync import FEWER_TOKENS
from harness.machine.machine_pair import UNIT_FILES, guest_suite, install, room_for
from harness.machine.service_story import PATIENCE
from harness.package import debian, make_package
from harness.runner import main, run_scenarios

PACKAGES = "corosync corosync-qdevice corosync-qnetd sbd pacemaker crmsh resource-agents".split()
# An emulated machine on a busy one may be silent for seconds. The watchdog must outlast sync_timeout.
WATCHDOG_S = 45
COROSYNC = """totem {
    version: 2
    cluster_name: sbd
    token: 8000
}
quorum {
    provider: corosync_votequorum
    device {
        model: net
        votes: 1
        timeout: 10000
        sync_timeout: 30000
        net {
            host: 10.76.0.13
            algorithm: ffsplit
            tls: off
        }
    }
}
nodelist {
""" + "".join(f"    node {{\n        name: {name}\n        nodeid: {number}\n        ring0_addr: 10.76.0.1{number}\n    }}\n"
              for number, name in ((1, "alpha"), (2, "beta"))) + "}\n"
RESOURCE = """resource r0 {
    device minor 0; disk /dev/vg/r0; meta-disk internal;
    disk { fencing resource-and-stonith; }
    handlers { fence-peer "lockstep fence-peer"; }
    on alpha { address 10.76.0.11:7789; }
    on beta { address 10.76.0.12:7789; }
}"""
CRM = f"""primitive drbd_r0 ocf:lockstep:drbd params drbd_resource=r0 op start timeout=240s interval=0 op stop timeout=100s interval=0 \\
    op promote timeout=180s interval=0 op monitor role=Promoted interval=59s timeout=90s op monitor role=Unpromoted interval=61s timeout=90s
clone ms_r0 drbd_r0 meta promotable=true notify=true
primitive data Filesystem params device=/dev/drbd0 directory=/mnt fstype=ext4 op start timeout=120s interval=0
colocation with-r0 inf: data ms_r0:Promoted
order after-r0 ms_r0:promote data:start
property stonith-enabled=true stonith-timeout={3 * WATCHDOG_S} stonith-watchdog-timeout={2 * WATCHDOG_S}"""


def on(machines, work):
    with ThreadPoolExecutor(len(machines)) as beside:
        list(beside.map(work, machines))


def until_safe(machine):
    until(lambda: "Safe: " in machine.try_run("script -qec 'lockstep status all' /dev/null")[1], "the verdict is Safe", 900)


def server(*among):
    return until(lambda: next((each for each in among if each.try_run("mountpoint -q /mnt")[0] == 0), None), "it is mounted", 400)


def the_verdict_counts_on_the_watchdog(alpha, beta, gamma):
    gamma.run("systemctl start corosync-qnetd", 300)
    on([alpha, beta], lambda each: each.run(
        f"cat >/etc/corosync/corosync.conf <<'E'\n{COROSYNC}E\n{FEWER_TOKENS.split(';')[0]}\n"
        f"cat >/etc/drbd.d/r0.res <<'E'\n{RESOURCE}\nE\n"
        f"sed -i '/^common/,$d' /etc/drbd.d/global_common.conf; echo '{PATIENCE}' >>/etc/drbd.d/global_common.conf\n"
        "echo 'common { promotion pacemaker; }' >/etc/lockstep.conf; echo softdog >>/etc/modules; modprobe softdog\n"
        "printf '10.76.0.1%s\\n' '1 alpha' '2 beta' >>/etc/hosts\n"
        f"sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT={WATCHDOG_S}/' /etc/default/sbd\n"
        "lvcreate -qy -L 32M -n r0 vg; drbdadm create-md r0; drbdadm up r0\n"
        f"{UNIT_FILES} enable -q corosync corosync-qdevice sbd pacemaker lockstepd; systemctl daemon-reload; sync\n"
        "systemctl start corosync corosync-qdevice lockstepd pacemaker", 900))
    until(lambda: "Online: [ alpha beta ]" in alpha.try_run("crm_mon -1")[1], "Pacemaker has both nodes", 600)
    alpha.run("drbdadm wait-connect r0; drbdadm -- --clear-bitmap new-current-uuid r0; drbdadm primary r0; mkfs.ext4 -q /dev/drbd0\n"
              "drbdadm secondary r0; lockstep init; lockstep add-node beta; lockstep create r0 --in-sync alpha\n"
              f"cat >/root/r0.crm <<'E'\n{CRM}\nE\ncrm configure load update /root/r0.crm", 900)
    server(alpha, beta)
    until_safe(beta)
    has(beta.run("lockstep doctor", 300), "0 errors")


def an_isolated_primary_is_reset_before_the_other_node_takes_over(alpha, beta, _):
    old = server(alpha, beta)
    other = beta if old is alpha else alpha
    old.run("echo acknowledged >/mnt/record; sync /mnt/record; ip link set eth0 down")
    server(other)
    has(old.console(), "Resetting" if "sysrq" in old.console() else "softdog")
    same(other.run("cat /mnt/record"), "acknowledged\n")
    old.crash()
    old.turn_on()
    until_safe(other)


def run_all():
    build, images = map(Path, sys.argv[1:])
    package = Path(make_package(build.resolve()))
    with room_for(images.resolve(), package, guest_suite(debian()), *PACKAGES,
                  idle=["corosync", "corosync-qdevice", "corosync-qnetd", "sbd", "pacemaker"], memory_mib=1024) as room:
        machines = [room.boot(name, ["128M"]) for name in ("alpha", "beta", "gamma")]
        on(machines[:2], lambda each: install(each, package, each.disks[0].path))
        failed = run_scenarios([the_verdict_counts_on_the_watchdog, an_isolated_primary_is_reset_before_the_other_node_takes_over],
                               *machines, is_story=True)
        for each in machines[:2] if failed else ():
            print(each.console()[-1500:])
            with contextlib.suppress(Failed):  # its watchdog may have ended it
                print(each.try_run("lockstep status all; crm_mon -1; journalctl -n 60 -u sbd -u lockstepd -u pacemaker")[1])
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
