"""A connected pair under lockstepd, short of memory and beside LVM. r0 has a ublk device and a service, r1 has a loop
device and is promoted by hand. One story.

    stress_scenarios.py BUILD IMAGES [epoll]     prints TAP; IMAGES is made if it is not there

With `epoll`, the machines refuse io_uring, and both resources have a loop device.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import expect, same, until
from harness.machine.machine_pair import MIB, MachinePair, room_with_ublk
from harness.machine.machines import Machine
from harness.package import make_package
from harness.runner import main, run_scenarios

from supervised import PROTECTED, start_daemons, until_served

HAS_IO_URING = "epoll" not in sys.argv[3:]
DISKS = ["64M", "3G"]
MOUNTS = {"r0": "/mnt", "r1": "/srv"}
HOGS = "systemd-run -q --collect -u hogs -p OOMPolicy=continue sh -c 'while :; do tail /dev/zero; done'"
# Ballast leaves so little page cache that a writer and the starts of programs wait for most of the time. The amount depends on
# the kernel, so the ballast grows only while they wait less. A little more calls the OOM killer, which cannot free a file and
# would end one process after the other. So the last part is the memory of a `tail`, which it ends first.
THRASH = """mkdir /ballast; mount -t tmpfs -o size=100% none /ballast; trap 'umount /ballast' EXIT
    waited() { read -r _ _ _ _ total </proc/pressure/memory; total=${total#total=} now=${EPOCHREALTIME/./}; }
    spare() { awk '/^MemAvailable/ { print $2 - 24000 }' /proc/meminfo; }
    new_tail() { exec 7> >(echo 1000 >/proc/self/oom_score_adj; exec tail >/dev/null); printf '%8000000s' >&7 || true; }
    while (($(spare) > 2000)); do fallocate -l $(($(spare) / 2))K /ballast/$RANDOM$RANDOM; done
    : >/ballast/on; exec 8<> <(:)
    while [ -e /ballast/on ]; do dd if=/dev/zero of=/srv/dirty bs=64k count=200 conv=notrunc status=none || true; done &
    while [ -e /ballast/on ]; do lvm version && journalctl --version && perl -MPOSIX -e1 || true; done >/dev/null 2>&1 &
    loops=$(jobs -p); trap '' PIPE; new_tail
    waited; before=$total end=$((SECONDS + 300)) thrashes=
    while ((SECONDS < end)); do
        last=$total then=$now; read -rt 1 -u 8 || true; waited
        if ((10 * (total - last) < 5 * (now - then))); then
            printf '%262144s' >&7 || new_tail
        elif [ -z "$thrashes" ]; then
            thrashes=yes end=$((SECONDS + 90))
        fi
    done
    exec 7>&-; for each in /ballast/*; do : >$each; done; rm /ballast/on
    wait $loops
    echo $(((total - before) / 1000000))"""
# It is no step of the resource, and it ignores SIGTERM until the end of the shutdown.
STRAY_WRITER = ("systemd-run -q -p DefaultDependencies=no bash -c 'trap \"\" TERM; exec 9>>{0}/log; "
                "for ((n = 1; ; n++)); do echo $n | dd conv=fsync status=none >&9 || exit; sleep 1; done'")


def oom_kills(machine: Machine) -> int:
    return int(machine.run("grep oom_kill /proc/vmstat", 600).split()[1])


def on_disk(machine: Machine, volume: str, file: str) -> str:
    """The checksum of a file in a snapshot of the backing volume, which is mounted as a backup would do it."""
    return machine.run(f"""lvcreate -q --snapshot --size 64M --name backup vg/{volume} >/dev/null
        mkdir -p /backup; mount -t ext4 /dev/vg/backup /backup; md5sum </backup/{file}
        umount /backup; lvremove -qy vg/backup >/dev/null""", 300)


def both_kinds_of_device_are_mounted(pair: MachinePair) -> None:
    for machine in () if HAS_IO_URING else pair.both:
        machine.run("echo 2 >/proc/sys/kernel/io_uring_disabled")
    for minor, (name, kind) in enumerate(zip(MOUNTS, ("ublk" if HAS_IO_URING else "loop", "loop"))):
        pair.configure(name, minor, f"/dev/vg/{name}", "c-min-rate 0;")
        for machine in pair.both:
            machine.run(f"lvcreate -q -L 900M -n {name} vg && drbdadm create-md {name} && "
                        f"LOCKSTEP_ENGINE_OPTIONS=--device={kind} drbdadm up {name}")
        pair.alpha.run(f"drbdadm wait-connect {name} && drbdadm new-current-uuid --clear-bitmap {name} && "
                       f"drbdadm primary {name} && mkfs.ext4 -q -E nodiscard /dev/drbd{minor}")
        expect(f"front-end:{kind}" in pair.alpha.run(f"drbdsetup status --verbose {name}"), f"{name} is no {kind} device")
    same("io-uring:no" not in pair.alpha.run("drbdsetup status --verbose r0"), HAS_IO_URING)
    start_daemons(pair)
    pair.alpha.run("mount /dev/drbd1 /srv")


def buffered_writes_beyond_the_memory_reach_the_peer(pair: MachinePair) -> None:
    alpha = pair.alpha
    before = alpha.run(PROTECTED)
    for name, directory in MOUNTS.items():
        kills = oom_kills(alpha)
        alpha.run(f"{HOGS}\ndd if=/dev/zero of={directory}/large bs=1M count=600 status=none\n"
                  f"echo {name} >{directory}/last", 1200)
        until(lambda least=kills: oom_kills(alpha) > least, "the memory runs out", 600)
        alpha.run("systemctl stop hogs; sync", 600)
        pair.in_sync(name)
        same(on_disk(pair.beta, name, "last"), alpha.run(f"rm {directory}/large; echo {name} | md5sum"))
    same(alpha.run(PROTECTED), before)
    until_served(alpha)


def lockstepd_answers_while_its_node_thrashes(pair: MachinePair) -> None:
    """For twice the time-out of the watchdog."""
    alpha, beta = pair.both
    before = alpha.run(PROTECTED)
    with ThreadPoolExecutor(1) as beside:
        waited = beside.submit(alpha.run, THRASH, 1200)
        while not waited.done():
            status = beta.try_run("sleep 2; lockstep status")[1]
            expect("lockstepd does not answer" not in status, status)
    seconds = int(waited.result().split()[-1])
    print(f"# programs have waited {seconds} s for memory", flush=True)
    expect(seconds > 20, "the node did not thrash")
    same(alpha.run(PROTECTED), before)
    until_served(alpha)


def snapshots_and_a_growth_leave_the_writers_alone(pair: MachinePair) -> None:
    alpha = pair.alpha
    for minor, (name, directory) in enumerate(MOUNTS.items()):
        written = alpha.run(f"head -c 1M /dev/urandom >{directory}/kept; sync {directory}/kept; md5sum <{directory}/kept")
        alpha.run(STRAY_WRITER.format(directory).replace("-q", f"-q -u writer-{name} -p KillSignal=KILL"))
        for machine in pair.both:
            same(on_disk(machine, name, "kept"), written)
            machine.run(f"lvextend -q -L 1G vg/{name}")
        alpha.run(f"drbdadm -- --assume-clean resize {name} && resize2fs /dev/drbd{minor}", 300)
        size = int(alpha.run(f"findmnt -bno SIZE {directory}"))
        expect(size > 950 * MIB, f"{directory} has {size} bytes")
        alpha.run(f"systemctl is-active writer-{name} && systemctl stop writer-{name}")
        pair.in_sync(name)


def a_shutdown_ends_although_the_devices_are_in_use(pair: MachinePair) -> None:
    alpha, beta = pair.both
    for directory in MOUNTS.values():
        alpha.run(f"rm {directory}/log; {STRAY_WRITER.format(directory)}; until test -s {directory}/log; do sleep 1; done")
    written = {directory: alpha.run(f"cat {directory}/log; sync {directory}/log") for directory in MOUNTS.values()}
    began = time.monotonic()
    alpha.power_off()
    print(f"# the shutdown took {time.monotonic() - began:.0f} s", flush=True)
    until_served(beta)
    beta.run("drbdadm primary r1 && mount /dev/drbd1 /srv")
    for directory, lines in written.items():
        expect(beta.run(f"cat {directory}/log").startswith(lines), f"{directory}/log has lost lines")


STORY = [both_kinds_of_device_are_mounted, buffered_writes_beyond_the_memory_reach_the_peer,
         lockstepd_answers_while_its_node_thrashes, snapshots_and_a_growth_leave_the_writers_alone,
         a_shutdown_ends_although_the_devices_are_in_use]


def run_all() -> int:
    build, images = sys.argv[1:3]
    package = Path(make_package(Path(build).resolve()))
    with room_with_ublk(Path(images).resolve(), package, "corosync", "multipath-tools") as room:
        return 1 if run_scenarios(STORY, MachinePair(room, package, DISKS), is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
