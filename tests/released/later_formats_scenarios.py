"""The versions of lockstep apply, the node names and the rollback files that the releases from 30d5ab7b on stored.

    later_formats_scenarios.py STAGE                    prints TAP
    later_formats_scenarios.py STAGE --record RELEASE   makes the fixtures; STAGE is an installation of that release
"""

import functools
import sys

from harness.checks import ended, has, same, until
from harness.resources import peer_devices, status
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster
from harness.sites import TwoSites

from archives import FIXTURES, holds, load, save, write
from deployment import deployment

RELEASES = ("30d5ab7b", "6c8715d7")
POLICY = """resource db {{ promotion self; prefer beta; services {{
    command mark {{ start "touch /run/{0}"; stop "rm -f /run/{0}"; monitor "test -e /run/{0}"; }}
}} }}
"""


def record(stage, release):
    with service_cluster("released-versions", stage, ["db"], 16 << 20) as it:
        it.create()
        it.apply(it.alpha, POLICY.format("first"))
        it.run_on(db="beta")
        it.apply(it.alpha, POLICY.format("second"))
        save(it, FIXTURES / release / "versions.tar.xz", "*/up/etc/drbd.conf", "*/up/etc/drbd.d")
    with deployment("released-rollback", stage, "mesh") as it:
        it.cluster.start()
        interrupt_a_resync(TwoSites(it.cluster))
        save(it, FIXTURES / release / "rollback.tar.xz")


def interrupt_a_resync(sites):
    def received_kib():
        return sum(each["received"] for each in peer_devices(sites.gamma).values())
    sites.fresh()
    write(sites.alpha, "everywhere", 0)
    sites.all_equal()
    sites.gamma.link(False)
    until(lambda: sites.alpha.run("drbdadm", "cstate", "r0").count("Connected") == 1, "the link is lost")
    sites.alpha.shell("yes later | dd of=/dev/drbd0 bs=1M count=16 iflag=fullblock oflag=direct conv=fsync status=none")
    sites.limit_rate(sites.gamma, "8mbit")
    before = received_kib()
    sites.gamma.link(True)
    until(lambda: received_kib() > before + 2000, "a part is resynced", 60)
    sites.gamma.link(False)
    same(status(sites.gamma)["devices"][0]["disk-state"], "Inconsistent")


def for_each_release(scenario):
    @functools.wraps(scenario)
    def run(stage):
        for release in RELEASES:
            scenario(stage, release)
    return run


@for_each_release
def released_versions_are_listed_and_applied_again(stage, release):
    with service_cluster("released-versions", stage, ["db"], 16 << 20) as it:
        load(it, release, "versions")
        it.on_all("drbdadm up all")
        for node in it.nodes:
            it.start_daemon(node)
        it.run_on(db="beta")
        it.beta.run("test", "-e", "/run/second")
        has(it.gamma.run("lockstep", "versions", "2"), "touch /run/first", "touch /run/second")
        it.gamma.run("lockstep", "apply", "1", "--yes", seconds=120)
        until(lambda: it.beta.try_run("test", "-e", "/run/first").returncode == 0, "the first version's step runs")


@for_each_release
def released_node_names_reveal_exchanged_node_ids(stage, release):
    with service_cluster("released-versions", stage, ["db"], 16 << 20) as it:
        exchanged = it.cluster.configuration("").replace("beta", "@").replace("gamma", "beta").replace("@", "gamma")
        it.alpha.put("etc/corosync/corosync.conf", exchanged)
        load(it, release, "versions")
        it.start_daemon(it.alpha)
        same([each.get("blocked") for each in it.status(it.alpha)["resources"]], [True])


@for_each_release
def a_released_rollback_point_serves_a_takeover(stage, release):
    with deployment("released-rollback", stage, "mesh") as it:
        load(it, release, "rollback")
        TwoSites(it.cluster).configure()
        it.gamma.run("drbdadm", "up", "r0")
        ended(it.gamma.try_run("lockstep", "takeover", "r0", "--yes"), 0, "A resync was interrupted")
        holds(it.gamma, "everywhere", 0)
        it.gamma.shell("! head -c 16M /dev/drbd0 | grep -q later")


def run_all():
    if sys.argv[2:3] == ["--record"]:
        return record(sys.argv[1], sys.argv[3])
    return run_scenarios([
        released_versions_are_listed_and_applied_again,
        released_node_names_reveal_exchanged_node_ids,
        a_released_rollback_point_serves_a_takeover,
    ], sys.argv[1])


if __name__ == "__main__":
    main(run_all)
