#!/usr/bin/env python3
"""cluster.conf as people have it, through `lockstep from-cman`: corosync, crm and Pacemaker take what is written.

usage: cluster_files.py LOCKSTEP-SETUP DRBD-AGENT DRBDLINKS-AGENT FILE-OR-DIRECTORY...

Whatever rgmanager ran is in it, or is named with the reason.
"""
import os
import re
import sys
import xml.etree.ElementTree as xml

from harness.offline_cluster import ROOM, OfflineCluster, enter, run
from harness.samples import samples
from harness.tap import Tap

CRM, COROSYNC, HOSTS = (f"{ROOM}/{name}" for name in ("cluster.crm", "corosync.conf", "hosts"))


def content(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def what_ran(cluster):
    """What the services of a cluster.conf are made of."""
    for top in cluster.findall("rm/service") + cluster.findall("rm/vm"):
        for each in top.iter():
            # An export is the directory and the client, which have names of their own.
            if each.tag != "nfsexport":
                yield (each.get("resource") or each.get("ref") or each.get("name") or
                       each.get("address"))


def problems(setup, path):
    cluster = xml.parse(path).getroot()
    nodes = [each.get("name") for each in cluster.iter("clusternode")]
    with open(HOSTS, "w", encoding="utf-8") as file:
        file.writelines(f"192.0.2.{number} {name}\n" for number, name in enumerate(nodes, 1))
    for each in (CRM, COROSYNC):
        if os.path.exists(each):
            os.unlink(each)
    said = run(setup, "from-cman", path, "--to", ROOM)
    for each in what_ran(cluster):
        if each not in said + content(CRM):
            yield f"{each} is gone without a word: {said}"
    run("corosync", "-t", "-c", COROSYNC)
    answer = OfflineCluster(nodes).run("crm", "configure", "load", "update", CRM)
    # Who had no fence device has none now, and is told so.
    others = [each for each in re.findall(".*(?:ERROR|WARNING).*", answer) if "Blind faith" not in each]
    yield from others


def main():
    setup, drbd, drbdlinks = map(os.path.abspath, sys.argv[1:4])
    files = [os.path.abspath(each) for each in samples(sys.argv[4:])]
    enter({"drbd": drbd, "drbdlinks": drbdlinks})
    with open(HOSTS, "w", encoding="ascii"):
        pass
    run("mount", "--bind", HOSTS, "/etc/hosts")
    tap = Tap()
    for path in files:
        found = list(problems(setup, path))
        tap.check(os.path.basename(path), not found, "\n".join(found))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
