"""Runs the tests of a build that have a label, by ctest, and counts those that ran.

The output of each test that has passed stays in build/tests/GROUP/passed, for --resume and for
compatibility.py. Property tests get the seed 1, unless LOCKSTEP_SEED names another.

build/tests/GROUP/results.tsv has a line for each result: test, outcome, commit, when it was recorded, and seconds.
A test that fails is run once more, alone. If it passes then it is called unstable, and still counts as failed.

The tests see an empty /var/lib/drbd, which ends with the run.

Time limits were chosen on one machine. This program first measures how many times slower the present one is,
given its load and the number of parallel tests. Tests find that factor in LOCKSTEP_SLOWNESS, and
`run_tests.py --slowness` prints it.
"""

import argparse
import functools
import json
import os
import re
import shutil
import subprocess
import sys
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from harness.tap import EMPTY, FIRST_FAILURE, SKIPPED

from changes import ROOT, changed_since, present_commit, test_directories

# What ctest says of a test, and CMake calls by the same name.
PROPERTIES = ("COST", "ENVIRONMENT", "LABELS", "PROCESSORS", "REQUIRED_FILES", "RESOURCE_LOCK",
              "RUN_SERIAL", "WORKING_DIRECTORY")
LIMIT_S = 1500 # as ctest has it for a test that names none
REPEATED_MAX = 8
JOBS_EACH = 2 # tests beside each other on each processor, with which the limits were chosen
PROBE_S = 0.2 # what measure_slowness() times, on the two processors for which the limits were chosen
# Autogroup scheduling divides the processors among sessions, and each service of a booted node has one. In ctest's
# session, the commands of all tests together would get as much time as one such service.
# No signal of the terminal reaches a test in another session, so its process group gets SIGTERM when ctest ends.
# Without `set -m` the test would have no such group, and would ignore SIGINT.
IN_OWN_SESSION = ("setsid", "--wait", "setpriv", "--pdeathsig", "TERM", "bash", "-c",
                  'trap "kill -- -\\$!" TERM; set -m; "$@" & set +m; wait $!', "test")


def measure_slowness() -> float:
    """The same work on each processor at once, on a single one two at a time."""
    text = b"".join(b"%d %d\n" % (each, each * each) for each in range(200_000))
    jobs = max(2, os.cpu_count() or 1)
    with ThreadPoolExecutor(jobs) as pool:
        began = time.monotonic()
        list(pool.map(lambda _: zlib.compress(text), range(jobs)))
        return max(1.0, (time.monotonic() - began) / PROBE_S)


@functools.cache
def slowness(jobs: int = 1) -> float:
    crowd = max(1.0, jobs / (JOBS_EACH * (os.cpu_count() or 1)))
    return float(os.environ.get("LOCKSTEP_SLOWNESS") or round(crowd * measure_slowness(), 1))


class Test:
    def __init__(self, said: dict[str, Any]) -> None:
        self.name: str = said["name"]
        self.command: list[str] = said.get("command", ["sh", "-c", "echo failed: its program was not built; exit 1"])
        self.properties = {each["name"]: each["value"] for each in said.get("properties", [])}

    def for_ctest(self, times: float) -> str:
        values = {name: self.properties[name] for name in PROPERTIES if name in self.properties}
        values["TIMEOUT"] = self.properties.get("TIMEOUT", LIMIT_S) * times
        words = [f"{name} {quoted(text_of(value))}" for name, value in values.items()]
        return (f"add_test({quoted(self.name)} {' '.join(map(quoted, [*IN_OWN_SESSION, *self.command]))})\n"
                f"set_tests_properties({quoted(self.name)} PROPERTIES {' '.join(words)})\n")


def quoted(word: str) -> str:
    return f"[==[{word}]==]"


def text_of(value: Any) -> str:
    return ";".join(map(str, value)) if isinstance(value, list) else str(value)


def select(options: argparse.Namespace) -> list[Test]:
    build = options.build.resolve()
    listed = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1", "-L", options.labels,
                             "-LE", options.without, "-R", options.names],
                            check=True, stdout=subprocess.PIPE, text=True).stdout
    tests = [Test(each) for each in json.loads(listed)["tests"]]
    if not tests:
        sys.exit(f"no test of {build} has a label like {options.labels}")
    if options.since:
        touched = {build / each for each in test_directories(changed_since(options.since))}
        return [each for each in tests if Path(each.properties["WORKING_DIRECTORY"]) in touched]
    return tests


def has_exited_well(output: str) -> bool:
    return "\nTest Passed.\n" in output.rpartition("<end of output>")[2]


def outcome_of(output: str) -> str:
    if not has_exited_well(output) or (EMPTY.search(output) and not SKIPPED.search(output)):
        return "failed"
    return "skipped" if SKIPPED.search(output) else "passed"


def read_outputs(directory: Path) -> dict[str, str]:
    """Splits ctest's log, also that of an interrupted run, by test."""
    outputs = {}
    for log in directory.glob("Testing/Temporary/LastTest.log*"):
        text = log.read_text(encoding="utf-8", errors="replace")
        for part in re.split(r"^(?=\d+/\d+ Testing: )", text, flags=re.M)[1:]:
            outputs[part.split(maxsplit=3)[2]] = part
        log.replace(directory / "log")
    return outputs


def record(directory: Path, name: str, outcome: str, output: str) -> None:
    commit = (directory / "commit").read_text(encoding="utf-8")
    seconds = re.findall(r"^Test time = +([\d.]+) sec", output, re.M)[-1:] or ["-"]
    now = datetime.now(timezone.utc).isoformat(timespec="seconds")
    with open(directory / "results.tsv", "a", encoding="utf-8") as results:
        print(name, outcome, commit, now, *seconds, sep="\t", file=results)


def collect(directory: Path) -> dict[str, str]:
    """Records the results of ctest's last run, and keeps the output of the tests that passed."""
    outputs = read_outputs(directory)
    for name, output in outputs.items():
        record(directory, name, outcome_of(output), output)
        if outcome_of(output) == "passed":
            (directory / "passed" / name).write_text(output, encoding="utf-8")
    return outputs


def commits_of_passes(directory: Path) -> list[str]:
    lines = [each.split("\t") for each in (directory / "results.tsv").read_text(encoding="utf-8").splitlines()]
    return sorted({commit for _, outcome, commit, *_ in lines if outcome == "passed"})


def with_own_state_directory(*command: str | Path) -> list[str | Path]:
    """The programs under test write to /var/lib/drbd. Only root may write there, or mount over it."""
    if os.geteuid() != 0:
        return list(command)
    return ["unshare", "--mount", "--propagation", "slave", "sh", "-c",
            'mount --mkdir -t tmpfs -o mode=755 tmpfs /var/lib/drbd && exec "$@"', "sh", *command]


def run_ctest(tests: list[Test], directory: Path, jobs: int, verbosity: str) -> None:
    (directory / "CTestTestfile.cmake").write_text("".join(each.for_ctest(slowness(jobs)) for each in tests),
                                                   encoding="utf-8")
    seed = os.environ.get("LOCKSTEP_SEED", "1")
    subprocess.run(with_own_state_directory("ctest", "--test-dir", directory, verbosity, "--parallel", str(jobs)),
                   check=False,
                   env={**os.environ, "LOCKSTEP_SLOWNESS": str(slowness(jobs)), "LOCKSTEP_SEED": seed,
                        "RC_PARAMS": f"seed={seed}", "PYTHONPATH": str(ROOT / "tests")})


def unstable_among(failed: list[Test], directory: Path) -> set[str]:
    """Those that pass alone. Many failures at once have a common cause, so they are not repeated."""
    if not 0 < len(failed) <= REPEATED_MAX:
        return set()
    alone = directory / "alone"
    alone.mkdir(exist_ok=True)
    run_ctest(failed, alone, 1, "--quiet")
    passes = {name: output for name, output in read_outputs(alone).items() if outcome_of(output) == "passed"}
    for name, output in passes.items():
        record(directory, name, "unstable", output)
    return set(passes)


def report(tests: list[Test], directory: Path) -> int:
    outputs = {each.name: "" for each in tests} | collect(directory)
    by_outcome = {outcome: [each for each in tests if outcome_of(outputs[each.name]) == outcome]
                  for outcome in ("passed", "skipped", "failed")}
    unstable = unstable_among(by_outcome["failed"], directory)
    for test in by_outcome["skipped"]:
        print(f"SKIPPED {test.name}:{SKIPPED.findall(outputs[test.name])[0]}")
    for test in by_outcome["failed"]:
        first = FIRST_FAILURE.search(outputs[test.name])
        print(f"UNSTABLE {test.name}: it passed alone, after" if test.name in unstable else f"FAILED {test.name}:",
              " ".join(first[0].split())[:400] if first else f"a failure in {directory}/log")
    print(f"{len(by_outcome['passed'])} passed, {len(by_outcome['failed'])} failed")
    return 1 if by_outcome["failed"] else 0


def run(options: argparse.Namespace) -> int:
    directory = ROOT / "build/tests" / options.group
    passed = directory / "passed"
    if options.resume and (directory / "commit").exists():
        collect(directory)
    else:
        shutil.rmtree(directory, ignore_errors=True)
        passed.mkdir(parents=True)
    (directory / "commit").write_text(present_commit(), encoding="utf-8")
    selected = select(options)
    tests = [each for each in selected if not (passed / each.name).exists()]
    if len(tests) < len(selected):
        print(f"RESUMED {options.group}: {len(selected) - len(tests)} passed earlier, "
              f"on {', '.join(commits_of_passes(directory))}, and are not counted", flush=True)
    if tests:
        run_ctest(tests, directory, options.jobs, "--output-on-failure")
    return report(tests, directory)


def main() -> int:
    if sys.argv[1:] == ["--slowness"]:
        print(slowness())
        return 0
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("group", help="the directory below build/tests for the results")
    parser.add_argument("build", type=Path)
    parser.add_argument("jobs", type=int)
    parser.add_argument("labels", help="a regular expression")
    parser.add_argument("--without", default="^$", metavar="LABELS")
    parser.add_argument("--names", default=".", help="a regular expression")
    parser.add_argument("--since", metavar="COMMIT", help="only the tests of modules that changed since then")
    parser.add_argument("--resume", action="store_true", help="leave out the tests that have passed")
    return run(parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
