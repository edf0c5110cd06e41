"""Commits on a pair while its Secondary has a snapshot. The control is the same load without one."""

import contextlib
import json
import math
import os
from functools import partial

from database import Server, mounted
from large_volumes import in_turns
from servers import Engine, run, synced, wait_until


@contextlib.contextmanager
def snapshot_of(bench, host):
    directory = f"{bench.directory}/snapshot"
    os.makedirs(directory, exist_ok=True)
    run(f"{bench.stage}/usr/sbin/lockstep", "snapshot", "r0", "--raw", "--keep", directory, env=host.environment)
    try:
        yield
        run("dd", f"if={directory}/0.img", "of=/dev/null", "count=1")  # a failed snapshot costs nothing
    finally:
        run("umount", "-R", directory)
        wait_until(lambda: not any("snapshot" in each for each in os.listdir(f"{host.directory}/run/claims")), "its end")


def commits(bench, device, pattern, jobs):
    """Each block is written at most once, so none is saved yet."""
    part = (bench.size - bench.size // 64) // jobs >> 12 << 12
    said = run("fio", "--name=x", f"--filename={device}", f"--rw={pattern}", "--bs=4k", "--direct=1", "--fdatasync=1", f"--numjobs={jobs}",
               f"--size={part}", f"--offset_increment={part}", "--group_reporting", f"--runtime={round(bench.seconds * 1000)}ms",
               "--randrepeat=0", "--output-format=json")
    return (json.loads(said[said.index("{"):])["jobs"][0]["write"]["iops"],)


def snapshots(bench):
    options = f"--undo-directory={bench.directory}"
    left = Engine(bench, "snapshot-primary", 7871, 7872, device_nodes=True, options=options)
    right = Engine(bench, "snapshot-secondary", 7872, 7871, options=options)
    synced(left, right, "C")
    wait_until(lambda: os.path.exists(left.node), "the device node")

    def compare(what, unit, goal, measure):
        def beside():
            with snapshot_of(bench, right):
                return measure()
        seen = in_turns(bench, beside=beside, without=measure)
        bench.row(f"beside a snapshot: {what}", seen["beside"][0], unit, "without it", seen["without"][0], goal)

    compare("commits to a journal", "1/s", 0.8, partial(commits, bench, left.node, "write", 1))
    for jobs in 1, 8:
        compare(f"random commits, {jobs} at once", "1/s", 0.7, partial(commits, bench, left.node, "randwrite", jobs))
    with contextlib.ExitStack() as cleanup:
        server = Server(cleanup, f"{mounted(bench, cleanup, left, 'snapshotted')}/server", 7805)
        compare("pgbench, 1 client", "tps", 0.8, partial(server.measure, server.directory, 1, math.ceil(bench.seconds)))
    left.stop()
    right.stop()
