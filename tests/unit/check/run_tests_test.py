"""Which tests and sources ./check selects, and what it counts.

    run_tests_test.py TREE     prints TAP
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from datetime import datetime
from pathlib import Path

from harness.checks import until
from harness.commands import has_ended
from harness.tap import Tap, problem_of

# For a test's script: ctest is the parent of its session's leader, and run_tests.py is the parent of ctest.
KILL_THE_RUN = "ctest=$(ps -o ppid= $(ps -o sid= $$)); kill -KILL $(ps -o ppid= $ctest) $ctest"


class Clone:
    """A repository with the scripts of ./check and a build of a few tests."""

    def __init__(self, tree, where):
        self.path = where
        for directory in ("tests/harness", "tests/support"):
            (where / directory).mkdir(parents=True)
        for name in ("check", ".gitignore", ".clang-tidy", "tests/run_tests.py", "tests/changes.py",
                     "tests/clang_tidy.py", "tests/harness/__init__.py", "tests/harness/tap.py",
                     "tests/support/prepare.sh", "tests/support/steps.sh"):
            shutil.copy(tree / name, where / name)
        self.tests = ""

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text, encoding="utf-8")

    def add(self, name, script, properties="LABELS unit"):
        directory = f"build/some/tests/unit/{name}"
        self.write(f"{directory}/script", script)
        self.tests += (f'add_test({name} "/bin/sh" script)\nset_tests_properties({name} PROPERTIES {properties} '
                       f'WORKING_DIRECTORY "{self.path}/{directory}")\n')
        self.write("build/some/CTestTestfile.cmake", self.tests)

    def shell(self, script, code=0, **environment):
        done = subprocess.run(["bash", "-c", script], cwd=self.path, text=True, check=False,
                              env={"PATH": os.environ["PATH"], "HOME": f"{self.path}/build", "LOCKSTEP_SLOWNESS": "1",
                                   **environment}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == code, f"exit {done.returncode}:\n{done.stdout}"
        return done.stdout

    def commit(self):
        self.shell("git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm all")

    def counts(self, passed, failed, options="", **environment):
        said = self.shell(". tests/support/prepare.sh; . tests/support/steps.sh; "
                          f"tests name group some 1 unit {options}; summary", int(failed > 0), **environment)
        assert said.endswith(f"\n{passed} passed, {failed} failed\n"), said
        return said


def a_skip_is_named_and_not_counted(clone):
    clone.add("good", "true")
    clone.add("skips", "echo '1..0 # SKIP nothing to look at'")
    assert "SKIPPED skips: nothing to look at" in clone.counts(1, 0)


def a_program_that_runs_no_test_fails(clone):
    clone.add("empty", "echo 1..0")
    clone.counts(0, 1)


def only_a_resumed_run_leaves_out_what_has_passed(clone):
    clone.add("first", 'test -z "$LATER"')
    clone.add("second", 'test -n "$LATER"')
    clone.counts(1, 1)
    assert "RESUMED group: 1 passed earlier" in clone.counts(1, 0, "--resume", LATER="yes")
    assert "FAILED first" in clone.counts(1, 1, LATER="yes")


def a_test_that_passes_only_at_its_second_run_is_unstable_and_fails_the_check(clone):
    clone.add("shaky", "test -e ran || { touch ran; exit 1; }")
    clone.add("broken", "false")
    said = clone.counts(0, 2)
    assert "UNSTABLE shaky" in said and "FAILED broken" in said, said
    assert "RESUMED" not in clone.counts(1, 1, "--resume")


def each_result_has_its_commit_and_its_time(clone):
    clone.add("first", "true")
    clone.add("second", 'test -n "$LATER"')
    clone.commit()
    commit = clone.shell("git rev-parse --short=8 HEAD").strip()
    clone.counts(1, 1)
    clone.write(".clang-tidy", "")
    assert f"passed earlier, on {commit}," in clone.counts(1, 0, "--resume", LATER="yes")
    lines = [each.split("\t") for each in clone.shell("sort build/tests/group/results.tsv").splitlines()]
    assert [each[:3] for each in lines] == [["first", "passed", commit], ["second", "failed", commit],
                                            ["second", "passed", f"{commit}-dirty"]], lines
    assert all(datetime.fromisoformat(when) and float(seconds) >= 0 for *_, when, seconds in lines)


def an_interrupted_run_is_resumed(clone):
    clone.add("first", 'test -z "$LATER"')
    clone.add("second", f'test -n "$LATER" || {{ {KILL_THE_RUN}; }}')
    clone.shell("python3 -B tests/run_tests.py group build/some 1 unit; exit", 137)
    clone.counts(1, 0, "--resume", LATER="yes")


def tests_leave_nothing_in_the_state_directory(clone):
    left = Path("/var/lib/drbd", clone.path.name)
    clone.add("writes", f"mkdir -p {left.parent} && touch {left}")
    try:
        clone.counts(1, 0)
        assert not left.exists(), left
    finally:
        left.unlink(missing_ok=True)


def the_seed_is_fixed_unless_one_is_given(clone):
    clone.add("rolls", 'test "$LOCKSTEP_SEED $RC_PARAMS" = "$WANTED seed=$WANTED"')
    clone.counts(1, 0, WANTED="1")
    clone.counts(1, 0, WANTED="7", LOCKSTEP_SEED="7")


def a_change_selects_the_tests_of_its_module(clone):
    clone.add("wire", "true")
    clone.add("arbiter", "false")
    clone.commit()
    clone.write("kernel/wire/new.cpp", "")
    clone.counts(1, 0, "--since HEAD")
    clone.write("tests/unit/arbiter/new_test.cpp", "")
    clone.counts(1, 1, "--since HEAD")


def new_tests_are_linted_and_released_ones_are_not(clone):
    sources = ("kernel/same.cpp", "kernel/changed.cpp", "tests/old.cpp", "tests/new.cpp")
    clone.write("build/compile_commands.json",
                json.dumps([{"file": f"{clone.path}/{each}", "command": "c++ -std=c++20"} for each in sources]))
    for each in sources[:3]:
        clone.write(each, "int* before = 0;\n")
    clone.commit()
    clone.shell("git tag e9994da6")
    for each in sources[1:]:
        clone.write(each, "int* after = 0;\n")
    said = clone.shell("python3 -B tests/clang_tidy.py --since HEAD build", 1)
    assert [each for each in sources if each in said] == ["kernel/changed.cpp", "tests/new.cpp"], said


def an_unknown_part_is_refused(clone):
    assert "no part 'guest'; choose from: base" in clone.shell("./check full guest", 2)


def an_early_job_has_the_lowest_priority_and_its_failure_counts(clone):
    said = clone.shell(". tests/support/prepare.sh; . tests/support/steps.sh; "
                       "job() { echo nice $(nice); grep -s nice /proc/self/autogroup; return 1; }; "
                       "start_early job; step name finish_early; summary", 1)
    assert "FAILED: [name]" in said and said.count("nice 19") == 1 + os.path.exists("/proc/self/autogroup"), said


def an_early_job_ends_with_the_check(clone):
    """ninja gives each compiler a process group, as `set -m` does."""
    for signal in ("INT", "TERM", "KILL"):
        clone.shell("mkfifo pid; bash -c '. tests/support/steps.sh; job() { set -m; sleep 600 & echo $! >pid; wait; }; "
                    f"start_early job; cat pid >started; rm pid $step_log*; kill -{signal} $$'; true")
        pid = int((clone.path / "started").read_text(encoding="ascii"))
        until(lambda job=pid: has_ended(job), f"the job ends after SIG{signal}")


def each_test_has_its_own_share_of_the_processors(clone):
    """The scheduler gives a share to each session."""
    for name in ("first", "second"):
        clone.add(name, f"ps -o sid= $$ >>{clone.path}/sessions")
    clone.counts(2, 0)
    assert len({os.getsid(0), *map(int, clone.shell("cat sessions").split())}) == 3


def a_test_and_its_children_end_with_ctest(clone):
    """The child lives as long as this program, unless it gets a signal."""
    clone.add("waits", f"tail -f /dev/null --pid {os.getpid()} >/dev/null & "
                       f"echo $$ $! >{clone.path}/started; {KILL_THE_RUN}; wait")
    clone.shell("python3 -B tests/run_tests.py group build/some 1 unit >log 2>&1; exit", 137)
    test, child = map(int, (clone.path / "started").read_text(encoding="ascii").split())
    until(lambda: has_ended(test) and has_ended(child), "the test and its child end")


def limits_are_longer_on_a_slow_machine(clone):
    clone.add("waits", "exec sleep 1.2", "LABELS unit TIMEOUT 1")
    clone.counts(0, 1)
    clone.counts(1, 0, LOCKSTEP_SLOWNESS="30")


TESTS = [
    a_skip_is_named_and_not_counted,
    a_program_that_runs_no_test_fails,
    only_a_resumed_run_leaves_out_what_has_passed,
    a_test_that_passes_only_at_its_second_run_is_unstable_and_fails_the_check,
    each_result_has_its_commit_and_its_time,
    an_interrupted_run_is_resumed,
    tests_leave_nothing_in_the_state_directory,
    the_seed_is_fixed_unless_one_is_given,
    a_change_selects_the_tests_of_its_module,
    new_tests_are_linted_and_released_ones_are_not,
    an_unknown_part_is_refused,
    an_early_job_has_the_lowest_priority_and_its_failure_counts,
    an_early_job_ends_with_the_check,
    each_test_has_its_own_share_of_the_processors,
    a_test_and_its_children_end_with_ctest,
    limits_are_longer_on_a_slow_machine,
]


def main():
    tap = Tap(len(TESTS))
    for test in TESTS:
        with tempfile.TemporaryDirectory() as place:
            tap.judge(test.__name__.replace("_", " "), problem_of(test, Clone(Path(sys.argv[1]).resolve(), Path(place))))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
