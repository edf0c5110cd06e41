"""Three pairs in the same two machines, with Linux 6.12, on volumes of the same disks: the in-kernel DRBD 8.4, ours
on ublk, ours on a loop device. Each has protocol C and its own defaults. Beside them the bare mirror, on ublk."""

import json
import operator
import re
import statistics
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "machine"))

from machine_pair import Pair, room_with_ublk  # first: it knows where the next ones are
from machines import Machine
from nodes import until
from package_scenarios import make_package
from servers import built

KERNEL, UBLK, LOOP, NBD, BARE = "the in-kernel DRBD", "ublk", "loop", "NBD", "the bare pair"
MAPPED = "the bare pair behind the device mapper"
EVENTS = ("packets", "interrupts", "context switches")
MINORS = {UBLK: 0, LOOP: 1, KERNEL: 2}
ORIGINAL = Path("/lib/drbd/drbdsetup-84")
TURN_MS = 300
JOBS = (("randwrite", "4k", 1, 1.3), ("randwrite", "4k", 32, 2.5), ("write", "1M", 4, 1.5))


def drbdsetup(kind: str) -> str:
    ours = f"env LOCKSTEP_ENGINE_OPTIONS='--device={kind} --helper=disabled' drbdsetup"
    return "/root/drbdsetup-84" if kind == KERNEL else ours


def connect(here: Machine, there: Machine, kind: str) -> None:
    minor = MINORS[kind]
    here.run(f"{drbdsetup(kind)} connect r{minor} ipv4:{here.address}:779{minor} ipv4:{there.address}:779{minor}")


def make_disks(machine: Machine) -> None:
    for name, size_mib in [*((f"r{minor}", 128) for minor in MINORS.values()), ("bare", 124)]:
        machine.run(f"""lvcreate -q -L {size_mib}M -n {name} vg
                        dd if=/dev/urandom of=/dev/vg/{name} bs=4M count={size_mib // 4} oflag=direct""")


def first_sync(pair: Pair, kind: str) -> float:
    """Makes the pair anew; MiB a second, of the first 20 at most."""
    minor, setup = MINORS[kind], drbdsetup(kind)
    disk = f"/dev/vg/r{minor}"
    for each in pair.both:
        each.run(f"{setup} down r{minor}")
    for here, there in (pair.both, pair.both[::-1]):
        here.run(f"""drbdmeta --force {minor} v08 {disk} internal create-md
                     {setup} new-resource r{minor}
                     {setup} new-minor r{minor} {minor} 0
                     {setup} attach {minor} {disk} {disk} internal""")
        connect(here, there, kind)
    pair.alpha.run(f"{setup} wait-connect {minor}")
    began, ended, devices = pair.alpha.run(f"""SECONDS=0
        echo $EPOCHREALTIME
        {setup} primary {minor} --force
        until [ $({setup} dstate {minor}) = UpToDate/UpToDate ] || ((SECONDS >= 20)); do
            timeout 20 {setup} wait-sync {minor} || true
        done
        echo $EPOCHREALTIME
        {"cat /proc/drbd" if kind == KERNEL else "drbdsetup proc"}""").split(maxsplit=2)
    left = re.search(rf" {minor}: cs:.*?oos:(\d+)", devices, re.S).group(1)
    for each in pair.both:
        each.run(f"{setup} disk-options {minor} --c-plan-ahead=0 --c-min-rate=0 --resync-rate=100M")
    pair.alpha.run(f"{setup} wait-sync {minor}")
    return (128 - int(left) / 1024) / (float(ended) - float(began))


def start_bare_pair(pair: Pair, program: Path) -> None:
    """It leaves the name of its device in /run/bare, and has the device mapper show that once more."""
    for each, words in ((pair.beta, "peer"), (pair.alpha, "ublk")):
        each.put(program, "/root/bare_mirror")
        each.run(f"""chmod +x /root/bare_mirror
                     read -r -t 60 said < <(exec setsid /root/bare_mirror /dev/vg/bare {words} \\
                                            {pair.beta.address} 7799 </dev/null 2>&1)
                     echo "$said" | tee /run/bare
                     grep -qE '^(listening|/dev/)' /run/bare""")
    pair.alpha.run('dmsetup create bare --table "0 $(blockdev --getsz $(</run/bare)) linear $(</run/bare) 0"')


def device_of(kind: str) -> str:
    return {BARE: "$(cat /run/bare)", MAPPED: "/dev/mapper/bare"}.get(kind) or f"/dev/drbd{MINORS[kind]}"


def in_turns(pair: Pair, kinds: list[str], job: str, turns: int) -> dict[str, list[tuple[float, int]]]:
    """Writes a second, and how many they were, of each turn. The speed of the emulation changes within seconds, so
    the turns are short, and all of one fio."""
    def where(kind: str) -> str:
        return ("--ioengine=nbd --uri=nbd+unix:///?socket=$(find /run/lockstep -path '*/r0/nbd')" if kind == NBD else
                f"--ioengine=libaio --direct=1 --filename={device_of(kind)}")

    each_once = " ".join(f"--name=job --stonewall {where(kind)}" for kind in kinds)
    said = pair.alpha.run(f"""each_once="{each_once}"
        fio --thread {job} --time_based --runtime={TURN_MS}ms --randrepeat=0 --minimal{" $each_once" * turns}""",
                          120 + 3 * turns * len(kinds))
    lines = [line.split(";") for line in said.splitlines() if line.startswith("3;")]
    seen = [(float(fields[48]), round(float(fields[48]) * int(fields[49]) / 1000)) for fields in lines]
    return {kind: seen[index::len(kinds)] for index, kind in enumerate(kinds)}


def turns_of(bench) -> int:
    return max(1, round(bench.runs * bench.seconds * 1000 / TURN_MS))


def time_of_a_write(pair: Pair, depth: int, turns: int) -> dict[str, dict[str, float]]:
    """In us, for the engine and the bare mirror: all of it, and what each node's processor spends on its program."""
    def spent() -> dict[tuple[str, str], float]:
        found = {}
        for node, machine in zip(("Primary", "Secondary"), pair.both):
            for kind, words in ((UBLK, "lockstep-engine .*r0"), (BARE, "bare_mirror")):
                ticks = machine.run(f"for pid in $(pgrep -f '^[^ ]*{words}'); do cat /proc/$pid/stat; done | "
                                    "awk '{ own += $14; kernel += $15 } END { print own, kernel }'").split()
                found[kind, f"the {node}'s own code"], found[kind, f"the {node}'s kernel for it"] = (
                    int(each) * 10_000 for each in ticks)
        return found

    before = spent()
    seen = in_turns(pair, [UBLK, BARE], f"--rw=randwrite --iodepth={depth}", turns)
    after = spent()
    times: dict[str, dict[str, float]] = {}
    for kind, each in seen.items():
        count = sum(writes for _, writes in each)
        times[kind] = {"all": sum(writes / speed for speed, writes in each) * 1e6 / count,
                       **{what: (after[whose, what] - before[whose, what]) / count
                          for whose, what in after if whose == kind}}
    return times


def events_of_a_write(pair: Pair, kind: str) -> dict[str, float]:
    """At depth 1, in both machines together. Two runs of fio differ by nothing but their number of writes."""
    def counted() -> list[int]:
        said = [each.run("cat /sys/class/net/eth0/statistics/tx_packets; awk '/^(intr|ctxt) /{print $2}' /proc/stat")
                for each in pair.both]
        return [sum(map(int, both)) for both in zip(*map(str.split, said))]

    def events_of(count: int) -> list[int]:
        before = counted()
        pair.alpha.run(f"fio --name=job --ioengine=libaio --direct=1 --filename={device_of(kind)} --rw=randwrite "
                       f"--number_ios={count}")
        return list(map(operator.sub, counted(), before))

    count = 1000
    return {name: (many - few) / count for name, few, many in zip(EVENTS, events_of(10), events_of(10 + count))}


def connect_ms(pair: Pair, kind: str) -> float:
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


def dead_peer_ms(pair: Pair) -> dict[str, float]:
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


def pause_ms(pair: Pair) -> float:
    """The longest that a write takes while the engine is replaced."""
    said = pair.alpha.run("""drbdsetup wait-sync 0
        fio --name=job --filename=/dev/drbd0 --rw=randwrite --size=4M --direct=1 --time_based --runtime=5 \\
            --rate_iops=100 --output-format=json &
        before=$(drbdsetup status --statistics r0)
        while [ "$(drbdsetup status --statistics r0)" = "$before" ]; do sleep 0.2; done
        drbdsetup restart-engine r0 >/dev/null
        wait $!""")
    return json.loads(said[said.index("{"):])["jobs"][0]["write"]["lat_ns"]["max"] / 1e6


def machine(bench) -> None:
    bare_mirror = Path(built(bench, "bench/bare_mirror"))
    package = Path(make_package(Path(bench.stage).parent))
    with room_with_ublk(Path.home() / ".cache/lockstep/machine-images", package) as room:
        pair = Pair(room, package)
        for each in pair.both:
            each.put(ORIGINAL, drbdsetup(KERNEL))
            each.run(f"chmod +x {drbdsetup(KERNEL)} && modprobe drbd usermode_helper=/bin/true && modprobe ublk_drv")
        with ThreadPoolExecutor(2) as beside:
            list(beside.map(make_disks, pair.both))

        def rows(what: str, values: dict[str, float], unit: str, goal: float) -> None:
            for kind in (UBLK, LOOP):
                bench.row(f"emulated machines, {kind}: {what}", values[kind], unit, KERNEL, values[KERNEL],
                          goal if kind == UBLK else None, below=unit == "ms")

        def medians(kinds: Iterable[str], measure: Callable[[str], float]) -> dict[str, float]:
            turns = [{kind: measure(kind) for kind in kinds} for _ in range(bench.runs)]
            return {kind: statistics.median(each[kind] for each in turns) for kind in kinds}

        rows("first sync with default settings", medians(MINORS, partial(first_sync, pair)), "MiB/s", 5)
        rows("connect", medians(MINORS, partial(connect_ms, pair)), "ms", 1)
        start_bare_pair(pair, bare_mirror)
        for how, block, depth, goal in JOBS:
            kinds = [*MINORS, BARE, *{1: [MAPPED], 32: [NBD]}.get(depth, [])]
            words = f"--rw={how} --bs={block} --iodepth={depth}"
            in_turns(pair, kinds, words, 3)  # fills the activity logs, and the emulator's cache
            seen = {kind: statistics.median(speed for speed, _ in each)
                    for kind, each in in_turns(pair, kinds, words, turns_of(bench)).items()}
            job = f"{how} {block} depth {depth}"
            rows(job, seen, "iops", goal)
            bench.row(f"emulated machines, {BARE}: {job}", seen[BARE], "iops", KERNEL, seen[KERNEL], None)
            if NBD in kinds:
                bench.row(f"emulated machines, ublk: {job}", seen[UBLK], "iops", NBD, seen[NBD], 1.1)
            if MAPPED in kinds:
                bench.row(f"emulated machines, {MAPPED}: {job}", seen[MAPPED], "iops", BARE, seen[BARE], None)
        for depth in (1, 32):
            times = time_of_a_write(pair, depth, turns_of(bench))
            for what, ours in times[UBLK].items():
                bench.row(f"emulated machines, ublk: time of a write at depth {depth}, {what}", ours, "us",
                          f"{BARE}, {times[BARE][what]:,.0f} us", times[BARE][what], None)
        events = {kind: events_of_a_write(pair, kind) for kind in (KERNEL, UBLK, BARE)}
        for name in EVENTS:
            for kind in (UBLK, BARE):
                bench.row(f"emulated machines, {kind}: a write at depth 1, on both nodes", events[kind][name], name,
                          KERNEL, events[KERNEL][name], None)
        bench.row("emulated machines, ublk: pause of restart-engine",
                  statistics.median(pause_ms(pair) for _ in range(bench.runs)), "ms", "a second", 1000, 1, below=True)
        rows("a write waits for a dead peer, once", dead_peer_ms(pair), "ms", 1)
