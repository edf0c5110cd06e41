"""What an administrator does while a service is broken, and commands that come at an awkward moment.

    repair_scenarios.py STAGE     prints TAP
"""

import re
import subprocess
import sys

from harness.checks import SLOWNESS, ended, expect, has, refused, same, until
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

ADVICE = "the server says " + "a good deal, " * 12 + "and then: run repair-the-server --all"
POLICY = """resource r0 {{
    promotion self;
    prefer alpha;
    services {{
        mount /dev/drbd0 /srv ext4;
        command server {{
            start "if [ -e /run/broken ]; then echo {advice} >&2; exit 1; fi; {start} touch /run/server";
            stop "while [ -e /run/slow ]; do sleep 0.1; done; rm -f /run/server";
            monitor "sleep {probe}; test -e /run/server";
            restarts 0;
            stop-limit {limit};
        }}
    }}
}}
"""


def policy(limit=100, probe=0, start=""):
    return POLICY.format(advice=ADVICE, limit=limit, probe=probe, start=start)


def primary(it):
    return it.cluster.nodes[["alpha", "beta", "gamma"].index(until(lambda: it.places().get("r0"), "r0 runs", 60))]


def add_node_waits_for_a_node_that_is_not_online(it):
    it.start_daemon(it.alpha)
    until(lambda: it.status(it.alpha)["members"], "alpha is in its group")
    it.alpha.run("lockstep", "init")
    refused(it.alpha, "lockstep", "--wait", "1", "add-node", "beta", saying="beta has not joined")
    with subprocess.Popen(it.alpha.command("lockstep", "--wait", "60", "add-node", "beta"), stdout=subprocess.DEVNULL) as waiting:
        it.start_daemon(it.beta)
        same(waiting.wait(60 * SLOWNESS), 0)
    it.alpha.run("lockstep", "add-node", "gamma")  # two of three are a majority
    refused(it.alpha, "lockstep", "remove-node", "beta", saying="would have no majority")
    it.start_daemon(it.gamma)
    it.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
    it.run_on(r0="alpha")
    it.whole()


def a_new_resource_does_not_inherit_a_hold(it):
    it.alpha.shell("lockstep demote r0 && lockstep remove r0 && lockstep create r0 --in-sync alpha")
    expect(not it.resources()["r0"]["record"]["held"], "it is on hold")
    it.run_on(r0="alpha")
    it.whole()


def restart_follows_a_new_limit_at_once(it):
    it.apply(it.alpha, policy(limit=90, probe=2))
    it.alpha.shell("rm -f /run/server.old; ln /run/server /run/server.old; lockstep restart r0; ! test /run/server -ef /run/server.old")
    it.apply(it.alpha, policy())


def evict_survives_its_directory_and_says_that_a_slow_move_continues(it):
    done = primary(it).try_run("sh", "-c", "cd /srv && exec lockstep evict r0 --to beta")
    ended(done, 0, "your working directory /srv is on /dev/drbd0")
    it.run_on(r0="beta")
    it.beta.run("touch", "/run/slow")
    refused(it.gamma, "lockstep", "--wait", "1", "evict", "r0", "--to", "alpha", saying="and continues")
    it.beta.run("rm", "/run/slow")
    it.run_on(r0="alpha")


def restart_tries_all_nodes_at_once_and_gives_the_whole_reason(it):
    it.on_all("touch /run/broken")
    refused(it.gamma, "lockstep", "restart", "r0", saying="could not be started")
    until(lambda: not any(each["able"] for each in it.resources()["r0"]["nodes"]), "no node is left", 60)
    until(lambda: re.search(r"tries again at \d\d:\d\d:\d\d", it.gamma.run("lockstep", "status")), "status has the time")
    said = refused(it.gamma, "lockstep", "--wait", "60", "restart", "r0", saying="the restart of r0 failed")
    has(said, ADVICE)
    it.on_all("rm /run/broken")
    it.gamma.run("lockstep", "restart", "r0")
    expect(it.places(), "restart has ended, but r0 does not run")


def a_failing_stop_takes_a_new_limit_from_apply(it):
    it.apply(it.alpha, policy(limit=1))
    first = primary(it)
    first.shell("touch /run/slow /run/broken")
    refused(first, "lockstep", "restart", "r0", saying="could not be stopped")
    first.run("rm", "/run/server")
    until(lambda: it.places().get("r0", first.name) != first.name, "another node takes over", 60)
    first.run("touch", "/run/server")  # the server has survived its stop
    it.apply(it.alpha, policy(limit=77).replace("while [ -e /run/slow ]; do sleep 0.1; done;", "touch /run/corrected;"))
    until(lambda: first.try_run("test", "-e", "/run/corrected").returncode == 0, "the corrected stop has run")
    first.run("rm", "/run/slow", "/run/broken")


def the_history_says_that_the_services_did_not_start(it):
    it.apply(it.alpha, policy(start="while [ -e /run/slow ]; do sleep 0.1; done;"))
    it.whole()
    target = it.gamma if primary(it) is it.beta else it.beta
    until(lambda: all(each["able"] for each in it.resources()["r0"]["nodes"]), "all nodes are eligible", 60)
    target.run("touch", "/run/slow")
    refused(target, "lockstep", "--wait", "5", "evict", "r0", "--to", target.name, saying="the start of r0 has not ended within 5 s")
    target.run("lockstep", "maintenance", "r0")
    until(lambda: "services did not start" in it.alpha.run("lockstep", "history").splitlines()[-1], "the history says so")


def run():
    with service_cluster("repair", sys.argv[1], ["r0"], 32 << 20) as it:
        it.create_replicas(policy(), "drbdadm primary r0; mkfs.ext4 -q /dev/drbd0; drbdadm secondary r0")
        failed = run_scenarios([
            add_node_waits_for_a_node_that_is_not_online,
            a_new_resource_does_not_inherit_a_hold,
            restart_follows_a_new_limit_at_once,
            evict_survives_its_directory_and_says_that_a_slow_move_continues,
            restart_tries_all_nodes_at_once_and_gives_the_whole_reason,
            a_failing_stop_takes_a_new_limit_from_apply,
            the_history_says_that_the_services_did_not_start,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
