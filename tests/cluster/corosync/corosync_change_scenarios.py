"""corosync.conf changes under lockstepd: the daemon follows, or stops trusting its state.

    corosync_change_scenarios.py STAGE     prints TAP
"""

import re
import sys

from harness.checks import SLOWNESS, ended, expect, same, until
from harness.corosync import TOKEN, CorosyncCluster, Lines
from harness.daemons import DISK, ENVIRONMENT, Daemons, is_in_group
from harness.runner import after, first_of, main, run_scenarios

CONF = "/etc/corosync/corosync.conf"
STATE = "/var/lib/lockstepd"
SWAPPED = "alpha had id 1 and now has 2; beta had id 2 and now has 1"


def text_of(it, without=None):
    text = it.cluster.configuration("")
    return re.sub(rf"    node {{\n +name: {without}\n[^}}]*}}\n", "", text)


def reload_corosync(it, text):
    for node in it.cluster.nodes:
        node.write(CONF, text)
    it.alpha.run("corosync-cfgtool", "-R")


def restart_corosync(it, text):
    for node in it.running:
        node.kill_corosync()
    for node in it.running:
        node.write(CONF, text)
        node.start_corosync()


def status_says(node, words):
    until(lambda: words in node.try_run("lockstep", "status").stdout, f"status on {node.name} says: {words}", 30)


def a_pair_runs_with_a_voter(it):
    for node in it.cluster.nodes:
        node.start()
        node.write(CONF, text_of(it, without="delta"))
        node.write("/etc/lockstep.conf", "common { promotion self; }")
    it.configure()
    for node in (it.alpha, it.beta, it.gamma):
        node.start_corosync()
        it.start_daemon(node)
    until(lambda: len(it.status(it.alpha)["members"]) == 3, "the daemons see each other")
    it.alpha.shell("lockstep init && lockstep add-node beta && lockstep add-node gamma && "
                   "lockstep create r0 --in-sync alpha")
    for node in (it.alpha, it.beta):
        node.shell("drbdadm --force create-md r0 && drbdadm up r0")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])


def exchanged_ids_promote_no_stale_replica(it):
    """The daemons keep running while corosync is restarted, and one of them is restarted too."""
    it.kill_daemon(it.beta)
    it.alpha.run("drbdadm", "disconnect", "--force", "r0")
    it.write(it.alpha, 1)
    it.until_record(it.gamma, primary=1, in_sync=[1])
    it.start_daemon(it.beta)
    right = text_of(it, without="delta")
    swapped = re.sub(r"nodeid: ([12])", lambda found: f"nodeid: {3 - int(found[1])}", right)
    it.alpha.write(CONF, swapped)
    warned = it.alpha.try_run("lockstep", "doctor")
    restart_corosync(it, swapped)
    it.kill_daemon(it.beta)
    it.running[it.beta] = Lines(it.beta.command("lockstepd", "--log-to-stderr"))
    for node in it.running:
        status_says(node, SWAPPED)
        ended(node.try_run("lockstep", "promote", "r0"), 1, SWAPPED, "Restore the previous ids")
    ended(warned, 1, SWAPPED)
    expect(SWAPPED in it.alpha.try_run("/usr/lib/drbd/check_drbd").stdout, "check_drbd does not name the ids")
    expect("lockstep" not in it.gamma.run("corosync-cpgtool"), "a daemon has joined the group")
    expect("Secondary/" in it.beta.run("drbdadm", "role", "r0"), "beta was promoted")
    it.write(it.alpha, 1)
    restart_corosync(it, right)
    for node in (it.alpha, it.beta):
        it.running[node].wait(lambda line: SWAPPED in line)
        it.running[node].wait(is_in_group, 30)
    it.alpha.run("drbdadm", "connect", "r0")
    it.until_record(it.beta, primary=1, in_sync=[1, 2])


def copied_state_is_refused_until_it_is_deleted(it):
    it.kill_daemon(it.gamma)
    it.gamma.shell(f"base64 -d | tar -x -C {STATE}", stdin=it.alpha.shell(f"tar -c -C {STATE} . | base64"))
    refusing = Lines(it.gamma.command("lockstepd", "--log-to-stderr"))
    status_says(it.gamma, f"the state in {STATE} belongs to alpha")
    it.gamma.shell(f"kill $(pidof lockstepd); rm {STATE}/*")
    same(refusing.process.wait(10 * SLOWNESS), 0)
    it.start_daemon(it.gamma)
    until(lambda: it.status(it.gamma)["votes"], "gamma votes again")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])


def state_without_names_acquires_them(it):
    it.kill_daemon(it.gamma)
    it.gamma.run("rm", f"{STATE}/nodes")
    it.start_daemon(it.gamma)
    expect(it.status(it.gamma)["votes"], "gamma has lost its vote")
    it.gamma.run("grep", "-q", "alpha", f"{STATE}/nodes")


def a_reload_adds_a_node(it):
    """delta is also a host of a mesh that the daemons have read before."""
    hosts = "".join(f"on {each.name} {{ node-id {each.id}; address {each.address}:7790; }}"
                    for each in (it.alpha, it.beta, it.delta))
    it.alpha.shell("cat >>/etc/drbd.conf && lockstep reload && lockstep create r1", stdin=f"""resource r1 {{
        options {{ quorum majority; }} device minor 1; disk /dev/sdb2; meta-disk internal; {hosts}
        connection-mesh {{ hosts alpha beta delta; }} }}""")
    warning = "the host delta of drbd.conf is not in corosync's nodelist"
    status_says(it.beta, warning)
    reload_corosync(it, text_of(it))
    it.delta.start_corosync()
    it.start_daemon(it.delta)
    until(lambda: len(it.status(it.alpha)["members"]) == 4, "the daemons see delta", 40)
    it.alpha.run("lockstep", "add-node", "delta")
    until(lambda: [each["name"] for each in it.status(it.beta).get("nodes", ())][3:] == ["delta"], "beta names delta")
    until(lambda: not [each for each in it.status(it.alpha)["warnings"]
                       if warning in each["text"] and not each["ended"]], "the warning ends")
    # Only a probe of the new address tells a stopped corosync from a lost node.
    it.delta.kill_corosync()
    status_says(it.alpha, "corosync fault on delta: the node answers")
    it.delta.start_corosync()


def a_reload_changes_the_token_time(it):
    before = it.resource(it.alpha)["settling-ms"]
    text = it.alpha.run("cat", CONF)
    reload_corosync(it, text.replace(f"token: {TOKEN}\n", f"token: {TOKEN + 2000}\n"))
    until(lambda: it.resource(it.alpha)["settling-ms"] >= before + 2000, "the settling time grows")


@after(a_reload_adds_a_node)
def a_reload_removes_a_node_from_the_middle_of_the_list(it):
    until(lambda: len(it.status(it.alpha)["members"]) == 4, "the daemons see delta", 40)
    it.alpha.run("lockstep", "remove-node", "gamma")
    it.kill_daemon(it.gamma)
    it.gamma.kill_corosync()
    reload_corosync(it, text_of(it, without="gamma"))
    for node in (it.alpha, it.delta):
        until(lambda: "which has alpha beta delta" in node.try_run("lockstep", "add-node", "nobody").stdout,
              f"{node.name} has the new list")
    same(it.status(it.delta)["name"], "delta")
    it.until_record(it.delta, primary=1, in_sync=[1, 2])


def run(stage):
    with CorosyncCluster("corosync-change", stage, ("alpha", "beta", "gamma", "delta"),
                         environment=ENVIRONMENT) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", DISK)
        it = Daemons(cluster)
        it.gamma, it.delta = cluster.nodes[2:]
        bad = run_scenarios(first_of([
            a_pair_runs_with_a_voter,
            exchanged_ids_promote_no_stale_replica,
            copied_state_is_refused_until_it_is_deleted,
            state_without_names_acquires_them,
            a_reload_adds_a_node,
            a_reload_changes_the_token_time,
            a_reload_removes_a_node_from_the_middle_of_the_list,
        ]), it)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(lambda: run(sys.argv[1]))
