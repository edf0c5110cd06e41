#!/usr/bin/env python3
"""Random histories by the hundred thousand, on all processors.

    tests/simulation/long_run.py [--cluster] [--wide] [--growing] [--commands] [--recovering] [--v09] [--edges]
        [--dense] [--swarm] [--congested] [--foreign] [--numbered] [--mesh] [--varied] [--mixed] [--maintenance]
        [--distant] [--count N] [--simulate PROGRAM]

What is found is sorted by its kind: the sentence without its numbers, how often it came, the first
seeds, and the command that repeats one. It says every half minute how far it is. What is done and
found is kept in a file, which names the last commit to what is simulated: the same command goes on
where it was stopped. After another such commit it begins anew, with the seeds that have failed before.

    tests/simulation/long_run.py --once-failed

runs the seeds of once_failed.txt instead, each of which has found a fault of its own."""

from __future__ import annotations

import argparse
import concurrent.futures
import json
import os
import pathlib
import random
import re
import shlex
import signal
import subprocess
import sys
import threading
import time
from dataclasses import asdict, dataclass, field

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
SEEDS_AT_ONCE = 1000 # of one process; what is under way is done again after a stop
SEEDS_SHOWN = 5
SAY_AFTER_S = 30.0
# What the simulator is made of, for git.
SIMULATED = ["kernel", "daemon", "agent/drbdsetup", "tests/unit/arbiter/group.?pp", "tests/simulation/*pp",
             ":!*_test.cpp"]
FAILED = re.compile(r"# seed (\d+)(?: \((.*?)\))?: (?:at [\d.]+ s: )?(.*)")


def kind_of(sentence: str) -> str:
    """One fault says the same each time, of other nodes, sectors and writes."""
    short = re.split(r"; known|: sector \d+ holds| \(writes", sentence)[0]
    if "holds write" in sentence:
        short += ": it holds a write that was overwritten"
    short = re.sub(r"\bnode [AB]\b", "a node", short)
    return re.sub(r"\d+(\.\d+)?", "N", short)


@dataclass
class Found:
    """All failures of one kind."""
    count: int = 0
    seeds: list[int] = field(default_factory=list) # the lowest
    example: str = ""

    def add(self, seed: int, sentence: str) -> None:
        self.count += 1
        if not self.seeds or seed < self.seeds[0]:
            self.example = sentence
        self.seeds = sorted({*self.seeds, seed})[:SEEDS_SHOWN]


@dataclass
class Progress:
    """What the file holds."""
    commit: str
    options: list[str]
    first: int
    done: int = 0 # seeds from the first on, without a gap
    seconds: float = 0
    kinds: dict[str, Found] = field(default_factory=dict)

    @staticmethod
    def read(path: pathlib.Path) -> Progress | None:
        if not path.exists():
            return None
        try:
            kept = json.loads(path.read_text(encoding="utf-8"))
            kept["kinds"] = {kind: Found(**its) for kind, its in kept["kinds"].items()}
            return Progress(**kept)
        except (ValueError, TypeError, KeyError, AttributeError) as problem:
            raise SystemExit(f"{path} is not a file of this program ({problem}): "
                             "remove it, or name another one with --file") from problem

    def write(self, path: pathlib.Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        beside = path.with_name(path.name + ".new")
        beside.write_text(json.dumps(asdict(self), indent=1) + "\n", encoding="utf-8")
        beside.replace(path)

    def add(self, failures: list[tuple[int, str]]) -> None:
        for seed, sentence in failures:
            self.kinds.setdefault(kind_of(sentence), Found()).add(seed, sentence)

    def report(self, simulate: str) -> str:
        lines = []
        for kind, its in sorted(self.kinds.items(), key=lambda each: -each[1].count):
            seeds = ", ".join(str(seed) for seed in its.seeds)
            more = " ..." if its.count > SEEDS_SHOWN else ""
            command = shlex.join([simulate, *self.options, "--seed", str(its.seeds[0])])
            lines += [f"{its.count} x {kind}", f"    seeds {seeds}{more}",
                      f"    {its.example}", f"    {command} --verbose"]
        return "\n".join(lines)


class Runner:
    """Starts simulators, and takes them along when it is stopped itself."""

    def __init__(self, simulate: str) -> None:
        self.simulate = simulate
        self.running: set[subprocess.Popen[str]] = set()
        self.lock = threading.RLock() # a signal may come in between
        self.stopped = False

    def once(self, arguments: list[str]) -> tuple[int, str]:
        with self.lock:
            if self.stopped:
                return -signal.SIGTERM, ""
            process = subprocess.Popen([self.simulate, *arguments], text=True, errors="replace",
                                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                       start_new_session=True) # no ^C but by stop()
            self.running.add(process)
        said = process.communicate()[0]
        with self.lock:
            self.running.discard(process)
        return process.returncode, said

    def stop(self) -> None:
        with self.lock:
            self.stopped = True
            for each in self.running:
                each.terminate()

    def seeds(self, options: list[str], first: int, count: int) -> list[tuple[int, str]] | None:
        """What failed; None: it was stopped before the end."""
        failures: list[tuple[int, str]] = []
        end = first + count
        while first < end:
            code, said = self.once([*options, "--seed", str(first), "--count", str(end - first),
                                    "--failures", str(count)])
            found = [(int(seed), sentence) for seed, _, sentence in FAILED.findall(said)]
            failures += found
            if code in (0, 1) and "1..1" in said:
                return failures
            if self.stopped:
                return None
            if code >= 0 or not found:
                raise SystemExit(f"{self.simulate} ended with {code}: {said[-2000:]}")
            # A check in the engine ended the program: the next seed is another history.
            first = found[-1][0] + 1
        return failures


def commit() -> str:
    def git(*words: str) -> str:
        return subprocess.run(["git", "-c", f"safe.directory={ROOT}", "-C", str(ROOT), *words],
                              capture_output=True, text=True, check=False).stdout.strip()
    changed = git("status", "--porcelain", "-uno", "--", *SIMULATED)
    return git("log", "-1", "--abbrev=12", "--format=%h", "--", *SIMULATED) + ("+" if changed else "")


def begin(options: argparse.Namespace, kind: list[str], path: pathlib.Path,
          runner: Runner) -> Progress:
    known = Progress.read(path)
    now = commit()
    wanted = None if options.first is None or options.first == "random" else int(options.first)
    if known and known.commit == now and known.options == kind and wanted in (None, known.first) \
            and options.first != "random":
        print(f"# goes on after {known.done} seeds, as {path} says", flush=True)
        return known
    first = random.SystemRandom().randrange(10**7, 10**12) if wanted is None else wanted
    made = Progress(now, kind, first)
    again = sorted({seed for its in known.kinds.values() for seed in its.seeds}) if known else []
    if known and known.options == kind and again:
        print(f"# first {len(again)} seeds that failed on {known.commit}", flush=True)
        for seed in again:
            made.add(runner.seeds(kind, seed, 1) or [])
    return made


class Campaign:
    """One range of seeds: what is under way, what has ended, and the file."""

    def __init__(self, progress: Progress, count: int, path: pathlib.Path) -> None:
        self.progress = progress
        self.count = count
        self.path = path
        self.begun = progress.done
        self.ended: dict[int, tuple[int, list[tuple[int, str]]]] = {} # by start: how many, failures
        self.before = (progress.done, progress.seconds)
        self.began = time.monotonic()

    def next(self) -> tuple[int, int] | None:
        count = min(SEEDS_AT_ONCE, self.count - self.begun)
        if count <= 0:
            return None
        self.begun += count
        return self.begun - count, count

    def take(self, start: int, count: int, failures: list[tuple[int, str]]) -> None:
        self.ended[start] = (count, failures)
        while self.progress.done in self.ended:
            count, failures = self.ended.pop(self.progress.done)
            self.progress.done += count
            self.progress.add(failures)
        self.progress.seconds = self.before[1] + time.monotonic() - self.began
        self.progress.write(self.path)

    def line(self) -> str:
        its = self.progress
        speed = (its.done - self.before[0]) / max(its.seconds - self.before[1], 0.001)
        left = (self.count - its.done) / speed / 60 if speed else 0
        failures = sum(each.count for each in its.kinds.values())
        return (f"# {its.done} of {self.count} seeds, {speed:.0f} a second, {left:.0f} min left; "
                f"{failures} failures of {len(its.kinds)} kinds")

    def run(self, runner: Runner, jobs: int) -> None:
        def work() -> None:
            while not runner.stopped:
                with lock:
                    part = self.next()
                if part is None:
                    return
                first = self.progress.first + part[0]
                failures = runner.seeds(self.progress.options, first, part[1])
                if failures is not None:
                    with lock:
                        self.take(*part, failures)

        lock = threading.Lock()
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            workers = [pool.submit(work) for _ in range(jobs)]
            while concurrent.futures.wait(workers, SAY_AFTER_S).not_done:
                with lock:
                    print(self.line(), flush=True)
            for each in workers:
                each.result()


def run(options: argparse.Namespace, kind: list[str], runner: Runner) -> int:
    name = "-".join(["histories", *(word.strip("-") for word in kind)])
    path = pathlib.Path(options.file or ROOT / "build" / "long_run" / f"{name}.json")
    progress = begin(options, kind, path, runner)
    print(f"# {options.count} seeds from {progress.first} on, commit {progress.commit}", flush=True)
    campaign = Campaign(progress, options.count, path)
    campaign.run(runner, options.jobs)
    print(campaign.line())
    if progress.kinds:
        print(progress.report(runner.simulate))
    whole = progress.done >= options.count
    good = whole and not progress.kinds
    print(f"{'ok' if good else 'not ok'} 1 - {progress.done} histories keep every promise"
          f"{'' if whole else ' # stopped; the same command goes on'}\n1..1")
    return 0 if good else 1


def once_failed(runner: Runner, jobs: int) -> int:
    """Each line of the list: the fault's name, a colon, the options that repeat it."""
    known = [line.partition(":") for line in
             (HERE / "once_failed.txt").read_text(encoding="utf-8").splitlines()
             if line and not line.startswith("#")]

    def one(words: str) -> str:
        if "--reaches" not in words:
            return "the line names no marker; add one to the repaired branch, and name it with --reaches"
        code, said = runner.once(shlex.split(words))
        return "" if code == 0 else said.strip() or f"ended with {code}"

    print(f"1..{len(known)}")
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        problems = pool.map(one, (words for _, _, words in known))
        for number, ((name, _, words), problem) in enumerate(zip(known, problems), 1):
            failed += bool(problem)
            print(f"{'not ok' if problem else 'ok'} {number} - {name} ({words.strip()})")
            print("".join(f"  # {line}\n" for line in problem.splitlines()), end="", flush=True)
    return 1 if failed else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cluster", action="store_true", help="with the daemons of 3 to 5 nodes")
    parser.add_argument("--partial", action="store_true", help="one part of a cluster at a time fails or hangs")
    parser.add_argument("--wide", action="store_true", help="the activity log covers a tenth")
    parser.add_argument("--large", action="store_true", help="with --wide: write-intent marks come and go")
    parser.add_argument("--commits", action="store_true", help="clients often flush after a single write")
    parser.add_argument("--growing", action="store_true", help="the disks become larger")
    parser.add_argument("--commands", action="store_true",
                        help="administrators type one command after the other")
    parser.add_argument("--indirect", action="store_true", help="with --mesh: a stale node reaches only a Secondary")
    parser.add_argument("--primaries", action="store_true", help="with --mesh: several Primaries")
    parser.add_argument("--protocols", action="store_true", help="with --mesh: a protocol changes online")
    parser.add_argument("--recovering", action="store_true", help="engines are replaced under their clients")
    parser.add_argument("--v09", action="store_true", help="the metadata of a pair are of DRBD 9")
    parser.add_argument("--edges", action="store_true", help="faults come just after a state has changed")
    parser.add_argument("--dense", action="store_true", help="more faults and commands, on small devices")
    parser.add_argument("--swarm", action="store_true", help="few kinds of faults and commands in each history")
    parser.add_argument("--congested", action="store_true", help="on-congestion is pull-ahead or disconnect")
    parser.add_argument("--foreign", action="store_true",
                        help="each node takes the other for the in-kernel DRBD")
    parser.add_argument("--numbered", action="store_true", help="for DRBD 9: protocol versions 118 to 122")
    parser.add_argument("--mesh", action="store_true", help="three to five replicas, with quorum")
    parser.add_argument("--maintenance", action="store_true", help="disks are restored, replaced and scrubbed")
    parser.add_argument("--distant", action="store_true", help="an asynchronous node takes over")
    parser.add_argument("--varied", action="store_true", help="a mesh with fencing, or with protocol A or B")
    parser.add_argument("--pass-on", action="store_true", help="a mesh whose disks fail often, under pass_on")
    parser.add_argument("--mixed", action="store_true", help="a mesh in the language of DRBD 9")
    parser.add_argument("--all-faults", action="store_true", help="every fault of machines, links and disks")
    parser.add_argument("--count", type=int, default=1_000_000, help="seeds (1000000)")
    parser.add_argument("--from", dest="first", metavar="SEED",
                        help="the first seed; or `random`, as where there is no file yet")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)),
                        help="simulators at a time (one for each processor)")
    parser.add_argument("--file", help="what is done and found (build/long_run/KIND.json)")
    parser.add_argument("--simulate", default=str(ROOT / "build/release/tests/simulation/simulate"),
                        metavar="PROGRAM", help="built by the target `simulate`")
    parser.add_argument("--once-failed", action="store_true", help="the seeds of once_failed.txt")
    options = parser.parse_args()
    if options.first not in (None, "random") and not options.first.isdecimal():
        parser.error(f"--from: `{options.first}` is neither a number nor `random`")
    if options.count < 1 or options.jobs < 1:
        parser.error("--count and --jobs: at least 1")
    if not os.access(options.simulate, os.X_OK):
        parser.error(f"{options.simulate} is not there: build the target `simulate`, "
                     "or name the program with --simulate")
    runner = Runner(options.simulate)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: runner.stop())
    if options.once_failed:
        return once_failed(runner, options.jobs)
    kinds = ("commits", "indirect", "large", "cluster", "wide", "growing", "commands", "recovering", "v09", "edges", "dense", "congested",
             "protocols", "foreign", "numbered", "swarm", "mesh", "varied", "mixed", "maintenance", "partial", "pass-on",
             "primaries", "all-faults", "distant")
    kind = [f"--{name}" for name in kinds if getattr(options, name.replace("-", "_"))]
    return run(options, kind, runner)


if __name__ == "__main__":
    sys.exit(main())
