"""The handlers that drbd.conf names where Pacemaker or cman decides: exit codes, constraints, options,
and what is left when one is killed at any step.

    handlers_test.py LOCKSTEP-FENCE-HANDLER [NAME...]     prints TAP
"""

import concurrent.futures
import os
import re
import signal
import subprocess
import sys
import time

from harness.checks import until
from harness.tap import Tap, problem_of

from handlers_bench import GOOD, LOST, FakeCluster, node_state, place

GONE = node_state("beta", online=False, expected="down")
DYING = node_state("beta", online=False)


def equal(one, other):
    assert one == other, f"{one!r} is not {other!r}"


def a_reachable_peer_is_kept_from_promotion(b):
    b.answers("beta")
    equal(b.fence(), 4)
    equal(b.permitted(), {b.host})
    equal(b.generation(), (b.host, "1"))


def a_controller_that_hangs_once_is_asked_again(b):
    b.answers("beta")
    equal(b.fence(), 4)
    b.cluster()
    b.during(b.asked.index("crmadmin --status=beta") + 1, "mkfifo never; cat never")  # until it is killed
    equal((b.fence(), b.permitted()), (4, {b.host}))


def the_exit_code_says_what_has_become_of_the_peer(b):
    for beta, disk, stonith, code, placed in (
            (GONE, "UpToDate", "true", 7, True), (GONE, "Consistent", "true", 5, False),
            (DYING, "UpToDate", "true", 5, True), (DYING, "Consistent", "true", 5, False),
            (DYING, "UpToDate", "false", 5, True), (None, "Inconsistent", "true", 5, False)):
        b.cluster(beta, {"stonith-enabled": stonith})
        b.answers("beta", beta is None)
        b.device("Primary", disk, "DUnknown")
        equal((b.fence(), b.permitted()), (code, {b.host} if placed else None))
    b.cluster(None)
    b.answers("beta")
    b.device("Secondary", "Consistent", "DUnknown")
    equal((b.fence(), b.permitted()), (4, {b.host}))


def it_refuses_without_quorum_or_need(b):
    b.answers("beta")
    b.cluster(quorum=False)
    equal((b.fence(), b.permitted()), (1, None))
    b.cluster()
    b.device(*GOOD)
    equal((b.fence(), b.permitted()), (1, None))
    b.write("events", "exists -\n")
    equal((b.fence(), b.permitted()), (1, None))
    equal(b.fence(DRBD_RESOURCE="other"), 1)
    b.write("cib.xml", "no XML")
    equal(b.fence("--dc-timeout=1"), 1)


def a_node_that_has_not_joined_knows_nothing(b):
    """Its configuration is that of before it was off."""
    b.answers("beta")
    b.device(*GOOD)
    subprocess.run(["sh", "-c", place()], env=b.environment, check=True)
    text = subprocess.run(["sed", f's/<node_state id="{b.host}".*\\/>//'], text=True, check=True,
                          stdin=open(f"{b.path}/cib.xml", encoding="utf-8"),
                          stdout=subprocess.PIPE).stdout
    b.write("alone", text)
    subprocess.run(["cp", f"{b.path}/cib.xml", f"{b.path}/joined"], check=True)
    b.write("cib.xml", text)
    equal((b.unfence("--dc-timeout=1"), b.permitted()), (1, {"beta"}))
    starting = f'<node_state id="1" uname="{b.host}" crmd="online" in_ccm="true" expected="down"/>'
    b.write("cib.xml", text.replace("</status>", starting + "</status>"))
    equal((b.unfence("--dc-timeout=1"), b.permitted()), (1, {"beta"}))
    b.during(2, "cp joined cib.xml")
    equal((b.unfence("--dc-timeout=30"), b.permitted()), (0, None))


def a_shot_in_progress_is_waited_for(b):
    b.cluster(DYING)
    subprocess.run(["cp", f"{b.path}/cib.xml", f"{b.path}/dying"], check=True)
    b.cluster(GONE)
    subprocess.run(["mv", f"{b.path}/cib.xml", f"{b.path}/gone"], check=True)
    subprocess.run(["mv", f"{b.path}/dying", f"{b.path}/cib.xml"], check=True)
    b.during(3, "cp gone cib.xml")
    equal(b.fence("--timeout", "30"), 7)
    equal([each.split()[0] for each in b.asked[:3]], ["cibadmin"] * 3)


def states_with_times_are_understood(b):
    now = str(int(time.time()))
    for crmd, member, expected, code in ((now, now, "member", 4), ("0", "0", "down", 7),
                                         ("0", "0", "member", 5)):
        b.answers("beta", crmd != "0")
        b.cluster(f'<node_state id="2" uname="beta" in_ccm="{member}" crmd="{crmd}" '
                  f'join="{expected}" expected="{expected}"/>')
        equal((b.fence(), b.permitted()), (code, {b.host}))


def who_is_fenced_does_not_fence(b):
    subprocess.run(["sh", "-c", place()], env=b.environment, check=True)
    b.answers("beta")
    equal((b.fence(), b.permitted()), (1, {"beta"}))


def two_that_fence_each_other_leave_one_winner(b):
    b.answers("beta")
    # Right before our change, the other one makes his.
    b.during(4, place())
    equal((b.fence(), b.permitted()), (1, {"beta"}))
    assert b.steps == 5, b.asked


def two_handlers_leave_the_intersection(b):
    b.cluster(more=("gamma",))
    b.answers("beta")
    b.answers("gamma")
    nine = {"UP_TO_DATE_NODES": "0x5", "DRBD_MY_NODE_ID": "0", "DRBD_NODE_ID_0": b.host,
            "DRBD_NODE_ID_1": "beta", "DRBD_NODE_ID_2": "gamma"}
    equal((b.fence(**nine), b.permitted()), (4, {b.host, "gamma"}))
    nine["UP_TO_DATE_NODES"] = "0x3"
    equal((b.fence(**nine), b.permitted()), (4, {b.host}))
    nine["UP_TO_DATE_NODES"] = "0x7"
    equal((b.unfence(**nine), b.permitted()), (0, {b.host, "beta", "gamma"}))


def an_equal_constraint_is_known_however_it_is_written(b):
    b.answers("beta")
    subprocess.run(["sh", "-c", place(places=(b.host,))], env=b.environment, check=True)
    equal((b.fence(), b.permitted()), (4, {b.host}))
    equal(b.generation(), (b.host, "1"))
    assert not any(each.startswith("crmadmin") for each in b.asked), b.asked


def a_constraint_that_is_there_says_nothing_without_quorum(b):
    """Beyond the partition the others may have removed it, and promoted somebody."""
    b.answers("beta")
    b.cluster(quorum=False)
    subprocess.run(["sh", "-c", place(places=(b.host,))], env=b.environment, check=True)
    equal((b.fence(), b.permitted()), (1, {b.host}))


def hosts_are_known_with_and_without_their_domain(b):
    b.answers("beta")
    equal((b.fence(DRBD_PEER="beta.example.com"), b.permitted()), (4, {b.host}))
    b.cluster(GONE)
    equal((b.fence(DRBD_PEER="beta.example.com"), b.permitted()), (7, {b.host}))


def what_is_not_a_fence_is_not_touched(b):
    b.answers("beta")
    command = place(places=(b.host,)).replace('score="-INFINITY"', 'score="100"')
    subprocess.run(["sh", "-c", command], env=b.environment, check=True)
    equal((b.fence(), b.unfence()), (1, 1))
    equal(b.constraints()[0].find("rule").get("score"), "100")


def a_link_that_is_back_already_fences_nobody(b):
    b.answers("beta")
    good = "sed -i s/DUnknown/UpToDate/ events"
    b.during(5, good)  # after the constraint was placed
    equal((b.fence(), b.permitted()), (1, None))
    b.device(*LOST)
    b.during(3, good)
    equal((b.fence("--network-hickup", "5"), b.permitted()), (1, None))


def unfence_removes_it_when_all_is_in_sync(b):
    equal((b.unfence(), b.permitted()), (0, None))
    b.answers("beta")
    b.fence()
    equal((b.unfence(), b.permitted()), (0, {b.host}))
    b.device(*GOOD)
    equal((b.unfence(), b.permitted()), (0, None))
    subprocess.run(["sh", "-c", place()], env=b.environment, check=True)
    equal((b.unfence("--unfence-only-if-owner-match"), b.permitted()), (0, {"beta"}))
    equal((b.run("crm-unfence-peer.sh", "--quiet"), b.permitted()), (0, None))


def a_late_unfence_does_not_undo_a_new_fence(b):
    b.answers("beta")
    b.fence()
    b.device(*GOOD)
    # The disks were seen in sync; before the constraint is removed the link is lost again.
    b.during(3, "sed -i /peer-device/s/UpToDate/DUnknown/ events\n"
             f"PATH={b.path}/bin:$PATH {b.path}/crm-fence-peer.9.sh --lock-file=NONE")
    equal((b.unfence(), b.permitted()), (0, {b.host}))
    equal(b.generation(), (b.host, "2"))


def killed_at_any_step_nothing_wrong_is_left(b):
    b.answers("beta")
    equal(b.fence(), 4)
    steps = b.steps
    points = 0
    for step in range(1, steps + 1):
        for when in ("before", "after"):
            b.cluster()
            b.device(*LOST)
            equal(b.fence(kill=f"{when} {step}"), -9)
            assert b.permitted() in (None, {b.host}), b.permitted()
            # Asked again it ends what was begun.
            equal((b.fence(), b.permitted()), (4, {b.host}))
            # Whatever it had placed goes as soon as somebody looks at a resource in good order.
            b.cluster()
            b.fence(kill=f"{when} {step}")
            b.device(*GOOD)
            equal((b.unfence(), b.permitted()), (0, None))
            points += 1
    assert points >= 10, points
    b.device(*LOST)
    equal(b.fence(), 4)
    b.device(*GOOD)
    subprocess.run(["cp", f"{b.path}/cib.xml", f"{b.path}/fenced"], check=True)
    equal(b.unfence(), 0)
    for step in range(1, b.steps + 1):
        for when in ("before", "after"):
            subprocess.run(["cp", f"{b.path}/fenced", f"{b.path}/cib.xml"], check=True)
            equal(b.unfence(kill=f"{when} {step}"), -9)
            assert b.permitted() in (None, {b.host}), b.permitted()
            equal((b.unfence(), b.permitted()), (0, None))


def options_say_what_the_constraint_is(b):
    b.cluster(site=True)
    b.answers("beta")
    equal(b.fence("-a", "site", "-p", "mine", "-l", "Promoted", "-i", "ms_r0", "-r", "r0",
                  "--unknown", DRBD_RESOURCE="r1"), 4)
    (only,) = b.constraints()
    expression = only.find("rule/expression")
    equal((only.get("id"), only.find("rule").get("role"), expression.get("attribute"),
           expression.get("value")),
          ("mine-r0-ms_r0", "Promoted", "site", f"site-{b.host}"))


def a_node_that_was_never_seen_is_reachable_for_tests_of_clusters(b):
    b.cluster("")
    equal((b.fence(), b.permitted()), (5, {b.host}))
    b.cluster("", {"startup-fencing": "false"})
    equal((b.fence(), b.permitted()), (5, {b.host}))
    b.cluster("")
    b.answers("beta")
    equal((b.fence("--CTS-mode"), b.permitted()), (4, {b.host}))


def only_a_person_calls_an_unreachable_peer_outdated(b):
    b.cluster(DYING)
    b.device("Secondary", "Consistent", "DUnknown")
    equal((b.fence("--unreachable-peer-is-outdated"), b.permitted()), (5, None))
    command = f"{b.path}/crm-fence-peer.9.sh --timeout=1 --unreachable-peer-is-outdated"
    done = subprocess.run(["script", "-qec", command, "/dev/null"], env=b.environment, text=True,
                          stdout=subprocess.PIPE, check=False)
    equal((done.returncode, b.permitted()), (5, {b.host}))
    assert "writes are lost" in done.stdout, done.stdout


def one_handler_at_a_time(b):
    b.answers("beta")
    lock = f"{b.path}/lock"
    with subprocess.Popen(["flock", lock, "sleep", "60"]) as holder:
        while subprocess.run(["flock", "-n", lock, "true"], check=False).returncode == 0:
            time.sleep(0.01)
        how = ("--flock-timeout=1", "--lock-dir", b.path, "--lock-file=lock")
        equal((b.run("crm-fence-peer.sh", "--flock-required", *how), b.permitted()), (1, None))
        equal((b.run("crm-fence-peer.sh", *how), b.permitted()), (4, {b.host}))
        holder.kill()


def disks_lost_while_connected_are_not_its_matter(b):
    for reason in ("own-disk", "peer-disk", "write-refused"):
        equal((b.fence(DRBD_FENCE_REASON=reason), b.permitted(), b.asked), (3, None, []))


def stonith_admin_turns_the_peer_off_once(b):
    name = "stonith_admin-fence-peer.sh"
    b.answers("beta")
    equal(b.run(name), 7)
    assert "stonith_admin --tolerance 5s --tag drbd --reboot beta" in b.asked, b.asked
    for action in ("stonith-action", "fencing-action"):
        b.cluster(properties={action: "off"})
        equal(b.run(name), 7)
        assert "stonith_admin --tolerance 5s --tag drbd --fence beta" in b.asked, b.asked
    b.cluster(GONE)
    equal(b.run(name), 7)
    assert not any(each.startswith("stonith") for each in b.asked), b.asked
    b.cluster(quorum=False)
    equal(b.run(name), 1)
    assert not any(each.startswith("stonith") for each in b.asked), b.asked
    b.cluster()
    b.write("fencing-fails", "")
    equal(b.run(name), 1)
    b.device("Primary", "Inconsistent", "DUnknown")
    equal(b.run(name), 1)
    b.device(*LOST)
    equal(b.run(name, DRBD_PEERS="", DRBD_PEER=""), 1)


def stonith_admin_waits_for_what_pacemaker_makes_of_a_silent_peer(b):
    """Until then nobody knows whether this node is with the majority."""
    b.cluster(GONE)
    subprocess.run(["mv", f"{b.path}/cib.xml", f"{b.path}/gone"], check=True)
    b.cluster()
    b.during(4, "cp gone cib.xml")
    equal(b.run("stonith_admin-fence-peer.sh"), 7)
    assert not any(each.startswith("stonith") for each in b.asked), b.asked


def outdate_peer_asks_over_ssh(b):
    words = ("on", b.host, "10.0.0.1", "on", "beta", "10.0.0.2", "10.0.1.2")
    for codes, code in ((("0", None), 4), (("5", "0"), 3), ((None, "17"), 6), ((None, None), 5),
                        (("20", None), 5)):
        for address, its in zip(("10.0.0.2", "10.0.1.2"), codes):
            b.write(f"ssh.{address}", its or "255")
        equal(b.run("outdate-peer.sh", *words), code)
        equal(sorted(b.asked), ["ssh 10.0.0.2 drbdadm outdate r0",
                                "ssh 10.0.1.2 drbdadm outdate r0"])
    equal(b.run("outdate-peer.sh", "on", b.host), 10)


def left_to_pacemaker_it_waits_for_what_that_does(b):
    """As DRBD itself calls tnf-drbd-fence.py in place of drbdadm: it names no peer."""
    def asked_for(event="fence-peer"):
        return b.run("tnf-drbd-fence.py", event, "r0", DRBD_RESOURCE="", DRBD_PEER="", DRBD_PEERS="")
    equal((asked_for("before-resync-target"), b.asked), (0, []))
    equal(asked_for(), 0)  # the link is there
    b.device(*LOST, link="Connecting")
    b.answers("beta")
    equal(asked_for(), 1)
    b.cluster(GONE)
    equal(asked_for(), 7)
    b.cluster(DYING, {"stonith-enabled": "false"})
    equal(asked_for(), 1)
    b.cluster(GONE)
    subprocess.run(["mv", f"{b.path}/cib.xml", f"{b.path}/gone"], check=True)
    b.cluster(DYING)
    b.during(4, "cp gone cib.xml")  # the second look at Pacemaker
    equal(asked_for(), 7)
    b.cluster(DYING)
    b.during(3, "sed -i s/Connecting/Connected/ events")
    equal(asked_for(), 0)
    equal(b.permitted(), None)


def a_primary_that_can_not_fence_gives_its_node_up(b):
    """The node is a namespace of processes: reset, it ends by SIGHUP, as reboot(2) has it."""
    in_a_node = ["unshare", "--pid", "--fork", "--kill-child", f"{b.path}/crm-fence-peer.9.sh",
                 "--timeout=1", "--lock-file=NONE", "--suicide-on-failure-if-primary"]

    def said(words):
        until(lambda: os.path.exists(f"{b.path}/said") and words in b.read("said"), f"somebody is told: {words}", 60)
    b.cluster(quorum=False)
    with subprocess.Popen(in_a_node, env=b.environment) as patient:
        said("Pacemaker is to turn it off, and in 300 s")
        patient.kill()
    assert any(re.fullmatch(f"crm_attribute .*--node {b.host} --name terminate --update 1", each)
               for each in b.asked), b.asked
    b.write("attributes-fail", "")
    began = time.monotonic()
    with subprocess.Popen(in_a_node, env=b.environment) as alone:
        said("Pacemaker can't turn it off, and in 20 s")
        equal(alone.wait(60), -signal.SIGHUP)
    assert time.monotonic() - began >= 20


TESTS = [each for name, each in list(globals().items())
         if callable(each) and getattr(each, "__module__", "") == "__main__" and name != "equal"]


def run(test):
    with FakeCluster(sys.argv[1]) as bench:
        test(bench)


def main():
    wanted = [each for each in TESTS
              if not sys.argv[2:] or any(part in each.__name__ for part in sys.argv[2:])]
    tap = Tap(len(wanted))
    # They wait most of the time.
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for test, problem in zip(wanted, pool.map(lambda each: problem_of(run, each), wanted)):
            tap.judge(test.__name__, problem)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
