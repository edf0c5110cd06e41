"""The commands that people type, with 3, 30 and 300 resources of three replicas.

Ten times the resources may cost twelve times as much, and status answers within a second. $COUNTS: other numbers, with commas."""

import itertools
import os
import statistics
import time

from harness import disks
from harness.checks import until
from harness.corosync import CorosyncCluster

from node_loss import SMALL
from thousand import LIMIT, Fleet

COUNTS = [int(each) for each in os.environ.get("COUNTS", "3,30,300").split(",")]
RECIPE = "services { mount @device@ @directory@ ext4; }\n"
STATUS = "status"


def seconds(action):
    began = time.monotonic()
    action()
    return time.monotonic() - began


def timed_commands(bench, fleet):
    alpha = fleet.alpha

    def typed(line, after=lambda: None, runs=min(bench.runs, 3)):
        seen = []
        for _ in range(runs):
            seen.append(seconds(lambda: alpha.shell(line, seconds=LIMIT)))
            after()
        return statistics.median(seen)

    def until_safe():
        until(lambda: alpha.on_terminal("lockstep", "status", "all", seconds=LIMIT).count("Safe: ") == fleet.count,
              "all resources to be safe", LIMIT, 1)

    def move_back():
        until_safe()
        alpha.shell("lockstep evict r0 --to alpha", seconds=LIMIT)
        until_safe()

    until_safe()
    yield STATUS, statistics.median(seconds(lambda: alpha.on_terminal("lockstep", "status")) for _ in range(bench.runs))
    yield "the exporter", typed("lockstep-exporter --once")
    yield "doctor", typed("lockstep doctor || test $? = 1")
    alpha.shell("""mkdir -p /etc/drbd.d; echo 'include "drbd.d/*.res";' >>/etc/drbd.conf""")  # add needs that line
    yield "apply", typed("echo '# a comment' >>/etc/lockstep.conf; lockstep apply --yes")
    alpha.write("/etc/lockstep/recipes/files.conf", RECIPE)
    yield "add --dry-run", typed("lockstep add files --recipe files --disk /dev/spare --dry-run")
    yield "evict", typed("lockstep evict r0", move_back, 1)
    yield "drain", typed("lockstep drain", runs=1)
    fleet.kill_daemon(alpha)
    alpha.shell("drbdadm down all", seconds=LIMIT)
    yield "drbdadm up all", typed("drbdadm up all", runs=1)


def measured(bench, count):
    usual, disks.LOOP_NODES = disks.LOOP_NODES, max(disks.LOOP_NODES, 7 * count)
    earlier_loops = disks.loop_numbers() | set(range(usual))
    with CorosyncCluster("commands", bench.stage, ("alpha", "beta", "gamma"), real_time=True, encrypted=True) as cluster:
        for node in cluster.nodes:
            node.add_disk("spare", 64 << 20)
            for index in range(count):
                node.add_disk(f"disk{index}", SMALL)
        cluster.start()
        fleet = Fleet(cluster, count)
        fleet.seconds_to_come_up()
        seen = dict(timed_commands(bench, fleet))
    disks.LOOP_NODES = usual
    disks.remove_loop_devices(disks.loop_numbers() - earlier_loops)
    return seen


def commands(bench):
    seen = {count: measured(bench, count) for count in COUNTS}
    for few, many in itertools.pairwise(COUNTS):
        for what, value in seen[many].items():
            bench.row(f"{many} resources, {what}", 1000 * value, "ms", f"{few} resources", 1000 * seen[few][what],
                      1.2 * many / few, below=True)
    bench.row(f"{COUNTS[-1]} resources, {STATUS}", 1000 * seen[COUNTS[-1]][STATUS], "ms", "a second", 1000, 1, below=True)
