"""A service on a replicated device, that Pacemaker keeps: configured by the example for crm, moved by
hand, and by the death of its node.

    pacemaker_scenarios.py STAGE [PART OF A SCENARIO'S NAME...]     prints TAP

alpha and beta have the disks, gamma votes. Their daemons keep the record, and Pacemaker promotes.
"""

import hashlib
import re
import sys

from harness.checks import ended, expect, until
from harness.pacemaker import PacemakerCluster
from harness.pacemaker_service import DATA, LINBITS, Service, add_disk_and_linbits_agent, agent_of_linbit, lines_for_crm
from harness.runner import after, first_of, main, run_scenarios


def crm_takes_the_lines_and_the_service_runs(it):
    said = it.alpha.configure(lines_for_crm())
    expect(not re.search(r"(WARNING|ERROR).*(r0|data|links|service)", said), said)
    it.until_served_somewhere()
    it.until_in_sync()
    until(lambda: [it.score(each) for each in it.replicas] == ["10000", "10000"], "both may be promoted")
    expect(not it.cluster.view().failures, it.cluster.view().failures)


def it_moves_when_it_is_told_to(it):
    old = it.active
    new = it.other(old)
    it.write(old, "before-the-move")
    it.alpha.crm("resource", "move", "service", new.name)
    it.until_served(new)
    new.run("test", "-e", f"{DATA}/before-the-move")
    it.alpha.crm("resource", "clear", "service")
    expect(not it.cluster.view().failures, it.cluster.view().failures)


@after(it_moves_when_it_is_told_to)
def commands_that_would_bypass_pacemaker_name_its_own(it):
    active = it.active
    for node in (active, it.gamma):
        for words, named in ((("evict", "r0", "--to", "beta"), "crm resource move ms_r0 beta"),
                             (("hold", "r0"), "crm resource unmanage ms_r0"),
                             (("maintenance", "r0"), "crm resource maintenance ms_r0 on"),
                             (("standby", "beta"), "crm node standby beta")):
            # The name of the clone is unknown for a moment after a change of the CIB.
            until(lambda: named in node.try_run("lockstep", *words).stdout, f"{words} names {named}")
    ended(active.try_run("lockstep", "demote", "r0"), 1, "Pacemaker manages resource r0", "crm resource demote")
    ended(it.other(active).try_run("lockstep", "promote", "r0"), 1, "crm resource move")
    it.until_served(active)
    until(lambda: re.search(f"r0 moved from .* to {active.name}", it.gamma.run("lockstep", "history")),
          "the history has Pacemaker's move")


def a_node_in_standby_gives_it_away(it):
    old = it.active
    old.crm("node", "standby")
    it.until_served(it.other(old))
    it.cluster.until(lambda view: view.runs_on("r0") == {it.other(old).name}, "it is stopped there")
    until(lambda: it.score(old) is None, "a node without it has no score")
    old.crm("node", "online")
    it.until_in_sync()
    expect(not it.cluster.view().failures, it.cluster.view().failures)


def a_node_that_lacks_writes_is_not_promoted(it):
    """Pacemaker knows it, and that it has them again, without a monitor."""
    primary = it.active
    secondary = it.other(primary)
    with it.maintenance():
        secondary.run("drbdadm", "disconnect", "r0")
        it.write(primary, "without-the-other")
        until(lambda: it.score(secondary) is None and it.grade(secondary) == "-1000000",
              "it does not ask to be promoted any more")
        secondary.run("drbdadm", "connect", "r0")
        it.until_in_sync()
        until(lambda: it.score(secondary) == "10000" and it.grade(secondary) == "10102", "it asks again")


def a_lost_replica_is_told_at_once_and_the_rest_when_it_has_settled(it):
    primary = it.active
    secondary = it.other(primary)
    with it.maintenance():
        it.set_score_delay(3600)
        secondary.run("drbdadm", "down", "r0")
        until(lambda: it.score(secondary) is it.grade(secondary) is None, "nobody knows its data")
        primary.wait_for(disks="UpToDate/Outdated")
        expect(it.grade(primary) == "10102", "it is as good as it was")
        it.set_score_delay(0)
        until(lambda: it.grade(primary) == "10101", "it is alone")
        secondary.run("drbdadm", "up", "r0")
        until(lambda: [it.grade(each) for each in it.cluster.nodes] == ["10102", "10102", None],
              "both are as good as they were")
        until(lambda: it.score(secondary) == "10000", "it asks to be promoted")
        it.set_score_delay(5)


def in_maintenance_nothing_is_undone(it):
    primary = it.active
    with it.maintenance():
        primary.run("drbdlinks", "stop")
        primary.run("umount", DATA)
        primary.run("drbdadm", "secondary", "r0")
        it.cluster.settle()
        expect(primary.state()[1] == "Secondary/Secondary", "it stays as it was made by hand")
        primary.run("lockstep", "release", "r0")
        it.alpha.crm("resource", "refresh")
        it.cluster.until(lambda view: not view.promoted_on("r0") | view.runs_on("links"),
                         "Pacemaker knows it")
    it.until_served_somewhere()


def a_parameter_changes_without_a_restart(it):
    def running():
        return [node.run("pidof", "lockstep-engine") for node in it.replicas]
    before, active = running(), it.active
    it.alpha.crm("resource", "param", "r0", "set", "wfc_timeout", "6")
    it.cluster.until(lambda _: it.reloaded(), "Pacemaker has told both")
    it.cluster.settle()
    expect(running() == before and it.active is active, "nothing was restarted or moved")
    it.until_served(active)


def it_survives_the_death_of_its_node(it):
    old = it.active
    new = it.other(old)
    it.write(old, "before-the-death")
    it.cluster.switch.done.clear()
    with it.cluster.slow_to_boot(old):
        it.cluster.switch.pull_plug(old)
        it.cluster.until_runs("address", on=new)
    new.run("test", "-e", f"{DATA}/before-the-death")
    it.write(new, "after-the-death")
    expect(("reboot", old.name, "pacemaker") in it.cluster.switch.done, it.cluster.switch.done)
    it.cluster.until_online()
    it.until_in_sync()
    it.until_served(new)


def linbits_own_agent_runs_it_as_well(it):
    """Debian's file, as it is."""
    expect(it.alpha.run("sha256sum", LINBITS).split()[0] == hashlib.sha256(agent_of_linbit()).hexdigest(),
           "it is LINBIT's")
    it.alpha.crm("resource", "stop", "ms_r0")
    it.cluster.until(lambda view: not view.runs_on("r0"), "it is stopped")
    it.alpha.run("cibadmin", "--modify", "--xml-text", '<primitive id="r0" provider="linbit"/>')
    it.alpha.crm("resource", "start", "ms_r0")
    it.until_served_somewhere()
    it.until_in_sync()
    new = it.other(it.active)
    it.alpha.crm("resource", "move", "service", new.name)
    it.until_served(new)
    expect(not it.cluster.view().failures, it.cluster.view().failures)


SCENARIOS = first_of([
    crm_takes_the_lines_and_the_service_runs,
    it_moves_when_it_is_told_to,
    commands_that_would_bypass_pacemaker_name_its_own,
    a_node_in_standby_gives_it_away,
    a_node_that_lacks_writes_is_not_promoted,
    a_lost_replica_is_told_at_once_and_the_rest_when_it_has_settled,
    in_maintenance_nothing_is_undone,
    a_parameter_changes_without_a_restart,
    it_survives_the_death_of_its_node,
    linbits_own_agent_runs_it_as_well,
])


def program():
    with PacemakerCluster("pacemaker", sys.argv[1], ("alpha", "beta", "gamma"), networks=2,
                          environment=["LOCKSTEP_ENGINE_OPTIONS=--log=/var/log/engine.log"]) as cluster:
        for node in cluster.nodes[:2]:
            add_disk_and_linbits_agent(node)
        it = Service(cluster)
        it.found()
        parts = sys.argv[2:]
        wanted = [each for each in SCENARIOS if not parts or each is SCENARIOS[0]
                  or any(part in each.__name__ for part in parts)]
        bad = run_scenarios(wanted, it)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(program)
