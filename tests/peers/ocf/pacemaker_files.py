#!/usr/bin/env python3
"""Lines for crm or pcs that people have, with our agent in the place of ocf:linbit:drbd and with the original.

usage: pacemaker_files.py DRBD-AGENT LOCKSTEP-SETUP FILE-OR-DIRECTORY...

The tools complain of the same and write the same: they ask the agent for its parameters, actions and
times. `lockstep doctor` reads the result, and has a way out of what it finds.
"""
import difflib
import json
import os
import re
import sys

from harness.drbdlinks.surroundings import read
from harness.offline_cluster import AGENTS, ROOM, OfflineCluster, enter, run
from harness.samples import samples
from harness.tap import Tap, skip

AGENT = f"{AGENTS}/linbit/drbd"


def cluster_of(text):
    """The nodes have the numbers that the file gives them."""
    nodes = re.findall(r"^node (?:(\d+): )?(\S+?):?(?= |$)", text, re.M) or [("", "alpha"), ("", "beta")]
    cluster = OfflineCluster([name for _number, name in nodes])
    for count, (number, name) in enumerate(nodes, 1):
        cluster.text = cluster.text.replace(f'id="{count}" uname="{name}"',
                                            f'id="{number or count}" uname="{name}"')
    return cluster


def load(path):
    """The cluster, and all that is said and written."""
    text = read(path)
    cluster = cluster_of(text)
    if text.startswith("pcs "):
        said = run("sh", "-c", f'pcs() {{ command pcs -f {cluster.path} "$@"; }}; . {path}', check=False)
    else:
        # Services that this machine lacks do not count.
        said = cluster.run("crm", "--force", "configure", "load", "update", path, check=False)
    # The original has times without their unit.
    return cluster, re.sub(r'(timeout="\d+|advised \d+)s\b', r"\1", said + cluster.text).splitlines()


def doctor(setup, cluster):
    said = cluster.run(setup, "doctor", "--json", "--node", cluster.nodes[0], "--drbd-conf", "/dev/null",
                       "--corosync-conf", f"{ROOM}/none", "--settings", "/dev/null",
                       "--state-directory", f"{ROOM}/none", check=False)
    return json.loads(said)["findings"]


def main():
    agent, setup = map(os.path.abspath, sys.argv[1:3])
    files = [os.path.abspath(each) for each in samples(sys.argv[3:])]
    if not os.path.exists(AGENT):
        skip("the agent of drbd-utils is not installed")
    enter({"drbd": agent})
    tap = Tap()
    for path in files:
        _cluster, theirs = load(path)
        run("mount", "--bind", agent, AGENT)
        cluster, ours = load(path)
        run("umount", AGENT)
        wrong = list(difflib.unified_diff(theirs, ours, "original", "ours", lineterm=""))
        wrong += [f"no way out of: {each}" for each in doctor(setup, cluster) if not each["remedy"]]
        tap.check(os.path.basename(path), not wrong, "\n".join(wrong))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
