"""What administrators tell lockstepd, and how it escalates failures. Each scenario has a new cluster.

    supervision_scenarios.py STAGE TOPOLOGY     prints TAP
"""

import functools
import json
import signal
import sys
import time

from harness.browser import WIDTH, Browser, start_exporter
from harness.checks import ended, expect, same, until
from harness.matrix import faults
from harness.matrix.client import Client
from harness.matrix.cluster import DAEMON_LOG, TOPOLOGIES, MatrixCluster, processes_of, send_signal
from harness.programs import commit_log
from harness.runner import main, run_scenarios

from supervised import restart_daemon, says, served_by

SCENARIOS = []


def scenario(*topologies, faulty=None):
    def register(story):
        @functools.wraps(story)
        def on_new_cluster(stage, topology):
            with MatrixCluster(f"supervision-{topology}", stage, TOPOLOGIES[topology], faulty) as it:
                it.start()
                with Client(it) as client:
                    client.until_served()
                    story(it, client)
                    client.check_safety()
        SCENARIOS.append((on_new_cluster, topologies))
    return register


def break_the_service(node):
    """It dies, and its stop fails."""
    node.run("touch", commit_log.STUCK)
    send_signal(processes_of(node, "commit_log"), signal.SIGKILL)
    until(lambda: not processes_of(node, "commit_log"), "the end of the service")


@scenario("pair", "three")
def maintenance_leaves_a_stopped_service_alone_until_the_release(it, client):
    it.gamma.stop_daemon("lockstepd")
    it.beta.run("lockstep", "maintenance", "r0")
    it.gamma.start_daemons()
    says(it.gamma, "services not monitored")
    it.alpha.run("commit_log", "stop")
    restart_daemon(it.alpha)  # a new daemon checks all services at once
    says(it.alpha, "In maintenance")
    restart_daemon(it.beta)
    says(it.beta, "In maintenance")
    same(processes_of(it.alpha, "commit_log"), [])
    it.alpha.run("mountpoint", "/srv")
    it.gamma.run("lockstep", "release", "r0")
    served_by(client, it.alpha)
    it.until_redundant()


@scenario("pair", "three")
def a_standby_is_set_from_another_node_and_survives_a_reboot(it, client):
    it.gamma.run("lockstep", "standby", "alpha")
    served_by(client, it.beta)
    it.alpha.run("lockstep", "leave")  # this and rejoin are what lockstep-leave.service runs
    it.alpha.power_off()
    it.power_on()
    until(lambda: it.alpha.status().get("majority"), "alpha is back")
    it.alpha.run("lockstep", "rejoin")
    says(it.gamma, "alpha: on standby")
    it.gamma.run("lockstep", "online", "alpha")
    it.until_redundant()
    it.gamma.run("lockstep", "evict", "r0", "--to", "alpha")
    served_by(client, it.alpha)


@scenario("pair", "three")
def history_lists_failovers_and_prefer_holds_after_a_total_outage(it, client):
    it.alpha.power_off()
    served_by(client, it.beta)
    it.power_on()
    it.until_redundant()
    until(lambda: "beta" in it.gamma.read_file("/var/lib/lockstepd/notes"), "the history is stored")
    for node in it.nodes:
        node.pull_plug()
    for node in it.nodes:
        node.clear_away()
    for node in reversed(it.nodes):
        node.boot()
    served_by(client, it.alpha)
    ended(it.gamma.try_run("lockstep", "history"), 0, "r0 moved from alpha to beta: the node was lost")
    first = json.loads(it.gamma.run("lockstep", "history", "--json"))[0]
    expect(first["services-ms"] > 0, first)


@scenario("pair", "three")
def a_forced_promotion_beside_a_primary_is_refused_and_leaves_no_split_brain(it, client):
    it.beta.run("drbdadm", "disconnect", "r0")
    ended(it.beta.try_run("drbdadm", "primary", "--force", "r0"), 11, "alpha")
    it.beta.run("drbdadm", "connect", "r0")
    it.until_redundant()
    same(len(client.instances()), 1)


@scenario("pair", "tiebreaker")
def a_failed_promotion_sets_no_hold(it, client):
    it.beta.run("mount", "--bind", "/dev/null", "/dev/fuse")
    it.alpha.try_run("lockstep", "--wait", "1", "evict", "r0")
    says(it.alpha, "the engine was not promoted")
    served_by(client, it.alpha)
    it.beta.run("umount", "/dev/fuse")
    it.until_redundant()


@scenario("fenced_pair", "fenced_three")
def a_node_that_cannot_stop_its_service_is_fenced(it, client):
    break_the_service(it.alpha)
    served_by(client, it.beta)
    until(lambda: not it.alpha.is_up, "alpha is fenced")
    same([name for _, name, _ in it.switch.done], ["alpha"])


@scenario("pair", "tiebreaker")
def without_a_device_a_failed_stop_ends_in_a_forced_demotion(it, client):
    break_the_service(it.alpha)
    served_by(client, it.beta)
    says(it.beta, "service fault on alpha")
    it.alpha.run("rm", commit_log.STUCK)
    it.until_redundant()


@scenario("pair", "tiebreaker", "fenced_three")
def the_address_leaves_an_isolated_node_whose_daemon_hangs(it, client):
    with faults.stopped("lockstepd")(it.alpha), faults.unplugged(faults.CLIENT, faults.REPLICATION)(it.alpha):
        served_by(client, it.beta)
        same(it.alpha.is_up, not it.topology.fenced)
    it.power_on()
    it.until_redundant()


@scenario("fenced_pair")
def a_majority_forms_without_a_silent_voter(it, client):
    with faults.stopped("lockstepd")(it.gamma):
        restart_daemon(it.beta)
        it.beta.run("lockstep", "evict", "r0")
        served_by(client, it.beta)
    it.until_redundant()


@scenario("fenced_pair", "fenced_three")
def differing_configuration_is_named(it, _):
    it.beta.write("/etc/lockstep.conf", it.lockstep_conf().replace("prefer alpha", "prefer beta"))
    it.beta.run("lockstep", "reload")
    says(it.alpha, "configuration fault on beta")
    ended(it.alpha.try_run("lockstep", "doctor"), 0, "not healthy")
    it.beta.write("/etc/lockstep.conf", it.lockstep_conf())
    it.beta.run("lockstep", "reload")
    it.until_redundant()
    it.beta.shell("drbdsetup disk-options 0 --fencing=dont-care" if len(it.hosts) == 2 else
                  "drbdsetup resource-options r0 --quorum=off")
    says(it.alpha, "configuration fault on beta: the engine runs without")
    it.beta.run("drbdadm", "adjust", "r0")
    it.until_redundant()


@scenario("fenced_pair", "fenced_three")
def the_last_node_forms_a_new_majority(it, client):
    expect(it.beta.try_run("lockstep", "force-majority", "--others-are-off").returncode, "refused beside a majority")
    it.gamma.power_off()
    it.alpha.power_off()
    until(lambda: it.beta.status()["members"] == [2], "beta is alone")
    expect(it.beta.try_run("lockstep", "force-majority", "--others-are-off=false").returncode, "taken as a confirmation")
    it.beta.run("lockstep", "force-majority", "--others-are-off")
    if len(it.hosts) == 3:
        it.beta.shell("sed -i 's/quorum majority/quorum off/' /etc/drbd.conf && drbdadm adjust r0")
    it.beta.run("drbdadm", "primary", "--force", "r0")
    it.beta.run("lockstep", "release", "r0")
    served_by(client, it.beta)


@scenario("three", faulty=("gamma", "sdb1"))
def no_command_waits_for_a_disk_that_was_dropped(it, client):
    with faults.disk_hung("sdb1")(it.gamma):
        client.until_served(45)
        it.alpha.run("lockstep", "--wait", "10", "evict", "r0", "--to", "beta")
        served_by(client, it.beta)
    it.until_redundant()


@scenario("fenced_three", faulty=("gamma", "sdb1"))
def a_disk_that_hangs_during_a_promotion_leaves_no_primary_without_a_device(it, client):
    it.alpha.run("lockstep", "demote", "r0")
    with faults.disk_hung("sdb1")(it.gamma):
        it.beta.try_run("drbdadm", "primary", "r0")
        it.beta.run("lockstep", "release", "r0")
        client.until_served(60)
    it.until_redundant()


@scenario("tiebreaker")
def the_page_and_the_metrics_show_services_and_failovers(it, client):
    running = 'lockstep_cluster_services_running{name="r0"} '
    ended(it.beta.try_run("lockstep-exporter", "--once"), 0, running + "1")
    it.alpha.power_off()
    served_by(client, it.beta)
    it.beta.run("lockstep", "demote", "r0")
    until(lambda: running + "0" in it.beta.run("lockstep-exporter", "--once"), "the metric shows the stop")
    start_exporter(it.beta)
    with Browser(it.beta, "http://127.0.0.1:9942/") as page:
        for words in ("offline", "the node is off", "r0 moved from alpha to beta", "The service is down"):
            page.shows(words)
        edges = page.value("[...document.querySelectorAll('table')].map(each => each.getBoundingClientRect().right)")
        expect(max(edges) <= WIDTH, f"a table is wider than a phone: {edges}")
    it.beta.run("lockstep", "release", "r0")


@scenario("tiebreaker")
def the_primary_is_not_safe_without_the_link_between_the_others(it, _):
    it.gamma.run("ip", "route", "add", "blackhole", it.beta.replication_address)
    says(it.alpha, "Not safe: if this node died now, the engine on beta would have no quorum. The vote of gamma")
    says(it.alpha, "on beta: the link to one of its peers is down")


@scenario("tiebreaker")
def doctor_finds_an_option_that_a_mesh_refuses(it, _):
    it.beta.write("/etc/drbd.conf", it.drbd_conf().replace("net {", "net { rr-conflict violently;"))
    ended(it.beta.try_run("lockstep", "doctor"), 1, "rr-conflict violently is possible for a pair only")


@scenario("pair")
def a_node_whose_address_would_not_expire_does_not_serve(it, client):
    it.beta.run("mount", "--bind", "/bin/false", "/usr/lib/lockstep/lockstep-address")
    it.alpha.try_run("lockstep", "--wait", "1", "evict", "r0")
    says(it.alpha, "lockstep-address cannot make")
    served_by(client, it.alpha)
    expect(not it.beta.has_address(), "beta has kept the address")


@scenario("fenced_pair")
def the_fencing_after_a_failed_stop_is_repeated(it, client):
    with faults.switch_fails("broken")(it.alpha):
        break_the_service(it.alpha)
        until(lambda: "alpha is not fenced" in it.beta.read_file(DAEMON_LOG), "the fencing fails", 60)
    until(lambda: not it.alpha.is_up, "alpha is fenced", 40)
    served_by(client, it.beta)


@scenario("pair", "three", faulty=("beta", "sdb1"))
def the_faults_of_an_idle_disk_are_named(it, _):
    it.alpha.shell("lockstep maintenance r0 && commit_log stop && fsfreeze -f /srv && fsfreeze -u /srv")
    with faults.disk_errors("sdb1", "read")(it.beta):
        says(it.alpha, "Not safe: on beta, the idle disk /dev/sdb1 cannot be read")
        ended(it.alpha.try_run("/usr/lib/drbd/check_drbd", "-o", "SyncTarget"), 1, "Check the disk and dmesg")
    with faults.disk_hung("sdb1")(it.beta):
        says(it.alpha, "disk fault on beta: the disk /dev/sdb1 does not answer")
    it.alpha.run("lockstep", "release", "r0")
    it.until_redundant()


@scenario("pair", "three", faulty=("beta", "sdb1"))
def a_failed_disk_that_a_person_detaches_stays_detached(it, _):
    def is_diskless():
        return it.beta.run("drbdadm", "dstate", "r0").startswith("Diskless")
    with faults.disk_errors("sdb1", "read", "write")(it.beta):
        until(is_diskless, "the disk has failed")
        it.beta.run("drbdadm", "detach", "r0")
        says(it.alpha, "the disk of volume 0 is detached")
    # Without the detach, lockstepd attaches the disk after 2 seconds, and again after 4 more.
    watched_until = time.monotonic() + 10
    while time.monotonic() < watched_until:
        expect(is_diskless(), "lockstepd has attached the disk")
        time.sleep(0.5)
    it.beta.run("drbdadm", "attach", "r0")
    it.until_redundant()


def run():
    stage, topology = sys.argv[1:]
    return 1 if run_scenarios([each for each, where in SCENARIOS if topology in where], stage, topology) else 0


if __name__ == "__main__":
    main(run)
