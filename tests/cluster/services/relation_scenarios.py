"""A database, an application with it whose file system is mounted inside the database's, and a web server that
stays apart from them: their moves, their notifications, and the commands for the maintenance of a node.

    relation_scenarios.py STAGE     prints TAP
"""

import json
import re
import sys

from harness.browser import start_exporter
from harness.checks import expect, has, refused, same, until
from harness.corosync import Lines
from harness.power_switch import PowerSwitch, put_agent
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

COMMAND = """command {name} {{
            start "echo start {name} $(hostname) >>{shared}/events; touch /run/{name}";
            stop "! rm /run/{name} 2>/dev/null || echo stop {name} $(hostname) >>{shared}/events";
            monitor "test -e /run/{name}";
            monitor-interval 1;
        }}"""
POLICY = """common {{ promotion self; }}
handlers {{ notify command "sh {shared}/mailer"; }}
resource db {{
    prefer alpha;
    services {{
        mount /dev/drbd0 /srv ext4;
        {db}
    }}
}}
resource app {{
    with db;
    prefer gamma;
    services {{
        mount /dev/drbd1 /srv/app ext4;
        {app}
    }}
}}
resource web {{
    apart db;
    after app;
    prefer alpha beta;
    services {{
        {web}
    }}
}}
"""
# It delivers only while the file `stuck` is absent.
MAILER = """text=$(cat)
hostname >{shared}/mailing
while [ -e {shared}/stuck ]; do sleep 0.1; done
printf '%s\\n' "$text" | tail -n +3 >>{shared}/mail
"""
HEALTH = """import sys, urllib.error, urllib.request
try:
    print(urllib.request.urlopen("http://127.0.0.1:9942/health/" + sys.argv[1]).status)
except urllib.error.HTTPError as answer:
    print(answer.code)
"""


def taken(it, name):
    """What was written to that shared file since the last call."""
    path = it.shared / name
    text = path.read_text()
    path.write_text("")
    return text


def events(it):
    return taken(it, "events").splitlines()


def mailed(it, pattern):
    """How often the mail has it, once it has it at all."""
    return len(until(lambda: re.findall(pattern, (it.shared / "mail").read_text()), f"a mail with {pattern!r}", 40))


def they_start_in_order_where_the_relations_allow(it):
    it.create("for each in db:0 app:1; do drbdadm primary ${each%:*}; mkfs.ext4 -q /dev/drbd${each#*:}; done; "
              "mount /dev/drbd0 /srv; mkdir /srv/app; umount /srv; drbdadm secondary all")
    (it.shared / "mailer").write_text(MAILER.format(shared=it.shared))
    (it.shared / "mail").touch()
    it.apply(it.beta, POLICY.format(shared=it.shared, **{name: COMMAND.format(name=name, shared=it.shared)
                                                         for name in it.names}))
    it.run_on(db="alpha", app="alpha", web="beta")
    same(events(it), ["start db alpha", "start app alpha", "start web beta"])
    has(it.gamma.run("lockstep", "explain", "app"), "group of db")
    it.until_safe()


def status_has_a_row_for_each_resource(it):
    same([" ".join(line.split()) for line in it.beta.on_terminal("lockstep", "status").splitlines()[:6]],
         ["beta: 3 of 3 nodes online; resources: 3 safe", "", "RESOURCE PRIMARY SERVICE REPLICAS RELATIONS VERDICT",
          "app alpha running alpha, beta, gamma with db safe", "db alpha running alpha, beta, gamma - safe",
          "web beta running alpha, beta, gamma after app, apart db safe"])
    details = it.beta.run("lockstep", "status", "web")
    has(details, "beta: Primary, UpToDate", "Safe: if this node died now")
    expect("db:" not in details, details)
    has(it.beta.run("lockstep", "status"), "beta: a majority is here", "db:\n  primary: alpha")
    refused(it.beta, "lockstep", "status", "wbe", saying="did you mean 'web'?")


def programs_get_json(it):
    def answer(*words):
        return json.loads(it.alpha.run("lockstep", *words, "--json"))
    same([(each["name"], each["verdict"]["label"]) for each in answer("status", "db")["resources"]], [("db", "safe")])
    expect({"resource": "db", "from": "alpha", "to": "gamma", "obstacle": ""} in answer("standby", "--dry-run")["moves"],
           "the move of db is missing")
    same([(each["version"], each["node"]) for each in answer("versions")], [(1, "beta")])
    expect("/etc/lockstep.conf" in answer("versions", "1")["changed"], "lockstep.conf is missing")
    planned = answer("apply", "--dry-run")
    same((planned["changes"], planned["refused"], planned["errors"]), (False, False, []))


def a_demotion_of_a_secondary_says_what_it_did(it):
    done = it.gamma.try_run("sh", "-c", "lockstep demote web 2>&1")
    same(done.returncode, 0)
    has(done.stdout, "gamma was not Primary of web, so nothing was demoted", "the Primary is beta")
    it.gamma.run("lockstep", "release", "web")
    it.until_safe()


def the_health_check_passes_only_where_the_service_runs(it):
    for node in it.nodes:
        start_exporter(node)
    same([[node.run("python3", "-c", HEALTH, name).strip() for name in ("db", "web", "unknown")] for node in it.nodes],
         [["200", "503", "503"], ["503", "200", "503"], ["503", "503", "503"]])


def a_dry_run_tells_what_would_move(it):
    for words in (("evict", "app"), ("standby",), ("leave",)):
        has(it.alpha.run("lockstep", *words, "--dry-run"), "db would move from alpha to gamma",
            "app would move from alpha to gamma")
    has(it.alpha.run("lockstep", "standby", "gamma", "--dry-run"), "No resource would move")
    refused(it.alpha, "lockstep", "evict", "db", "--to", "beta", "--dry-run", saying="apart")
    same(events(it), [])


def a_group_moves_as_a_whole_and_stops_in_reverse(it):
    it.beta.run("lockstep", "evict", "app")
    it.run_on(db="gamma", app="gamma", web="beta")
    same(events(it), ["stop app alpha", "stop db alpha", "start db gamma", "start app gamma"])
    same(it.gamma.run("findmnt", "-no", "TARGET", "/srv/app"), "/srv/app\n")


def a_restart_from_another_node_keeps_the_order(it):
    it.alpha.run("lockstep", "restart", "db", "db")
    same(events(it), ["stop db gamma", "start db gamma"])
    it.alpha.run("lockstep", "restart", "db")
    it.run_on(db="gamma", app="gamma")
    same(events(it), ["stop app gamma", "stop db gamma", "start db gamma", "start app gamma"])
    refused(it.alpha, "lockstep", "restart", "db", "nothing", saying="'mount /srv', 'command db'")


def a_restart_of_the_daemons_moves_nothing(it):
    for node in it.nodes:
        it.kill_daemon(node)
        it.start_daemon(node)
        it.run_on(db="gamma", app="gamma", web="beta")
    it.until_safe()
    same(events(it), [])


def a_failed_service_is_notified_once(it):
    it.beta.run("rm", "/run/web")
    same(mailed(it, "resource web: command web has failed on beta"), 1)
    it.run_on(web="beta")
    events(it)


def a_failover_and_the_changes_of_the_verdict_are_notified_once(it):
    taken(it, "mail")
    it.power_off(it.gamma)
    it.run_on(db="alpha", app="alpha", web="beta")
    same(events(it), ["start db alpha", "start app alpha"])
    mailed(it, "resource db: Not safe")
    it.start(it.gamma)
    mailed(it, "resource db: Safe")
    for line in "db: moved from gamma to alpha", "app: moved from gamma to alpha", "db: Not safe", "db: Safe":
        same((line, mailed(it, "resource " + line)), (line, 1))


def a_stuck_mailer_delays_nothing_and_its_node_may_die(it):
    it.until_safe()
    mailed(it, "resource web: Safe")
    taken(it, "mail")
    taken(it, "mailing")
    (it.shared / "stuck").touch()
    it.beta.run("rm", "/run/web")
    reporter = until(lambda: taken(it, "mailing").strip(), "the mailer starts")
    same(reporter, "alpha")
    it.beta.run("lockstep", "evict", "db")
    it.run_on(db="gamma", app="gamma", web="beta")
    it.power_off(it.alpha)
    (it.shared / "stuck").unlink()
    same(mailed(it, "resource web: command web has failed on beta"), 1)
    it.start(it.alpha)
    it.until_safe()


def a_node_with_the_only_good_copy_refuses_or_waits(it):
    it.beta.shell("drbdadm disconnect web:gamma; for id in 0 2; do "
                  "drbdsetup peer-device-options web $id 0 --c-plan-ahead=0 --resync-rate=1M; done")
    it.alpha.shell("drbdsetup peer-device-options web 1 0 --c-plan-ahead=0 --resync-rate=3M; drbdadm disconnect web:gamma; "
                   "drbdadm invalidate web")
    until(lambda: it.resources()["web"].get("record", {}).get("in-sync") == [2], "only beta is in sync")
    has(it.beta.run("lockstep", "standby", "--dry-run"), "beta has the only good copy of web")
    refused(it.beta, "lockstep", "--wait", "1", "standby", saying="the resync has not ended")
    expect(re.search(r"web \(\d+ %\): waiting for the resync", it.beta.run("lockstep", "--wait", "60", "standby", seconds=90)),
           "no progress")
    it.run_on(web="alpha")
    it.beta.run("lockstep", "online")
    it.on_all("drbdadm adjust all")
    it.until_safe()


def drain_runs_a_command_on_a_free_node_and_waits_for_its_replicas(it):
    said = it.gamma.run("lockstep", "drain", "--run", "drbdadm role all; drbdadm down all; drbdadm up all", seconds=120)
    has(said, "Secondary\nSecondary\nSecondary\n", "gamma is a replica again")
    same(it.places(), {"db": "beta", "app": "beta", "web": "alpha"})
    same(it.gamma.run("drbdadm", "dstate", "all").count("UpToDate"), 9)
    refused(it.gamma, "lockstep", "drain", "--run", "false", saying="gamma stays on standby")
    it.gamma.run("lockstep", "online")


def drain_reboots_another_node(it):
    """These nodes have no service manager, so the test switches the power when it is asked to."""
    it.beta.write("/usr/local/sbin/systemctl", f'#!/bin/sh\n[ "$1" != reboot ] || touch {it.shared}/reboot\n')
    it.beta.run("chmod", "+x", "/usr/local/sbin/systemctl")
    draining = Lines(it.alpha.command("lockstep", "drain", "beta", "--reboot"))
    until((it.shared / "reboot").exists, "beta is told to reboot", 60)
    same(it.places(), {"db": "gamma", "app": "gamma", "web": "alpha"})
    it.power_off(it.beta)
    draining.wait("Waiting for beta to come back.", 30)
    it.start(it.beta)
    draining.wait("beta is a replica again, and may run services.", 90)
    draining.close()
    it.until_safe()


def fencing_is_notified_once_and_shares_the_mail_of_its_failover(it):
    with PowerSwitch(it.cluster) as switch:
        for node in it.nodes:
            node.write("/usr/local/sbin/sendmail", f"#!/bin/sh\ncat >>{it.shared}/sent\n")
            node.run("chmod", "+x", "/usr/local/sbin/sendmail")
        (it.shared / "sent").touch()
        it.apply(it.alpha, it.alpha.run("cat", "/etc/lockstep.conf").replace("handlers {", "handlers { notify mail admin;") +
                 f"fencing {{ action off; device switch {{ agent fence_power; ip {switch.address}; }} " +
                 "".join(f"node {each.name} {{ device switch; }} " for each in it.nodes) + "}\n")
        it.until_safe()
        until(lambda: re.findall("resource db: (Safe|Not safe)", (it.shared / "mail").read_text())[-1] == "Safe",
              "the good verdict has been reported", 40)
        taken(it, "mail")
        it.gamma.link(False)
        del it.running[it.gamma]
        it.run_on(db="beta", app="beta", web="alpha")
        mailed(it, "resource db: Not safe")
        same(mailed(it, "node gamma was fenced"), 1)
        mails = until(lambda: [each for each in (it.shared / "sent").read_text().split("To: admin\n")
                               if "resource db: Not safe" in each], "the mail", 60)
        has(mails[0], "node gamma was fenced", "resource db: moved from gamma to beta", "resource app: moved")


def run():
    with service_cluster("relation", sys.argv[1], ["db", "app", "web"], 32 << 20) as it:
        for node in it.nodes:
            put_agent(node)
        failed = run_scenarios([
            they_start_in_order_where_the_relations_allow,
            status_has_a_row_for_each_resource,
            programs_get_json,
            a_demotion_of_a_secondary_says_what_it_did,
            the_health_check_passes_only_where_the_service_runs,
            a_dry_run_tells_what_would_move,
            a_group_moves_as_a_whole_and_stops_in_reverse,
            a_restart_from_another_node_keeps_the_order,
            a_restart_of_the_daemons_moves_nothing,
            a_failed_service_is_notified_once,
            a_failover_and_the_changes_of_the_verdict_are_notified_once,
            a_stuck_mailer_delays_nothing_and_its_node_may_die,
            a_node_with_the_only_good_copy_refuses_or_waits,
            drain_runs_a_command_on_a_free_node_and_waits_for_its_replicas,
            drain_reboots_another_node,
            fencing_is_notified_once_and_shares_the_mail_of_its_failover,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
