"""Three replicas whose services lockstepd places. One story.

    mesh_daemon_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, same, until
from harness.corosync import CorosyncCluster
from harness.daemons import ENVIRONMENT
from harness.resources import DISK, NAMES, Resource
from harness.runner import main, run_scenarios
from harness.screen import status_says

from placed import POLICY, Placed


def is_whole(it, mesh, primary):
    it.runs_on(primary)
    mesh.in_sync()
    it.until_record(primary, primary=mesh.nodes.index(primary) + 1, in_sync=[1, 2, 3], held=False)


def the_record_names_three_nodes_in_sync(it, mesh):
    mesh.fresh(options="quorum majority;")
    it.alpha.run("mkfs.ext4", "-q", "/dev/drbd0")
    for node in mesh.nodes:
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    it.alpha.shell("lockstep init && lockstep add-node beta && lockstep add-node gamma && "
                   "lockstep create r0 --in-sync alpha")
    is_whole(it, mesh, it.alpha)
    status_says(it.alpha, "Safe: if this node died now, beta or gamma would take over by itself.")
    ended(it.alpha.try_run("lockstep", "doctor"), 0)


def status_shows_a_difference_until_it_is_repaired(it, mesh):
    mesh.adjust(options="quorum majority;", net="verify-alg crc32c;")
    it.gamma.shell("dd if=/dev/urandom of=/dev/sdb1 bs=4k count=1 seek=11000 oflag=direct")
    it.alpha.run("drbdadm", "verify", "r0")
    status_says(it.beta, "Not safe: on alpha, some blocks differ")
    mesh.in_sync()
    it.alpha.run("lockstep", "scrub", "r0")
    status_says(it.beta, "Safe: if alpha died now")


def services_stay_while_their_daemon_is_away(it, mesh):
    before = it.runs_on(it.alpha)
    it.kill_daemon(it.alpha)
    until(lambda: it.explained(it.beta) == "link-shows-primary", "beta knows that alpha lives")
    it.start_daemon(it.alpha)
    is_whole(it, mesh, it.alpha)
    same(it.runs_on(it.alpha), before)


def a_survivor_takes_over_without_waiting_for_a_ping(it, mesh):
    mesh.each("sh", "-c", "sed -i 's/ping-int 1;/ping-int 120;/' /etc/drbd.conf && drbdadm adjust r0")
    it.power_off(it.alpha)
    it.runs_on(it.beta)
    same(it.starts(it.beta), ["alpha", "beta"])
    it.until_record(it.gamma, primary=2, in_sync=[2, 3])
    status_says(it.beta, "would have no quorum. The vote of alpha is missing")
    it.start(it.alpha)
    mesh.in_sync()  # the daemons connect by themselves, and adjust would do so at the same time
    mesh.adjust(options="quorum majority;")
    is_whole(it, mesh, it.beta)


def services_leave_a_primary_that_has_no_quorum(it, mesh):
    it.beta.run("ip", "link", "set", "eth1", "down")
    it.beta.shell("(date >/srv/late; sync /srv/late) </dev/null >/dev/null 2>&1 &")
    until(lambda: it.resource(it.gamma).get("record", {}).get("in-sync") == [1, 3], "beta is left out", 60)
    same(it.explained(it.beta), "no-quorum")
    it.beta.run("ip", "link", "set", "eth1", "up")
    is_whole(it, mesh, mesh.nodes[it.committed_record(it.gamma)["primary"] - 1])


def it_is_moved_by_hand_and_nodes_leave_down_to_the_last(it, mesh):
    it.alpha.run("lockstep", "evict", "r0", "--to", "beta")
    is_whole(it, mesh, it.beta)
    for node in (it.beta, it.gamma):
        node.run("lockstep", "leave")
    it.runs_on(it.alpha)
    it.alpha.shell("date >/srv/alone && sync /srv/alone")
    for node in (it.gamma, it.beta):
        node.run("lockstep", "online")
    is_whole(it, mesh, it.alpha)


def a_demotion_by_hand_puts_it_on_hold(it, mesh):
    it.alpha.run("lockstep", "demote", "r0")
    it.until_record(it.gamma, primary=None, held=True)
    it.gamma.run("lockstep", "release", "r0")
    is_whole(it, mesh, it.beta)  # where it was moved last


def two_of_three_go_on_after_a_power_failure(it, mesh):
    before = it.starts(it.beta)
    for node in reversed(mesh.nodes):
        it.power_off(node)
    for node in (it.beta, it.gamma):
        it.start(node)
    heir = until(lambda: next((each for each in mesh.running() if it.explained(each) == "primary"), None),
                 "one of them is primary", 60)
    it.runs_on(heir)
    same(it.starts(heir), [*before, heir.name])


def the_fencing_of_a_pair_may_stay_in_the_file(it, mesh):
    for node in mesh.nodes:
        if not node.is_up:
            it.start(node)
    mesh.adjust(options="quorum majority;", net="fencing resource-and-stonith;",
                more='handlers { fence-peer "lockstep fence-peer"; }')
    primary = mesh.nodes[it.committed_record(it.gamma)["primary"] - 1]
    it.power_off(next(each for each in mesh.nodes if each is not primary))
    primary.shell("date >/srv/fenced && sync /srv/fenced")


def an_automatic_demotion_sets_no_hold(it, mesh):
    for node in mesh.nodes:
        if not node.is_up:
            it.start(node)
    mesh.adjust(options="quorum majority; auto-promote yes;")
    for node in mesh.nodes:
        node.run("lockstep", "standby", "--force")
    it.until_record(it.alpha, primary=None)
    mesh.in_sync()
    it.gamma.run("mount", "/dev/drbd0", "/mnt")
    it.until_record(it.alpha, primary=3)
    it.gamma.run("umount", "/mnt")
    it.until_record(it.alpha, primary=None, held=False)
    it.beta.run("lockstep", "online")
    it.runs_on(it.beta)
    for node in (it.alpha, it.gamma):
        node.run("lockstep", "online")


def services_move_and_fail_over_with_auto_promote(it, mesh):
    mesh.in_sync()
    status_says(it.alpha, "Safe: ")
    it.alpha.run("lockstep", "evict", "r0", "--to", "alpha")
    is_whole(it, mesh, it.alpha)
    ended(it.beta.try_run("dd", "if=/dev/zero", "of=/dev/drbd0", "bs=4k", "count=1", "oflag=direct"), 1, "Input/output")
    it.power_off(it.alpha)
    it.runs_on(until(lambda: next((each for each in mesh.running() if it.explained(each) == "primary"), None),
                     "one of them is primary", 60))


def the_doctor_says_that_nothing_is_promoted_under_protocol_a(_, mesh):
    mesh.configure(net="protocol A;")
    ended(mesh.running()[0].try_run("lockstep", "doctor"), 1, "does not promote automatically")


def run_all():
    with CorosyncCluster("mesh-daemon", sys.argv[1], NAMES, networks=2, environment=ENVIRONMENT) as cluster:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
        cluster.start()
        it = Placed(cluster)
        failed = run_scenarios([
            the_record_names_three_nodes_in_sync,
            status_shows_a_difference_until_it_is_repaired,
            services_stay_while_their_daemon_is_away,
            a_survivor_takes_over_without_waiting_for_a_ping,
            services_leave_a_primary_that_has_no_quorum,
            it_is_moved_by_hand_and_nodes_leave_down_to_the_last,
            a_demotion_by_hand_puts_it_on_hold,
            two_of_three_go_on_after_a_power_failure,
            the_fencing_of_a_pair_may_stay_in_the_file,
            an_automatic_demotion_sets_no_hold,
            services_move_and_fail_over_with_auto_promote,
            the_doctor_says_that_nothing_is_promoted_under_protocol_a,
        ], it, Resource(cluster), is_story=True)
        if failed:
            it.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
