"""What run_tests.py remembers: only what has passed, and only while all that the test can see is the same.

    run_tests_test.py TREE     prints TAP; as root
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path


class Clone:
    """A tree with a build of a few tests, and the memory of this machine."""

    def __init__(self, tree: Path, where: Path, memory: Path) -> None:
        self.path = where
        self.memory = memory
        (where / "tests/support").mkdir(parents=True)
        for name in "check", "tests/run_tests.py", "tests/support/prepare.sh", "tests/support/show_only.sh":
            shutil.copy(tree / name, where / name)
        (where / "build/some").mkdir(parents=True)
        self.write("data", "good\n")
        self.tests: list[str] = []

    def write(self, name: str, text: str) -> None:
        (self.path / name).write_text(text, encoding="utf-8")

    def add(self, name: str, script: str, labels: str = "unit;same", needs: str = "") -> None:
        self.write(name, script)
        needed = f'REQUIRED_FILES "{self.path}/{needs}"' if needs else ""
        self.tests.append(f'add_test({name} "/bin/sh" "{self.path}/{name}")\n'
                          f'set_tests_properties({name} PROPERTIES LABELS "{labels}" {needed})\n')
        self.write("build/some/CTestTestfile.cmake", "".join(self.tests))

    def run(self, **environment: str) -> "Outcome":
        done = subprocess.run(
            [sys.executable, "-B", self.path / "tests/run_tests.py", "group", self.path / "build/some", "1",
             "^unit$"],
            env={**os.environ, "XDG_CACHE_HOME": str(self.memory), "LOCKSTEP_SLOWNESS": "1", **environment}, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        return Outcome(done.stdout, self.path / "build/tests/group/Testing/Temporary/LastTest.log")


class Outcome:
    def __init__(self, said: str, log: Path) -> None:
        self.said = said
        self.log = log.read_text(encoding="utf-8")
        counts = re.search(r"(\d+) tests failed out of (\d+)", said)
        remembered = re.search(r"^(\d+) of these have passed before", said, re.M)
        if not counts or not remembered:
            raise AssertionError(f"it does not say how it ended:\n{said}")
        self.failed, self.all, self.remembered = int(counts[1]), int(counts[2]), int(remembered[1])

    def expect(self, **wanted: int) -> None:
        found = {name: getattr(self, name) for name in wanted}
        if found != wanted:
            raise AssertionError(f"wanted {wanted}, found {found}:\n{self.said}")


Make = Callable[[], Clone]


def what_has_passed_is_remembered_in_another_clone(make: Make) -> None:
    for remembered in 0, 1:
        clone = make()
        clone.add("reads", "echo ok 1 - $(cat ../../data)", needs="data")
        outcome = clone.run()
        outcome.expect(all=1, failed=0, remembered=remembered)
        if "\nok 1 - good\n" not in outcome.log:
            raise AssertionError(f"the log lacks what the test says:\n{outcome.log}")


def a_file_that_it_needs_has_changed(make: Make) -> None:
    clone = make()
    clone.add("reads", "grep good ../../data", needs="data")
    clone.run().expect(failed=0)
    clone.write("data", "bad\n")
    clone.run().expect(failed=1, remembered=0)
    clone.run().expect(failed=1, remembered=0)
    clone.write("data", "good\n")
    clone.run().expect(failed=0, remembered=1)


def its_program_has_changed(make: Make) -> None:
    clone = make()
    clone.add("script", "true")
    clone.run().expect(failed=0)
    clone.run().expect(failed=0, remembered=1)
    clone.write("script", "false")
    clone.run().expect(failed=1, remembered=0)


def what_it_does_not_name_is_not_there(make: Make) -> None:
    clone = make()
    clone.add("reads", "cat ../../data")
    clone.run().expect(failed=1)


def a_skip_is_not_remembered(make: Make) -> None:
    clone = make()
    clone.add("skips", "echo '1..0 # SKIP nothing to look at'")
    clone.run().expect(failed=0)
    clone.run().expect(failed=0, remembered=0)


def what_clocks_and_dice_decide_is_not_remembered(make: Make) -> None:
    clone = make()
    clone.add("rolls", "cat ../../data", labels="unit")
    clone.run().expect(failed=0)
    clone.run().expect(failed=0, remembered=0)


def dice_fall_anew_only_after_a_change(make: Make) -> None:
    seeds = []
    for data in "one", "one", "other":
        clone = make()
        clone.write("data", data)
        clone.add("rolls", "echo dice $LOCKSTEP_SEED $RC_PARAMS; false", needs="data")
        seeds += re.findall(r"^dice (\d+) seed=\1$", clone.run().log, re.M)
    if len(seeds) != 3 or not seeds[0] == seeds[1] != seeds[2]:
        raise AssertionError(f"seeds: {seeds}")


def all_can_be_forgotten(make: Make) -> None:
    clone = make()
    clone.add("script", "true")
    clone.run().expect(failed=0)
    subprocess.run([clone.path / "check", "forget"], check=True,
                   env={**os.environ, "XDG_CACHE_HOME": str(clone.memory)})
    clone.run().expect(failed=0, remembered=0)


def limits_are_longer_on_a_slow_machine(make: Make) -> None:
    clone = make()
    clone.add("waits", "exec sleep 1.2", labels='unit" TIMEOUT "1')
    clone.run().expect(failed=1)
    clone.run(LOCKSTEP_SLOWNESS="30").expect(failed=0)


TESTS = [
    what_has_passed_is_remembered_in_another_clone,
    a_file_that_it_needs_has_changed,
    its_program_has_changed,
    what_it_does_not_name_is_not_there,
    a_skip_is_not_remembered,
    what_clocks_and_dice_decide_is_not_remembered,
    dice_fall_anew_only_after_a_change,
    all_can_be_forgotten,
    limits_are_longer_on_a_slow_machine,
]


def main() -> int:
    tree = Path(sys.argv[1]).resolve()
    print(f"1..{len(TESTS)}")
    failed = 0
    for number, test in enumerate(TESTS, 1):
        with tempfile.TemporaryDirectory() as place:
            clones: list[Clone] = []

            def make() -> Clone:
                # Of a name that is longer each time: where a clone is does not matter.
                clones.append(Clone(tree, Path(place) / f"clone{'e' * len(clones)}", Path(place) / "memory"))
                return clones[-1]

            why = ""
            try:
                test(make)
            except AssertionError as wrong:
                why = str(wrong)
        failed += bool(why)
        print(f"{'not ok' if why else 'ok'} {number} - {test.__name__.replace('_', ' ')}")
        print("".join(f"# {line}\n" for line in why.splitlines()), end="", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
