#!/usr/bin/env python3
"""What drbdadm does with files that are not as they should be: what can be used is used, and what
can't is named.

usage: broken_files_test.py DRBDADM [NAME...]
"""
import sys

from bench import equal, run_tests, within

MESH = "connection-mesh { hosts alpha beta gamma; }"


def an_impossible_resource_does_not_stop_the_others(bench):
    bench.configure(MESH)
    done = bench.run("up", "r1")
    equal(done.returncode, 0)
    within("drbd.conf:3: in resource r0: the connection names host gamma", done.stderr)
    assert any("new-minor r1 10" in call for call in bench.calls()), bench.calls()

    done = bench.run("up", "r0")
    equal(done.returncode, 10)
    within("correct its section first", done.stderr)
    assert not any(" r0" in call for call in bench.calls()), bench.calls()


def who_asks_for_all_gets_the_rest_and_is_told(bench):
    bench.configure(MESH)
    done = bench.run("adjust", "all")
    equal(done.returncode, 10)
    assert any("connect r1" in call for call in bench.calls()), bench.calls()
    done = bench.run("dump")
    equal((done.returncode, "resource r1 {" in done.stdout, "resource r0 {" in done.stdout),
          (10, True, False))
    equal(bench.run("sh-nop").returncode, 10)


def a_resource_of_other_hosts_with_errors_matters_to_who_looks_only(bench):
    with open(bench.config, encoding="utf-8") as file:
        text = file.read()
    bench.write("drbd.conf", text + """
resource theirs { device minor 20; disk /dev/x; meta-disk internal;
  on gamma { address 10.9.0.1:1; } on delta { address 10.9.0.2:1; } on epsilon { address 10.9.0.3:1; }
  connection-mesh { hosts gamma delta epsilon; } }
""")
    equal(bench.run("up", "all").returncode, 0)
    equal(bench.run("sh-nop").returncode, 10)


def an_address_of_another_host_stops_its_resource_only(bench):
    with open(bench.config, encoding="utf-8") as file:
        text = file.read()
    text = text.replace("disable-ip-verification;", "")
    text = text.replace("alpha { address 10.0.1.1", "alpha { address 127.0.0.1")
    bench.write("drbd.conf", text)
    done = bench.run("up", "all")
    equal(done.returncode, 10)
    within("IP 10.0.0.1 not found on this host", done.stderr)
    assert any("new-minor r1 10" in call for call in bench.calls()), bench.calls()
    assert not any(" r0" in call for call in bench.calls()), bench.calls()


def what_runs_can_be_stopped_whatever_its_file_says(bench):
    bench.configure(MESH)
    bench.answer("show", "resource r0 { }")
    done = bench.run("down", "r0")
    equal(done.returncode, 0)
    within("down r0", bench.calls()[-1])


def a_missing_last_brace_is_said_and_the_resource_is_there(bench):
    with open(bench.config, encoding="utf-8") as file:
        text = file.read()
    bench.write("drbd.conf", text[:text.rindex("}")])
    done = bench.run("up", "r1")
    equal(done.returncode, 0)
    within("without the last } of resource r1", done.stderr)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
