"""Options whose written default means something else than no value, in running engines.

    written_defaults_scenarios.py STAGE 2|3     prints TAP
"""

import sys

from harness.checks import expect, same
from harness.nodes import Cluster
from harness.resources import DISK, NAMES, Resource
from harness.runner import main, run_scenarios

DEFAULTS = {"al-extents": "1237", "c-min-rate": "250", "c-max-rate": "100M", "disk-timeout": "0",
            "rs-discard-granularity": "0"}


class Hosts(Resource):
    def text(self, written=(), **options):
        lines = "".join(f"{name} {DEFAULTS[name]}; " for name in written)
        return super().text(**options).replace("c-min-rate 0;", "").replace("disk {", f"disk {{ {lines}")

    def begin(self, written=()):
        self.take_down(written=written)
        self.create()


def shows_only(node, written):
    text = node.run("drbdsetup", "show", "r0")
    same([name for name in DEFAULTS if name in text], list(written))
    expect("_shows" not in text, text)
    same(node.run("drbdadm", "-d", "adjust", "r0"), "")


def up_and_a_new_engine_keep_them(hosts):
    hosts.begin(DEFAULTS)
    shows_only(hosts.alpha, DEFAULTS)
    hosts.alpha.run("drbdsetup", "restart-engine", "r0")
    hosts.in_sync()
    shows_only(hosts.alpha, DEFAULTS)


def adjust_follows_each_in_both_directions(hosts):
    hosts.begin()
    for name in DEFAULTS:
        for written in ([name], []):
            hosts.configure(written=written)
            same(hosts.alpha.run("drbdadm", "sh-list-adjustable", "r0"), "r0\n")
            hosts.alpha.run("drbdadm", "adjust", "r0")
            shows_only(hosts.alpha, written)


def program():
    with Cluster(f"written{sys.argv[2]}", sys.argv[1], networks=2,
                 environment=["LOCKSTEP_ENGINE_OPTIONS=--recovery=yes"]) as cluster:
        for node in map(cluster.node, NAMES):
            node.add_disk("sdb1", DISK // 4)
            node.start()
        hosts = Hosts(cluster, int(sys.argv[2]))
        return 1 if run_scenarios([up_and_a_new_engine_keep_them, adjust_follows_each_in_both_directions], hosts) else 0


if __name__ == "__main__":
    main(program)
