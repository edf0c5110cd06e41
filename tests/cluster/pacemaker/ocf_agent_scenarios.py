"""ocf:lockstep:drbd, called as a cluster manager calls it, on a pair that has none: what each action does,
what it answers, and how long it takes at most.

    ocf_agent_scenarios.py STAGE [PART OF A SCENARIO'S NAME]     prints TAP
"""

import contextlib
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness.checks import SLOWNESS, expect, until
from harness.nodes import Cluster
from harness.pair import Pair
from harness.runner import main, run_scenarios
from harness.verified_load import KILL_ENGINE

AGENTS = "/usr/lib/ocf/resource.d"
OURS = f"{AGENTS}/lockstep/drbd"
DTD = "cd /usr/share/resource-agents && xmllint --noout --valid -"
RELAX_NG = "xmllint --noout --relaxng /usr/share/resource-agents/metadata.rng -"
LINES = """primitive p_r0 ocf:linbit:drbd params drbd_resource=r0 \\
    op monitor role=Master interval=10s op monitor role=Slave interval=20s
ms ms_r0 p_r0 meta master-max=1 clone-max=2 notify=true
property stonith-enabled=false
"""
TRACES = "/tmp/drbd.ocf.ra.debug"


class Answer:
    def __init__(self, done, seconds):
        self.code = done.returncode
        self.text = done.stdout
        self.seconds = seconds
        reasons = re.findall(r"^ocf-exit-reason:(.*)$", done.stdout, re.M)
        self.reason = reasons[0] if len(reasons) == 1 else f"there are {len(reasons)} reasons"


def call(node, action, **parameters):
    """With `limit` in ms. Parameters of Pacemaker's own begin with CRM_meta_."""
    limit = round(parameters.pop("limit", 20000) * SLOWNESS)
    words = {"drbd_resource": "r0", "CRM_meta_timeout": limit, "CRM_meta_notify": "true",
             "CRM_meta_clone_max": 2, **parameters}
    began = time.monotonic()
    done = node.try_run("env", "OCF_ROOT=/usr/lib/ocf", "OCF_RESOURCE_INSTANCE=p_r0",
                        *(f"OCF_RESKEY_{name}={value}" for name, value in words.items()), OURS, action)
    answer = Answer(done, time.monotonic() - began)
    expect(answer.seconds < limit / 1000, f"{action} took {answer.seconds:.1f} s of {limit} ms")
    return answer


def answers(node, action, code, *words, **parameters):
    answer = call(node, action, **parameters)
    expect(answer.code == code, f"{action}: exit {answer.code}, expected {code}\n{answer.text}")
    for each in words:
        expect(each in answer.reason, f"{each!r} is not in the reason: {answer.reason}\n{answer.text}")
    return answer


def runs(node):
    return node.try_run("drbdsetup", "status", "r0").returncode == 0


def notified(node, kind, operation, **parameters):
    answers(node, "notify", 0, CRM_meta_notify_type=kind, CRM_meta_notify_operation=operation,
            **parameters)


@contextlib.contextmanager
def stopped_program(node, name):
    """It stands still meanwhile."""
    node.shell(f"kill -STOP $(pidof {name})")
    try:
        yield
    finally:
        node.shell(f"kill -CONT $(pidof {name})")


# --- what a cluster manager reads ---

def meta_data_are_valid_by_the_schemas_of_resource_agents(pair):
    for agent in (OURS, f"{AGENTS}/linbit/drbd", f"{AGENTS}/lockstep/drbdlinks"):
        for check in (DTD, RELAX_NG):
            pair.alpha.shell(f"set -o pipefail; {agent} meta-data | ({check})")


def it_advertises_the_limits_of_linbits_agent(pair):
    said = pair.alpha.run(OURS, "meta-data")
    for action in ('start" timeout="240s', 'reload" timeout="30s', 'promote" timeout="90s',
                   'demote" timeout="90s', 'notify" timeout="90s', 'stop" timeout="100s',
                   'monitor" timeout="20s" interval="20s" role="Unpromoted',
                   'monitor" timeout="20s" interval="10s" role="Promoted', 'meta-data" timeout="5s'):
        expect(f'<action name="{action}"/>' in said, f"{action} is not in:\n{said}")


def crm_takes_the_lines_without_a_cluster(pair):
    pair.alpha.shell("cibadmin --empty >/tmp/cib.xml")
    pair.alpha.write("/tmp/lines", LINES)
    said = pair.alpha.shell("export CIB_file=/tmp/cib.xml; crm configure load update /tmp/lines && "
                            "crm configure show")
    expect(not re.search(r"(ERROR|WARNING).*r0", said), said)
    expect("ocf:linbit:drbd" in said and "notify=true" in said, said)


# --- what an action does ---

def ocf_tester_finds_nothing_wrong(pair):
    said = pair.alpha.run("ocf-tester", "-n", "r0", "-o", "drbd_resource=r0", OURS, seconds=180)
    expect("passed all tests" in said, said)
    answers(pair.alpha, "start", 0)


def the_cases_of_ocft_hold(pair):
    """Of its file drbd.linbit; each begins with a stop."""
    alpha, beta = pair.alpha, pair.beta
    answers(alpha, "validate-all", 0)
    for steps in (("start 0", "start 0", "monitor 0", "stop 0", "stop 0", "monitor 7", "no_cmd 3"),
                  ("start 0", "promote 0", "monitor 8", "demote 0", "monitor 0")):
        answers(alpha, "stop", 0)
        for action, code in map(str.split, steps):
            answers(alpha, action, int(code))
    answers(alpha, "start", 5, "no_such_file", drbdconf="no_such_file")
    answers(alpha, "start", 6, "no_such_src", drbd_resource="no_such_src")
    # As LINBIT's own agent answers: after 6 Pacemaker would stop what runs on the other node.
    answers(alpha, "start", 5, "no_such_src", drbd_resource="no_such_src", crm_feature_set="3.16.1")
    answers(beta, "promote", 0)
    answers(alpha, "promote", 1, "the peer is Primary", "Demote the other node", limit=6000,
            fail_promote_early_if_peer_primary="true")
    answers(beta, "demote", 0)


def a_start_that_fails_leaves_nothing(pair):
    answers(pair.alpha, "stop", 0)
    pair.alpha.shell("sed -i s,/dev/sdb1,/dev/nothing, /etc/drbd.conf")
    answers(pair.alpha, "start", 1, "can't be started", "/dev/nothing")
    expect(not runs(pair.alpha), "half of it is there")
    pair.configure()
    answers(pair.alpha, "start", 0)


def start_waits_for_the_peer_as_long_as_it_is_told(pair):
    answers(pair.beta, "stop", 0)
    for limit, least, most in ((3, 3, 10), ("", 0, 3)):
        answers(pair.alpha, "stop", 0)
        took = answers(pair.alpha, "start", 0, wfc_timeout=limit).seconds
        expect(least <= took < most, f"with wfc_timeout={limit} it took {took:.1f} s")
    answers(pair.beta, "start", 0)


def start_can_leave_the_network_to_promote(pair):
    answers(pair.alpha, "stop", 0)
    answers(pair.alpha, "start", 0, connect_only_after_promote="true")
    pair.alpha.wait_for("StandAlone")
    answers(pair.alpha, "promote", 0, connect_only_after_promote="true")
    pair.in_sync()
    answers(pair.alpha, "demote", 0)


def a_device_in_use_is_named_and_stays(pair):
    answers(pair.alpha, "promote", 0)
    pair.alpha.shell("mkfs.ext4 -q /dev/drbd0 && mount /dev/drbd0 /mnt")
    try:
        for action in ("demote", "stop"):
            answers(pair.alpha, action, 1, "Primary still", "mounted on /mnt", "Unmount it", limit=4000)
        expect(pair.alpha.state()[0] == "Connected", "it is not connected any more")
    finally:
        pair.alpha.run("umount", "/mnt")
    answers(pair.alpha, "demote", 0)


def an_engine_that_is_busy_is_waited_for(pair):
    with stopped_program(pair.alpha, "lockstep-engine"):
        answers(pair.alpha, "monitor", 1, "r0", limit=5000)
        pair.alpha.shell("(sleep 3; kill -CONT $(pidof lockstep-engine)) >/dev/null 2>&1 &")
        answers(pair.alpha, "monitor", 0)


def a_hung_engine_is_killed_by_pacemakers_monitor_and_by_stop(pair):
    alpha, by_pacemaker = pair.alpha, {"crm_feature_set": "3.16.1", "CRM_meta_interval": 10000, "limit": 8000}
    with stopped_program(alpha, "lockstep-engine"):
        answers(alpha, "monitor", 1, "r0", CRM_meta_is_managed="false", **by_pacemaker)
        notified(alpha, "pre", "promote", limit=8000)
    for action, code, *words in (("monitor", 7, "did not answer, and was killed"), ("stop", 0)):
        alpha.shell("kill -STOP $(pidof lockstep-engine)")  # and its keeper
        answers(alpha, action, code, *words, **by_pacemaker)
        answers(alpha, "stop", 0, limit=4000)
        answers(alpha, "start", 0)
        pair.in_sync()


# The length of the fault itself, so there is no event to wait for. The monitor below allows 18 s.
SILENCE = 12 * SLOWNESS


@contextlib.contextmanager
def monitor_of_hung_primary(alpha):
    """The monitor runs beside the block, and must end with a running Primary."""
    answers(alpha, "promote", 0)  # only a Primary gets a successor
    alpha.shell("kill -STOP $(pgrep -nx lockstep-engine)")
    with ThreadPoolExecutor(1) as beside:
        monitor = beside.submit(answers, alpha, "monitor", 8, crm_feature_set="3.16.1", CRM_meta_interval=10000,
                                limit=40000)
        yield
        monitor.result()


def replace_by_hung_engine(alpha):
    """Kills the engine after its silence, as lockstepd does. Returns the pid of its successor."""
    time.sleep(SILENCE)
    return alpha.shell(f"pkill -STOP -x drbd{KILL_ENGINE}pkill -STOP -nx lockstep-engine; pkill -CONT -x drbd\n"
                       "pgrep -nx lockstep-engine").strip()


def the_successor_of_a_hung_engine_gets_its_own_time(pair):
    with monitor_of_hung_primary(pair.alpha):
        successor = replace_by_hung_engine(pair.alpha)
        time.sleep(SILENCE)
        resumed = pair.alpha.try_run("kill", "-CONT", successor)
    expect(resumed.returncode == 0, "the monitor has killed the successor")
    pair.in_sync()
    answers(pair.alpha, "demote", 0)


def a_successor_that_hangs_too_is_killed(pair):
    """The second successor starts too late to get its whole time."""
    with monitor_of_hung_primary(pair.alpha):
        replace_by_hung_engine(pair.alpha)
        successor = replace_by_hung_engine(pair.alpha)
    expect(pair.alpha.try_run("kill", "-0", successor).returncode != 0, "the successor is still there")
    pair.in_sync()
    answers(pair.alpha, "demote", 0)


# --- without the file, or with a wrong one ---

def without_a_configuration_it_is_found_stopped_and_can_be_stopped(pair):
    answers(pair.alpha, "promote", 0)
    pair.alpha.run("mv", "/etc/drbd.conf", "/etc/drbd.conf.away")
    answers(pair.alpha, "monitor", 8)
    answers(pair.alpha, "stop", 0)
    expect(not runs(pair.alpha), "it runs still")
    answers(pair.alpha, "monitor", 7)
    answers(pair.alpha, "start", 5, "/etc/drbd.conf")
    pair.alpha.write("/etc/drbd.conf", "resource r0 { nonsense; }")
    answers(pair.alpha, "start", 5, "/etc/drbd.conf", "drbdadm -c")
    answers(pair.alpha, "stop", 0)
    pair.alpha.run("mv", "/etc/drbd.conf.away", "/etc/drbd.conf")


def a_running_resource_is_promoted_despite_an_error_in_the_file(pair):
    answers(pair.alpha, "start", 0)
    pair.in_sync()
    pair.alpha.shell("sed -i.good '1i glboal { }' /etc/drbd.conf")
    try:
        for action, code in (("promote", 0), ("monitor", 8), ("demote", 0), ("stop", 0), ("start", 5)):
            answers(pair.alpha, action, code)
    finally:
        pair.alpha.run("mv", "/etc/drbd.conf.good", "/etc/drbd.conf")
    answers(pair.alpha, "start", 0)


def a_mistake_in_the_cluster_does_not_keep_it_from_stopping(pair):
    answers(pair.alpha, "start", 0)
    answers(pair.alpha, "start", 6, "drbdconf", drbdconf="/etc/$(reboot)")
    answers(pair.alpha, "stop", 0, drbdconf="/etc/$(reboot)")
    expect(not runs(pair.alpha), "it runs still")
    answers(pair.alpha, "monitor", 6, "drbd_resource", drbd_resource="r 0")
    answers(pair.alpha, "stop", 0, drbd_resource="r 0")
    answers(pair.alpha, "start", 0)


# --- what it hears of the other nodes ---

def news_of_a_start_bring_the_connection_back(pair):
    pair.alpha.run("drbdadm", "disconnect", "r0")
    notified(pair.alpha, "pre", "start", CRM_meta_notify_start_uname="beta")
    pair.in_sync()


def who_is_left_out_can_outdate_itself(pair):
    pair.alpha.run("drbdadm", "disconnect", "r0")
    promoted = {"CRM_meta_notify_promoted_uname": "beta", "stop_outdates_secondary": "true"}
    notified(pair.alpha, "post", "promote", CRM_meta_notify_promoted_uname="beta")
    notified(pair.alpha, "post", "stop", CRM_meta_notify_stop_uname="beta", **promoted)
    pair.alpha.wait_for(disks="UpToDate/DUnknown")
    notified(pair.alpha, "post", "promote", **promoted)
    pair.alpha.wait_for(disks="Outdated/DUnknown")
    answers(pair.alpha, "promote", 1, "no current data", "--force", limit=4000)
    pair.alpha.run("drbdadm", "connect", "r0")
    pair.in_sync()


def a_whole_primary_can_take_constraints_away(pair):
    pair.configure(handlers='unfence-peer "env >/tmp/unfenced";')
    for node in (pair.alpha, pair.beta):
        node.run("drbdadm", "adjust", "r0")
    answers(pair.alpha, "promote", 0)
    answers(pair.alpha, "monitor", 8)
    expect(pair.alpha.try_run("test", "-e", "/tmp/unfenced").returncode != 0, "it was not asked for")
    answers(pair.alpha, "monitor", 8, unfence_if_all_uptodate="true", unfence_extra_args="--of-mine")
    until(lambda: "--of-mine" in pair.alpha.try_run("cat", "/tmp/unfenced").stdout,
          "unfence-peer was called with its options")
    answers(pair.alpha, "demote", 0)


def reload_does_what_the_file_says_now(pair):
    pair.configure(net="ping-int 7;")
    answers(pair.alpha, "reload", 0)
    expect("ping-int" in pair.alpha.run("drbdsetup", "show", "r0"), "the option has not arrived")
    pair.configure()
    answers(pair.alpha, "reload-agent", 0)
    expect("ping-int" not in pair.alpha.run("drbdsetup", "show", "r0"), "the option has stayed")


# --- what does not answer, and what is written for whoever looks ---

def put_attribute_updater(node, text):
    """In place of Pacemaker's."""
    node.write("/usr/local/sbin/attrd_updater", f"#!/bin/sh\n{text}\n")
    node.run("chmod", "755", "/usr/local/sbin/attrd_updater")


def a_notification_does_not_interrupt_pacemaker_for_a_shade(pair):
    """A change of an attribute makes it begin anew: a monitor tells how good the data are."""
    alpha = pair.alpha
    put_attribute_updater(alpha, "echo $* >>/tmp/told")

    def told():
        said = alpha.shell("touch /tmp/told; cat /tmp/told; rm /tmp/told").splitlines()
        return [line.split()[-1] for line in said]
    answers(alpha, "monitor", 0)
    expect(told() == ["10000"], "it has current data")
    pair.beta.run("drbdadm", "disconnect", "r0")
    alpha.wait_for(disks="UpToDate/DUnknown")
    notified(alpha, "post", "demote")
    expect(not told(), "it may be promoted as before")
    answers(alpha, "monitor", 0)
    expect(told() == ["1000"], "it is alone")
    alpha.run("drbdadm", "outdate", "r0")
    notified(alpha, "post", "demote")
    expect(told() == ["--delete"], "it must not be promoted")
    pair.beta.run("drbdadm", "connect", "r0")
    pair.in_sync()
    alpha.run("rm", "/usr/local/sbin/attrd_updater")


def pacemakers_attributes_may_hang(pair):
    put_attribute_updater(pair.alpha, "sleep 1000")
    answers(pair.alpha, "monitor", 0, limit=6000)
    # The agent has ended, so nothing else kills it. pgrep lists it until the node's first process has reaped it.
    until(lambda: pair.alpha.try_run("pgrep", "-x", "sleep").returncode == 1, "the end of the program that hung")
    pair.alpha.run("rm", "/usr/local/sbin/attrd_updater")


def traces_are_written_for_root_alone(pair):
    pair.alpha.shell(f"install -d -m 755 {TRACES} && touch {TRACES}/log")
    answers(pair.alpha, "reload", 0)
    expect(not pair.alpha.run("cat", f"{TRACES}/log"), "others could read it")
    pair.alpha.run("chmod", "700", TRACES)
    answers(pair.alpha, "reload", 0)
    said = pair.alpha.run("cat", f"{TRACES}/log")
    for each in ("OCF_RESKEY_drbd_resource=r0", "drbdadm -c /etc/drbd.conf adjust r0: exit 0", "exit 0"):
        expect(each in said, f"{each!r} is not in:\n{said}")
    pair.alpha.run("rm", "-r", TRACES)


SCENARIOS = [
    meta_data_are_valid_by_the_schemas_of_resource_agents,
    it_advertises_the_limits_of_linbits_agent, crm_takes_the_lines_without_a_cluster,
    ocf_tester_finds_nothing_wrong, the_cases_of_ocft_hold, a_start_that_fails_leaves_nothing,
    start_waits_for_the_peer_as_long_as_it_is_told, start_can_leave_the_network_to_promote,
    a_device_in_use_is_named_and_stays, an_engine_that_is_busy_is_waited_for,
    a_hung_engine_is_killed_by_pacemakers_monitor_and_by_stop,
    the_successor_of_a_hung_engine_gets_its_own_time, a_successor_that_hangs_too_is_killed,
    without_a_configuration_it_is_found_stopped_and_can_be_stopped,
    a_running_resource_is_promoted_despite_an_error_in_the_file,
    a_mistake_in_the_cluster_does_not_keep_it_from_stopping,
    news_of_a_start_bring_the_connection_back, who_is_left_out_can_outdate_itself,
    a_whole_primary_can_take_constraints_away, reload_does_what_the_file_says_now,
    a_notification_does_not_interrupt_pacemaker_for_a_shade,
    pacemakers_attributes_may_hang, traces_are_written_for_root_alone,
]


def scenarios():
    """Each begins with both replicas there and in sync, and leaves them so."""
    with Cluster("ocf", sys.argv[1]) as cluster:
        pair = Pair(cluster)
        pair.fresh()
        wanted = [each for each in SCENARIOS if len(sys.argv) < 3 or sys.argv[2] in each.__name__]
        return 1 if run_scenarios(wanted, pair) else 0


if __name__ == "__main__":
    main(scenarios)
