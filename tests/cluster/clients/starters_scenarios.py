"""Who starts and promotes a device where no daemon of ours does: the init script, the script of the systemd
units, rgmanager's agent, heartbeat's script and drbd-reactor.

    starters_scenarios.py STAGE [PART-OF-NAME]     prints TAP
"""

import json
import re
import subprocess

from harness.checks import ended, expect
from harness.pair import run_pair
from harness.runner import main

INIT = "/etc/init.d/drbd"
SHIM = "/usr/lib/drbd/scripts/drbd-service-shim.sh"
AGENT = ("env", "OCF_RESKEY_resource=r0", "/usr/share/cluster/drbd.sh")
HEARTBEAT = "/etc/ha.d/resource.d/drbddisk"


def the_init_scripts_codes_are_those_of_the_standard(pair):
    pair.fresh()
    ended(pair.alpha.try_run(INIT, "status"), 0, "0:r0", "Connected", "UpToDate/UpToDate")
    ended(pair.alpha.try_run(INIT, "dance"), 1, "Usage:")
    ended(pair.alpha.try_run("unshare", "--mount", "sh", "-c",
                             f"mount -t tmpfs none /usr/sbin && {INIT} start"), 5, "not installed")


def stop_takes_all_down_whatever_the_file_says(pair):
    pair.fresh(primary=pair.alpha)
    pair.alpha.shell("mkfs.ext4 -q /dev/drbd0 && mkdir -p '/mnt/a b' && mount /dev/drbd0 '/mnt/a b'")
    pair.alpha.write("/etc/drbd.conf", "global { usage-count no; }\n")
    pair.alpha.run(INIT, "stop")
    ended(pair.alpha.try_run(INIT, "status"), 3)
    pair.alpha.shell("! grep ^/dev/drbd /proc/mounts")


def stop_removes_other_mounts_and_a_forced_demotion_syncs_first(pair):
    pair.fresh(primary=pair.alpha)
    pair.alpha.shell("mkfs.ext4 -q /dev/drbd0 && mount /dev/drbd0 /mnt && echo cached >/mnt/file")
    pair.alpha.run(SHIM, "secondary-secondary-force", "r0")
    pair.alpha.run("umount", "/mnt")
    ended(pair.beta.try_run("sh", "-c", "drbdadm primary r0 && mount /dev/drbd0 /mnt && cat /mnt/file"), 0, "cached")
    pair.beta.shell("mkdir /mnt/below && mount -t tmpfs none /mnt/below")
    with subprocess.Popen(pair.beta.command("unshare", "--mount", "sh", "-c", "echo there; read -r _"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as other:
        expect(other.stdout.readline() == "there\n", "there is no second namespace")
        pair.beta.run(INIT, "stop")
    ended(pair.beta.try_run(INIT, "status"), 3)


def the_secret_is_in_no_argument_and_no_error(pair):
    pair.fresh(net='cram-hmac-alg sha256; shared-secret "open sesame";')
    for start in ("drbdadm", "up", "r0"), (INIT, "start"):
        pair.beta.run("drbdadm", "down", "r0")
        pair.beta.run("drbdsetup", "new-resource", "r0")  # strace would wait for an engine that it saw start
        calls = pair.beta.run("strace", "-f", "-s", "200", "-e", "trace=execve", "-o", "/dev/stdout", *start)
        expect("--cram-hmac-alg" in calls and "sesame" not in calls, calls)
        expect("open sesame" in pair.beta.run("drbdsetup", "show", "r0"), "the engine has not got the secret")
        pair.in_sync()
    said = pair.beta.try_run("drbdadm", "connect", "r0").stdout
    expect("--shared-secret=***" in said and "sesame" not in said, said)


def the_units_verbs_do_what_they_say(pair):
    pair.fresh()
    node = pair.alpha

    def role():
        return node.run("drbdadm", "role", "r0").split("/")[0]
    node.run("/usr/lib/drbd/scripts/drbd-wait-promotable.sh", "r0")
    node.run(SHIM, "primary", "r0")
    expect(role() == "Primary", role())
    with subprocess.Popen(node.command("sh", "-c", "exec 3</dev/drbd0; echo open; read -r _"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as user:
        expect(user.stdout.readline() == "open\n", "nobody has it open")
        ended(node.try_run(SHIM, "secondary", "r0"), 1, "held open")
        ended(node.try_run(SHIM, "secondary-or-escalate", "r0"), 1, "about to be reset")
        node.run(SHIM, "secondary-secondary-force", "r0")
    expect(role() == "Secondary", role())
    node.run(SHIM, "graceful-disconnect", "r0")
    node.wait_for("StandAlone")
    node.run(SHIM, "graceful-reconnect", "r0")
    pair.in_sync()
    node.shell(f"drbdsetup new-resource '*' && drbdsetup new-resource $(printf 'r\\377') && LC_ALL=C.UTF-8 {SHIM} down all")
    expect(node.shell("ls /run/lockstep/resources") == "", "a resource is left")
    node.run(SHIM, "secondary", "r0")  # it is none any more
    node.run(SHIM, "adjust", "r0")
    pair.in_sync()
    ended(node.try_run(SHIM, "dance", "r0"), 1, "no verb")


def rgmanagers_agent_and_heartbeats_script_move_the_role(pair):
    pair.fresh()
    ended(pair.alpha.try_run(*AGENT, "status"), 7)
    for _ in range(2):
        pair.alpha.run(*AGENT, "start")
    ended(pair.alpha.try_run(*AGENT, "monitor"), 0)
    ended(pair.alpha.try_run(HEARTBEAT, "r0", "status"), 0, "running (Primary)")
    ended(pair.beta.try_run(*AGENT, "start"), 1)
    for _ in range(2):
        pair.alpha.run(*AGENT, "stop")
    pair.beta.run(HEARTBEAT, "r0", "start")
    ended(pair.alpha.try_run(HEARTBEAT, "r0", "status"), 3, "stopped (Secondary)")
    pair.beta.run(HEARTBEAT, "stop")
    ended(pair.beta.try_run(*AGENT, "status"), 7)
    ended(pair.alpha.try_run("/usr/share/cluster/drbd.sh", "start"), 6, "no resource is named")
    ended(pair.alpha.try_run("env", "OCF_RESKEY_resource=other", AGENT[2], "start"), 6)


def drbd_reactor_gets_what_its_promoter_asks_for(pair):
    """Each command that it types, in the environment that its unit has with ours; a resource without one
    of these keys, or without fencing, is ignored."""
    pair.fresh(disk_options="fencing resource-and-stonith;")
    node = pair.alpha
    drop_in = node.run("cat", "/usr/lib/systemd/system/drbd-reactor.service.d/lockstep.conf")
    environment = ["env", *re.findall("^Environment=(.*)$", drop_in, re.M)]
    expect(len(environment) > 1, drop_in)

    def asked(*words):
        return node.run(*environment, *words)
    expect(asked("drbdadm", "sh-ll-dev", "r0") == "/dev/sdb1\n", "the disk is waited for")
    node.run("drbdadm", "down", "r0")
    asked("drbdadm", "adjust", "r0")
    pair.in_sync()
    (shown,) = json.loads(asked("drbdsetup", "show", "--show-defaults", "--json", "r0"))
    expect(shown["resource"] == "r0" and shown["options"].get("auto-promote") is False, shown)
    for key in ("quorum", "on-no-quorum", "on-suspended-primary-outdated", "on-no-data-accessible"):
        expect(isinstance(shown["options"].get(key), str), f"{key}: {shown['options']}")
    (connection,) = shown["connections"]
    expect(connection["net"].get("fencing") == "resource-and-stonith", connection)
    expect(connection["net"]["rr-conflict"] == "disconnect", connection)

    def primary_on():
        (status,) = json.loads(asked("drbdsetup", "status", "--json", "r0"))
        (peer,) = status["connections"]
        expect(peer["name"], "the peer has no name")
        return status["role"], peer["peer-role"]
    expect(primary_on() == ("Secondary", "Secondary"), primary_on())
    with subprocess.Popen(node.command(*environment, "drbdsetup", "events2", "--full", "--poll"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as events:
        def until_told(*words):
            for line in events.stdout:
                if set(words) <= set(line.split()):
                    return
            expect(False, f"the events ended before {words}")
        until_told("exists", "resource", "name:r0", "role:Secondary", "may_promote:yes")
        until_told("exists", "-")
        node.run(SHIM, "primary", "r0")
        until_told("change", "resource", "name:r0", "role:Primary", "may_promote:no")
        events.stdin.write("n\n")  # the numbers, please
        events.stdin.flush()
        until_told("exists", "device", "name:r0", "disk:UpToDate", "quorum:yes")
        events.kill()
    expect(primary_on() == ("Primary", "Secondary"), primary_on())
    node.run(SHIM, "secondary-secondary-force", "r0")


SCENARIOS = [the_init_scripts_codes_are_those_of_the_standard, the_secret_is_in_no_argument_and_no_error,
             stop_takes_all_down_whatever_the_file_says, the_units_verbs_do_what_they_say,
             stop_removes_other_mounts_and_a_forced_demotion_syncs_first,
             rgmanagers_agent_and_heartbeats_script_move_the_role,
             drbd_reactor_gets_what_its_promoter_asks_for]

if __name__ == "__main__":
    main(lambda: run_pair("starters", SCENARIOS))
