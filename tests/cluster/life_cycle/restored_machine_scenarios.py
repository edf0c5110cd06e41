"""A machine returns with an old state directory and old disks, under a client that writes.

    restored_machine_scenarios.py STAGE voter|device     prints TAP

With `voter`, beta is reinstalled and replaced, and the old machine is switched on later. With `device`, gamma runs only
corosync-qnetd, and beta is restored from an image that was taken while it served alone.
"""

import os
import sys
import time

from harness.checks import expect, has, refused, same, until
from harness.commands import run
from harness.corosync import FEWER_TOKENS, TOKEN, Lines
from harness.life_cycle import ADD, SETUP, ends_well, invitation_for, new_site
from harness.runner import main, run_scenarios

KEYS = "cksum /etc/corosync/authkey /etc/lockstep-ca/*"


def take_image(node, name):
    """Of a node that is off."""
    image = f"{node.directory}/{name}"
    os.mkdir(image)
    run("cp", "-a", f"{node.directory}/up", image)
    for disk, (_, loop) in node.disks.items():
        run("dd", f"if={loop}", f"of={image}/{disk}", "bs=1M", "iflag=direct")


def restore_image(node, name):
    image = f"{node.directory}/{name}"
    run("rm", "-rf", f"{node.directory}/up", f"{node.directory}/work")
    os.mkdir(f"{node.directory}/work")
    run("cp", "-a", f"{image}/up", node.directory)
    for disk, (_, loop) in node.disks.items():
        run("dd", f"if={image}/{disk}", f"of={loop}", "bs=1M", "oflag=direct", "conv=fsync")


def until_status_says(node, *parts):
    def said():
        return " ".join(node.on_terminal("lockstep", "status").split())
    until(lambda: all(each in said() for each in parts), lambda: f"{parts} in: {said()}", 60)


def is_never_promoted(nodes, seconds):
    for _ in range(seconds):
        for node in nodes:
            expect("Primary/" not in node.try_run("drbdadm", "role", "db").stdout, f"{node.name} serves old data")
        time.sleep(1)


def repair_split_brains(stale, current):
    """The engines may not know which of the two disks is the older one."""
    for resource in "r0", "db":
        if until(lambda its=resource: {stale.run("drbdadm", "cstate", its).strip()} & {"StandAlone", "Connected"},
                 "the engines meet", 60) == {"StandAlone"}:
            print(f"# {resource} has a split brain")
            stale.run("drbdadm", "connect", "--discard-my-data", resource)
            current.run("drbdadm", "adjust", resource)


def add_service(site):
    site.start_server()
    site.alpha.run(*ADD, seconds=240)
    site.until_safe("db", site.alpha)


# --- beside a voter ---

def setup_reports_no_stranger(site):
    setup = Lines(site.alpha.command(*SETUP))
    lines = {node: invitation_for(node, setup) for node in (site.beta, site.gamma)}
    address, port, _ = lines[site.beta][-1].split("/")
    site.gamma.shell(f": </dev/tcp/{address}/{port}")  # as a daemon's probe does; whether one comes depends on timing
    site.on(list(lines), lambda node: node.run(*lines[node], seconds=180))
    said = ends_well(setup)
    site.on(site.nodes, lambda node: node.shell(FEWER_TOKENS))
    expect("without a valid invitation" not in said, said)


def a_member_refuses_the_invitation_of_a_reinstalled_node(site):
    add_service(site)
    site.beta.power_off()
    take_image(site.beta, "old")
    site.install(site.beta)
    site.boot(site.beta)
    site.beta.shell("blkdiscard -fz /dev/first")
    keys = site.gamma.shell(KEYS)
    setup = Lines(site.beta.command(*({"alpha": "beta", "beta": "alpha"}.get(each, each) for each in SETUP)))
    refused(site.gamma, *invitation_for(site.gamma, setup), saying="run lockstep invite beta here")
    same(site.gamma.shell(KEYS), keys)
    site.beta.power_off()


def invite_replaces_the_node_and_names_each_mistake(site):
    site.install(site.beta)
    site.boot(site.beta)
    site.beta.write("/etc/lockstep/recipes/records.conf", site.alpha.run("cat", "/etc/lockstep/recipes/records.conf"))
    refused(site.alpha, "lockstep", "invite", "Beta", "--dry-run", saying="run lockstep invite beta")
    invite = Lines(site.alpha.command("lockstep", "invite", "beta"))
    refused(site.beta, *invitation_for(site.beta, invite), saying="Ctrl-C, and run lockstep invite beta --overwrite there")
    refused(site.alpha, "lockstep", "invite", "beta", "--overwrite", saying="another lockstep invite still waits")
    site.alpha.run("pkill", "-f", "lockstep-setup invite")
    invite.process.wait(60)
    site.invite(site.beta, site.alpha, "--overwrite")
    site.until_safe("db")


def the_old_machine_is_not_taken_for_its_successor(site):
    site.alpha.run("lockstep", "evict", "db", "--to", "beta", seconds=120)
    site.until_safe("db")
    site.alpha.power_off()
    site.check_records()
    site.beta.power_off()
    take_image(site.beta, "current")
    restore_image(site.beta, "old")
    site.boot(site.beta)
    until_status_says(site.gamma, "restored from an image or is a replaced machine", "Start the current machine")
    site.boot(site.alpha)
    until(lambda: site.alpha.try_run("drbdadm", "dstate", "db").stdout == "UpToDate/UpToDate\n", "the stale disks agree", 60)
    is_never_promoted([site.alpha, site.beta], 10)
    until_status_says(site.gamma, "the only current copy", "lockstep create db --in-sync NODE")
    has(site.alpha.try_run("lockstep", "explain", "db").stdout, "the only current copy")


def the_current_machine_brings_all_records_back(site):
    site.beta.power_off()
    restore_image(site.beta, "current")
    site.boot(site.beta)
    until(lambda: len(site.status(site.gamma)["members"]) == 3, "beta is online", 60)
    site.gamma.run("lockstep", "create", "db", "--in-sync", "beta")
    site.check_records()
    repair_split_brains(site.alpha, site.beta)
    site.until_safe("db")


# --- beside a quorum device ---

def a_survivor_serves_again_after_a_power_loss(site):
    site.gamma.run("systemctl", "enable", "--now", "ssh")
    site.alpha.shell("mkdir -p /root/.ssh && ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && "
                     "ssh-keyscan gamma >/root/.ssh/known_hosts")
    site.gamma.write("/root/.ssh/authorized_keys", site.alpha.run("cat", "/root/.ssh/id_ed25519.pub"))
    setup = Lines(site.alpha.command(*"lockstep setup --first alpha --first-disk /dev/first --second beta --second-disk "
                                     f"/dev/first --third none --quorum-device gamma --token {max(TOKEN, 2000)} --yes".split()))
    site.beta.run(*invitation_for(site.beta, setup), seconds=240)
    ends_well(setup)
    site.on([site.alpha, site.beta], lambda node: node.shell(FEWER_TOKENS))
    add_service(site)
    site.alpha.power_off()
    site.check_records()
    site.beta.power_off()
    take_image(site.beta, "alone")
    site.boot(site.beta)
    site.check_records()


def its_image_waits_without_a_cable_and_then_rejoins(site):
    site.boot(site.alpha)
    site.until_safe("db", site.alpha)
    site.beta.power_off()
    site.check_records()
    restore_image(site.beta, "alone")
    site.beta.start()
    site.beta.link(False)
    until(lambda: '"resources"' in site.beta.try_run("lockstep", "status", "--json").stdout, "lockstepd answers", 120)
    is_never_promoted([site.beta], 12)
    until_status_says(site.beta, "may be a restored image: its network has no link", "Connect the node")
    site.beta.link(True)
    repair_split_brains(site.beta, site.alpha)
    site.until_safe("db", site.alpha)
    has(site.alpha.run("lockstep", "log"), "beta has an older state than it had before")
    site.alpha.power_off()
    site.check_records()


STORIES = {
    "voter": [setup_reports_no_stranger,
              a_member_refuses_the_invitation_of_a_reinstalled_node,
              invite_replaces_the_node_and_names_each_mistake,
              the_old_machine_is_not_taken_for_its_successor,
              the_current_machine_brings_all_records_back],
    "device": [a_survivor_serves_again_after_a_power_loss,
               its_image_waits_without_a_cable_and_then_rejoins],
}


def run_all():
    with new_site(f"restored-{sys.argv[2]}", sys.argv[1]) as site:
        failed = run_scenarios(STORIES[sys.argv[2]], site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
