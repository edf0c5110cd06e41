"""lockstep setup on nodes that have nothing but the package, and what is then said of their cluster. They have
no systemd, so the test starts their daemons; tests/machine has it with units.

    setup_scenarios.py STAGE     prints TAP
"""

import contextlib
import json
import re
import sys
from concurrent.futures import ThreadPoolExecutor

from harness.checks import ended, expect, refused, until
from harness.corosync import Lines
from harness.file_copies import run_scp_lines
from harness.nodes import Cluster
from harness.pacemaker import PacemakerCluster
from harness.pictures import keep_text
from harness.runner import main, run_scenarios
from harness.screen import Screen, status_says

DISK = 32 << 20
SCRAPE = ["python3", "-c", "import urllib.request as web; print(web.urlopen('http://127.0.0.1:9942/metrics').read())"]


@contextlib.contextmanager
def new_nodes(*names, disks=2, networks=1):
    with Cluster("setup", sys.argv[1], networks=networks) as cluster:
        nodes = [cluster.node(name) for name in names]
        for node in nodes[:disks]:
            node.add_disk("sdb1", DISK)
        for node in nodes:
            node.start()
            node.write("/etc/hosts", "".join(f"{each.address} {each.name}\n" for each in nodes))
        yield nodes


SCRIPTED = "lockstep setup --first alpha --first-disk /dev/sdb1 --second beta --second-disk /dev/sdb1".split()


def a_pair_takes_one_conversation_and_keeps_the_data_that_it_has():
    with new_nodes("alpha", "beta") as (alpha, beta):
        alpha.shell("mkdir /tmp/old && echo kept >/tmp/old/file && mkfs.ext4 -q -d /tmp/old /dev/sdb1 16M")
        with Screen(alpha, "lockstep setup", 120, 150) as screen:
            for question, answer in (
                    ("resource [r0]", ""), ("is kept [alpha]", ""), (f"[{alpha.address}]", ""), ("Its disk", "sdb1")):
                screen.answer(question, answer)
            screen.shows("it has to be a path below /dev")
            for question, answer in (
                    ("Its disk", "/dev/sdb1"), ("a copy", "beta"), (f"[{beta.address}]", ""), ("Its disk", "/dev/sdb1"),
                    ("only votes, or none [none]", ""), ("third vote, or none [none]", ""), ("VALUE ...), or none [none]", ""),
                    ("[manual]", ""), ("yes or no [yes]", ""), ("drbdN [0]", ""), ("[7789]", "")):
                screen.answer(question, answer)
            screen.shows("Do that?")
            alpha.run("test", "!", "-e", "/etc/drbd.d/r0.res")
            screen.answer("Do that?", "yes")
            screen.shows("Waiting for beta")
            line = re.search(r"^lockstep setup .*?--port \d+", screen.text(), re.M | re.S).group() + " --yes"
            ended(beta.try_run("sh", "-c", line), 1, "does not have the keys", "scp -rp")
            beta.shell(re.search(r"lockstep join \S+", screen.text()).group())
            ended(beta.try_run("drbdadm", "status"), 0, "tls:yes")
            screen.shows("exit 0")
            keep_text("first-pair.md", "setup", screen.text().replace("exit 0", "").replace(
                alpha.address, "192.0.2.1").replace(beta.address, "192.0.2.2"))
        read = "drbdadm primary r0 && debugfs -R 'cat file' /dev/drbd0 2>/dev/null && drbdadm secondary r0"
        alpha.run("drbdadm", "secondary", "r0")
        expect(beta.shell(read) == "kept\n", "the copy lacks the data")
        expect("create-md" not in beta.shell(line), "a second run makes new metadata")
        # The first node is installed anew, and somebody runs the script of the first time.
        alpha.shell("drbdadm down r0 && rm /etc/drbd.d/r0.res && blkdiscard -fz /dev/sdb1")
        expect("primary --force" not in alpha.shell(line), "the empty disk was made to count")
        expect(alpha.shell(read) == "kept\n", "the data is lost")


def data_outlives_two_nodes_that_are_each_told_to_be_the_first():
    with new_nodes("alpha", "beta") as (alpha, beta):
        alpha.run("mkfs.ext4", "-q", "/dev/sdb1", "16M")
        with Screen(alpha, " ".join([*SCRIPTED, "--yes"])) as screen:
            screen.shows("Waiting for beta")
            alpha.run("pkill", "-x", "lockstep-setup")
            screen.shows("exit 143")
        beta.run(*({"alpha": "beta", "beta": "alpha"}.get(word, word) for word in SCRIPTED), "--yes")
        beta.shell("drbdadm primary r0 && e2fsck -nf /dev/drbd0")


def what_is_in_the_way_is_named_and_nothing_is_changed():
    with new_nodes("alpha", "beta") as (alpha, beta):
        def is_refused(node, words, *said):
            state = "cksum /dev/sdb1 /etc/drbd.d/* /etc/lockstep.conf /etc/corosync/*.conf*"
            before = node.shell(state)
            ended(node.try_run(*words), 1, *said)
            expect(node.shell(state) == before, "something was changed")

        yes = [*SCRIPTED, "--yes"]
        ended(alpha.try_run(*SCRIPTED, "--dry-run"), 0, "Write /etc/drbd.d/r0.res", "drbdadm create-md r0")
        expect("/etc/drbd.d/r0.res" in json.loads(alpha.run(*SCRIPTED, "--dry-run", "--json"))["files"], "no plan in JSON")
        is_refused(alpha, SCRIPTED, "Write /etc/drbd.d/r0.res", "it needs --yes")
        is_refused(alpha, ["lockstep", "setup", "--yes"], "--first")
        is_refused(alpha, [*yes, "--resource", '../x"; }'], "--resource", "letters and digits")
        is_refused(alpha, [*yes, "--first-address", beta.address], f"this node has these: {alpha.address}")
        is_refused(alpha, [*yes, "--port", "70000"], "from 1 to 65535")
        for node in (alpha, beta):
            node.run("mkfs.ext4", "-q", "/dev/sdb1")
        is_refused(alpha, yes, "create-md would refuse it", "shrink that filesystem")
        is_refused(beta, yes, "it holds ext4, which would be overwritten")
        alpha.run("mount", "-r", "/dev/sdb1", "/mnt")
        is_refused(alpha, yes, "busy")
        beta.shell("blkdiscard -fz /dev/sdb1 && drbdmeta 0 v08 /dev/sdb1 internal create-md")
        is_refused(beta, yes, "it holds drbd")
        beta.shell("sed -i s/node1/delta/ /etc/corosync/corosync.conf")
        is_refused(beta, [*yes, "--third", "none", "--failover", "lockstepd"], "it has no node alpha")
        beta.write("/etc/drbd.d/r0.res", "# somebody's\n")
        is_refused(beta, [*yes, "--third", "none"], "/etc/drbd.d/r0.res", "exists with different content")


def a_secured_trio_fails_over():
    with ThreadPoolExecutor(2) as beside, new_nodes("alpha", "beta", "gamma") as nodes:
        alpha, beta, gamma = nodes
        words = [*SCRIPTED, "--third", "gamma", "--secure", "yes", "--yes"]
        with Screen(alpha, " ".join(words), 120, 150) as screen:
            screen.shows("Waiting for corosync")
            for node in beta, gamma:  # as scripts for 0.3.0 do, in place of lockstep join
                run_scp_lines(alpha, refused(node, *words, saying=f"{node.name}:/etc/corosync/authkey"))
            beta.shell("mv /etc/tlshd.d /tmp/right && lockstep certificates beta && mv /etc/lockstep-ca/beta /etc/tlshd.d")
            runs = [beside.submit(node.run, *words, seconds=120) for node in (beta, gamma)]
            for node in nodes:
                until(lambda here=node: "\nresource r0" in here.run("cat", "/etc/lockstep.conf"), "the files")
                node.shell("corosync && { lockstepd >/dev/null 2>&1 & }")
            screen.shows("  TLS: the peer")
            beta.shell("cp /tmp/right/* /etc/tlshd.d")
            for each in runs:
                each.result()
            screen.shows("exit 0")
        ended(gamma.try_run("corosync-cmapctl", "totem.crypto_cipher"), 0, "aes256")
        status_says(alpha, "Safe: if this node died now")
        beta.shell("sed -i 's/tls yes/tls no/' /etc/drbd.d/r0.res && drbdadm adjust r0")
        status_says(gamma, "link-security")
        beta.shell("sed -i 's/tls no/tls yes/' /etc/drbd.d/r0.res && drbdadm adjust r0")
        beta.shell("drbdadm disconnect r0 && drbdadm connect r0")
        beta.wait_for("Connected", "UpToDate/UpToDate")
        ended(alpha.try_run("drbdadm", "status"), 0, "r0 role:Primary", "tls:yes")
        status_says(alpha, "Safe: if this node died now")
        alpha.power_off()
        until(lambda: beta.state()[1].startswith("Primary"), "beta has taken over", 60)


def three_replicas_on_their_own_network_keep_existing_data():
    with ThreadPoolExecutor(3) as beside, new_nodes("alpha", "beta", "gamma", disks=3, networks=2) as nodes:
        alpha, beta, gamma = nodes
        alpha.shell("mkfs.ext4 -q -L kept /dev/sdb1 30M")
        words = [*SCRIPTED, "--third", "gamma", "--third-disk", "/dev/sdb1", "--yes",
                 *(f"--{rank}-replication-address={node.replication_address}"
                   for rank, node in zip(("first", "second", "third"), nodes))]
        ended(alpha.try_run(*words[:-1]), 1, "gamma", "each node with a disk")
        runs = [beside.submit(node.run, *words, seconds=120) for node in nodes]
        for node in nodes:
            until(lambda here=node: "\nresource r0" in here.run("cat", "/etc/lockstep.conf"), "the files")
            node.shell("corosync && { lockstepd >/dev/null 2>&1 & }")
        for each in runs:
            expect("All nodes are UpToDate" in each.result(), each.result())
        status_says(alpha, "Safe: if this node died now, ")
        ended(alpha.try_run("drbdsetup", "show"), 0, gamma.replication_address)
        ended(gamma.try_run("drbdadm", "check-max-peers", "--max-peers=2", "r0"), 20, "has room for 4 peers")
        alpha.power_off()
        until(lambda: any(each.try_run("e2label", "/dev/drbd0").stdout == "kept\n" for each in (beta, gamma)), "a takeover", 60)


def a_trio_by_a_script_does_what_its_status_promises():
    with ThreadPoolExecutor(3) as beside, new_nodes("alpha", "beta", "gamma") as nodes:
        alpha, beta, gamma = nodes
        alpha.run("mkfs.ext4", "-q", "/dev/sdb1", "16M")
        example = alpha.run("cat", "/etc/corosync/corosync.conf")
        runs = [beside.submit(node.run, *SCRIPTED, "--third", "gamma", "--yes", seconds=120) for node in nodes]
        for node in nodes:
            until(lambda here=node: "\nresource r0" in here.run("cat", "/etc/lockstep.conf"), "the files")
            node.shell("corosync && { lockstepd >/dev/null 2>&1 & echo $! >/run/daemon; }")
        for each in runs:
            each.result()
        expect(alpha.run("cat", "/etc/corosync/corosync.conf.example") == example, "the example is lost")
        status_says(alpha, "Safe: if this node died now, beta would take over by itself.")
        keep_text("monitoring.md", "status", alpha.on_terminal("lockstep", "status"))
        status_says(gamma, "Safe: if alpha died now, beta would take over by itself.")
        expect("Safe" not in alpha.shell("lockstep status"), "the text in a pipe has changed")
        ended(beta.try_run("lockstep-exporter", "--once"), 0, 'lockstep_cluster_resource_safe{name="r0"} 1')
        alpha.power_off()
        status_says(beta, "Not safe: if this node died now, no online node would have current data.")
        expect(beta.state()[1].startswith("Primary"), "beta has not taken over")
        ended(beta.try_run("lockstep-exporter", "--once"), 0, 'lockstep_cluster_resource_safe{name="r0"} 0',
              'lockstep_cluster_node_here{node="alpha"} 0', "lockstep_cluster_majority 1")
        beta.shell("kill -STOP $(cat /run/daemon)")
        ended(beta.try_run("lockstep-exporter", "--once"), 0, "lockstep_daemon_answers 0", "drbd_resource_role{")
        ended(beta.try_run("lockstep", "--wait", "1", "status"), 1, "can't be reached", "timed out")
        beta.shell("lockstep-exporter >/dev/null 2>&1 &")
        for what, answers in (("true", 0), ("pkill -CONT -x lockstepd", 1), ("pkill -STOP -x lockstepd", 0),
                              ("pkill -CONT -x lockstepd", 1),
                              ("pkill -KILL -x lockstepd && { pidwait -x lockstepd || [ $? = 1 ]; }", 0),
                              ("lockstepd >/dev/null 2>&1 &", 1)):
            beta.shell(what)
            until(lambda its=answers: f"lockstep_daemon_answers {its}" in beta.try_run(*SCRAPE).stdout,
                  f"a running exporter has followed: {what}", 30)


def it_can_be_killed_at_each_step_and_names_the_nodes_that_it_waits_for():
    with ThreadPoolExecutor(2) as beside, new_nodes("alpha", "beta", "gamma") as nodes:
        alpha, beta, gamma = nodes
        alpha.shell("mkfs.ext4 -q -L kept /dev/sdb1 16M")
        words = [*SCRIPTED, "--third", "gamma", "--token", "2000", "--yes"]
        seen = set()

        def is_new_step(line):
            """a step that no earlier run has reached"""
            return line.startswith(("+ ", "Waiting", "  corosync", "  lockstepd", "lockstep:", "Both")) and line not in seen

        def is_interrupted_until(wanted):
            while True:
                line = Lines(alpha.command(*words)).wait(is_new_step, 60)[-1]
                alpha.try_run("pkill", "-KILL", "-x", "lockstep-setup")
                until(lambda: alpha.try_run("pgrep", "-x", "drbdadm|drbdmeta|lockstep").returncode, "its programs end")
                expect(not line.startswith("lockstep:"), f"after {sorted(seen)}: {line}")
                seen.add(line)
                if wanted in line:
                    return
        is_interrupted_until("does not run on this node")
        alpha.shell("corosync && { lockstepd >/dev/null 2>&1 & }")
        is_interrupted_until("corosync does not reach gamma")
        runs = [beside.submit(node.run, *words, seconds=180) for node in (beta, gamma)]
        for node in beta, gamma:
            until(lambda here=node: "\nresource r0" in here.run("cat", "/etc/lockstep.conf"), "the files")
            node.run("corosync")
        is_interrupted_until("lockstepd does not run on gamma")
        for node in beta, gamma:
            node.shell("lockstepd >/dev/null 2>&1 &")
        is_interrupted_until("Both nodes are UpToDate")
        for each in runs:
            each.result()
        status_says(alpha, "Safe: ")
        ended(alpha.try_run("e2label", "/dev/drbd0"), 0, "kept")
        ended(gamma.try_run("corosync-cmapctl", "-g", "totem.token"), 0, "2000")
        alpha.shell("sed -i 's/cluster_name: .*/cluster_name: other/' /etc/corosync/corosync.conf")
        ended(alpha.try_run(*words), 1, "totem.cluster_name is 'lockstep-", "', and the file has 'other'")


def a_cluster_of_pacemaker_is_found_and_takes_the_resource():
    with ThreadPoolExecutor(2) as beside, PacemakerCluster("setup", sys.argv[1], ["alpha", "beta"]) as cluster:
        for node in cluster.nodes:
            node.add_disk("sdb1", DISK)
        cluster.start()
        cluster.until_online(*cluster.nodes)
        list(beside.map(lambda node: node.run(*SCRIPTED, "--yes", seconds=120), cluster.nodes))
        expect(cluster.view().promoted_on("drbd_r0"), f"setup has ended without a Primary: {cluster.view()}")
        cluster.until(lambda view: len(view.runs_on("drbd_r0")) == 2, "both replicas run")
        cluster.nodes[0].run("lockstep", "doctor")


if __name__ == "__main__":
    main(lambda: 1 if run_scenarios([
        a_pair_takes_one_conversation_and_keeps_the_data_that_it_has,
        data_outlives_two_nodes_that_are_each_told_to_be_the_first,
        what_is_in_the_way_is_named_and_nothing_is_changed,
        a_secured_trio_fails_over, a_trio_by_a_script_does_what_its_status_promises,
        three_replicas_on_their_own_network_keep_existing_data,
        it_can_be_killed_at_each_step_and_names_the_nodes_that_it_waits_for,
        a_cluster_of_pacemaker_is_found_and_takes_the_resource,
    ]) else 0)
