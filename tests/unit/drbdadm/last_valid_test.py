#!/usr/bin/env python3
"""The last valid configuration: when drbdadm saves it, and which commands fall back to it.

usage: last_valid_test.py DRBDADM [NAME...]
"""
import os
import pathlib
import sys

from bench import equal, run_tests, within

TYPO = "net { max-bufers 8000; }"


def handlers(code):
    return f'handlers {{ fence-peer "exit {code}"; split-brain "exit {code}"; }}'


def start(it):
    equal(it.run("up", "all").returncode, 0)
    for name in ("r0", "r1"):
        it.write(f"run/started/{name}", "")


def started(it):
    os.makedirs(f"{it.path}/run/started")
    it.configure(handlers(4))
    start(it)


def code_of(it, *words):
    return it.run(*words, config=False).returncode


def handlers_survive_each_kind_of_damage(bench):
    started(bench)
    file = pathlib.Path(bench.config)
    good = file.read_text()
    for damaged in (good.replace("handlers", TYPO + " handlers"), "glboal { }\n" + good,
                    good.replace("on alpha", "on alhpa"), good[:good.index("resource r0")], "", None):
        file.unlink() if damaged is None else file.write_text(damaged)
        equal((code_of(bench, "fence-peer", "r0"), code_of(bench, "split-brain", "minor-0")), (4, 4))
        done = bench.run("secondary", "r0")
        equal((done.returncode, bench.calls()[-1]), (0, "drbdsetup secondary 0"))
        within("its last valid version is used", done.stderr)


def only_a_cluster_manager_applies_the_copy(bench):
    started(bench)
    bench.configure(TYPO)
    for command in ("up", "adjust", "attach", "connect", "dump", "create-md"):
        equal(bench.run(command, "r0").returncode, 10)
    bench.env["LOCKSTEP_USE_LAST_VALID"] = "yes"
    equal(bench.run("connect", "r0").returncode, 0)
    equal(bench.run("create-md", "r0").returncode, 10)


def a_resource_that_is_down_has_no_fallback(bench):
    started(bench)
    os.unlink(f"{bench.path}/run/started/r0")
    bench.configure(TYPO)
    equal(bench.run("primary", "r0").returncode, 10)


def an_error_in_one_resource_does_not_hold_back_another(bench):
    started(bench)
    file = pathlib.Path(bench.config)
    bench.configure(handlers(7))
    file.write_text(file.read_text().replace("resource r1 {", "resource r1 { " + TYPO))
    bench.run("sh-nop")
    file.write_text("nonsense")
    equal((code_of(bench, "fence-peer", "r0"), bench.run("sh-dev", "r1/1").stdout), (7, "/dev/drbd11\n"))


def trials_of_other_files_are_not_saved(bench):
    started(bench)
    other = bench.write("other.conf", pathlib.Path(bench.config).read_text().replace("exit 4", "exit 7"))
    equal(code_of(bench, "-c", other, "sh-nop"), 0)
    bench.configure(handlers(7))
    equal(bench.run("-d", "adjust", "r0").returncode, 0)
    bench.configure(TYPO)
    equal(code_of(bench, "fence-peer", "r0"), 4)
    bench.write("other.conf", "nonsense")
    equal(code_of(bench, "-c", other, "primary", "r0"), 10)


def includes_and_templates_are_in_the_copy(bench):
    os.makedirs(f"{bench.path}/run/started")
    bench.configure('template-file "template";')
    os.rename(bench.config, f"{bench.path}/inner.res")
    bench.write("template", f"common {{ {handlers(5)} }}")
    bench.write("outer.inc", 'include "*.res"; include "inner.res";')
    bench.write("drbd.conf", 'include "*.none"; include "outer.inc";')
    start(bench)
    for name in ("template", "inner.res", "outer.inc"):
        os.unlink(f"{bench.path}/{name}")
        equal(code_of(bench, "fence-peer", "r0"), 5)


def a_damaged_copy_is_not_used_and_is_replaced(bench):
    started(bench)
    copy = pathlib.Path(bench.path, "run/last-valid/r0.saved")
    equal((copy.stat().st_mode & 0o777, copy.parent.stat().st_mode & 0o777), (0o600, 0o700))
    whole = copy.read_bytes()
    copy.write_bytes(whole[:-3])
    bench.configure(TYPO)
    equal(code_of(bench, "fence-peer", "r0"), 10)
    bench.configure(handlers(4))
    bench.run("sh-nop")
    equal(copy.read_bytes(), whole)


def a_failure_to_save_is_a_warning(bench):
    os.makedirs(f"{bench.path}/run")
    bench.write("run/last-valid", "")
    done = bench.run("up", "r0")
    equal(done.returncode, 0)
    within("the last valid configuration was not saved", done.stderr)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
