"""Runs the tests of a build that have a label, as ctest does, and remembers what can only end as it did.

    run_tests.py GROUP BUILD JOBS LABELS [OPTION OF CTEST...]     LABELS: a regular expression
    run_tests.py --slowness JOBS

GROUP names the directory below build/tests where ctest keeps its log. Tests with the label `same` are
told nothing by clocks or sockets (lockstep_same_each_time in cmake/rooms.cmake). One that has
passed is remembered by the content of all that it can see: its programs and files, of which it is shown
no others of the tree (tests/support/show_only.sh), its words and environment, this machine's packages,
kernel and processor. While all of that is the same its output is printed again instead, and it counts
as passed. Whatever has failed or skipped runs again. Its dice are seeded by that content, too (RC_PARAMS for
rapidcheck, LOCKSTEP_SEED for others): each change of what it tests draws new cases.

Limits of time are for the machine on which they were chosen. How many times slower this one is now, also
because it has other work, is measured first; tests find it in LOCKSTEP_SLOWNESS. So does how many tests
run beside each other.
"""

import functools
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
MEMORY = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "lockstep" / "passed-tests"
DURATIONS = "CTestCostData.txt"
KEPT_DAYS = 30
# What ctest says of a test, and CMake calls by the same name.
PROPERTIES = ("COST", "ENVIRONMENT", "LABELS", "PROCESSORS", "REQUIRED_FILES", "RESOURCE_LOCK",
              "RUN_SERIAL", "WORKING_DIRECTORY")
LIMIT_S = 1500 # as ctest has it for a test that names none
JOBS_EACH = 2 # tests beside each other on each processor, with which the limits were chosen
IDLE_SLOWNESS = 20.0 # of who gets only the time that others leave: none for minutes, whatever is measured
PROBE_S = 0.2 # what measure_slowness() times, on the two processors for which the limits were chosen
SKIPPED = re.compile(r"^1\.\.0 # SKIP", re.M)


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
    if os.sched_getscheduler(0) == os.SCHED_IDLE:
        return IDLE_SLOWNESS
    crowd = max(1.0, jobs / (JOBS_EACH * (os.cpu_count() or 1)))
    return float(os.environ.get("LOCKSTEP_SLOWNESS") or round(crowd * measure_slowness(), 1))


def without_place(text: str) -> str:
    """The same in every clone of the tree."""
    return text.replace(str(ROOT), ".")


@functools.cache
def content(path: Path) -> str:
    try:
        return digest(path)
    except (OSError, subprocess.CalledProcessError):
        # Another test has taken it away meanwhile: who sees that is not remembered.
        return f"gone at {time.time_ns()}"


def digest(path: Path) -> str:
    """Of a program only what is loaded: where it was built is in the rest."""
    if path.is_dir():
        inside = sorted(each for each in path.rglob("*") if not each.is_dir() and "__pycache__" not in each.parts)
        parts = [f"{each.relative_to(path)} {content(each)}" for each in inside]
        return hashlib.sha256("\n".join(parts).encode()).hexdigest()
    if path.is_symlink() and not path.exists():
        return f"to {path.readlink()}"
    data = path.read_bytes()
    if data.startswith(b"\x7fELF"):
        with tempfile.NamedTemporaryFile() as loaded:
            subprocess.run(["objcopy", "--strip-all", "--remove-section=.note.gnu.build-id", path, loaded.name],
                           check=True)
            data = Path(loaded.name).read_bytes()
    return hashlib.sha256(data).hexdigest()


@functools.cache
def machine() -> str:
    processor = re.findall(r"^(?:model name|flags)\t.*$", Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.M)
    packages = Path("/var/lib/dpkg/status")
    return "\n".join([os.uname().release, *processor[:2], content(packages) if packages.exists() else ""])


class Test:
    def __init__(self, said: dict[str, Any]) -> None:
        self.name: str = said["name"]
        self.command: list[str] = said.get("command", [])
        self.properties = {each["name"]: each["value"] for each in said.get("properties", [])}
        self.is_same = "same" in self.properties.get("LABELS", [])

    def seen(self) -> list[Path]:
        """Of the tree and beside it: what its command names, and what it says that it needs."""
        named = [Path(os.path.normpath(word)) for word in self.command if word.startswith(f"{ROOT}/")]
        needed = [Path(each) for each in self.properties.get("REQUIRED_FILES", [])]
        return sorted({each for each in [*named, *needed] if each.exists()})

    def key(self) -> str:
        environment = self.properties.get("ENVIRONMENT", [])
        parts = [machine(), content(Path(__file__).resolve()), content(ROOT / "tests/support/show_only.sh"),
                 *(without_place(word) for word in [*self.command, "", *environment, ""]),
                 *(f"{os.path.relpath(each, ROOT)} {content(each)}" for each in self.seen())]
        return hashlib.sha256("\0".join(parts).encode()).hexdigest()

    def for_ctest(self, command: list[str], times: float) -> str:
        values = {name: self.properties[name] for name in PROPERTIES if name in self.properties}
        values["TIMEOUT"] = self.properties.get("TIMEOUT", LIMIT_S) * times
        words = [f"{name} {quoted(text_of(value))}" for name, value in values.items()]
        return (f"add_test({quoted(self.name)} {' '.join(map(quoted, command))})\n"
                f"set_tests_properties({quoted(self.name)} PROPERTIES {' '.join(words)})\n")


def quoted(word: str) -> str:
    return f"[==[{word}]==]"


def text_of(value: Any) -> str:
    return ";".join(map(str, value)) if isinstance(value, list) else str(value)


def tests_of(build: Path, labels: str) -> list[Test]:
    listed = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1", "-L", labels], check=True,
                            stdout=subprocess.PIPE, text=True).stdout
    return [Test(each) for each in json.loads(listed)["tests"]]


def keys_of(tests: list[Test]) -> dict[str, str]:
    # Only root can show a test a part of the tree.
    same = [each for each in tests if each.is_same and each.command and os.geteuid() == 0]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return dict(zip((each.name for each in same), pool.map(Test.key, same)))


def course(test: Test, key: str | None) -> list[str]:
    if not test.command:
        return ["sh", "-c", "echo its program was not built; exit 1"]
    if key is None:
        return test.command
    remembered = MEMORY / key
    if remembered.exists():
        os.utime(remembered)
        return ["cat", str(remembered)]
    seed = int(key[:7], 16)
    return ["env", f"RC_PARAMS=seed={seed}", f"LOCKSTEP_SEED={seed}",
            "bash", str(ROOT / "tests/support/show_only.sh"), str(ROOT), *map(str, test.seen()), "--", *test.command]


def outputs(log: Path) -> dict[str, str]:
    """What each test that has passed said, by ctest's log."""
    found = {}
    for part in re.split(r"^\d+/\d+ Testing: ", log.read_text(encoding="utf-8", errors="replace"), flags=re.M)[1:]:
        said = re.search(r"^Output:\n-+\n(.*)^<end of output>\nTest time .*\n-+\nTest Passed\.$", part, re.M | re.S)
        if said:
            found[part.split("\n", 1)[0]] = said[1]
    return found


def remember(keys: dict[str, str], tests: list[Test], log: Path) -> None:
    """Not what was changed while it ran."""
    content.cache_clear()
    said = outputs(log)
    new = [each for each in tests if each.name in said and each.name in keys
           and not (MEMORY / keys[each.name]).exists() and not SKIPPED.search(said[each.name])]
    for name, key in keys_of(new).items():
        if key == keys[name]:
            beside = MEMORY / f"{key}.{os.getpid()}"
            beside.write_text(said[name], encoding="utf-8")
            beside.replace(MEMORY / key)


def forget_old() -> None:
    for each in MEMORY.iterdir():
        if time.time() - each.stat().st_mtime > KEPT_DAYS * 86400:
            each.unlink(missing_ok=True)


def run(group: str, build: Path, jobs: int, labels: str, options: list[str]) -> int:
    tests = tests_of(build, labels)
    keys = keys_of(tests)
    remembered = sum((MEMORY / key).exists() for key in keys.values())
    directory = ROOT / "build/tests" / group
    kept = directory / "Testing/Temporary"
    durations = MEMORY / f"{group}.{DURATIONS}"
    for each in kept, MEMORY:
        each.mkdir(parents=True, exist_ok=True)
    (directory / "CTestTestfile.cmake").write_text(
        "".join(each.for_ctest(course(each, keys.get(each.name)), slowness(jobs)) for each in tests),
        encoding="utf-8")
    if durations.exists(): # what takes the longest begins first, in a fresh clone, too
        shutil.copy(durations, kept / DURATIONS)
    code = subprocess.run(["ctest", "--test-dir", directory, "--output-on-failure", "--no-tests=error",
                           "--parallel", str(jobs), *options],
                          env={**os.environ, "LOCKSTEP_SLOWNESS": str(slowness(jobs))}, check=False).returncode
    print(f"{remembered} of these have passed before with all that they see, and were not run again", flush=True)
    remember(keys, tests, kept / "LastTest.log")
    if (kept / DURATIONS).exists():
        shutil.copy(kept / DURATIONS, durations)
    forget_old()
    return code


def main(words: list[str]) -> int:
    if len(words) == 2 and words[0] == "--slowness":
        print(slowness(int(words[1])))
        return 0
    if len(words) < 4:
        sys.exit(__doc__)
    return run(words[0], Path(words[1]).resolve(), int(words[2]), words[3], words[4:])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
