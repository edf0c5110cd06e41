"""The Primary role moves while a disk hangs, without lockstepd.

    hung_disk_scenarios.py STAGE HOSTS     prints TAP
"""

import sys

from harness.checks import SLOWNESS, ended, same, until
from harness.matrix.faults import disk_hung
from harness.nodes import Cluster
from harness.resources import DISK, NAMES, Resource, status
from harness.runner import main, run_scenarios

SHORT_TIMEOUT = f"timeout {round(9 * SLOWNESS)}; ko-count 3;"


def fresh(it, disk_options="", net=""):
    it.disk_options = disk_options
    it.take_down(net=net)
    it.create()


def write(node, word):
    node.shell(f"echo {word} | dd of=/dev/drbd0 bs=4k conv=sync,fsync oflag=direct status=none")


def move(source, target):
    write(source, source.name)
    source.run("drbdadm", "secondary", "r0")
    target.run("drbdadm", "primary", "r0")
    same(target.run("head", "-n1", "/dev/drbd0"), f"{source.name}\n")
    write(target, target.name)


def the_role_moves_after_the_primary_has_dropped_a_hung_secondary(it):
    fresh(it, net=SHORT_TIMEOUT)
    with disk_hung("sdb1")(it.gamma):
        move(it.alpha, it.beta)
        move(it.beta, it.alpha)
    it.all_equal()


def a_hung_secondary_stalls_the_primary_of_a_pair_only_once(it):
    fresh(it, net=SHORT_TIMEOUT)
    with disk_hung("sdb1")(it.beta):
        write(it.alpha, "stalled")
        connected = it.alpha.try_run("drbdsetup", "wait-connect", "0", "--wfc-timeout=4", "--degr-wfc-timeout=4",
                                     "--outdated-wfc-timeout=4")
        ended(connected, 5)
        move(it.alpha, it.alpha)
    it.all_equal()


def a_primary_gives_up_its_role_after_disk_timeout(it):
    fresh(it, disk_options=f"disk-timeout {round(20 * SLOWNESS)};")
    write(it.alpha, "active")  # the next write needs no metadata, so it reaches the hung disk
    with disk_hung("sdb1")(it.alpha):
        move(it.alpha, it.beta)
        same(status(it.alpha)["devices"][0]["disk-state"], "Diskless")
        move(it.beta, it.alpha)
    until(lambda: it.alpha.try_run("drbdadm", "attach", "r0").returncode == 0, "the disk has returned its requests")
    it.all_equal()


def program():
    with Cluster(f"hung-{sys.argv[2]}", sys.argv[1]) as cluster:
        for name in NAMES:
            node = cluster.node(name)
            node.faulty = {"sdb1": node.add_faulty_disk("sdb1", DISK)}
            node.start()
        it = Resource(cluster, int(sys.argv[2]))
        scenarios = [a_primary_gives_up_its_role_after_disk_timeout,
                     the_role_moves_after_the_primary_has_dropped_a_hung_secondary if it.count > 2
                     else a_hung_secondary_stalls_the_primary_of_a_pair_only_once]
        return 1 if run_scenarios(scenarios, it) else 0


if __name__ == "__main__":
    main(program)
