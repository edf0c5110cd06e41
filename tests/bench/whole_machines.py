"""Three pairs in the same two machines, with Linux 6.12, on volumes of the same disks: the in-kernel DRBD 8.4, ours
on ublk, ours on a loop device. Each has protocol C and its own defaults. Beside them the bare mirror, on ublk."""

import contextlib
import json
import operator
import re
import statistics
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from harness.checks import until
from harness.machine.machine_pair import DISKS, MachinePair, room_with_ublk
from harness.machine.machines import Machine, Room
from harness.package import make_package

from large_volumes import spread
from request_cost import LOADS
from servers import built

KERNEL, UBLK, LOOP, BARE = "the in-kernel DRBD", "ublk", "loop", "bare mirror"
BARE_PAIRS = {BARE: (7799, ""), "bare mirror with receipts": (7798, "--receipts")}
MINORS = {UBLK: 0, LOOP: 1, KERNEL: 2}
ORIGINAL = Path("/lib/drbd/drbdsetup-84")
TURN_MS = 300
JOBS = {"adjacent writes, depth 1": "--rw=randwrite", "adjacent writes, depth 32": "--rw=randwrite --iodepth=32",
        "writes of 1 MiB, depth 4": "--rw=write --bs=1M --iodepth=4"}


def drbdsetup(kind: str) -> str:
    ours = f"env LOCKSTEP_ENGINE_OPTIONS='--device={kind} --helper=disabled' drbdsetup"
    return "/root/drbdsetup-84" if kind == KERNEL else ours


def connect(here: Machine, there: Machine, kind: str) -> None:
    minor = MINORS[kind]
    here.run(f"{drbdsetup(kind)} connect r{minor} ipv4:{here.address}:779{minor} ipv4:{there.address}:779{minor}")


def make_disks(machine: Machine) -> None:
    for minor in MINORS.values():
        machine.run(f"""lvcreate -q -L 128M -n r{minor} vg
                        dd if=/dev/urandom of=/dev/vg/r{minor} bs=4M count=32 oflag=direct
                        lvcreate -q -L 200G -n large{minor} vg""")
    machine.run("lvcreate -q -L 200G -n bare vg")


def create(pair: MachinePair, kind: str, volume: str) -> None:
    minor, setup = MINORS[kind], drbdsetup(kind)
    disk = f"/dev/vg/{volume}{minor}"
    for each in pair.both:
        each.run(f"{setup} down r{minor}")
    # Our resync would skip equal ranges.
    pair.beta.run(f"dd if=/dev/zero of={disk} bs=4M count=32 oflag=direct")
    for here, there in (pair.both, pair.both[::-1]):
        here.run(f"""drbdmeta --force {minor} v08 {disk} internal create-md
                     {setup} new-resource r{minor}
                     {setup} new-minor r{minor} {minor} 0
                     {setup} attach {minor} {disk} {disk} internal""")
        connect(here, there, kind)
    pair.alpha.run(f"{setup} wait-connect {minor}")


def first_sync(pair: MachinePair, kind: str, has_writer: bool = False) -> float:
    """MiB a second, of the first 20 s at most."""
    minor, setup = MINORS[kind], drbdsetup(kind)
    create(pair, kind, "r")
    if has_writer:
        pair.alpha.run(f"""{setup} pause-sync {minor}
            {setup} primary {minor} --force
            written() {{ awk '{{print $5}}' /sys/dev/block/$(stat -Lc %Hr:%Lr /dev/drbd{minor})/stat; }}
            before=$(written)
            setsid fio --thread --name=job --filename=/dev/drbd{minor} --direct=1 --rw=randwrite --size=1M --fsync=1 \\
                --rate_iops=20 --time_based --runtime=120 &>/dev/null </dev/null &
            echo $! >/run/writer
            until (($(written) > before + 5)); do sleep 0.2; done""")
    began, ended, devices = pair.alpha.run(f"""SECONDS=0
        echo $EPOCHREALTIME
        {setup} {f"resume-sync {minor}" if has_writer else f"primary {minor} --force"}
        until [ $({setup} dstate {minor}) = UpToDate/UpToDate ] || ((SECONDS >= 20)); do
            timeout 20 {setup} wait-sync {minor} || true
        done
        echo $EPOCHREALTIME
        {"cat /proc/drbd" if kind == KERNEL else "drbdsetup proc"}""").split(maxsplit=2)
    left = re.search(rf" {minor}: cs:.*?oos:(\d+)", devices, re.S).group(1)
    if has_writer:
        pair.alpha.run("kill $(</run/writer) && tail --pid=$(</run/writer) -f /dev/null")
    for each in pair.both:
        each.run(f"{setup} disk-options {minor} --c-plan-ahead=0 --c-min-rate=0 --resync-rate=100M")
    pair.alpha.run(f"{setup} wait-sync {minor}")
    return (128 - int(left) / 1024) / (float(ended) - float(began))


def start_bare_pair(pair: MachinePair, program: Path, kind: str = BARE) -> None:
    """It leaves the name of its device in /run/bare.PORT."""
    port, options = BARE_PAIRS[kind]
    for each, words in ((pair.beta, f"peer {pair.beta.address} {port} 0"), (pair.alpha, f"ublk {pair.beta.address} {port}")):
        each.put(program, f"/root/bare.{port}")
        each.run(f"""chmod +x /root/bare.{port}
                     read -r -t 60 said < <(exec setsid /root/bare.{port} /dev/vg/bare {words} {options} </dev/null 2>&1)
                     echo "$said" | tee /run/bare.{port}
                     grep -qE '^(listening|/dev/)' /run/bare.{port}""")


def device_of(kind: str) -> str:
    return f"$(cat /run/bare.{BARE_PAIRS[kind][0]})" if kind in BARE_PAIRS else f"/dev/drbd{MINORS[kind]}"


def in_turns(pair: MachinePair, kinds: list[str], job: str, turns: int) -> dict[str, float]:
    """The median of the writes a second. The speed of the emulation changes within seconds, so
    the turns are short, and all of one fio."""
    each_once = " ".join(f"--name=job --stonewall --ioengine=libaio --direct=1 --filename={device_of(kind)}" for kind in kinds)
    said = pair.alpha.run(f"""each_once="{each_once}"
        fio --thread {job} --time_based --runtime={TURN_MS}ms --randrepeat=0 --minimal{" $each_once" * turns}""",
                          120 + 3 * turns * len(kinds))
    lines = [line.split(";") for line in said.splitlines() if line.startswith("3;")]
    seen = [float(fields[48]) for fields in lines]
    return {kind: statistics.median(seen[index::len(kinds)]) for index, kind in enumerate(kinds)}


def turns_of(bench) -> int:
    return max(1, round(bench.runs * bench.seconds * 1000 / TURN_MS))


def connect_ms(pair: MachinePair, kind: str) -> float:
    """By the log of the node that came second."""
    minor, setup = MINORS[kind], drbdsetup(kind)
    for here, there in (pair.both, pair.both[::-1]):
        here.run(f"{setup} disconnect ipv4:{here.address}:779{minor} ipv4:{there.address}:779{minor} --force")
    for here, there in (pair.both, pair.both[::-1]):
        connect(here, there, kind)
    log = pair.beta.run(f"{setup} wait-sync {minor} && journalctl --sync && journalctl --output=short-unix")
    began, ended = (float(re.findall(rf"^(\S+) .* r{minor}\b.*conn\( {state} ->", log, re.M)[-1])
                    for state in ("StandAlone", "WFReportParams"))
    return (ended - began) * 1000


def dead_peer_ms(pair: MachinePair) -> dict[str, float]:
    """The longest that a write takes when the peer falls silent, for all three at once."""
    jobs = " ".join(f"--name=r{minor} --filename=/dev/drbd{minor}" for minor in MINORS.values())
    pair.alpha.run("drbdsetup wait-sync 0")
    written = " ".join(f"/sys/dev/block/$(stat -Lc %Hr:%Lr /dev/vg/r{minor})/stat" for minor in MINORS.values())

    def writes_at_peer() -> list[str]:
        return pair.beta.run(f"awk '{{print $5}}' {written}").split()

    before = writes_at_peer()
    with ThreadPoolExecutor(1) as beside:
        load = beside.submit(pair.alpha.run, "fio --rw=randwrite --size=4M --direct=1 --time_based --runtime=15 "
                                             f"--thinktime=50ms --output-format=json {jobs}")
        until(lambda: all(map(operator.ne, before, writes_at_peer())), "all three write", 30)
        pair.beta.run("ip link set eth0 down")
        said = load.result()
    return {kind: job["write"]["lat_ns"]["max"] / 1e6
            for kind, job in zip(MINORS, json.loads(said[said.index("{"):])["jobs"])}


def pause_ms(pair: MachinePair) -> float:
    """The longest that a write takes while the engine is replaced."""
    said = pair.alpha.run("""drbdsetup wait-sync 0
        fio --name=job --filename=/dev/drbd0 --rw=randwrite --size=4M --direct=1 --time_based --runtime=5 \\
            --rate_iops=100 --output-format=json &
        before=$(drbdsetup status --statistics r0)
        while [ "$(drbdsetup status --statistics r0)" = "$before" ]; do sleep 0.2; done
        drbdsetup restart-engine r0 >/dev/null
        wait $!""")
    return json.loads(said[said.index("{"):])["jobs"][0]["write"]["lat_ns"]["max"] / 1e6


def bench_room(package: Path) -> Room:
    """All groups share one image."""
    return room_with_ublk(Path.home() / ".cache/lockstep/machine-images", package, "mdadm", "nvme-cli", "sqlite3", "postgresql",
                          "mariadb-server", idle=["postgresql", "mariadb"], memory_mib=1024)


@contextlib.contextmanager
def guests(bench) -> Iterator[MachinePair]:
    package = Path(make_package(Path(bench.stage).parent))
    with bench_room(package) as room:
        pair = MachinePair(room, package, [DISKS[0], "802G"])
        for each in pair.both:
            each.put(ORIGINAL, drbdsetup(KERNEL))
            each.run(f"chmod +x {drbdsetup(KERNEL)} && modprobe drbd usermode_helper=/bin/true && modprobe ublk_drv")
        with ThreadPoolExecutor(2) as beside:
            list(beside.map(make_disks, pair.both))
        yield pair


def rows(bench, what: str, values: dict[str, float], unit: str, goal: float | None) -> None:
    for kind, value in values.items():
        if kind != KERNEL:
            bench.row(f"guests, {kind}: {what}", value, unit, KERNEL, values[KERNEL], goal if kind == UBLK else None,
                      below=unit == "ms")


def medians(runs: int, measure: Callable[[str], float]) -> dict[str, float]:
    turns = [{kind: measure(kind) for kind in MINORS} for _ in range(runs)]
    return {kind: statistics.median(each[kind] for each in turns) for kind in MINORS}


def processor_time(bench) -> None:
    bare_mirror = Path(built(bench, "bench/bare_mirror"))
    with guests(bench) as pair:
        rows(bench, "resync beside 20 fsyncs a second", {kind: first_sync(pair, kind, True) for kind in MINORS}, "MiB/s", 10)
        for kind in BARE_PAIRS:
            start_bare_pair(pair, bare_mirror, kind)
        for kind in MINORS:
            create(pair, kind, "large")
            pair.alpha.run(f"""{drbdsetup(kind)} new-current-uuid {MINORS[kind]} --clear-bitmap
                               {drbdsetup(kind)} primary {MINORS[kind]}""")
        for depth in (1, 32):
            words = f"--rw=randwrite --norandommap {' '.join(spread())}"
            in_turns(pair, [*MINORS], f"{words} --iodepth=32", 20)  # fills the activity logs, and sets the marks
            rows(bench, f"spread writes, depth {depth}",
                 in_turns(pair, [*MINORS, *BARE_PAIRS], f"{words} --iodepth={depth}", turns_of(bench)), "iops", 2)
        for what, words in JOBS.items():
            in_turns(pair, [*MINORS], f"{words} --size=120M", 3)  # fills the activity logs, and the emulator's cache
            rows(bench, what, in_turns(pair, [*MINORS], f"{words} --size=120M", turns_of(bench)), "iops", None)


def ublk_counts(bench) -> None:
    """The emulation distorts times, but not the number of calls in a batch of a given size."""
    with guests(bench) as pair:
        create(pair, UBLK, "r")
        pair.alpha.run("drbdsetup new-current-uuid 0 --clear-bitmap && drbdsetup primary 0 && mount -t tracefs none /mnt")
        for what, (kind, block, _) in LOADS.items():
            requests = 2000 if block == "4k" else 100
            calls, switches = map(int, pair.alpha.run(f"""engine=$(pgrep -ox lockstep-engine)
                switches() {{ awk '/^voluntary_ctxt/ {{print $2}}' /proc/$engine/status; }}
                cd /mnt; echo 8192 >buffer_size_kb; echo $engine >set_event_pid; echo >trace; before=$(switches)
                echo 1 >events/raw_syscalls/sys_enter/enable
                fio --thread --name=job --filename=/dev/drbd0 --direct=1 --ioengine=libaio --iodepth=32 --rw={kind} --bs={block} \\
                    --size=120M --number_ios={requests} >/dev/null
                echo 0 >events/raw_syscalls/sys_enter/enable
                grep -c sys_enter: trace; echo $(($(switches) - before))""", 600).split())
            for name, count in (("system calls", calls), ("wake-ups", switches)):
                bench.row(f"guests, ublk: {what}, Primary", count / requests, name, "one for a request", 1, None)


def small_volumes(bench) -> None:
    with guests(bench) as pair:
        rows(bench, "first sync", medians(bench.runs, partial(first_sync, pair)), "MiB/s", 5)
        rows(bench, "connect", medians(bench.runs, partial(connect_ms, pair)), "ms", 1)
        bench.row("guests, ublk: pause of restart-engine",
                  statistics.median(pause_ms(pair) for _ in range(bench.runs)), "ms", "a second", 1000, 1, below=True)
        rows(bench, "a write waits for a dead peer, once", dead_peer_ms(pair), "ms", 1)
