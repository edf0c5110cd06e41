"""Hosts come and go under lockstepd and a writing file system. Each of the two parts is one story.

    growth_scenarios.py STAGE hosts|pair     prints TAP; $LOCKSTEP_SEED chooses the order of the hosts
"""

import contextlib
import os
import random
import subprocess
import sys

from harness.checks import SLOWNESS, ended, expect, same, until
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import LOG
from harness.disks import set_disks
from harness.inline_programs import WRITER
from harness.resources import DISK, NAMES, Resource, peer_devices
from harness.runner import main, run_scenarios
from harness.screen import status_says

from placed import POLICY, Placed

DICE = random.Random(int(os.environ.get("LOCKSTEP_SEED", 1)))


@contextlib.contextmanager
def undisturbed(it, node):
    """No write fails, and the service is not restarted."""
    before = it.runs_on(node)
    writer = subprocess.Popen(node.command("python3", "-c", WRITER), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
    same(writer.stdout.readline(), "started\n")
    yield
    said = writer.communicate(timeout=30 * SLOWNESS)[0]
    expect(writer.returncode == 0, said)
    print(f"# the slowest write took {said.strip()} s", flush=True)
    same(it.runs_on(node), before)


def start_service(it):
    it.alpha.shell("drbdadm primary --force r0 && mkfs.ext4 -q /dev/drbd0")
    it.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
    it.runs_on(it.alpha)


def start_daemons(it):
    for node in it.cluster.nodes:
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    it.alpha.shell("lockstep init" + "".join(f" && lockstep add-node {each.name}" for each in it.cluster.nodes[1:]))


def install_file(mesh):
    for node in mesh.nodes:
        node.write("/etc/drbd.conf", mesh.text(more='handlers { disconnected "echo $DRBD_PEER >>/run/lost"; }'))


def full_syncs(nodes):
    return [each.run("cat", LOG).count("full sync required") for each in nodes]


def change_to(it, mesh, hosts, clients=()):
    old_hosts, old_disks = mesh.hosts, mesh.disks()
    before = full_syncs(old_disks)
    mesh.hosts, mesh.clients = mesh.nodes[:hosts], list(clients)
    with undisturbed(it, it.alpha):
        install_file(mesh)
        for node in DICE.sample(mesh.nodes, len(mesh.nodes)):
            if node in mesh.disks() and node not in old_disks:
                node.run("drbdadm", "--force", "create-md", "r0")
            if node in mesh.hosts or node in old_hosts:
                node.run("drbdadm", "adjust" if node in mesh.hosts else "down", "r0")
            node.run("lockstep", "reload")
        mesh.in_sync()
    same(full_syncs(old_disks), before)
    for node in mesh.hosts:
        same(node.run("drbdadm", "-d", "adjust", "r0"), "")
    if hosts > 2:
        fail_over(it, mesh, it.alpha)
    else:
        status_says(it.alpha, "Not safe")


def fail_over(it, mesh, primary):
    status_says(primary, "Safe: if this node died now")
    before = it.starts(primary)
    it.power_off(primary)
    heir = until(lambda: next((each for each in mesh.running() if it.explained(each) == "primary"), None), "a takeover", 60)
    it.runs_on(heir)
    same(it.starts(heir), [*before, heir.name])
    it.start(primary)
    mesh.in_sync()
    it.until_record(heir, in_sync=[mesh.nodes.index(each) + 1 for each in mesh.disks()])
    heir.run("lockstep", "evict", "r0", "--to", primary.name)
    it.runs_on(primary)


def the_setting_selects_drbd_9(it, mesh):
    alpha = it.alpha
    ended(alpha.try_run("drbdadm", "--version"), 0, "DRBD_KERNEL_VERSION=8.4.")
    alpha.write("/etc/drbd.d/mode", "nine\n")
    ended(alpha.try_run("drbdadm", "--version"), 1, "/etc/drbd.d/mode", "8 or 9")
    for node in mesh.nodes:
        node.write("/etc/drbd.d/mode", "9\n")
    ended(alpha.try_run("drbdadm", "--version"), 0, "DRBD_KERNEL_VERSION=9.1.")
    ended(alpha.try_run("env", "LOCKSTEP_DRBD_MODE=8", "drbdadm", "--version"), 0, "DRBD_KERNEL_VERSION=8.4.")
    ended(alpha.try_run("drbdsetup", "xml-help", "resource-options"), 0, '"quorum"')


def an_option_of_a_pair_works_on_two_hosts_and_is_refused_on_three(it, mesh):
    mesh.fresh(hosts=2, options="", net="allow-two-primaries yes; rr-conflict violently;")
    it.beta.run("drbdadm", "primary", "r0")
    mesh.take_down(net="rr-conflict violently;")
    ended(it.alpha.try_run("drbdadm", "up", "r0"), 10, "drbd.conf:3", "rr-conflict")
    same(it.alpha.run("drbdsetup", "show"), "")


def one_host_serves(it, mesh):
    mesh.hosts = [it.alpha]
    install_file(mesh)
    it.alpha.shell("drbdadm --force create-md r0 && drbdadm up r0 && drbdadm new-current-uuid --force-resync r0/0")
    events = Lines(it.alpha.command("drbdsetup", "events2", "r0"))
    events.wait(lambda line: "disk:UpToDate" in line)
    it.alpha.shell("drbdadm detach r0 && drbdadm attach r0")
    events.wait(lambda line: "disk:Detaching" in line)
    start_daemons(it)
    start_service(it)


def a_second_disk_joins(it, mesh):
    change_to(it, mesh, 2)


def a_tiebreaker_joins(it, mesh):
    change_to(it, mesh, 3, [mesh.gamma])


def the_tiebreaker_gets_a_disk(it, mesh):
    change_to(it, mesh, 3)


def the_service_outlives_its_engine(it, mesh):
    with undisturbed(it, it.alpha):
        it.alpha.run("drbdsetup", "restart-engine", "r0")
        mesh.in_sync()


def a_fourth_host_joins(it, mesh):
    change_to(it, mesh, 4)


def the_fourth_host_leaves(it, mesh):
    change_to(it, mesh, 3)


def the_third_host_loses_its_disk(it, mesh):
    change_to(it, mesh, 3, [mesh.gamma])


def two_hosts_remain_and_then_one(it, mesh):
    change_to(it, mesh, 2)
    change_to(it, mesh, 1)


def a_pair_on_v08_serves(it, mesh):
    it.configure(disk_options="c-min-rate 0;")
    for node in (it.alpha, it.beta):
        node.shell("drbdadm --force create-md r0 && drbdadm up r0")
    it.alpha.wait_for("Connected")
    start_daemons(it)
    start_service(it)
    it.until_record(it.alpha, in_sync=[1, 2])


def a_check_names_the_room_and_an_early_adjust_changes_nothing(it, mesh):
    ended(it.alpha.try_run("drbdadm", "check-max-peers", "r0"), 20, "Enlarge it by 2 MiB")
    set_disks(mesh.nodes, DISK + (2 << 20))
    ended(it.alpha.try_run("drbdadm", "check-max-peers", "r0"), 0, "has room for the bitmaps of 3 peers")
    it.alpha.write("/tmp/three.conf", mesh.text())
    ended(it.alpha.try_run("drbdadm", "-c", "/tmp/three.conf", "adjust", "r0"), 10, "From a pair to a mesh")
    same(it.alpha.run("drbdadm", "cstate", "r0"), "Connected\n")


def convert_metadata(it, node):
    node.shell("drbdadm down r0 && drbdadm set-max-peers r0 && drbdadm up r0")
    node.wait_for("Connected", "UpToDate/UpToDate")
    it.until_record(node, in_sync=[1, 2])


def it_becomes_a_mesh_with_one_switchover(it, mesh):
    with undisturbed(it, it.alpha):
        convert_metadata(it, it.beta)
    it.alpha.run("lockstep", "evict", "r0", "--to", "beta")
    with undisturbed(it, it.beta):
        convert_metadata(it, it.alpha)
        install_file(mesh)
        it.gamma.run("drbdadm", "--force", "create-md", "r0")
        for node in DICE.sample(mesh.nodes, 3):
            node.shell("drbdadm adjust r0 && lockstep reload")
        mesh.in_sync()
    received = sum(each["received"] for each in peer_devices(it.alpha).values())
    expect(received < DISK // 2048, f"alpha has received {received} KiB")
    fail_over(it, mesh, it.beta)


def each_lost_peer_is_named_to_the_handler(it, mesh):
    for node in (it.alpha, it.gamma):
        node.run("drbdadm", "down", "r0")
        until(lambda name=node.name: name in it.beta.try_run("cat", "/run/lost").stdout, f"the handler names {node.name}")


STORIES = {
    "hosts": [the_setting_selects_drbd_9, an_option_of_a_pair_works_on_two_hosts_and_is_refused_on_three,
              one_host_serves, a_second_disk_joins, a_tiebreaker_joins, the_tiebreaker_gets_a_disk,
              the_service_outlives_its_engine, a_fourth_host_joins, the_fourth_host_leaves,
              the_third_host_loses_its_disk, two_hosts_remain_and_then_one],
    "pair": [a_pair_on_v08_serves, a_check_names_the_room_and_an_early_adjust_changes_nothing,
             it_becomes_a_mesh_with_one_switchover, each_lost_peer_is_named_to_the_handler]}


def program():
    part = sys.argv[2]
    with CorosyncCluster(f"growth-{part}", sys.argv[1], NAMES if part == "pair" else (*NAMES, "delta"), networks=2,
                         environment=[f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]) as cluster:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
        cluster.start()
        it = Placed(cluster)
        failed = run_scenarios(STORIES[part], it, Resource(cluster), is_story=True)
        if failed:
            it.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(program)
