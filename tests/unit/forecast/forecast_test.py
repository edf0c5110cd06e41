"""lockstep-forecast with Pacemaker's own scheduler, on a CIB that is a file.

    forecast_test.py LOCKSTEP-FORECAST     prints TAP
"""

import json
import os
import subprocess
import sys

from harness.offline_cluster import ROOM, OfflineCluster, enter, functions_of, run
from harness.tap import run_tests

RESOURCES = """<resources>
<clone id="ms"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
  <primitive id="r0" class="ocf" provider="pacemaker" type="Stateful">
    <instance_attributes id="i"><nvpair id="i1" name="drbd_resource" value="r0"/></instance_attributes>
  </primitive></clone>
<group id="service">
  <primitive id="data" class="ocf" provider="pacemaker" type="Dummy">
    <instance_attributes id="d"><nvpair id="d1" name="passwd" value="lrm://"/></instance_attributes></primitive>
  <primitive id="log" class="ocf" provider="pacemaker" type="Dummy"/>
  <primitive id="address" class="ocf" provider="pacemaker" type="Dummy">
    <instance_attributes id="a"><nvpair id="a1" name="fake" value="1"/></instance_attributes></primitive></group>
<primitive id="unrelated" class="ocf" provider="pacemaker" type="Dummy"/></resources>"""
CONSTRAINTS = """<constraints>
<rsc_colocation id="with" score="INFINITY" rsc="service" with-rsc="ms" with-rsc-role="Promoted"/>
<rsc_order id="after" first="ms" first-action="promote" then="service" then-action="start"/></constraints>"""


class Case:
    def __init__(self, program):
        self.program = program
        self.cluster = OfflineCluster(("alpha", "beta"))
        self.cluster.text = self.cluster.text.replace("<resources/>", RESOURCES).replace("<constraints/>", CONSTRAINTS)
        self.cluster.run("crm_attribute", "--name=stonith-enabled", "--update=false")
        for node, score in (("alpha", 1000), ("beta", 10)):
            self.cluster.run("crm_attribute", f"--node={node}", "--name=master-r0", f"--update={score}")
        self.cluster.simulate()
        self.first = self.cluster.text

    def after(self, *command, question=""):
        self.cluster.text = self.first
        if command:
            self.cluster.run(*command)
            self.cluster.simulate()
        return self.forecast(question)

    def forecast(self, question=""):
        done = subprocess.run([self.program, f"{ROOM}/copies"], input=f"resource r0 alpha beta\n{question}", text=True,
                              env={**os.environ, "CIB_file": self.cluster.path}, capture_output=True, check=False)
        assert done.returncode == 0, done.stderr
        assert not os.path.exists(f"{ROOM}/copies"), "a copy of the CIB was left"
        return json.loads(done.stdout)["r0"]


def the_successor_and_the_members_of_the_service_are_found(case):
    found = case.after()
    assert (found["runs_on"], found["successor"], found["obstacle"], found["down"]) == ("alpha", "beta", "", ""), found
    assert [(each["id"], each.get("parameters")) for each in found["members"]] == [
        ("data", None), ("log", {}), ("address", {"fake": "1"})], found


def whatever_keeps_pacemaker_from_a_takeover_is_named(case):
    for cause, *command in (
            ("maintenance mode", "crm_attribute", "--name=maintenance-mode", "--update=true"),
            ("beta is in standby", "crm_attribute", "--node=beta", "--name=standby", "--update=on"),
            ("bans service from beta", "crm_resource", "--resource=service", "--ban", "--node=beta"),
            ("log is unmanaged", "crm_resource", "--resource=log", "--meta", "--set-parameter=is-managed",
             "--parameter-value=false"),
            ("promote no other node", "crm_attribute", "--node=beta", "--name=master-r0", "--delete")):
        found = case.after(*command)
        assert found["runs_on"] == "alpha" and cause in found["obstacle"], (cause, found)
    assert "corosync would lose its quorum" in case.after(question="quorum beta\n")["obstacle"]


def a_failed_start_on_the_standby_counts(case):
    found = case.after("crm_attribute", "--node=beta", "--type=status", "--name=fail-count-log#start_0",
                       "--update=INFINITY")
    assert "would not run address, log" in found["obstacle"], found


def a_recovery_that_cannot_complete_is_named(case):
    case.after("crm_resource", "--resource=log", "--meta", "--set-parameter=is-managed", "--parameter-value=false")
    for name, value in (("stonith-enabled", "true"), ("have-watchdog", "true"), ("stonith-watchdog-timeout", "10")):
        case.cluster.run("crm_attribute", f"--name={name}", f"--update={value}")
    found = case.forecast()
    assert "would not" in found["obstacle"] and "log is unmanaged" in found["obstacle"], found


def a_watchdog_fences_only_beside_a_third_vote(case):
    for name, value in (("stonith-enabled", "true"), ("have-watchdog", "true"), ("stonith-watchdog-timeout", "10")):
        case.cluster.run("crm_attribute", f"--name={name}", f"--update={value}")
    assert not case.forecast()["unfenceable"]
    assert "add a quorum device" in case.forecast("two-node\n")["obstacle"]


def an_old_fencer_must_outlast_the_watchdog(case):
    def obstacle(**properties):
        for name, value in properties.items():
            case.cluster.run("crm_attribute", f"--name={name.replace('_', '-')}", f"--update={value}")
        return case.forecast()["obstacle"]

    case.after()
    assert not obstacle(stonith_enabled="true", have_watchdog="true", stonith_watchdog_timeout="70", dc_version="2.1.5-a3f44794f94")
    assert "set the property stonith-timeout higher" in obstacle(stonith_watchdog_timeout="90s")
    assert not obstacle(dc_version="2.1.10-5693eaeee")
    assert not obstacle(dc_version="2.1.7", stonith_timeout="2min")


def a_negative_watchdog_timeout_stands_for_twice_that_of_sbd(case):
    def obstacle(settings):
        with open("/etc/default/sbd", "w", encoding="utf-8") as file:
            file.write(settings)
        return case.forecast()["obstacle"]

    case.after()
    for name, value in (("stonith-enabled", "true"), ("have-watchdog", "true"), ("stonith-watchdog-timeout", "-1"),
                        ("dc-version", "2.1.5")):
        case.cluster.run("crm_attribute", f"--name={name}", f"--update={value}")
    run("mount", "-t", "tmpfs", "tmpfs", "/etc/default")
    try:
        assert not obstacle("SBD_WATCHDOG_TIMEOUT=35\n")
        assert "stonith-timeout higher than 72 s" in obstacle('SBD_WATCHDOG_TIMEOUT=5\n SBD_WATCHDOG_TIMEOUT="36"\n')
        assert "no effect without SBD_WATCHDOG_TIMEOUT" in obstacle("# SBD_WATCHDOG_TIMEOUT=5\n")
    finally:
        run("umount", "/etc/default")


def a_node_is_fenceable_by_the_rules_of_the_fencer(case):
    def unfenceable(offered, *levels):
        case.cluster.text = with_devices
        if levels:
            case.cluster.run("cibadmin", "--create", "--scope=configuration", "--xml-text", "<fencing-topology>" + "".join(
                f'<fencing-level id="l{at}" index="{at}" {each}/>' for at, each in enumerate(levels, 1)) + "</fencing-topology>")
        return case.forecast(f"devices alpha {offered}\n")["unfenceable"].get("alpha", "")

    case.cluster.text = case.first.replace("</resources>", "".join(
        f'<primitive id="{each}" class="stonith" type="fence_any"/>' for each in ("left", "right")) + "</resources>")
    case.cluster.run("crm_attribute", "--name=stonith-enabled", "--update=true")
    case.cluster.run("crm_attribute", "--node=alpha", "--name=rack", "--update=1")
    case.cluster.simulate()
    with_devices = case.cluster.text
    assert "no fencing device runs for alpha" in unfenceable("")
    assert unfenceable("left") == unfenceable("left", 'target="beta" devices="right"') == ""
    for selector in ('target="alpha"', 'target-pattern="^al"', 'target-attribute="rack" target-value="1"'):
        assert unfenceable("left", f'{selector} devices="left,right"').endswith("can use: right"), selector
    assert unfenceable("left right", 'target="alpha" devices="left,right"') == ""
    assert unfenceable("left", 'target="alpha" devices="right"', 'target="alpha" devices="left"') == ""
    assert unfenceable("left", 'target="alpha" devices="right"', 'target-pattern="." devices="left"') != ""


def a_ban_of_another_resource_does_not_count(case):
    assert case.after("crm_resource", "--resource=unrelated", "--ban", "--node=beta")["obstacle"] == ""


def a_stopped_service_is_down(case):
    found = case.after("crm_resource", "--resource=address", "--meta", "--set-parameter=target-role",
                       "--parameter-value=Stopped")
    assert found["is_disabled"] and "does not run address on alpha" in found["down"], found


if __name__ == "__main__":
    enter({})
    case = Case(sys.argv[1])
    sys.exit(run_tests([each for each in functions_of(globals()) if each is not Case], lambda test: test(case)))
