"""A command ends with 0 only if it has seen the services run, and it stops none by surprise.

    outcome_scenarios.py STAGE     prints TAP
"""

import re
import signal
import sys

from harness.checks import ended, expect, has, refused, same, until
from harness.corosync import Lines
from harness.life_cycle import ends_well
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

RESOURCE = """resource {name} {{
    {rules}
    services {{
        {steps}
        command {name} {{
            start "sleep 0.5; test ! -e /run/{name}-broken && touch /run/{name}";
            stop "rm -f /run/{name}";
            monitor "test -e /run/{name}";
            restarts 0;
        }}
    }}
}}
"""
LVS = """#!/bin/sh
pool=$(test ! -e /run/thin || echo pool)
case $* in
    *vg_free*) echo vg 4194304 2147483648 $pool ;;
    *data_percent*vg/pool) echo 104857600 25.00 ;;
    *pool_lv*) echo vg $pool ;;
esac
"""
LVEXTEND = """#!/bin/sh
echo "$*" >>/run/lvextend
test ! -e /run/mirrored || { echo '  Insufficient free space: 496 extents needed, but only 400 available' >&2; exit 5; }
"""


def policy(rules="prefer alpha beta;", steps=""):
    return ("common { promotion self; }\n" + RESOURCE.format(name="db", rules=rules, steps=steps) +
            RESOURCE.format(name="app", rules="with db;", steps=""))


def begin_on(it, node):
    it.on_all("rm -f /run/*-broken; lockstep online; lockstep reload")
    until(lambda: all(each["able"] for resource in it.resources().values() for each in resource["nodes"]), "all nodes are able", 60)
    if until(lambda: it.places().get("db"), "db runs", 60) != node.name:
        node.run("lockstep", "evict", "db", "--to", node.name, seconds=120)
    it.run_on(db=node.name, app=node.name)


def runs_on(it, node):
    """It does not wait, because the command has."""
    same(it.places(), {"db": node.name, "app": node.name})


def evict_says_where_the_services_run(it):
    begin_on(it, it.alpha)
    has(it.gamma.run("lockstep", "evict", "db", "--to", "beta"), "db runs on beta.", "app runs on beta.")
    runs_on(it, it.beta)


def evict_fails_if_a_start_does(it):
    for name in "app", "db":
        begin_on(it, it.alpha)
        it.beta.run("touch", f"/run/{name}-broken")
        refused(it.gamma, "lockstep", "evict", "db", "--to", "beta", saying=f"on beta, command {name} could not be started", seconds=120)


def standby_and_drain_take_the_services_back_if_no_other_node_runs_them(it):
    for words in ("standby", "alpha"), ("drain", "alpha"):
        begin_on(it, it.alpha)
        for node in it.beta, it.gamma:
            node.run("touch", "/run/db-broken")
        said = refused(it.gamma, "lockstep", *words, saying="alpha has left its standby, and the services run again", seconds=90)
        has(said, "on beta, command db could not be started", "on gamma, command db could not be started")
        runs_on(it, it.alpha)


def the_standby_of_the_last_node_needs_force(it):
    begin_on(it, it.alpha)
    it.alpha.shell("lockstep standby beta && lockstep standby gamma")
    refused(it.alpha, "lockstep", "standby", saying="--force")
    runs_on(it, it.alpha)
    ended(it.alpha.try_run("lockstep", "standby", "--force"), 0, "db does not run now")


def restart_waits_for_the_whole_group(it):
    begin_on(it, it.alpha)
    has(it.beta.run("lockstep", "restart", "db"), "db runs on alpha.", "app runs on alpha.")
    runs_on(it, it.alpha)
    it.alpha.run("touch", "/run/app-broken")
    refused(it.beta, "lockstep", "restart", "db", saying="on alpha, command app could not be started", seconds=120)


def drain_runs_no_command_on_a_node_that_stays(it):
    begin_on(it, it.alpha)
    refused(it.beta, "lockstep", "drain", "alpha", "--run", "touch /run/upgraded", saying="run lockstep drain --run on alpha")
    it.beta.run("test", "!", "-e", "/run/upgraded")
    runs_on(it, it.alpha)


def the_commands_for_the_records_say_what_they_have_done(it):
    it.alpha.run("lockstep", "hold", "db")
    has(it.alpha.run("lockstep", "release", "db"), "db is neither on hold nor in maintenance")
    has(it.alpha.run("lockstep", "remove-node", "gamma"), "gamma has no vote now", "The voting nodes are: alpha, beta.")
    has(it.alpha.run("lockstep", "add-node", "gamma"), "gamma has a vote now", "The voting nodes are: alpha, beta, gamma.")


def a_changed_link_is_applied_only_after_its_data_have_moved(it):
    links = "/etc/drbdlinks-db.conf"
    first, both = ("mountpoint('/srv')\n" + "".join(f"link('/var/lib/{each}')\n" for each in names) for names in (["db"], ["db", "shop"]))
    begin_on(it, it.alpha)
    it.apply(it.gamma, policy(steps="mount /dev/drbd0 /srv ext4;"))
    it.on_all("mkdir -p /var/lib/db /var/lib/shop")
    it.alpha.shell("echo order >/var/lib/shop/upload; mkdir -p /srv/var/lib/db")
    it.gamma.write(links, first)
    it.apply(it.gamma, policy(steps=f"mount /dev/drbd0 /srv ext4; links {links} {{ monitor-interval 1; }}"))
    it.gamma.write(links, both)
    refused(it.gamma, "lockstep", "apply", "--yes", "--force", saying="the link /var/lib/shop of db is new")
    it.alpha.write(links, both)
    said = refused(it.alpha, "lockstep", "apply", "--yes", saying="the link /var/lib/shop of db is new")
    it.alpha.run("drbdlinks", "-c", links, "monitor")
    same(it.alpha.run("cat", "/var/lib/shop/upload"), "order\n")
    for each in re.search("on the Primary: (.*)", said)[1].split("; "):
        if each.startswith(("lockstep", "drbdlinks")):
            it.alpha.run(*each.replace("apply", "apply --yes").split(), seconds=120)
    it.alpha.run("lockstep", "evict", "db", "--to", "beta", seconds=120)
    same(it.beta.run("cat", "/var/lib/shop/upload"), "order\n")
    it.gamma.write(links, first)
    refused(it.gamma, "lockstep", "apply", "--yes", saying="the link /var/lib/shop of db is removed")
    it.gamma.write(links, both)


def grow_asks_lvm_before_it_begins(it):
    """LVM cannot run in these nodes: its programs, and what sysfs says of the disks, are stand-ins."""
    for node in it.nodes:
        node.write("/usr/local/sbin/lvs", LVS)
        node.write("/usr/local/sbin/lvextend", LVEXTEND)
    it.on_all("chmod +x /usr/local/sbin/lv*; mount -t tmpfs none /sys/dev/block; dm=/sys/dev/block/$(stat -Lc %Hr:%Lr /dev/disk1)/dm; "
              "mkdir -p $dm; echo LVM-1 >$dm/uuid; echo vg-app >$dm/name")
    try:
        for size, mebibytes in ("1G", 1024), ("1GiB", 1024), ("1gb", 1024), ("1.5G", 1536):
            has(it.alpha.run("lockstep", "grow", "app", size, "--dry-run"), f"on beta to {mebibytes} MiB")
        for size in "0G", "-1G", "nanG", "1", "1Gi", "1025T":
            refused(it.alpha, "lockstep", "grow", "--dry-run", "app", "--", size, saying="this is no size")
        it.beta.run("touch", "/run/mirrored")
        refused(it.alpha, "lockstep", "grow", "app", "1G", "--yes", saying="Insufficient free space")
        same(it.alpha.run("cat", "/run/lvextend").count("--test"), len(it.alpha.run("cat", "/run/lvextend").splitlines()))
        it.beta.run("mv", "/run/mirrored", "/run/thin")
        has(it.alpha.run("lockstep", "grow", "app", "1G", "--dry-run"), "on beta, the thin pool vg/pool has 75 MiB free for 992 MiB more")
    finally:
        it.on_all("umount /sys/dev/block; rm /usr/local/sbin/lv*")


def replicas_removes_no_disk_while_one_that_stays_is_lost(it):
    it.apply(it.gamma, policy().replace("with db;", ""))
    it.on_all("rm -f /run/*-broken; lockstep reload")
    if until(lambda: it.places().get("db"), "db runs", 60) != "beta":
        it.gamma.run("lockstep", "evict", "db", "--to", "beta", seconds=120)
    it.run_on(db="beta")
    it.whole()
    command = Lines(it.gamma.command("lockstep", "replicas", "db", "beta", "gamma", "--yes"))
    command.wait(lambda line: line.startswith("[") and line.endswith("Wait for the services"), 60)
    it.gamma.run("pkill", "-STOP", "-f", "lockstep-setup replicas")
    it.power_off(it.beta)
    it.run_on(db="alpha")
    it.gamma.run("pkill", "-CONT", "-f", "lockstep-setup replicas")
    command.process.send_signal(signal.SIGCONT)  # nsenter stops with its child
    command.wait("  Waiting for db to be connected and in sync on beta.", 30)
    expect(it.alpha.run("drbdadm", "dstate", "db").startswith("UpToDate"), "alpha has lost its disk")
    it.start(it.beta)
    ends_well(command)
    expect(it.places()["db"] != "alpha" and it.alpha.run("drbdadm", "dstate", "db").startswith("Diskless"), it.places())


def run():
    with service_cluster("outcome", sys.argv[1], ["db", "app"], 32 << 20) as it:
        it.create("drbdadm primary db; mkfs.ext4 -q /dev/drbd0; drbdadm secondary db")
        it.apply(it.alpha, policy())
        failed = run_scenarios([
            evict_says_where_the_services_run,
            evict_fails_if_a_start_does,
            standby_and_drain_take_the_services_back_if_no_other_node_runs_them,
            the_standby_of_the_last_node_needs_force,
            restart_waits_for_the_whole_group,
            drain_runs_no_command_on_a_node_that_stays,
            the_commands_for_the_records_say_what_they_have_done,
            a_changed_link_is_applied_only_after_its_data_have_moved,
            grow_asks_lvm_before_it_begins,
            replicas_removes_no_disk_while_one_that_stays_is_lost,
        ], it)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
