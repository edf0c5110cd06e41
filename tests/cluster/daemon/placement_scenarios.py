"""Three nodes whose daemons place a resource and its services by themselves: started once, moved by
hand and by failure, and never against a person's will.

    placement_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import SLOWNESS, expect, refused, until
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import DISK
from harness.runner import main, run_scenarios

from placed import POLICY, Placed


def nothing_starts_before_the_resource_is_recorded(it):
    """Whoever promotes it until then may be about to make its file system."""
    it.configure()
    for node in it.cluster.nodes:
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    for node in it.cluster.nodes[:2]:
        node.run("drbdadm", "--force", "create-md", "r0")
        node.run("drbdadm", "up", "r0")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    until(lambda: it.resource(it.alpha)["engine"]["primary"], "the daemon knows that alpha is primary")
    it.alpha.run("mkfs.ext4", "-q", "/dev/drbd0")
    it.alpha.run("drbdadm", "secondary", "r0")
    until(lambda: not it.resource(it.alpha)["engine"]["primary"], "the daemon knows that it was demoted")
    log = it.running[it.alpha]
    for node in it.cluster.nodes:
        it.kill_daemon(node)
        node.run("rm", "/etc/lockstep.conf")
    while log.next(1):
        pass
    expect(not [line for line in log.all if "mount /srv" in line], "the daemon has mounted it, or tried to")
    for node in it.cluster.nodes[:2]:
        node.run("drbdadm", "down", "r0")


def a_resource_starts_once_on_the_preferred_node(it):
    it.configure()
    for node in it.cluster.nodes:
        it.start_daemon(node)
    it.alpha.run("lockstep", "init")
    it.alpha.run("lockstep", "add-node", "beta")
    it.alpha.run("lockstep", "add-node", "gamma")
    it.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
    for node in it.cluster.nodes[:2]:
        node.run("drbdadm", "--force", "create-md", "r0")
        node.run("drbdadm", "up", "r0")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    it.alpha.run("mkfs.ext4", "-q", "/dev/drbd0")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])
    it.alpha.run("drbdadm", "secondary", "r0")
    # Its first services are those of a resource that is primary already.
    for policy in (POLICY[:POLICY.index("services {")] + "}\n", POLICY):
        for node in it.cluster.nodes:
            node.write("/etc/lockstep.conf", policy)
            node.run("lockstep", "reload")
        it.until_record(it.gamma, primary=1)
    it.runs_on(it.alpha)
    expect(it.starts(it.alpha) == ["alpha"], "it was started once")
    expect(it.explained(it.alpha) == "primary", "alpha says why")
    expect(it.explained(it.beta) == "elsewhere", "beta says why")


def apply_is_refused_without_encryption(it):
    refused(it.alpha, "lockstep", "apply", "--yes", saying="corosync-keygen")


def services_go_on_when_a_daemon_is_restarted(it):
    before = it.runs_on(it.alpha)
    for node in it.cluster.nodes:
        it.kill_daemon(node)
        it.start_daemon(node)
    expect(it.runs_on(it.alpha) == before, "the same program runs")
    expect(it.starts(it.alpha) == ["alpha"], "nothing was started again")


def a_survivor_starts_them(it):
    it.power_off(it.alpha)
    it.runs_on(it.beta)
    expect(it.starts(it.beta) == ["alpha", "beta"], "with all that was written")
    it.start(it.alpha)
    it.until_record(it.gamma, primary=2, in_sync=[1, 2])
    until(lambda: it.explained(it.alpha) == "elsewhere", "alpha does not take it back")


def it_is_moved_by_hand(it):
    it.gamma.run("lockstep", "evict", "r0")  # which has no replica
    it.runs_on(it.alpha)
    expect(it.explained(it.gamma) == "no-replica", "gamma only votes")
    refused = it.alpha.try_run("lockstep", "evict", "r0", "--to", "gamma")
    expect(refused.returncode == 1 and "no node can take" in refused.stdout, refused.stdout)
    expect("beta: eligible, but not the requested node" in refused.stdout, refused.stdout)
    it.gamma.run("lockstep", "hold", "r0")
    it.alpha.run("lockstep", "demote", "r0")
    expect(it.explained(it.alpha) == "held", "it is on hold")
    expect("keeper" not in it.alpha.run("ls", "/run"), "its services were stopped")
    it.gamma.run("lockstep", "release", "r0")
    it.runs_on(it.alpha)


def a_demotion_by_hand_puts_it_on_hold(it):
    it.alpha.run("lockstep", "demote", "r0")
    it.until_record(it.gamma, primary=None, held=True)
    it.beta.run("drbdadm", "primary", "r0")
    it.until_record(it.gamma, primary=2, held=True, preferred=2)
    it.runs_on(it.beta)
    it.gamma.run("lockstep", "release", "r0")
    it.runs_on(it.beta)


def it_leaves_a_node_where_it_fails(it):
    it.beta.write("/run/broken", "")
    it.runs_on(it.alpha)
    trouble = next(each for each in it.resource(it.gamma)["nodes"] if each["name"] == "beta")
    expect("keeper" in trouble["trouble"], "beta says what failed")
    it.beta.run("rm", "/run/broken")


def a_node_leaves_in_good_order(it):
    until(lambda: it.explained(it.beta) == "elsewhere", "beta has got over its failure", 40)
    it.alpha.run("lockstep", "standby")
    it.runs_on(it.beta)
    it.kill_daemon(it.alpha)
    it.start_daemon(it.alpha)
    until(lambda: it.status(it.alpha)["standby"], "standby outlives the daemon", 40)
    it.alpha.run("lockstep", "online")
    it.beta.run("lockstep", "leave")
    it.runs_on(it.alpha)
    it.until_record(it.gamma, primary=1, in_sync=[1])
    expect("Outdated" in it.beta.run("drbdadm", "dstate", "r0"), "beta knows that its disk is old")
    it.kill_daemon(it.beta)
    it.start_daemon(it.beta)
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])
    expect(not it.status(it.beta)["standby"], "who left to be switched off is as it was before")


def who_has_left_and_stays_is_connected_again(it):
    it.beta.run("lockstep", "leave")
    it.until_record(it.gamma, primary=1, in_sync=[1])
    it.beta.run("lockstep", "online")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])


def changed_services_wait_for_their_next_start(it):
    before = it.runs_on(it.alpha)
    later = "apply at their next start"
    it.alpha.write("/etc/lockstep.conf", "# one line more\n" + POLICY)
    it.alpha.run("lockstep", "reload")
    expect(later not in it.alpha.run("lockstep", "log"), "nothing was changed")
    it.alpha.write("/etc/lockstep.conf", POLICY.replace("restarts 0", "restarts 1"))
    it.alpha.run("lockstep", "reload")
    expect(later in it.alpha.run("lockstep", "log"), "they are told to wait")
    expect(it.runs_on(it.alpha) == before, "all goes on")
    it.alpha.write("/etc/lockstep.conf", POLICY)


def a_wrong_configuration_changes_nothing(it):
    before = it.runs_on(it.alpha)
    it.alpha.write("/etc/lockstep.conf", POLICY.replace("prefer", "prefre"))
    refused = it.alpha.try_run("lockstep", "reload")
    expect(refused.returncode == 1 and "did you mean 'prefer'?" in refused.stdout, refused.stdout)
    expect(it.runs_on(it.alpha) == before, "all goes on")
    it.alpha.write("/etc/lockstep.conf", POLICY)
    expect("did you mean" in it.alpha.run("lockstep", "log"), "the log tells it too")


def what_can_lose_acknowledged_writes_is_promoted_by_a_person_only(it):
    for node in it.cluster.nodes:
        node.shell("sed -i 's/fencing resource-and-stonith/fencing dont-care/' /etc/drbd.conf; lockstep reload")
    expect("acknowledged writes can be lost" in it.alpha.run("lockstep", "log"), "nobody is warned")
    it.alpha.run("lockstep", "demote", "r0")
    it.alpha.run("lockstep", "release", "r0")
    it.until_record(it.gamma, primary=None, held=False)
    for node in (it.alpha, it.beta):
        until(lambda its=node: it.explained(its) == "not-protected", f"{node.name} says why it is not promoted")
    it.configure()
    for node in it.cluster.nodes:
        node.run("lockstep", "reload")
    until(lambda: it.committed_record(it.gamma).get("primary"), "it is promoted again")
    if it.committed_record(it.gamma)["primary"] != 1:
        it.gamma.run("lockstep", "evict", "r0", "--to", "alpha")
    it.runs_on(it.alpha)


def a_move_waits_for_the_report_of_its_target(it):
    """The record has beta in sync before beta's daemon has learnt that its engine is back."""
    it.beta.run("drbdadm", "down", "r0")
    it.until_record(it.gamma, primary=1, in_sync=[1])
    events = it.beta.run("pgrep", "-f", "drbdsetup events2 all").strip()
    it.beta.run("kill", "-STOP", events)
    it.beta.run("drbdadm", "up", "r0")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])
    refused(it.gamma, "lockstep", "--wait", "1", "evict", "r0", "--to", "beta", saying="beta: not eligible")
    move = Lines(it.gamma.command("lockstep", "evict", "r0", "--to", "beta"))
    move.wait("lockstep: waiting up to 3 s for a node that can take r0")
    it.beta.run("kill", "-CONT", events)
    move.close()
    it.runs_on(it.beta)
    it.gamma.run("lockstep", "evict", "r0")
    it.runs_on(it.alpha)


def what_is_lost_for_good_is_made_anew(it):
    refused = it.gamma.try_run("lockstep", "remove", "r0")
    expect(refused.returncode == 1 and "is primary on alpha" in refused.stdout, refused.stdout)
    it.power_off(it.beta)
    it.until_record(it.gamma, primary=1, in_sync=[1])
    it.power_off(it.alpha)
    it.start(it.beta)
    until(lambda: it.explained(it.beta) == "nobody-able", "beta says that nobody can run it")
    it.gamma.run("lockstep", "remove", "r0")
    it.gamma.run("lockstep", "create", "r0", "--in-sync", "beta")
    it.beta.run("drbdadm", "primary", "--force", "r0")
    it.runs_on(it.beta)


def systemd_is_told(it):
    it.kill_daemon(it.gamma)
    path = "/run/notify"
    listener = Lines(it.gamma.command("python3", "-c", f"""
import socket
at = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
at.bind("{path}")
print("listens", flush=True)
while True:
    print(at.recv(4096).decode(), flush=True)
"""))
    listener.wait("listens")
    it.running[it.gamma] = Lines(it.gamma.command(
        "env", f"NOTIFY_SOCKET={path}", "WATCHDOG_USEC=400000", "lockstepd", "--log-to-stderr"))
    listener.wait("READY=1")
    listener.wait("WATCHDOG=1")
    listener.wait("WATCHDOG=1")
    it.gamma.run("sh", "-c", "kill -TERM $(pidof lockstepd)")
    listener.wait("STOPPING=1")
    listener.process.kill()
    it.running[it.gamma].process.wait(10 * SLOWNESS)
    it.start_daemon(it.gamma)


def run(stage):
    with CorosyncCluster("placement", stage, ("alpha", "beta", "gamma")) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", DISK)
        cluster.start()
        it = Placed(cluster)
        bad = run_scenarios([
            nothing_starts_before_the_resource_is_recorded,
            a_resource_starts_once_on_the_preferred_node,
            apply_is_refused_without_encryption,
            services_go_on_when_a_daemon_is_restarted,
            a_survivor_starts_them,
            it_is_moved_by_hand,
            a_move_waits_for_the_report_of_its_target,
            a_demotion_by_hand_puts_it_on_hold,
            it_leaves_a_node_where_it_fails,
            a_node_leaves_in_good_order, who_has_left_and_stays_is_connected_again,
            changed_services_wait_for_their_next_start,
            a_wrong_configuration_changes_nothing,
            systemd_is_told,
            what_can_lose_acknowledged_writes_is_promoted_by_a_person_only,
            what_is_lost_for_good_is_made_anew,
        ], it, is_story=True)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(lambda: run(sys.argv[1]))
