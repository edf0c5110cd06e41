#!/usr/bin/env python3
"""Debian's drbdadm 9, and metadata v09, with our drbdsetup and engine below them. One story.

usage: tools_9_scenarios.py STAGE
"""

import json
import sys

from harness.checks import ended, same, until
from harness.nodes import Cluster
from harness.pair import Pair
from harness.runner import main, run_scenarios

from drbdadm_9 import install_drbdadm_9

CONFIGURATION = """global {{ usage-count no; cmd-timeout-short 60; }}
resource r0 {{
    options {{ auto-promote no; {options} }}
    net {{ connect-int 1; ping-timeout 50; socket-check-timeout 5; verify-alg crc32c; {net} }}
    disk {{ c-max-rate 0; {disk} }}
    handlers {{ fence-peer "env > /tmp/fenced; exit 4"; after-resync-target "env > /tmp/synced"; }}
    volume 0 {{ device minor 0; disk /dev/sdb1; meta-disk internal; }}
    on alpha {{ node-id 3; address 10.78.0.11:{port}; }}
    on beta {{ node-id 1; address 10.78.0.12:{port}; }}
    connection-mesh {{ hosts alpha beta; }}
}}
"""


class PairOf9(Pair):
    """drbdadm is the original there, also for the handlers; ours is drbdadm-ours."""

    def __init__(self, cluster):
        super().__init__(cluster)
        install_drbdadm_9(cluster)
        self.configure()

    def text(self, options="", net="", disk="", port=7789):
        return CONFIGURATION.format(options=options, net=net, disk=disk, port=port)

    def in_sync(self):
        for node in self.nodes:
            until(lambda: node.run("drbdsetup", "dstate", "0") == "UpToDate/UpToDate\n"
                  and node.run("drbdsetup", "cstate", "0") == "Connected\n", "both are in sync", 60)

    def beta_has_all(self):
        self.in_sync()
        sums = [node.shell("set -o pipefail; dd if=/dev/sdb1 bs=1M count=16 iflag=direct status=none | cksum")
                for node in self.nodes]
        same(*sums)


def peer_device(node):
    return json.loads(node.run("drbdsetup", "status", "--json"))[0]["connections"][0]["peer_devices"][0]


def drbdadm_9_makes_a_pair_and_promotes(pair):
    pair.each("drbdadm", "--max-peers=3", "--force", "create-md", "r0")
    same(pair.alpha.shell("LOCKSTEP_ENGINE_OPTIONS=--recovery=yes drbdadm up r0"), "")
    same(pair.alpha.run("drbdadm", "status", "r0"),
         "r0 role:Secondary\n  disk:Inconsistent\n  beta connection:Connecting\n\n")
    ended(pair.alpha.try_run("drbdadm", "primary", "r0"), 17, "r0: State change failed: (-2)")
    pair.beta.run("drbdadm", "adjust", "r0")
    pair.each("drbdadm", "wait-connect", "r0")
    pair.alpha.run("drbdadm", "primary", "--force", "r0")
    pair.write(pair.alpha)
    pair.beta_has_all()
    same(pair.alpha.run("drbdadm", "status", "r0"),
         "r0 role:Primary\n  disk:UpToDate\n  beta role:Secondary\n    peer-disk:UpToDate\n\n")
    same(pair.alpha.shell("drbdadm role r0; drbdadm cstate r0:beta; drbdadm dstate r0"),
         "Primary\nConnected\nUpToDate/UpToDate\n")
    until(lambda: "DRBD_PEER_NODE_ID=3\n" in pair.beta.try_run("cat", "/tmp/synced").stdout, "the handler has run")


def programs_read_numbers_names_and_the_path(pair):
    status = json.loads(pair.alpha.run("drbdsetup", "status", "--json", "r0"))[0]
    same((status["node-id"], status["connections"][0]["peer-node-id"], status["connections"][0]["name"]),
         (3, 1, "beta"))
    ended(pair.alpha.try_run("drbdsetup", "events2", "--now", "r0"), 0,
          "exists resource name:r0 role:Primary suspended:no force-io-failures:no may_promote:no",
          "exists connection name:r0 peer-node-id:1 conn-name:beta connection:Connected role:Secondary",
          "exists peer-device name:r0 peer-node-id:1 conn-name:beta volume:0 replication:Established",
          "exists path name:r0 peer-node-id:1 conn-name:beta local:ipv4:10.78.0.11:7789 "
          "peer:ipv4:10.78.0.12:7789 established:yes\nexists -\n")
    shown = json.loads(pair.alpha.run("drbdsetup", "show", "--json", "--show-defaults", "r0"))[0]
    same((shown["options"]["quorum"], shown["connections"][0]["net"]["connect-int"]), ("off", "1"))
    stored = pair.alpha.shell("drbdmeta --force 0 v09 /dev/sdb1 internal get-gi --node-id 1 2>/dev/null")
    same(pair.alpha.run("drbdadm", "get-gi", "r0"), stored)


def adjust_changes_what_differs_and_then_nothing(pair):
    same(pair.alpha.run("drbdadm", "-d", "adjust", "r0"), "")
    pair.adjust(options="on-no-data-accessible suspend-io; quorum off; twopc-timeout 100;",
                net="ko-count 9; transport tcp;", disk="al-extents 300; c-plan-ahead 0; resync-rate 8G;")
    ended(pair.alpha.try_run("drbdsetup", "show", "r0"), 0, "ko-count        \t9;", "al-extents      \t300;")
    pair.adjust(port=7790)
    ended(pair.alpha.try_run("ss", "-Htn", "state", "established"), 0, ":7790")
    pair.adjust()


def the_peer_stays_known_without_a_connection(pair):
    before = peer_device(pair.beta)["received"]
    for _ in range(2):
        pair.beta.run("drbdadm", "disconnect", "r0:alpha")
    ended(pair.beta.try_run("drbdadm", "status", "r0"), 0, "alpha connection:StandAlone")
    pair.beta.run("drbdadm", "outdate", "r0")
    same(pair.beta.run("drbdadm", "dstate", "r0"), "Outdated/DUnknown\n")
    pair.write(pair.alpha, seek=3)
    pair.beta.run("drbdadm", "connect", "r0")
    pair.beta_has_all()
    same(peer_device(pair.beta)["received"] - before, 1024)


def a_peer_device_is_named_by_peer_and_volume(pair):
    pair.alpha.run("drbdadm", "pause-sync", "r0:beta/0")
    pair.alpha.run("drbdadm", "invalidate-remote", "r0:beta/0")
    until(lambda: peer_device(pair.beta)["replication-state"] == "PausedSyncT", "the resync waits")
    ended(pair.alpha.try_run("drbdsetup", "wait-sync-volume", "r0", "1", "0", "--wfc-timeout=1"), 5)
    pair.alpha.run("drbdadm", "resume-sync", "r0")
    pair.each("drbdadm", "wait-sync", "r0")
    same(pair.alpha.run("drbdadm", "dstate", "r0"), "UpToDate/UpToDate\n")


def what_a_pair_cannot_have_is_refused_by_name(pair):
    for words, code, text in (
            ("new-peer r0 3 --_name=alpha", 10, "another node-id"),
            ("new-peer r0 32 --_name=gamma", 20, "from 0 to 31"),
            ("del-path r0 1 10.78.1.11:7789 10.78.1.12:7789", 10, "unknown path"),
            ("new-path r0 1 10.78.0.11:7789 10.78.0.12:7789", 10, "(173)"),
            ("del-path r0 1 10.78.0.11:7789 10.78.0.12:7789", 10, "(125)"),
            ("connect r0 1", 10, "(125)"),
            ("disconnect r0 2", 10, "unknown connection"),
            ("verify r0 1 7", 10, "unknown volume"),
            ("new-resource r0 2", 10, "another node-id"),
            ("cstate r1 1", 10, "(158)")):
        ended(pair.alpha.try_run("drbdsetup", *words.split()), code, text)
    same(pair.alpha.run("drbdadm", "-d", "adjust", "r0"), "")


def fencing_belongs_to_the_connection(pair):
    pair.adjust(net="fencing resource-and-stonith;")
    for words in ("new-peer r0 2 --_name=gamma", "resource-options r0 --quorum=majority"):
        ended(pair.alpha.try_run("drbdsetup", *words.split()), 10, "would fence its peer", "demote it first")
    pair.beta.run("drbdadm", "detach", "r0")
    pair.write(pair.alpha, seek=5)  # that drbdadm cannot be asked about a disk
    pair.beta.run("drbdadm", "attach", "r0")
    pair.beta_has_all()
    pair.beta.run("drbdadm", "disconnect", "--force", "r0")
    pair.write(pair.alpha, seek=6)
    ended(pair.alpha.try_run("cat", "/tmp/fenced"), 0,
          "UP_TO_DATE_NODES=0x00000008\n", "DRBD_PEER_NODE_ID=1\n", "DRBD_NODE_ID_1=beta\n")
    # The disk remembers it while no peer is configured.
    pair.beta.shell("drbdadm down r0 && drbdadm new-resource r0 && drbdadm new-minor r0 && drbdadm attach r0")
    same(pair.beta.run("drbdsetup", "dstate", "0"), "Consistent/DUnknown\n")
    pair.adjust()
    pair.beta_has_all()


def the_next_engine_knows_the_numbers(pair):
    before = pair.alpha.run("drbdsetup", "show", "r0")
    pair.alpha.run("drbdsetup", "restart-engine", "r0")
    pair.write(pair.alpha, seek=7)
    pair.beta_has_all()
    same(pair.alpha.run("drbdsetup", "show", "r0"), before)


def the_disk_of_another_node_is_refused(pair):
    pair.beta.run("drbdadm", "down", "r0")
    ended(pair.beta.try_run("drbdadm", "role", "r0"), 10, "Unknown resource")
    for old, text in (("node-id 1", "this is the disk of node 1"), ("node-id 3", "the nodes 3, 5 as peers")):
        pair.beta.run("sed", "-i", f"s/{old}/node-id 5/", "/etc/drbd.conf")
        ended(pair.beta.try_run("drbdadm", "up", "r0"), 1, "(119)", text)
        pair.beta.run("drbdadm", "down", "r0")
        pair.configure()


def our_drbdadm_takes_the_disks_as_they_are(pair):
    pair.write(pair.alpha, mib=2, seek=8)
    pair.alpha.run("drbdadm", "down", "r0")
    pair.each("mv", "/usr/sbin/drbdadm-ours", "/usr/sbin/drbdadm")
    pair.beta.run("drbdadm", "outdate", "r0")
    ended(pair.beta.try_run("drbdadm", "dstate", "r0"), 0, "Outdated")
    pair.each("drbdadm", "up", "r0")
    pair.beta_has_all()
    same(peer_device(pair.beta)["received"], 2048)
    pair.each("drbdadm", "down", "r0")
    pair.beta.run("drbdadm", "apply-al", "r0")
    ended(pair.beta.try_run("drbdadm", "dump-md", "r0"), 0, 'version "v09";', "max-peers 3;", "node-id 1;")


def run_all():
    with Cluster("tools-9", sys.argv[1]) as cluster:
        return 1 if run_scenarios([
            drbdadm_9_makes_a_pair_and_promotes,
            programs_read_numbers_names_and_the_path,
            adjust_changes_what_differs_and_then_nothing,
            the_peer_stays_known_without_a_connection,
            a_peer_device_is_named_by_peer_and_volume,
            what_a_pair_cannot_have_is_refused_by_name,
            fencing_belongs_to_the_connection,
            the_next_engine_knows_the_numbers,
            the_disk_of_another_node_is_refused,
            our_drbdadm_takes_the_disks_as_they_are,
        ], PairOf9(cluster), is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
