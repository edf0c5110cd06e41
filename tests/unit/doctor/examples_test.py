"""The examples in conf/pacemaker: crm and pcs take them, Pacemaker does with them what they say, and
`lockstep doctor` has nothing to add.

    examples_test.py CONF LOCKSTEP-SETUP DRBD-AGENT DRBDLINKS-AGENT     prints TAP
"""

import os
import sys

from harness.offline_cluster import ROOM, OfflineCluster, enter, functions_of, run
from harness.tap import run_tests

PAIR, THREE = ("alpha", "beta"), ("alpha", "beta", "gamma")
SERVICE = ("data", "links", "address")


def _doctor(cluster, conf, setup, name):
    with open(f"{ROOM}/drbd.conf", "w", encoding="utf-8") as file:
        file.write(f'global {{ usage-count no; }}\ninclude "{conf}/pacemaker/r0.res";\n')
    for node in cluster.nodes:
        said = cluster.run(setup, "doctor", "--node", node, "--drbd-conf", f"{ROOM}/drbd.conf",
                           "--corosync-conf", f"{conf}/corosync/{name}.conf", "--settings",
                           f"{conf}/lockstep.conf", "--state-directory", f"{ROOM}/none")
        assert "0 errors, 0 warnings" in said, said


def _service_runs_where_r0_is_promoted(cluster):
    seen = cluster.simulate()
    assert seen["ms_r0"] == {"alpha", "beta"} and "ms_r0:promoted" not in seen, seen
    # As the agent does it when its disk is UpToDate.
    for node, score in (("alpha", 10000), ("beta", 1000)):
        cluster.run("crm_attribute", "-N", node, "-l", "reboot", "-n", "master-r0", "-v", score)
    seen = cluster.simulate()
    assert seen["ms_r0:promoted"] == {"alpha"}, seen
    assert all(seen[each] == {"alpha"} for each in SERVICE), seen
    assert seen["fence-beta"] != {"beta"} and seen["fence-alpha"] == {"beta"}, seen
    seen = cluster.simulate("--node-fail", "alpha")
    assert seen["ms_r0:promoted"] == {"beta"}, seen
    assert all(seen[each] == {"beta"} for each in SERVICE), seen


def crm_loads_the_example_of_two_nodes_and_it_works(conf, setup):
    cluster = OfflineCluster(PAIR)
    cluster.load(f"{conf}/pacemaker/two-nodes.crm")
    _doctor(cluster, conf, setup, "two-nodes")
    _service_runs_where_r0_is_promoted(cluster)


def crm_loads_the_example_with_a_voter_and_it_works(conf, setup):
    cluster = OfflineCluster(THREE)
    cluster.load(f"{conf}/pacemaker/three-nodes.crm")
    _doctor(cluster, conf, setup, "three-nodes")
    _service_runs_where_r0_is_promoted(cluster)


def pcs_loads_the_example_of_two_nodes_and_it_works(conf, setup):
    cluster = OfflineCluster(PAIR)
    run("sh", f"{conf}/pacemaker/two-nodes-pcs.sh", cluster.path)
    cluster.verify()
    _doctor(cluster, conf, setup, "two-nodes")
    _service_runs_where_r0_is_promoted(cluster)


def pcs_loads_the_example_with_a_voter_and_it_works(conf, setup):
    cluster = OfflineCluster(THREE)
    run("sh", f"{conf}/pacemaker/three-nodes-pcs.sh", cluster.path)
    cluster.verify()
    _doctor(cluster, conf, setup, "three-nodes")
    _service_runs_where_r0_is_promoted(cluster)


def main():
    conf, setup, drbd, drbdlinks = map(os.path.abspath, sys.argv[1:5])
    enter({"drbd": drbd, "drbdlinks": drbdlinks})
    return run_tests(functions_of(globals()), lambda test: test(conf, setup))


if __name__ == "__main__":
    sys.exit(main())
