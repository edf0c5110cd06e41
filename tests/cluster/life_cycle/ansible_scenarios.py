"""The installed playbook and its role, run by ansible-core on nodes that have only the package.

    ansible_scenarios.py STAGE     prints TAP
"""

import json
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

from harness.checks import SLOWNESS, expect, has, same, until
from harness.corosync import FEWER_TOKENS, TOKEN
from harness.life_cycle import new_site, report_of
from harness.runner import main, run_scenarios
from harness.servers import SERVICE_ADDRESS

STATE = "cat /etc/lockstep.conf /etc/drbd.d/* /etc/corosync/corosync.conf; wipefs /dev/first; systemctl is-enabled records; true"
SECRET = "hunter2"
SETTINGS = "resource r0 { prefer alpha; rehearse never; }\n" f'handlers {{ notify command "true password={SECRET}"; }}'
SETUP = {"first": "alpha", "first-disk": "/dev/first", "second": "beta", "second-disk": "/dev/first", "third": "gamma",
         "secure": True, "token": max(TOKEN, 2000)}
SERVICES = {"r0": {"recipe": "records", "address": f"{SERVICE_ADDRESS}/24"}}
# With a resource that the role has to create before its settings can be applied.
TWO_SERVICES = {
    "lockstep_services": SERVICES | {"db": {"recipe": "plain", "disk": "/dev/data", "set": {"one": 1, "two": "b"}}},
    "lockstep_settings": SETTINGS + "\nresource db { with r0; }"}
PLAIN_RECIPE = """variable one false; variable two false;
file /etc/plain.conf "@one@ @two@";
services { mount @device@ @directory@ ext4; }
"""


def start_play(site, *options, domain="", **variables):
    """A script takes the place of ssh."""
    home = Path(site.cluster.directory)
    ssh = home / "ssh"
    ssh.write_text("#!/bin/bash\ncase ${@: -2:1} in\n" + "".join(
        f'{node.name}{domain}) exec {shlex.join(node.command("sh", "-c"))} "${{@: -1}}";;\n' for node in site.nodes) + "esac\n")
    ssh.chmod(0o755)
    shipped = Path(sys.argv[1], "usr/share/lockstep/ansible").absolute()
    hosts = ",".join(node.name + domain for node in site.nodes)
    (home / "cluster.yml").write_text((shipped / "cluster.yml").read_text().replace("hosts: alpha,beta,gamma", f"hosts: {hosts}"))
    (home / "variables.json").write_text(json.dumps(
        {"ansible_become": False, "lockstep_setup": SETUP, "lockstep_services": SERVICES, "lockstep_settings": SETTINGS} | variables))
    return subprocess.Popen(
        ["ansible-playbook", "-vvv", "-i", hosts, "-e", f"@{home}/variables.json", *options, home / "cluster.yml"],
        stdin=subprocess.DEVNULL, stdout=(home / "play.log").open("w"), stderr=subprocess.STDOUT, start_new_session=True,
        env={"PATH": os.environ["PATH"], "HOME": str(home), "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": str(home),
             "ANSIBLE_ROLES_PATH": str(shipped / "roles"),
             "ANSIBLE_SSH_EXECUTABLE": str(ssh), "ANSIBLE_SSH_TRANSFER_METHOD": "piped", "ANSIBLE_PIPELINING": "1",
             "ANSIBLE_SSH_USETTY": "0", "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3"})


def play(site, *options, code=0, **variables):
    """The output, and the nodes with changes."""
    running = start_play(site, *options, **variables)
    try:
        running.wait(300 * SLOWNESS)
    except subprocess.TimeoutExpired:
        os.killpg(running.pid, signal.SIGKILL)
    said = Path(site.cluster.directory, "play.log").read_text()
    expect(running.wait() == code, said[-8000:])
    expect(SECRET not in said, "Ansible shows the password")
    return said, re.findall(r"^(\w+)\S* +: ok=\d+ +changed=[1-9]", said, re.M)


def changes_nothing(site, *options, **variables):
    before = [node.shell(STATE) for node in site.nodes]
    done = play(site, *options, **variables)
    same([node.shell(STATE) for node in site.nodes], before)
    return done


def check_mode_finds_that_the_cluster_is_missing(site):
    site.start_server()
    site.alpha.write("/etc/lockstep/recipes/plain.conf", PLAIN_RECIPE)
    same(changes_nothing(site, "--check")[1], ["alpha"])


def wrong_names_and_devices_are_reported(site):
    has(play(site, code=2, lockstep_setup=SETUP | {"first": "alpha.example.org"}, domain=".example.org")[0],
        "alpha.example.org is no node that this play reaches. Those are: alpha, beta, gamma")
    devices = {f"{each}-fencing": f"fence_missing password={SECRET}" for each in ("first", "second")}
    has(play(site, code=2, lockstep_setup=SETUP | {"third": "none"} | devices)[0], "fence_missing for beta")


def a_failed_join_ends_the_play_and_its_commands(site):
    site.beta.run("mv", "/dev/first", "/dev/away")
    has(play(site, code=2)[0], "/dev/first")
    site.beta.run("mv", "/dev/away", "/dev/first")
    same([node.try_run("pgrep", "-f", "lockstep-setup (setup|join)").stdout for node in site.nodes], [""] * 3)


def one_run_after_an_interrupted_one_makes_the_service_safe(site):
    running = start_play(site)
    until(lambda: site.alpha.try_run("test", "-e", "/run/lockstep-invitations/beta").returncode == 0, "setup waits", 120)
    os.killpg(running.pid, signal.SIGKILL)
    running.wait()
    same(play(site, domain=".example.org")[1], ["alpha", "beta", "gamma"])
    site.on(site.nodes, lambda node: node.shell(FEWER_TOKENS))
    site.until_safe("r0")
    site.check_records()
    has(site.gamma.run("cat", "/etc/lockstep.conf"), "prefer alpha;", SECRET)


def a_second_run_changes_nothing(site):
    same([changes_nothing(site, *options)[1] for options in (["--check"], [])], [[], []])
    site.check_records()


def refused_settings_leave_the_files_as_they_were(site):
    has(changes_nothing(site, code=2, lockstep_settings=SETTINGS + " resource r0 { nonsense; }")[0], "'nonsense' means nothing")


def a_new_resource_gets_its_variables_and_its_settings(site):
    same(changes_nothing(site, "--check", **TWO_SERVICES)[1], ["alpha"])
    same(play(site, **TWO_SERVICES)[1], ["alpha"])
    same(site.beta.run("cat", "/etc/plain.conf"), "1 b\n")
    has(site.gamma.run("cat", "/etc/lockstep.conf"), "with r0;")
    site.until_safe("db")


def a_newly_installed_first_node_is_invited(site):
    site.alpha.run("lockstep", "evict", "r0", seconds=120)
    key = site.beta.run("cksum", "/etc/corosync/authkey")
    site.alpha.shell("systemctl stop lockstepd; drbdadm down all; wipefs --all /dev/first /dev/data")
    site.alpha.power_off()
    site.install(site.alpha)
    site.boot(site.alpha)
    site.alpha.write("/etc/lockstep/recipes/plain.conf", PLAIN_RECIPE)
    site.alpha.write("/etc/lockstep/recipes/records.conf", site.beta.run("cat", "/etc/lockstep/recipes/records.conf"))
    play(site, **TWO_SERVICES)
    same([node.run("cksum", "/etc/corosync/authkey") for node in site.nodes], [key] * 3)
    site.until_safe("r0")
    site.check_records()
    as_list = {"lockstep_services": SERVICES | {"db": {"recipe": "plain", "disk": "/dev/data", "set": ["one=1", "two=b"]}}}
    same(changes_nothing(site, **TWO_SERVICES | as_list)[1], [])


def no_journal_has_the_password(site):
    for node in site.nodes:
        journal = node.run("journalctl")
        expect("Invoked with" in journal and SECRET not in journal, f"the journal of {node.name} has the password, or no task")


def a_daemon_with_an_invalid_file_starts_with_the_applied_version(site):
    site.alpha.shell("echo 'resource r0 { prefer beta; }' >>/etc/lockstep.conf; systemctl restart lockstepd")
    warned = r"lockstep.conf has an error at /etc/lockstep.conf:\d+, so lockstepd has started with version (\d+)"
    version = until(lambda: re.search(warned, site.gamma.run("lockstep", "status")), "the warning")[1]
    site.until_safe("r0")
    site.beta.run("lockstep", "evict", "r0", "--to", "alpha", seconds=120)
    site.check_records()
    site.alpha.run("lockstep", "apply", version, "--yes", seconds=120)
    until(lambda: not re.search(warned, site.gamma.run("lockstep", "status")), "the end of the warning")


def a_service_whose_steps_are_gone_is_not_safe(site):
    version = report_of(site.alpha, "lockstep", "versions")[-1]["version"]
    site.alpha.write("/etc/lockstep.conf", "common { promotion self; }\n")
    site.alpha.run("lockstep", "apply", "--yes", seconds=120)
    site.until_verdict("r0", "Not safe: .* has lost the steps that lockstep add wrote")
    site.alpha.run("lockstep", "apply", version, "--yes", seconds=120)
    site.until_safe("r0")
    site.check_records()


def run():
    with new_site("ansible", sys.argv[1]) as site:
        failed = run_scenarios([
            check_mode_finds_that_the_cluster_is_missing,
            wrong_names_and_devices_are_reported,
            a_failed_join_ends_the_play_and_its_commands,
            one_run_after_an_interrupted_one_makes_the_service_safe,
            a_second_run_changes_nothing,
            refused_settings_leave_the_files_as_they_were,
            a_new_resource_gets_its_variables_and_its_settings,
            a_newly_installed_first_node_is_invited,
            no_journal_has_the_password,
            a_daemon_with_an_invalid_file_starts_with_the_applied_version,
            a_service_whose_steps_are_gone_is_not_safe,
        ], site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
