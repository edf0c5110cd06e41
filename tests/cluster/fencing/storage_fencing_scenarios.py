"""Two nodes fence each other by the real fence_scsi. Its sg_persist is an imitation that keeps the registered keys in a
directory which both nodes see. One story.

    storage_fencing_scenarios.py STAGE     prints TAP
"""

import os
import sys
import tempfile
from pathlib import Path

from harness.checks import ended, expect, same, until
from harness.corosync import CorosyncCluster
from harness.daemons import DISK, ENVIRONMENT, Daemons
from harness.runner import main, run_scenarios

# As on a SCSI disk, only a registered key can preempt another.
SG_PERSIST = r"""#!/bin/sh
cd "{keys}" || exit 1
exec 9<. && flock 9
while [ $# != 0 ]; do
    case $1 in
    -k | -r | -I | -R | -A) command=$1 ;;
    -K) own=$2 ;;
    -S) other=$2 ;;
    esac
    shift
done
case $command in
-k) ls | sed 's/^/    0x/' ;;
-r) ls | sed -n '1s/.*/    Key=0x& /p' ;;
-I) touch "$other" ;;
-A) [ -e "$own" ] && rm "$other" ;;
esac
"""
POLICY = """common { promotion self; }
fencing {
    monitor-interval 2;
    device disk { agent fence_scsi; devices /dev/sdb1; sg_persist_path /usr/bin/sg_imitation; sg_turs_path /bin/true; }
    node alpha { device disk; }
    node beta { device disk; }
}
"""


def registered(it):
    """The last digit of a key is the node's place in corosync's list."""
    return sorted(it.cluster.nodes[int(each[-1])].name for each in os.listdir(it.keys))


def until_usable(it):
    for node in it.cluster.nodes:
        until(lambda: it.status(node)["fencing"]["devices"][0]["health"] == "good", f"the device works on {node.name}", 40)
    same(registered(it), ["alpha", "beta"])


def a_pair_runs(it):
    it.configure()
    for node in it.cluster.nodes:
        node.write("/usr/bin/sg_imitation", SG_PERSIST.format(keys=it.keys))
        node.run("chmod", "+x", "/usr/bin/sg_imitation")
        node.write("/etc/lockstep.conf", POLICY)
        it.start_daemon(node)
    until(lambda: len(it.status(it.alpha)["members"]) == 2, "the daemons see each other")
    it.alpha.shell("lockstep init && lockstep add-node beta && lockstep create r0 --in-sync alpha")
    for node in it.cluster.nodes:
        node.shell("drbdadm --force create-md r0 && drbdadm up r0")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    it.until_record(it.beta, primary=1, in_sync=[1, 2])


def each_node_registers_its_key(it):
    until_usable(it)


def only_one_node_survives_a_partition(it):
    it.beta.link(False)
    it.write(it.alpha, 1)
    same(registered(it), ["alpha"])
    expect("Secondary/" in it.beta.run("drbdadm", "role", "r0"), "beta was promoted")
    ended(it.beta.try_run("lockstep", "--wait", "120", "fence", "alpha", seconds=130), 1)
    same(registered(it), ["alpha"])


def a_fenced_node_does_not_unfence_itself_alone(it):
    it.beta.run("lockstep", "reload")
    until(lambda: "not unfenced" in it.beta.run("lockstep", "status"), "status says why the device is unusable")
    ended(it.beta.try_run("lockstep", "fence", "alpha"), 1, "needs a majority")
    same(registered(it), ["alpha"])


def it_unfences_itself_when_it_rejoins(it):
    it.beta.link(True)
    until_usable(it)
    it.until_record(it.beta, primary=1, in_sync=[1, 2])


def nobody_is_fenced_by_a_disk_that_has_lost_its_keys(it):
    for each in Path(it.keys).iterdir():
        each.unlink()
    it.beta.link(False)
    for node, other in ((it.alpha, "beta"), (it.beta, "alpha")):
        ended(node.try_run("lockstep", "--wait", "120", "fence", other, seconds=130), 1, "this node is fenced on the device")
    expect("Secondary/" in it.beta.run("drbdadm", "role", "r0"), "beta was promoted")


def run(stage):
    # Every node sees the tree.
    with tempfile.TemporaryDirectory(dir=Path(stage).absolute().parent) as keys, CorosyncCluster(
            "storage-fencing", stage, ("alpha", "beta"), quorum="two_node: 1", environment=ENVIRONMENT) as cluster:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
        cluster.start()
        it = Daemons(cluster)
        it.keys = keys
        bad = run_scenarios([
            a_pair_runs,
            each_node_registers_its_key,
            only_one_node_survives_a_partition,
            a_fenced_node_does_not_unfence_itself_alone,
            it_unfences_itself_when_it_rejoins,
            nobody_is_fenced_by_a_disk_that_has_lost_its_keys,
        ], it, is_story=True)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(lambda: run(sys.argv[1]))
