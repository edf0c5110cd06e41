"""lockstepd on two local hosts and a voter, beside a distant copy that is no member of corosync. One story.

    distant_copy_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, expect, has, refused, same, until
from harness.corosync import CorosyncCluster
from harness.daemons import ENVIRONMENT
from harness.resources import DISK, peer_devices, status
from harness.runner import main, run_scenarios
from harness.screen import status_says
from harness.sites import TwoSites

from placed import POLICY, Placed


def the_cluster_is_safe_without_the_distant_host_as_a_member(it, mesh):
    mesh.fresh(options="quorum majority;")
    it.alpha.run("mkfs.ext4", "-q", "/dev/drbd0")
    for node in (it.alpha, it.beta, it.voter):
        node.write("/etc/drbd.conf", mesh.text(options="quorum majority;"))
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    it.alpha.shell("lockstep init && lockstep add-node beta && lockstep add-node voter && lockstep create r0 --in-sync alpha")
    it.runs_on(it.alpha)
    status_says(it.alpha, "Safe: if this node died now, beta would take over by itself.")
    ended(it.alpha.try_run("lockstep", "doctor"), 0)


def copy_on(it, node):
    return it.resource(node)["distant-copies"][0]


def all_nodes_show_the_lag(it, mesh):
    has(status_says(it.voter, "The distant copy on gamma lags by"), "gamma: distant copy, lags by", "Safe: ")
    mesh.limit_rate(mesh.gamma, "1mbit")
    it.alpha.shell("head -c 8M /dev/urandom >/srv/burst && sync /srv/burst")
    until(lambda: copy_on(it, it.voter)["lag-bytes"] > 1 << 20, "the voter knows the lag")
    mesh.limit_rate(mesh.gamma, "10gbit")
    until(lambda: copy_on(it, it.voter)["lag-bytes"] == 0, "the copy has caught up")


def no_command_takes_the_quorum_while_the_copy_is_away(it, mesh):
    mesh.gamma.power_off()
    status_says(it.voter, "Not safe: if alpha died now, the engine on beta would have no quorum. The vote of gamma")
    status_says(it.voter, "The distant copy on gamma has been away since")  # that is alpha's report, not beta's
    status_says(it.beta, "gamma: distant copy, has been away")
    until(lambda: it.beta.try_run("lockstep", "may-stop", "r0").returncode == 3, "beta knows that the Primary needs it")
    for node, command in ((it.alpha, "lockstep standby"), (it.voter, "lockstep standby beta"), (it.beta, "lockstep leave"),
                          (it.voter, "lockstep drain alpha"), (it.beta, "drbdadm down r0"), (it.beta, "drbdadm down all"),
                          (it.beta, "drbdadm disconnect r0"), (it.beta, "drbdadm detach r0")):
        refused(node, *command.split(), saying="resource r0 would have no quorum and serve no I/O, because its distant copy")
    it.voter.shell("lockstep standby && lockstep online")
    it.alpha.shell("date >/srv/served && sync /srv/served")


def force_and_a_shutdown_are_not_refused(it, mesh):
    it.beta.shell("lockstep standby --force && lockstep online")
    it.beta.run("env", "SERVICE_RESULT=success", "lockstep", "leave")
    until(lambda: not status(it.alpha)["devices"][0]["quorum"], "the refusals were right")
    it.beta.run("lockstep", "online")
    mesh.returns(mesh.gamma)
    mesh.in_sync()
    status_says(it.voter, "Safe: ")
    if it.explained(it.alpha) != "primary":
        it.voter.run("lockstep", "evict", "r0", "--to", "alpha")
    it.runs_on(it.alpha)


def a_secondary_may_follow_a_copy_that_has_left_gracefully(it, mesh):
    mesh.gamma.run("drbdadm", "down", "r0")
    until(lambda: any(each.get("quorum", {}).get("absence-excused") for each in it.resource(it.beta)["nodes"]),
          "the Primary has excused gamma")
    it.beta.run("drbdadm", "down", "r0")
    it.alpha.shell("date >/srv/alone && sync /srv/alone")
    for node in (it.beta, mesh.gamma):
        node.run("drbdadm", "up", "r0")
    mesh.in_sync()


def a_sync_target_with_a_rollback_point_stays_usable(it, mesh):
    mesh.gamma.run("drbdadm", "down", "r0")
    it.alpha.shell("head -c 8M /dev/urandom >/srv/burst && sync /srv/burst")
    mesh.limit_rate(mesh.gamma, "1mbit")
    mesh.gamma.run("drbdadm", "up", "r0")
    has(status_says(it.voter, "its disks can return to their last consistent state"), "gamma has an earlier state")
    same(copy_on(it, it.voter)["unusable-since"], 0)
    mesh.limit_rate(mesh.gamma, "10gbit")
    mesh.in_sync()


def a_full_resync_makes_the_copy_unusable(it, mesh):
    mesh.limit_rate(mesh.gamma, "1mbit")
    mesh.gamma.shell("drbdadm down r0 && drbdadm --force create-md r0 && drbdadm up r0")
    has(status_says(it.voter, "the first sync of a disk has not ended"), "The distant copy on gamma has been unusable since")
    expect(copy_on(it, it.voter)["unusable-since"] > 0, copy_on(it, it.voter))
    mesh.limit_rate(mesh.gamma, "10gbit")
    mesh.in_sync()
    has(status_says(it.voter, "The distant copy on gamma lags by"), "Safe: ")


def the_local_peer_takes_over_with_all_writes_while_the_copy_lags(it, mesh):
    mesh.limit_rate(mesh.gamma, "4mbit")
    sums = it.alpha.shell("head -c 20M /dev/urandom >/srv/last && sync /srv/last && sha256sum /srv/last")
    it.power_off(it.alpha)
    mesh.limit_rate(mesh.gamma, "10gbit")
    it.runs_on(it.beta)
    it.beta.run("sha256sum", "--check", stdin=sums)
    it.start(it.alpha)
    mesh.in_sync()
    status_says(it.beta, "Safe: ")


def a_backlog_holds_up_neither_the_loss_of_the_secondary_nor_a_move(it, mesh):
    """The link would need minutes for the backlog."""
    def lags(node):
        gamma = peer_devices(node)["gamma"]
        return gamma.get("lag-bytes", 0) + (gamma["out-of-sync"] << 10) > 4 << 20

    mesh.limit_rate(mesh.gamma, "1mbit")
    it.beta.shell("head -c 20M /dev/urandom >/srv/last && sync /srv/last")
    it.power_off(it.alpha)
    it.beta.shell("date >/srv/alone && sync /srv/alone")
    expect(lags(it.beta), "the write has waited for the backlog")
    same(peer_devices(it.beta)["gamma"]["peer-disk-state"], "UpToDate")
    it.start(it.alpha)
    status_says(it.beta, "Safe: ")
    for old, new in ((it.beta, it.alpha), (it.alpha, it.beta)):
        old.run("lockstep", "evict", "r0")
        it.runs_on(new)
        expect(lags(new), "the move has waited for the backlog")
        until(lambda: len(it.resource(new)["record"]["in-sync"]) == 2, "the record lists both local nodes")
    mesh.limit_rate(mesh.gamma, "10gbit")
    mesh.in_sync()
    status_says(it.beta, "Safe: ")


def a_node_that_has_only_the_distant_data_is_not_promoted(it, mesh):
    it.alpha.run("drbdadm", "down", "r0")
    it.beta.shell("date >/srv/missed && sync /srv/missed")
    until(lambda: peer_devices(it.beta)["gamma"]["lag-bytes"] == 0, "gamma has that write")
    it.power_off(it.beta)
    it.alpha.try_run("drbdadm", "up", "r0")
    until(lambda: "only the data of the distant copy" in it.alpha.try_run("lockstep", "status").stdout, "status names the cause", 60)
    same([status(each)["role"] for each in (it.alpha, mesh.gamma)], ["Secondary"] * 2)
    it.start(it.beta)
    heir = until(lambda: next((each for each in (it.alpha, it.beta) if it.explained(each) == "primary"), None), "a Primary", 60)
    it.runs_on(heir)
    heir.run("test", "-s", "/srv/missed")


def run_all():
    with CorosyncCluster("distant-copy", sys.argv[1], ("alpha", "beta", "voter"), networks=2, environment=ENVIRONMENT) as cluster:
        it = Placed(cluster)
        it.voter = cluster.nodes[2]
        for node in (it.alpha, it.beta):
            node.add_disk("sdb1", DISK)
        cluster.start()
        gamma = cluster.node("gamma")
        gamma.add_disk("sdb1", DISK)
        gamma.start()
        mesh = TwoSites(cluster)
        mesh.nodes, mesh.gamma = [it.alpha, it.beta, gamma], gamma
        failed = run_scenarios([
            the_cluster_is_safe_without_the_distant_host_as_a_member,
            all_nodes_show_the_lag,
            no_command_takes_the_quorum_while_the_copy_is_away,
            force_and_a_shutdown_are_not_refused,
            a_secondary_may_follow_a_copy_that_has_left_gracefully,
            a_sync_target_with_a_rollback_point_stays_usable,
            a_full_resync_makes_the_copy_unusable,
            the_local_peer_takes_over_with_all_writes_while_the_copy_lags,
            a_backlog_holds_up_neither_the_loss_of_the_secondary_nor_a_move,
            a_node_that_has_only_the_distant_data_is_not_promoted,
        ], it, mesh, is_story=True)
        if failed:
            it.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run_all)
