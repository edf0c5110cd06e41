"""Upgrades from an earlier release node by node, and goes back, while a service of lockstepd writes.

    upgrade_scenarios.py STAGE CACHE RELEASE     prints TAP; the release is built from git history and kept in CACHE
"""

import shutil
import sys
import tempfile
from pathlib import Path

from harness import TREE
from harness.account import BLOCKS, DEVICE, WRITER, Account, contents
from harness.checks import SLOWNESS, expect, refused, same, until
from harness.commands import run
from harness.daemons import LOG
from harness.kept import kept
from harness.runner import main, run_scenarios

from deployment import deployment, uses_padding

SERVICE = """services {{ command writer {{
    start "setsid flock /run/writer python3 -B {writer} {device} {blocks} $$ $(($(wc -l <{log}) + 1)) \
>>{log} 2>>{log}.errors </dev/null & echo $! >/run/writer.pid";
    stop "pkill -g $(cat /run/writer.pid); rm -f /run/writer.pid; flock /run/writer true";
    monitor "test -e /run/writer.pid";
}} }}"""


def build_release(release, into):
    known = run("git", "-C", TREE, "cat-file", "-e", release, check=False).returncode == 0
    expect(known, f"this clone lacks the commit {release}; run git fetch --unshallow")
    with tempfile.TemporaryDirectory() as source:
        run("bash", "-ec", 'git -C "$0" archive "$1" | tar -x; . tests/support/prepare.sh; '
            "prepare_build demo programs; prepare_stage demo", TREE, release, cwd=source)
        shutil.move(f"{source}/build/demo/stage", into)


def writes_go_on(it, account):
    primary = it.whole()
    account.read_on()
    goal = account.count + 20

    def has_written():
        same(Path(f"{account.path}.errors").read_text(encoding="utf-8"), "")
        account.read_on()
        return account.count >= goal
    until(has_written, "more acknowledged writes", 40)
    return primary


def install(it, node, stage, in_place):
    """The steps of doc/upgrades.md."""
    node.run("cp", "-a", "--remove-destination", f"{stage}/usr", "/")
    node.run("lockstep", "status")  # the tools of one version reach the daemon of the other
    node.run("pkill", "-x", "lockstepd")
    it.running.pop(node).process.wait(30 * SLOWNESS)
    it.start_daemon(node)
    it.whole()
    old = [each.name for each in it.cluster.nodes if "versions" not in each.run("lockstep", "--help")]
    if old and node.name not in old:
        refused(node, "lockstep", "apply", "--yes", saying="upgrade " + ", ".join(old))
    if node in it.replicas:
        node.shell("drbdsetup restart-engine r0 && drbdadm wait-sync r0" if in_place else
                   "lockstep standby && drbdadm down r0 && drbdadm up r0 && lockstep online && drbdadm wait-sync r0")
        node.shell(f"cmp /proc/$(pgrep -nx lockstep-engine)/exe {stage}/usr/lib/lockstep/lockstep-engine")


def upgrade_and_go_back(kind, old, new, in_place=False):
    # Every node sees the tree, so the writer's log is there.
    with tempfile.TemporaryDirectory(dir=new.parent) as shared, deployment("upgrade", old, kind) as it:
        old = shutil.copytree(old, f"{shared}/old", symlinks=True)
        account = Account(f"{shared}/log")
        Path(f"{account.path}.errors").touch()
        if in_place:
            it.cluster.environment = [f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG} --recovery=yes"]
        it.cluster.start()
        it.create(SERVICE.format(writer=WRITER, device=DEVICE, blocks=BLOCKS, log=account.path))
        primary = writes_go_on(it, account)
        for stage in new, old:
            for node in sorted(it.cluster.nodes, key=lambda each: each is primary):
                install(it, node, stage, in_place=in_place and stage is new and node is primary)
                primary = writes_go_on(it, account)
                if stage is new and node in it.replicas:
                    expect(not uses_padding(node, kind), f"the disk of {node.name} is not converted")
                # Later writes could hide a loss, so the data are checked at each step.
                primary.shell("pkill -STOP -f acknowledged_[w]riter; "
                              "until pgrep -r T -f '^python3.*acknowledged_[w]riter'; do sleep 0.01; done")
                account.check(lambda: contents(primary))
                it.disks_are_equal()
                primary.run("pkill", "-CONT", "-f", "acknowledged_[w]riter")


def a_pair_is_upgraded_and_downgraded_under_a_writer(old, new):
    upgrade_and_go_back("pair-v08", old, new)


def three_replicas_are_upgraded_and_downgraded_under_a_writer(old, new):
    upgrade_and_go_back("mesh", old, new)


def engines_are_replaced_under_a_writer_that_stays(old, new):
    for kind in "pair-v08", "mesh":
        upgrade_and_go_back(kind, old, new, in_place=True)


def run_all():
    release = sys.argv[3]
    return run_scenarios([
        a_pair_is_upgraded_and_downgraded_under_a_writer,
        three_replicas_are_upgraded_and_downgraded_under_a_writer,
        *([] if release == "e9994da6" else [engines_are_replaced_under_a_writer_that_stays]),
    ], kept(Path(sys.argv[2], f"release-{release}"), lambda into: build_release(release, into)),
        Path(sys.argv[1]).resolve())


if __name__ == "__main__":
    main(run_all)
