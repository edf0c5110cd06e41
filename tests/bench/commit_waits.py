"""The group `machine`: what a commit waits for, against the in-kernel DRBD and md-raid1 over NVMe/TCP.

Two emulated machines have a delayed link and delayed disks. The delays keep the proportions of real hardware, and are so
long that the emulation's processor time hardly counts. Each stack replicates the same disk in turn.

$LOADS, $STACKS and $DISKS are regular expressions that choose a part."""

import contextlib
import os
import re
import statistics
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from harness.checks import until
from harness.machine.disks import Disk
from harness.machine.machine_pair import DISKS, MachinePair
from harness.machine.machines import TIED, Machine
from harness.package import make_package

from commit_loads import FILL, LOADS, MAKE_FILE_SYSTEMS, REGIONS, START_SERVERS, STOP_SERVERS, Load
from whole_machines import KERNEL, LOOP, MINORS, ORIGINAL, UBLK, bench_room, drbdsetup

MD, WRITE_BACK = "md-raid1", "write-back"
RIVALS = KERNEL, MD
STACKS = UBLK, LOOP, WRITE_BACK, *RIVALS
BETTER, FLOOR = "the better rival", "the floor"
DISK_BYTES = 204 << 30


class Hardware(NamedTuple):
    """In seconds. They stand for a round trip of 100 us, a write of 20 us, and a flush of 1 ms."""
    round_trip: float
    write: float
    flush: float
    repeats: int = 1  # of each load

    def floor(self, load: Load) -> float:
        return (max(load.durable_steps, 1) * (self.round_trip + self.write) + load.durable_steps * self.flush) / self.round_trip


# The engine stores its checkpoint once a second, however long a flush is. That limits the delays of the cached disk.
HARDWARE = {"server disks": Hardware(0.2, 0.04, 0), "cached disks": Hardware(0.01, 0.002, 0.1, 3)}
AT_ONCE = Hardware(0, 0, 0)


class SlowDisk(Disk):
    def options(self) -> tuple[str, str]:
        return (f"file=nbd+unix:///?socket={self.file}.nbd,if=none,id={self.serial},format=raw", super().options()[1])


DEVICE = SlowDisk(Path(), "slow", "512", "").path


def chosen(variable: str, names) -> list[str]:
    return [each for each in names if re.search(os.environ.get(variable, ""), each)]


class SlowPair(MachinePair):
    def on_both(self, script: str) -> None:
        with ThreadPoolExecutor(2) as beside:
            list(beside.map(lambda each: each.run(script, 300), self.both))

    def add_slow_disks(self, cleanup: contextlib.ExitStack) -> None:
        self.delays = self.alpha.room.folder / "delays"
        self.delays.write_text("0 0", encoding="ascii")
        for machine in self.both:
            image = machine.folder / "slow"
            image.touch()
            os.truncate(image, DISK_BYTES)
            server = cleanup.enter_context(subprocess.Popen(
                [*TIED, "nbdkit", "--foreground", "--unix", f"{image}.nbd", "python", Path(__file__).with_name("slow_disk.py"),
                 f"file={image}", f"delays={self.delays}"]))
            cleanup.callback(server.kill)
            until(Path(f"{image}.nbd").exists, "nbdkit listens")
            machine.plug(SlowDisk(image, "slow", "512", ""))
        # TCP's windows and timers must not notice that the link is a thousand times slower than a real one.
        self.on_both("""sysctl -q net.ipv4.tcp_slow_start_after_idle=0 net.ipv4.tcp_{r,w}mem='4096 4194304 8388608'
            ip route replace 10.76.0.0/24 dev eth0 initcwnd 1000 initrwnd 1000 rto_min 3s
            tc qdisc add dev eth0 root netem limit 10000""")

    def set_delays(self, hardware: Hardware) -> None:
        new = self.delays.with_suffix(".new")
        new.write_text(f"{hardware.write} {hardware.flush}", encoding="ascii")
        new.replace(self.delays)
        self.on_both(f"tc qdisc change dev eth0 root netem limit 10000 delay {hardware.round_trip * 500:.0f}ms")

    def set_cache(self, hardware: Hardware) -> None:
        self.on_both(f"echo write {'back' if hardware.flush else 'through'} >/sys/block/$(basename $(realpath {DEVICE}))/cache_type")


def endpoints(here: Machine, there: Machine) -> str:
    return f"ipv4:{here.address}:7789 ipv4:{there.address}:7789"


@contextlib.contextmanager
def drbd(pair: SlowPair, kind: str, hardware: Hardware) -> Iterator[str]:
    """Lockstep has its defaults. The in-kernel DRBD has the usual tuning on disks without a cache."""
    minor, setup = MINORS[kind], drbdsetup(kind)
    tuning = "--disk-flushes=no --md-flushes=no --al-extents=6433" if kind == KERNEL and not hardware.flush else ""
    pair.on_both(f"""drbdmeta --force {minor} v08 {DEVICE} internal create-md
        {setup} new-resource r{minor}
        {setup} new-minor r{minor} {minor} 0
        {setup} attach {minor} {DEVICE} {DEVICE} internal {tuning}""")
    for here, there in (pair.both, pair.both[::-1]):
        here.run(f"{setup} connect r{minor} {endpoints(here, there)} --ping-timeout=50 --socket-check-timeout=5")
    pair.alpha.run(f"{setup} wait-connect {minor}; {setup} new-current-uuid {minor} --clear-bitmap; {setup} primary {minor}")
    yield f"/dev/drbd{minor}"
    for each in pair.both:
        each.run(f"udevadm settle; {setup} down r{minor}; drbdmeta --force {minor} v08 {DEVICE} internal wipe-md")


@contextlib.contextmanager
def md_raid(pair: SlowPair, hardware: Hardware) -> Iterator[str]:
    """It has an internal bitmap, and reads locally. Writes up to 256 KiB need no second round trip for their data.
    The times after which it clears its bitmap and marks itself clean are stretched, like the delays."""
    pair.beta.run(f"""modprobe nvmet-tcp; cd /sys/kernel/config/nvmet
        mkdir -p subsystems/mirror/namespaces/1 ports/1
        echo 1 >subsystems/mirror/attr_allow_any_host
        (cd subsystems/mirror/namespaces/1; printf {DEVICE} >device_path; echo 1 >enable)
        (cd ports/1; echo ipv4 >addr_adrfam; echo tcp >addr_trtype; echo {pair.beta.address} >addr_traddr
         echo 4420 >addr_trsvcid; echo 262144 >param_inline_data_size)
        ln -s $PWD/subsystems/mirror ports/1/subsystems/""")
    pair.alpha.run(f"""modprobe nvme-tcp
        nvme connect --transport=tcp --traddr={pair.beta.address} --trsvcid=4420 --nqn=mirror --keep-alive-tmo=120
        udevadm wait --timeout=60 /dev/nvme0n1
        {'' if hardware.flush else 'echo write through | tee /sys/block/nvme0*n1/queue/write_cache'}
        mdadm --create /dev/md0 --run --level=1 --metadata=1.0 --bitmap=internal --delay=600 --assume-clean --raid-devices=2 \\
            {DEVICE} --write-mostly /dev/nvme0n1
        echo 600 >/sys/block/md0/md/safe_mode_delay""")
    yield "/dev/md0"
    pair.alpha.run(f"udevadm settle; mdadm --stop /dev/md0; mdadm --zero-superblock {DEVICE} /dev/nvme0n1; nvme disconnect --nqn=mirror")
    pair.beta.run("""cd /sys/kernel/config/nvmet
        rm ports/1/subsystems/mirror; rmdir ports/1 subsystems/mirror/namespaces/1 subsystems/mirror""")


@contextlib.contextmanager
def mounted(machine: Machine, device: str, first: str = "") -> Iterator[None]:
    for name, (start, sectors) in REGIONS.items():
        machine.run(f"dmsetup create {name} --table '0 {sectors} linear {device} {start}'")
    machine.run(f"{first}\nfor each in ext4 xfs; do mount --mkdir /dev/mapper/$each /mnt/$each; done", 300)
    yield
    machine.run(f"umount /mnt/ext4 /mnt/xfs; udevadm settle; dmsetup remove --retry {' '.join(REGIONS)}", 300)


def measure(pair: SlowPair, load: Load, hardware: Hardware) -> tuple[float, float]:
    """The round trips that an operation takes, and the share of processor time in them."""
    def seconds_each(count: int) -> float:
        return float(pair.alpha.run(f"count={count}\n{load.script}", 600).split()[-1]) / count

    pair.alpha.run(f"sync -f /mnt/ext4 /mnt/xfs\n{load.before}", 600)
    processor = seconds_each(load.warm_up_count)
    pair.set_delays(hardware)
    seconds_each(1)  # what adapts to the delays has seen them then
    delayed = seconds_each(load.count * hardware.repeats)
    pair.set_delays(AT_ONCE)
    return delayed / hardware.round_trip, processor / delayed


def measure_stack(pair: SlowPair, stack: str, hardware: Hardware) -> Iterator[tuple[str, str, tuple[float, float]]]:
    """The option write-back is measured on ublk."""
    def set_write_back(value: str) -> None:
        pair.alpha.run(f"drbdsetup net-options {endpoints(*pair.both)} --write-back={value}")

    with md_raid(pair, hardware) if stack == MD else drbd(pair, stack, hardware) as device, mounted(pair.alpha, device):
        pair.alpha.run(START_SERVERS, 600)
        for name in chosen("LOADS", LOADS):
            yield name, stack, measure(pair, LOADS[name], hardware)
            if stack == UBLK:
                set_write_back("yes")
                yield name, WRITE_BACK, measure(pair, LOADS[name]._replace(before=""), hardware)
                set_write_back("no")
        pair.alpha.run(STOP_SERVERS, 600)


def row_name(disks: str, load: str, stack: str) -> str:
    return f"{disks}, {stack}: {load}"


def report_goals(bench, disks: str, seen: dict[tuple[str, str], float]) -> None:
    loads = chosen("LOADS", LOADS)
    better = {load: min(seen[load, each] for each in RIVALS) for load in loads}

    def mean(stack: str, rival: dict[str, float]) -> float:
        return statistics.geometric_mean(rival[load] / seen[load, stack] for load in loads)

    for load in loads:
        for stack, goal in ((UBLK, None if HARDWARE[disks].flush else 0.95), (WRITE_BACK, 1.4 if load.startswith("append") and "ext4" in load else None)):
            bench.row(row_name(disks, load, stack) + ", speed", better[load] / seen[load, stack], "times", BETTER, 1, goal)
    for stack in UBLK, LOOP, WRITE_BACK:
        bench.row(row_name(disks, "mean speed", stack), mean(stack, {load: seen[load, KERNEL] for load in loads}), "times", KERNEL, 1,
                  2 if stack == UBLK and HARDWARE[disks].flush else None)
        bench.row(row_name(disks, "mean speed", stack), mean(stack, better), "times", BETTER, 1, 1.5 if stack == WRITE_BACK else None)


def machine(bench) -> None:
    package = Path(make_package(Path(bench.stage).parent))
    with bench_room(package) as room, contextlib.ExitStack() as cleanup:
        pair = SlowPair(room, package, DISKS[:2])
        for each in pair.both:
            each.put(ORIGINAL, drbdsetup(KERNEL))
        # udev would assemble the array on beta, and hold the devices open after each change.
        pair.on_both(f"""chmod +x {drbdsetup(KERNEL)}; modprobe drbd usermode_helper=/bin/true; modprobe ublk_drv
            ln -s /dev/null /etc/udev/rules.d/64-md-raid-assembly.rules; udevadm control --reload""")
        pair.alpha.run("systemctl stop mariadb.socket")  # it would start Debian's own server, on another disk
        pair.add_slow_disks(cleanup)
        with mounted(pair.alpha, DEVICE, MAKE_FILE_SYSTEMS):
            pair.alpha.run(FILL, 1200)
        shares = []
        for disks in chosen("DISKS", HARDWARE):
            hardware, seen = HARDWARE[disks], {}
            pair.set_cache(hardware)
            for stack in chosen("STACKS", (MD, KERNEL, UBLK, LOOP)):
                for load, variant, (round_trips, share) in measure_stack(pair, stack, hardware):
                    seen[load, variant] = round_trips
                    shares.append(100 * share)
                    bench.row(row_name(disks, load, variant), round_trips, "trips", FLOOR, hardware.floor(LOADS[load]), None)
            if {stack for _, stack in seen} == set(STACKS):
                report_goals(bench, disks, seen)
        bench.row("processor time in a row, median", statistics.median(shares), "%", "a tenth", 10, 1, below=True)
        bench.row("processor time in a row, at most", max(shares), "%", "a tenth", 10, None)
