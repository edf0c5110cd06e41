"""A user without privileges can neither reach lockstepd, nor keep it from working.

    local_user_scenarios.py STAGE     prints TAP
"""

import contextlib
import json
import sys

from harness.checks import SLOWNESS, ended, expect, same, until
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import Daemons, is_in_group
from harness.runner import main, run_scenarios

NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
PRELUDE = """import resource, socket
NAME = b"\\0lockstepd".ljust(108, b"\\0")
"""
CONNECT = """resource.setrlimit(resource.RLIMIT_NOFILE, (2000, 2000))
held = [socket.socket(socket.AF_UNIX) for _ in range(1100)]
for each in held:
    each.connect(NAME)
"""
LISTEN = """held = socket.socket(socket.AF_UNIX)
held.bind(NAME)
held.listen()
"""


@contextlib.contextmanager
def as_nobody(node, script):
    """What the script has opened stays open within the block."""
    user = Lines(node.command(*NOBODY, "python3", "-c", PRELUDE + script + "print('ready', flush=True); input()"))
    try:
        user.wait("ready")
        yield
    finally:
        user.process.stdin.close()
        user.process.wait(10 * SLOWNESS)


@contextlib.contextmanager
def daemon(node, limit="1024:4096", options=()):
    lines = Lines(node.command("prlimit", f"--nofile={limit}", "lockstepd", "--log-to-stderr", *options))
    try:
        lines.wait(is_in_group)
        yield lines
    finally:
        node.try_run("sh", "-c", "kill $(pidof lockstepd)")
        lines.process.wait(10 * SLOWNESS)


def silent_connections_of_a_user_take_no_descriptors(node):
    with daemon(node, "1024:1024"), as_nobody(node, CONNECT):
        node.run("lockstep", "--wait", "10", "status")
        count = int(node.shell("ls /proc/$(pidof lockstepd)/fd | wc -l"))
        expect(count < 100, f"the daemon has {count} descriptors")
        ended(node.try_run(*NOBODY, "python3", "-c", PRELUDE +
                           "socket.socket(socket.AF_UNIX).connect('/run/lockstepd/control')"), 1, "Permission denied")


def a_user_who_has_the_old_name_is_ignored(node):
    with contextlib.ExitStack() as user:
        user.enter_context(as_nobody(node, LISTEN))
        ended(node.try_run("lockstep", "status"), 1, "a process that is not root's")
        with daemon(node):
            expect("Address already in use" in node.run("lockstep", "log"), "the log does not name the busy address")
            user.close()
            until(lambda: '"lockstepd"' in node.shell("ss -xlp | grep @lockstepd || true"), "the daemon takes the name")


def a_second_daemon_ends_with_an_error(node):
    with daemon(node):
        ended(node.try_run("lockstepd", "--log-to-stderr", "--state-directory", "/tmp/second"), 1,
              "/run/lockstepd/control", "stop the other lockstepd")
        node.run("lockstep", "status")


def the_tools_tell_a_user_to_become_root(node):
    node.shell("install -d -m 750 /var/lib/pacemaker/cib")
    with daemon(node):
        ended(node.try_run(*NOBODY, "lockstep", "status"), 1, "run the command as root")
        ended(node.try_run(*NOBODY, "lockstep", "doctor"), 1, "cib.xml", "run lockstep doctor as root")


def children_keep_the_original_descriptor_limit(node):
    node.write("/usr/sbin/fence_limit", "#!/bin/sh\nulimit -n >/tmp/limit.new; mv /tmp/limit.new /tmp/limit\n")
    node.run("chmod", "+x", "/usr/sbin/fence_limit")
    node.write("/etc/lockstep.conf", "fencing { node alpha { agent fence_limit; } }")
    with daemon(node):
        node.write("/etc/lockstep.conf", "")
        same(until(lambda: node.shell("cat /tmp/limit 2>/dev/null || true"), "the agent runs"), "1024\n")
        until(lambda: node.shell("prlimit -p $(pidof lockstepd) -n -o SOFT --noheadings").strip() == "4096",
              "the daemon's own limit is raised", 5)


def repeated_log_lines_are_counted(node):
    with daemon(node) as lines:
        node.shell("for _ in $(seq 50); do lockstep reload; done")
    lines.wait(lambda line: "suppressed 30 repetitions of: the configuration was read again" in line)
    same(sum("the configuration was read again" in each for each in lines.all), 21)


def a_long_answer_arrives_whole(node):
    """It is longer than the socket's buffer."""
    node.write("/tmp/many.conf", "".join(
        f"resource r{each} {{ device minor {each}; disk /dev/d{each}; meta-disk internal; " +
        "".join(f"on {host.name} {{ address {host.address}:{7000 + each}; }} " for host in node.cluster.nodes) + "}\n"
        for each in range(900)))
    with daemon(node, options=("--config", "/tmp/many.conf")):
        status = until(lambda: len(said := node.run("lockstep", "status", "--json")) > 300_000 and said,
                       "an answer with the reports of all resources")
    same(len(json.loads(status)["resources"]), 900)


def run(stage):
    with CorosyncCluster("local-user", stage, ("alpha", "beta")) as cluster:
        cluster.start()
        Daemons(cluster).configure()
        return 1 if run_scenarios([
            silent_connections_of_a_user_take_no_descriptors,
            a_user_who_has_the_old_name_is_ignored,
            a_second_daemon_ends_with_an_error,
            the_tools_tell_a_user_to_become_root,
            children_keep_the_original_descriptor_limit,
            repeated_log_lines_are_counted,
            a_long_answer_arrives_whole,
        ], cluster.nodes[0]) else 0


if __name__ == "__main__":
    main(lambda: run(sys.argv[1]))
