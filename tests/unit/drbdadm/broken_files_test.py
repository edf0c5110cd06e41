#!/usr/bin/env python3
"""What drbdadm does with files that are not as they should be: what can be used is used, and what
can't is named.

usage: broken_files_test.py DRBDADM [NAME...]
"""
import pathlib
import sys
from xml.etree import ElementTree

from bench import SHOW, equal, run_tests, within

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


def replace_in_file(it, old, new):
    file = pathlib.Path(it.config)
    file.write_bytes(file.read_bytes().replace(old, new))


def metadata_are_internal_unless_the_file_says_otherwise(bench):
    replace_in_file(bench, b"meta-disk internal;", b"")
    equal(bench.run("sh-md-dev", "r0", "r1").stdout, "/dev/sda0\n/dev/sda1\n/dev/m\n")


def sh_resource_takes_a_volume(bench):
    equal(bench.run("sh-resource", "r1/1", "minor-10").stdout, "r1\nr1\n")


def what_drbd_9_has_and_lockstep_lacks_is_named(bench):
    bench.configure("connection { host alpha address 10.0.0.1:1 via proxy on alpha { } host beta; }")
    within("'via proxy' in a connection is not supported", bench.run("dump", "r0").stderr)
    bench.configure(common="""resource top { device minor 5;
        stacked-on-top-of r0 { node-id 0; } on gamma { node-id 1; disk /dev/a; }
        connection { path { host alpha address 10.1.0.1:1; host gamma address 10.1.0.3:1; }
                     path { host beta address 10.1.0.2:1; host gamma address 10.1.0.3:1; } } }""")
    done = bench.run("dump", "r0")
    within("a stacked resource with several connections or paths is not supported", done.stderr)
    equal((done.returncode, "names host" in done.stderr), (0, False))


def dump_xml_is_well_formed_with_any_bytes(bench):
    for secret, wanted in ((b"gr\xfcn", "gr\xfcn"), (b"gr\xc3\xbcn", "gr\xfcn"), (b"a\x01\xed\xa0\x80", "a\ufffd\xed\xa0\x80")):
        bench.configure('net { shared-secret "SECRET"; } startup { become-primary-on "a&b"; }')
        replace_in_file(bench, b"SECRET", secret)
        replace_in_file(bench, b"on beta { address 10.0.0.2", b'on "a&b" { address 10.0.0.2')
        tree = ElementTree.fromstring(bench.run("dump-xml").stdout)
        equal(tree.find(".//option[@name='shared-secret']").get("value"), wanted)


def a_huge_word_is_quoted_in_part(bench):
    for form in ("%s", 'net { shared-secret "%s"; }', "net { max-buffers %s; }"):
        bench.configure(form % ("a" * 15_000_000))
        done = bench.run("dump")
        equal((done.returncode, len(done.stderr) < 1000), (10, True))


def adjust_leaves_a_written_default_to_an_engine_that_cannot_show_it(bench):
    bench.configure("disk { al-extents 1237; }")
    shown = SHOW % {"net": "", "peer": "10.0.0.2:7789", "disk": ""}
    for statement, wanted in (("", ""), ("_shows_written_defaults;", "r0\n")):
        bench.answer("show", shown.replace("options { }", statement))
        equal(bench.run("sh-list-adjustable", "r0").stdout, wanted)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
