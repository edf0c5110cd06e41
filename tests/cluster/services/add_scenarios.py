"""lockstep add with a recipe of the user's own, and what it refuses. tests/machine has the shipped recipes.

    add_scenarios.py STAGE [pacemaker]    prints TAP
"""

import json
import re
import sys

from harness.checks import expect, has, refused, same, until
from harness.corosync import Lines
from harness.pacemaker import PacemakerCluster
from harness.resources import NAMES
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

RECIPE = """variable kind "echo notes";
link /var/lib/@kind@;
file /etc/notes.conf "listen @address@";
initialize "touch /var/lib/notes/initialized";
services {
    mount @device@ @directory@ ext4;
    links @links@;
    command notes { start "touch /run/@resource@"; stop "rm -f /run/@resource@"; monitor "test -e /run/@resource@"; }
    address @address@/@length@ @interface@;
    ocf lockstep:tickle { address @address@; file @directory@/connections; monitor-interval 1; }
}
"""
ADD = "lockstep add notes --recipe notes --disk /dev/new --address 10.78.0.100/24".split()
STATE = "cksum /dev/new /etc/drbd.d/* /etc/lockstep.conf; ls /etc /var/lib/notes"
SERVER = """import socket
held = socket.create_server(("", 7000))
print("listens", flush=True)
connection = held.accept()
input()
"""
CLIENT = """import socket
try:
    socket.create_connection(("10.78.0.100", 7000)).recv(1)
except ConnectionResetError:
    print("reset")
"""


def a_dry_run_shows_the_plan_and_changes_nothing(it):
    it.create()
    it.apply(it.alpha, "common { promotion self; }\n")
    for node in it.alpha, it.beta:
        node.shell(f"useradd -u 900 notes; install -d -o notes /var/lib/notes; echo {node.name} >/var/lib/notes/old")
    it.beta.write("/etc/lockstep/recipes/notes.conf", RECIPE)
    before = it.beta.shell(STATE)
    has(it.beta.run(*ADD, "--dry-run"), "On beta, alpha:", "listen 10.78.0.100", "Copy /var/lib/notes",
        "address 10.78.0.100/24 eth0;")
    planned = json.loads(it.beta.run(*ADD, "--dry-run", "--json"))
    same((planned["nodes"], planned["links"], planned["apply"]["refused"]), (["beta", "alpha"], ["/var/lib/notes"], False))
    refused(it.beta, *ADD, saying="add --yes")
    same(it.beta.shell(STATE), before)


def what_is_in_the_way_is_named_and_nothing_is_changed(it):
    before = it.beta.shell(STATE)
    for old, new, saying in (("--recipe", "none", "iscsi, libvirt, mariadb, nfs, notes"), ("--disk", "/dev/none", "one or two others"),
                             ("--address", "10.9.0.1/24", "give --interface"), ("--address", "10.78.0.100", "192.0.2.10/24"),
                             ("--address", it.beta.address + "/24", "an address of its own"), ("add", "a;b", "letters and digits"),
                             ("--address", it.gamma.address + "/24", "the address of node gamma"),
                             ("--address", "10.78.0.1/24", "another host answers"), ("--address", "10.78.0.255/24", "broadcast"),
                             ("--recipe", "iscsi", "apt-get install tgt")):
        words = list(ADD)
        words[words.index(old) + 1] = new
        refused(it.beta, *words, "--yes", saying=saying)
    refused(it.beta, *ADD, "--yes", "--directory", "/etc", saying="would hide the files")
    it.beta.shell("sed -i.good 's/[*].res/r0.res/' /etc/drbd.conf")
    refused(it.beta, *ADD, "--yes", saying="would not read the file")
    it.beta.run("mv", "/etc/drbd.conf.good", "/etc/drbd.conf")
    for cause, remedy, saying in (("mkfs.ext4 -q /dev/new", "blkdiscard -fz /dev/new", "on alpha: /dev/new: it holds ext4"),
                                  ("touch /etc/notes.conf", "rm /etc/notes.conf", "exists with different content"),
                                  (renumbered(901), renumbered(900), "user notes has the id 901 on alpha, and 900 on beta")):
        it.alpha.shell(cause)
        refused(it.beta, *ADD, "--yes", saying=saying)
        it.alpha.shell(remedy)
    same(it.beta.shell(STATE), before)


def renumbered(number):
    return f"usermod -u {number} notes; chown notes /var/lib/notes"


def it_can_be_killed_at_each_step_and_repeated(it):
    seen = set()

    def is_new_step(line):
        """a step that no earlier run has reached"""
        return line.startswith(("+ ", "Version", "[", "lockstep:", "notes runs")) and line.split("] ")[-1] not in seen
    while True:
        command = Lines(it.beta.command(*ADD, "--yes"))
        line = command.wait(is_new_step, 120)[-1]
        expect(not line.startswith("lockstep:"), f"after {sorted(seen)}: {command.all[-20:]}")
        if line.startswith("notes runs"):
            break
        seen.add(line.split("] ")[-1])
        it.beta.shell("pkill -KILL -f '^[^ ]*lockstep[^ ]* add notes|^mkfs' || true")
        until(lambda: it.beta.try_run("pgrep", "-x", "mkfs.*|drbdlinks|u?mount").returncode, "its programs end")
    same(command.process.wait(), 0)
    expect(len(seen) >= 10, f"only these steps: {seen}")
    same(it.beta.shell("cat /var/lib/notes/old /etc/notes.conf; ls /srv/notes/var/lib/notes"),
         "beta\nlisten 10.78.0.100\ninitialized\nold\n")


def a_repetition_leaves_the_service_alone(it):
    before = it.beta.run("stat", "-c", "%y", "/run/notes")
    has(it.beta.run(*ADD, "--yes"), "has its service already", "notes runs on beta")
    same(it.beta.run("stat", "-c", "%y", "/run/notes"), before)


def doctor_compares_the_ids_of_the_owners(it):
    expect("has the id" not in it.gamma.try_run("lockstep", "doctor").stdout, "equal ids are reported")
    it.alpha.shell(renumbered(901))
    refused(it.gamma, "lockstep", "doctor", saying="user notes has the id 901 on alpha, and 900 on beta")
    it.alpha.shell(renumbered(900))


def an_existing_resource_gets_a_service_unless_it_holds_unknown_data(it):
    it.alpha.write("/tmp/recipe", "services {\n    mount @device@ @directory@ ext4;\n}\n")
    if not it.alpha.run("drbdadm", "role", "r0").startswith("Primary"):  # another node has loaded the files first
        it.alpha.run("lockstep", "evict", "r0", "--to", "alpha")
    it.alpha.shell("echo precious >/dev/drbd0")
    words = "lockstep add r0 --recipe /tmp/recipe --address 10.78.0.101/24 --yes".split()
    refused(it.alpha, *words, saying="it holds unknown data")
    it.alpha.run("mkfs.ext4", "-qF", "-L", "mine", "/dev/drbd0")
    has(it.alpha.run(*words), "r0 runs on alpha")
    same(it.alpha.run("e2label", "/dev/drbd0"), "mine\n")


def a_waiting_client_is_reset_after_a_power_loss_and_the_data_move(it):
    until(lambda: it.beta.run("drbdadm", "dstate", "notes") == "UpToDate/UpToDate\n", "the first sync", 120)
    Lines(it.beta.command("python3", "-c", SERVER)).wait("listens")
    client = Lines(it.gamma.command("python3", "-c", CLIENT))
    until(lambda: ":7000" in it.beta.try_run("cat", "/srv/notes/connections").stdout, "the connection is noted")
    it.beta.run("sync", "/srv/notes/connections")
    it.power_off(it.beta)
    client.wait("reset", 60)
    same(it.alpha.run("cat", "/var/lib/notes/old"), "beta\n")


def pacemaker_gets_the_same_recipe():
    step = 'ocf heartbeat:Dummy { state /run/notes; fake "a \\"b\\" \'c\' $d \\\\e"; }'
    with PacemakerCluster("add", sys.argv[1], NAMES, encrypted=True) as cluster:
        alpha, beta, gamma = cluster.nodes
        for node in alpha, beta:
            node.add_disk("new", 16 << 20)
        cluster.start()
        for node in cluster.nodes:
            node.shell("mkdir /var/lib/notes; hostname >/var/lib/notes/old; setsid lockstepd >/dev/null 2>&1 </dev/null &")
        alpha.write("/etc/lockstep/recipes/notes.conf", RECIPE)
        until(lambda: alpha.try_run("lockstep", "init").returncode == 0, "lockstepd answers")
        alpha.shell("lockstep add-node beta && lockstep add-node gamma")
        refused(alpha, *ADD, "--yes", saying="Pacemaker cannot run a step 'command'")
        alpha.write("/etc/lockstep/recipes/notes.conf", re.sub(r"command notes .*", lambda _: step, RECIPE))
        alpha.write("/tmp/failing", re.sub(r"command notes .*", "ocf heartbeat:Dummy { state /none/notes; }", RECIPE))
        refused(alpha, *ADD[:4], "/tmp/failing", *ADD[5:], "--yes", saying="The change was put back", seconds=180)
        same((gamma.run("crm", "configure", "show").count("notes"), beta.run("wipefs", "/dev/new")), (0, ""))
        has(alpha.run(*ADD, "--yes", seconds=180), "colocation notes-service-with-disk", "notes runs on alpha")
        same(gamma.run("crm_resource", "--resource", "notes-3-Dummy", "--get-parameter", "fake"), "a \"b\" 'c' $d \\e\n")
        has(alpha.run(*ADD, "--yes"), "has its service already")
        alpha.run("lockstep", "doctor")
        alpha.wait_for(disks="UpToDate/UpToDate", resource="notes", seconds=120)
        cluster.settle()
        for words, saying in (("replicas notes alpha gamma --yes", "its clone ms_notes"), ("invite delta", "crm cluster join"),
                              ("retire notes --yes", "crm configure delete"), ("shutdown --yes", "crm cluster stop")):
            refused(gamma, "lockstep", *words.split(), saying=saying)
        has(gamma.run("lockstep", "report", "/tmp/report.tar.gz", seconds=120), "The report is in")
        with cluster.slow_to_boot(alpha):
            cluster.switch.pull_plug(alpha)
            cluster.until_runs("notes-5-tickle", beta, 90)
            same(beta.run("cat", "/var/lib/notes/old"), "alpha\n")


def run():
    if sys.argv[2:] == ["pacemaker"]:
        return run_scenarios([pacemaker_gets_the_same_recipe])
    with service_cluster("add", sys.argv[1], ["r0"], 16 << 20) as it:
        for node in it.alpha, it.beta:
            node.add_disk("new", 16 << 20)
        failed = run_scenarios([
            a_dry_run_shows_the_plan_and_changes_nothing,
            what_is_in_the_way_is_named_and_nothing_is_changed,
            it_can_be_killed_at_each_step_and_repeated,
            a_repetition_leaves_the_service_alone,
            doctor_compares_the_ids_of_the_owners,
            an_existing_resource_gets_a_service_unless_it_holds_unknown_data,
            a_waiting_client_is_reset_after_a_power_loss_and_the_data_move,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
