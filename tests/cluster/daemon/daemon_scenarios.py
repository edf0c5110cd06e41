"""Three nodes with corosync and lockstepd, two of them with a disk: who may be primary is decided by
the majority, and a node that dies is replaced by the one that has everything.

    daemon_scenarios.py STAGE LATER     prints TAP; LATER: a daemon of a later version
"""

import sys

from harness.checks import SLOWNESS, expect, until
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import DEVICE, DISK, ENVIRONMENT, HANDLERS, Daemons, is_in_group
from harness.runner import main, run_scenarios

CALLED = ("disconnected", "quorum-lost")  # by lockstepd


def a_majority_makes_the_record(it):
    it.configure(handlers=HANDLERS + "".join(f'{each} "touch /tmp/{each}";' for each in CALLED))
    for node in it.cluster.nodes:
        it.start_daemon(node)
    refused = it.alpha.try_run("lockstep", "create", "r0")
    expect(refused.returncode == 1 and "lockstep init" in refused.stdout, refused.stdout)
    it.alpha.run("lockstep", "init")
    it.alpha.run("lockstep", "add-node", "2")
    it.alpha.run("lockstep", "add-node", "3")
    # The other two are a majority, so gamma may still be outside their membership.
    until(lambda: len(it.status(it.gamma).get("nodes", ())) == 3, "gamma has the record")
    it.gamma.run("lockstep", "create", "r0", "--in-sync", "1")
    until(lambda: len(it.status(it.beta).get("nodes", ())) == 3, "beta knows all nodes")
    it.until_record(it.beta, primary=None, in_sync=[1])


def the_first_sync_puts_the_peer_into_the_set(it):
    for node in (it.alpha, it.beta):
        node.run("drbdadm", "--force", "create-md", "r0")
        node.run("drbdadm", "up", "r0")
    it.alpha.wait_for("Connected")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])
    it.write(it.alpha, 4)


def a_primary_goes_on_without_a_dead_peer(it):
    it.power_off(it.beta)
    it.write(it.alpha, 2)
    it.until_record(it.alpha, primary=1, in_sync=[1])
    it.start(it.beta)
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])


def commands_take_effect_while_daemons_come_and_go(it):
    """Each of them begins a new view, with which a proposal can be lost."""
    for _ in range(10):
        it.kill_daemon(it.gamma)
        it.alpha.run("lockstep", "--wait", "10", "hold", "r0")
        it.running[it.gamma] = Lines(it.gamma.command("lockstepd", "--log-to-stderr"))
        it.alpha.run("lockstep", "--wait", "10", "release", "r0")
        it.running[it.gamma].wait(is_in_group)
    it.until_record(it.gamma, primary=1, in_sync=[1, 2], held=False)


def the_survivor_is_promoted_with_every_byte(it):
    it.write(it.alpha, 8)
    before = it.checksum(it.alpha)
    it.power_off(it.alpha)
    it.beta.run("lockstep", "promote", "r0")
    it.until_record(it.gamma, primary=2, in_sync=[2])
    expect(it.checksum(it.beta) == before, "what was acknowledged is there")
    it.write(it.beta, 1)


def the_dead_primary_comes_back_as_a_secondary(it):
    it.start(it.alpha)
    it.until_record(it.gamma, primary=2, in_sync=[1, 2])
    waiting = Lines(it.alpha.command("lockstep", "--wait", "4", "promote", "r0"))
    until(lambda: it.resource(it.alpha)["waits-for"] == "other-primary", "alpha says why it waits")
    expect(waiting.process.wait(20 * SLOWNESS) == 1, "alpha is not promoted beside beta")
    until(lambda: it.resource(it.alpha)["waits-for"] == "not-wanted", "and the wish is forgotten")


def a_minority_promotes_nothing(it):
    it.alpha.run("lockstep", "demote", "r0")
    it.alpha.link(False)
    it.write(it.beta, 1)
    it.until_record(it.gamma, primary=2, in_sync=[2])
    until(lambda: not it.status(it.alpha)["majority"], "alpha has no majority")
    until(lambda: it.status(it.alpha)["corosync"] == {"quorate": False, "nodes": [1]},
          "corosync says the same")
    expect(it.status(it.gamma)["corosync"] == {"quorate": True, "nodes": [2, 3]}, "and there")
    refused = it.alpha.try_run("lockstep", "--wait", "3", "promote", "r0")
    expect(refused.returncode == 1, "alpha is not promoted")
    expect(it.resource(it.alpha)["waits-for"] == "no-majority", "and says why")
    expect("Secondary/" in it.alpha.run("drbdadm", "role", "r0"), "alpha is Secondary")
    it.alpha.run("lockstep", "demote", "r0")
    it.alpha.link(True)
    it.until_record(it.gamma, primary=2, in_sync=[1, 2])


def daemons_and_corosync_die_and_services_go_on(it):
    for node in it.cluster.nodes:
        it.kill_daemon(node)
        node.kill_corosync()
    it.write(it.beta, 1)
    for node in it.cluster.nodes:
        node.start_corosync()
        it.start_daemon(node)
    it.until_record(it.alpha, primary=2, in_sync=[1, 2])
    expect("Primary/" in it.beta.run("drbdadm", "role", "r0"), "beta is Primary")
    it.write(it.beta, 1)


def a_primary_without_a_majority_freezes(it):
    it.beta.link(False)
    until(lambda: "suspended:fencing" in it.beta.run("drbdsetup", "status", "r0", "--verbose")
          or "frozen" in it.beta.run("drbdsetup", "status", "r0", "--verbose"), "beta is frozen")
    until(lambda: not it.status(it.beta)["majority"], "beta has no majority")
    it.alpha.run("lockstep", "promote", "r0")
    it.until_record(it.gamma, primary=1, in_sync=[1])
    it.write(it.alpha, 1)
    for each in CALLED:
        until(lambda name=each: it.beta.try_run("test", "-e", f"/tmp/{name}").returncode == 0,
              f"the handler {each}")
    it.beta.link(True)
    until(lambda: not it.resource(it.beta)["engine"]["primary"], "beta is demoted", 60)
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])


def whoever_waits_for_a_frozen_primary_gets_errors_where_told_so(it):
    it.alpha.write("/etc/lockstep.conf", "common { on-no-quorum fail; }\n")
    it.alpha.run("lockstep", "reload")
    writer = Lines(it.alpha.command(
        "sh", "-c", f"while dd if=/dev/zero of={DEVICE} bs=64k count=64 oflag=direct; do :; done"))
    writer.wait(lambda line: "copied" in line)
    it.alpha.link(False)
    writer.wait(lambda line: "Input/output error" in line, 40)
    until(lambda: not it.resource(it.alpha)["engine"]["primary"], "alpha is demoted")
    it.alpha.link(True)
    it.until_record(it.gamma, primary=None, in_sync=[1, 2])
    it.alpha.run("lockstep", "promote", "r0")


def a_survivor_takes_over_by_itself(it):
    for node in it.cluster.nodes:
        node.write("/etc/lockstep.conf", "common { promotion self; }\n")
        node.run("lockstep", "reload")
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])
    it.write(it.alpha, 2)
    before = it.checksum(it.alpha)
    it.power_off(it.alpha)
    it.until_record(it.gamma, primary=2, in_sync=[2])
    until(lambda: "Primary/" in it.beta.run("drbdadm", "role", "r0"), "beta is Primary")
    expect(it.checksum(it.beta) == before, "what was acknowledged is there")
    it.write(it.beta, 1)


def a_demotion_by_hand_is_not_fought(it):
    it.beta.run("drbdadm", "secondary", "r0")
    it.until_record(it.gamma, primary=None, in_sync=[2], held=True)
    it.start(it.alpha)
    it.until_record(it.gamma, primary=None, in_sync=[1, 2])
    it.kill_daemon(it.gamma)
    it.start_daemon(it.gamma)
    it.until_record(it.gamma, primary=None, in_sync=[1, 2], held=True)
    expect(it.beta.run("drbdadm", "role", "r0").split() == ["Secondary/Secondary"], "both are")


def daemons_of_two_versions_serve_together(it):
    """They are replaced one by one, as an upgrade does it, and the first goes back once."""
    def replace(node, program, its_format):
        it.kill_daemon(node)
        it.start_daemon(node, program=program)
        for verb in ("hold", "release"):
            node.run("lockstep", "--wait", "20", verb, "r0")
        it.write(it.beta, 1)
        with open(f"{node.directory}/up/var/lib/lockstepd/state", "rb") as file:
            state = file.read()
        seen = state[state.rindex(b"LSTPS") + 5]  # the last in it counts
        expect(seen == its_format, f"the state of {node.name} is of format {seen}, not {its_format}")

    it.alpha.run("lockstep", "release", "r0")
    it.alpha.run("lockstep", "evict", "r0", "--to", "beta")
    it.until_record(it.gamma, primary=2, in_sync=[1, 2])
    replace(it.gamma, "lockstepd-later", 1)
    replace(it.gamma, "lockstepd", 1)
    replace(it.gamma, "lockstepd-later", 1)
    replace(it.beta, "lockstepd-later", 1)
    replace(it.alpha, "lockstepd-later", 7)
    it.until_record(it.gamma, primary=2, in_sync=[1, 2], held=False)
    for lines in it.running.values():
        while lines.next(0.1):
            pass
        ignored = [line for line in lines.all if "is ignored" in line]
        expect(not ignored, "\n".join(ignored))


def run(stage, later):
    with CorosyncCluster("daemon", stage, ("alpha", "beta", "gamma"),
                         environment=ENVIRONMENT, programs=(later,)) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", DISK)
        cluster.start()
        it = Daemons(cluster)
        bad = run_scenarios([
            a_majority_makes_the_record,
            the_first_sync_puts_the_peer_into_the_set,
            a_primary_goes_on_without_a_dead_peer,
            commands_take_effect_while_daemons_come_and_go,
            the_survivor_is_promoted_with_every_byte,
            the_dead_primary_comes_back_as_a_secondary,
            a_minority_promotes_nothing,
            daemons_and_corosync_die_and_services_go_on,
            a_primary_without_a_majority_freezes,
            whoever_waits_for_a_frozen_primary_gets_errors_where_told_so,
            a_survivor_takes_over_by_itself,
            a_demotion_by_hand_is_not_fought,
            daemons_of_two_versions_serve_together,
        ], it, is_story=True)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(lambda: run(*sys.argv[1:]))
