"""The installed playbook and its role, run by ansible-core on nodes that have only the package.

    ansible_scenarios.py STAGE     prints TAP
"""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

from harness.checks import SLOWNESS, expect, has, same
from harness.corosync import TOKEN
from harness.life_cycle import new_site
from harness.runner import main, run_scenarios
from harness.servers import SERVICE_ADDRESS

STATE = "cat /etc/lockstep.conf /etc/drbd.d/* /etc/corosync/corosync.conf; wipefs /dev/first; systemctl is-enabled records; true"
SETTINGS = "handlers { notify command true; }"
VARIABLES = {
    "ansible_become": False,
    "lockstep_setup": {"first": "alpha", "first-disk": "/dev/first", "second": "beta", "second-disk": "/dev/first",
                       "third": "gamma", "secure": True, "token": max(TOKEN, 2000)},
    "lockstep_services": {"r0": {"recipe": "records", "address": f"{SERVICE_ADDRESS}/24"}},
}


def play(site, *options, code=0, **variables):
    """The output, and the nodes with changes. A script takes the place of ssh."""
    home = Path(site.cluster.directory)
    ssh = home / "ssh"
    ssh.write_text("#!/bin/bash\ncase ${@: -2:1} in\n" + "".join(
        f'{node.name}) exec {shlex.join(node.command("sh", "-c"))} "${{@: -1}}";;\n' for node in site.nodes) + "esac\n")
    ssh.chmod(0o755)
    done = subprocess.run(
        ["ansible-playbook", "-i", "alpha,beta,gamma", "-e", json.dumps(VARIABLES | variables), *options,
         f"{sys.argv[1]}/usr/share/lockstep/ansible/cluster.yml"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300 * SLOWNESS,
        env={"PATH": os.environ["PATH"], "HOME": str(home), "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": str(home),
             "ANSIBLE_SSH_EXECUTABLE": str(ssh), "ANSIBLE_SSH_TRANSFER_METHOD": "piped", "ANSIBLE_PIPELINING": "1",
             "ANSIBLE_SSH_USETTY": "0", "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3"})
    expect(done.returncode == code, done.stdout)
    return done.stdout, re.findall(r"^(\w+) +: ok=\d+ +changed=[1-9]", done.stdout, re.M)


def check_mode(site, **variables):
    before = [node.shell(STATE) for node in site.nodes]
    changed = play(site, "--check", **variables)[1]
    same([node.shell(STATE) for node in site.nodes], before)
    return changed


def check_mode_finds_that_the_cluster_is_missing(site):
    site.start_server()
    same(check_mode(site), ["alpha"])


def one_run_makes_the_service_safe(site):
    same(play(site)[1], ["alpha", "beta", "gamma"])
    site.until_safe("r0")
    site.check_records()


def a_second_run_changes_nothing(site):
    same((check_mode(site), play(site)[1]), ([], []))


def settings_reach_all_nodes_and_wrong_ones_fail(site):
    same(check_mode(site, lockstep_settings=SETTINGS), ["alpha"])
    has(play(site, code=2, lockstep_settings="nonsense;")[0], "nonsense")
    same([play(site, lockstep_settings=SETTINGS)[1] for _ in range(2)], [["alpha"], []])
    has(site.gamma.run("cat", "/etc/lockstep.conf"), SETTINGS)
    site.check_records()


def run():
    with new_site("ansible", sys.argv[1]) as site:
        return run_scenarios([
            check_mode_finds_that_the_cluster_is_missing,
            one_run_makes_the_service_safe,
            a_second_run_changes_nothing,
            settings_reach_all_nodes_and_wrong_ones_fail,
        ], site, is_story=True)


if __name__ == "__main__":
    main(run)
