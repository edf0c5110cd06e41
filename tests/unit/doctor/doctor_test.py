"""`lockstep doctor` on clusters with one thing wrong: it names that, and the way out, and nothing else.

    doctor_test.py CONF LOCKSTEP-SETUP DRBD-AGENT DRBDLINKS-AGENT     prints TAP
"""

import json
import os
import re
import shutil
import subprocess
import sys

from harness.offline_cluster import ROOM, OfflineCluster, enter, functions_of, run
from harness.tap import run_tests

NODES = {"two-nodes": ("alpha", "beta"), "three-nodes": ("alpha", "beta", "gamma")}
DRBD = f"{ROOM}/r0.res"


class Case:
    """The examples of conf/, and then some other words in them."""

    def __init__(self, bases, conf, setup):
        self.bases, self.conf, self.setup = bases, conf, setup
        self.fresh()

    def fresh(self, name="two-nodes"):
        self.texts = {"drbd": self.read("pacemaker/r0.res"),
                      "corosync": self.read(f"corosync/{name}.conf"),
                      "pacemaker": self.bases[name], "lockstep": ""}
        self.has_pacemaker = True
        return self

    def read(self, name):
        with open(f"{self.conf}/{name}", encoding="utf-8") as file:
            return file.read()

    def change(self, which, old, new):
        text, count = re.subn(old, new, self.texts[which], flags=re.S)
        assert count, f"{which} has no {old}"
        self.texts[which] = text
        return self

    def examine(self, *words, node="alpha"):
        paths = {which: f"{ROOM}/{which}" for which in self.texts}
        paths["drbd"] = DRBD
        for which, text in self.texts.items():
            with open(paths[which], "w", encoding="utf-8") as file:
                file.write(text)
        with open(f"{ROOM}/drbd.conf", "w", encoding="utf-8") as file:
            file.write(f'global {{ usage-count no; }}\ninclude "{DRBD}";\n')
        environment = {**os.environ, "CIB_file": paths["pacemaker"],
                       "PATH": f"{ROOM}/programs:{os.environ['PATH']}"}
        if not self.has_pacemaker:
            del environment["CIB_file"]
        return subprocess.run(
            [self.setup, "doctor", "--node", node, "--drbd-conf", f"{ROOM}/drbd.conf",
             "--corosync-conf", paths["corosync"], "--settings", paths["lockstep"],
             "--state-directory", f"{ROOM}/state", *words], text=True, check=False, timeout=60,
            env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def finds(self, severity, *parts, **how):
        """Just that, with a way out."""
        done = self.examine("--json", **how)
        said = json.loads(done.stdout)
        found = said["findings"]
        assert [each["severity"] for each in found] == [severity], json.dumps(found, indent=1)
        (only,) = found
        text = f"{only['where']}: {only['what']} -> {only['remedy']}"
        assert all(part in text for part in parts) and only["remedy"], text
        assert done.returncode == (1 if severity == "error" else 0), done.returncode


# Where, what becomes what, and what is said of it.
WRONG = [
    ("lockstep", "^", "resource R0 { prefer alpha; }", "error", "lockstep:1", "no resource R0"),
    ("drbd", "on beta", "on betta", "error", "r0.res:", "Pacemaker has no such node"),
    ("drbd", "resource-and-stonith", "dont-care", "error", "can cause a split brain"),
    ("drbd", "resource-and-stonith", "resource-only", "warning", "goes on writing"),
    ("drbd", r"fence-peer .*?;", "", "error", "no handler fence-peer"),
    ("drbd", r"after-resync-target .*?;", "", "error", "no handler removes"),
    ("drbd", "protocol C", "protocol B", "warning", "protocol B", "can lose"),
    ("drbd", "ping-int 1;", "ping-int 10;", "warning", "corosync takes 2.2 s"),
    ("drbd", "crm-fence-peer.9.sh", "crm-fence-peer.9.sh --timeout 30", "warning",
     "stonith-timeout", "--timeout 90"),
    ("drbd", "/usr/lib/drbd/crm-fence", "/nowhere/crm-fence", "error", "handler fence-peer",
     "does not exist"),
    ("corosync", "provider: corosync_votequorum", "", "error", "counts no votes"),
    ("corosync", "two_node: 1", "", "error", "when one dies the other stops"),
    ("corosync", "two_node: 1", "two_node: 1\nwait_for_all: 0", "error", "fence each other"),
    ("corosync", "two_node: 1", "two_node: 1\nexpected_votes: 5", "error", "the nodes have 2"),
    ("corosync", "two_node: 1", "two_node: 1\nauto_tie_breaker: 1", "warning", "auto_tie_breaker"),
    ("corosync", "two_node: 1", "device {\nmodel: net\nnet {\nhost: q\nalgorithm: lms\n}\n}", "warning",
     "does not count the vote of the quorum device q", "algorithm: ffsplit"),
    ("corosync", "two_node: 1", "device {\nmodel: net\ntimeout: 2000\nsync_timeout: 4000\nnet {\nhost: q\n}\n}", "warning",
     "corosync-qnetd before 3.0.1", "lockstep add-quorum-device q"),
    ("corosync", "nodeid: 2", "", "error", "beta has no nodeid"),
    ("corosync", "name: beta", "", "warning", "192.0.2.2 has no name"),
    ("corosync", "ring0_addr: 192.0.2.2", "ring0_addr: 127.0.1.1", "error", "cannot reach it"),
    ("corosync", "quorum {", "quorum", "error", "corosync:", "neither a section nor"),
    ("corosync", "^", "\ufeff", "error", "byte-order mark", "corosync does not start"),
    ("corosync", r"nodelist \{.*", "", "error", "no nodelist", "corosync 3 does not start"),
    ("corosync", "nodeid: 2", "nodeid: 1", "error", "nodeid 1 is that of alpha, too"),
    ("corosync", "name: alpha", "name: aleph", "error", "this host is called alpha",
     "it has aleph, beta"),
    ("corosync", "ring0_addr: 192.0.2.1", "ring0_addr: at-home", "error", "/etc/hosts",
     "at-home is 127.0.1.1 here"),
    ("corosync", "token: 1000(.*)two_node: 1(.*)nodelist {", "token: 10000\nconsensus: 5000\\1\\2nodelist {\nnode {\nname: gamma\n"
     "nodeid: 3\nring0_addr: 192.0.2.3\n}", "warning", "consensus is 5000 ms", "12780 ms"),
    ("corosync", "token: 1000", "token: 1000\njoin: 9000", "error", "join is 9000 ms"),
    ("corosync", "transport: knet(.*)ring0_addr: 192.0.2.2",
     r"transport: udpu\1ring0_addr: 192.0.2.2\nring1_addr: 198.51.100.2", "error", "two addresses"),
    ("pacemaker", 'name="notify" value="true"', 'name="notify" value="false"', "error",
     "ms_r0", "crm resource meta ms_r0 set notify true"),
    ("pacemaker", 'name="promotable" value="true"', 'name="promotable" value="false"', "error",
     "not promotable"),
    ("pacemaker", 'name="clone-max"', 'name="promoted-max"', "error", "2 nodes are to be promoted"),
    ("pacemaker", 'interval="20s" timeout="20s" id="r0-mon', 'interval="10" timeout="20s" id="r0-mon',
     "error", "only one of them is run"),
    ("pacemaker", '<op name="monitor" role="Promoted"', '<op name="meta-data" role="Promoted"',
     "error", "when the Primary fails"),
    ("pacemaker", '<op name="monitor" role="Unpromoted"', '<op name="meta-data" role="Unpromoted"',
     "error", "when a replica fails"),
    ("pacemaker", 'name="start" timeout="240s"', 'name="start" timeout="20s"', "warning",
     "start 20 s", "op start timeout=240s"),
    ("pacemaker", 'name="promote" timeout="120s"', 'name="promote" timeout="90s"', "warning",
     "fence-peer waits that long"),
    ("pacemaker", 'name="stonith-enabled" value="true"', 'name="stonith-enabled" value="false"',
     "error", "may still write"),
    ("pacemaker", 'name="stonith-enabled" value="true"', 'name="fencing-enabled" value="false"',
     "error", "may still write", "fencing-enabled=true"),
    ("pacemaker", 'class="stonith" type="fence_ipmilan"',
     'class="ocf" provider="pacemaker" type="Dummy"', "error", "there is no fence device"),
    ("pacemaker", "<rsc_colocation [^>]*>", "", "error", "data", "not promoted",
     "crm configure colocation service-with-ms_r0 inf: service ms_r0:Promoted"),
    ("pacemaker", "<constraints>", '<constraints><rsc_location id="ban" rsc="ms_r0" score="-INFINITY" node="beta"/>',
     "warning", "keeps resource r0 off beta", "crm configure delete ban"),
    ("pacemaker", "<rsc_order [^>]*>", "", "error", "may start before ms_r0 is promoted"),
    ("pacemaker", '(<rsc_order [^>]*kind=)"Mandatory"', r'\1"Optional"', "error",
     "may start before ms_r0 is promoted"),
    ("pacemaker", '(<rsc_colocation [^>]*score=)"INFINITY"', r'\1"100"', "error",
     "may run where ms_r0 is not promoted"),
    ("pacemaker", '<nvpair name="stonith-enabled"',
     '<nvpair id="q" name="no-quorum-policy" value="ignore"/><nvpair name="stonith-enabled"',
     "error", "no-quorum-policy"),
    ("lockstep", "^", "resource r0 { promotion self; }", "error", "lockstepd and Pacemaker promote it"),
    ("lockstep", "^", "fencing { node beta { agent fence_nobody; } }", "error",
     "fence_nobody does not exist"),
    ("lockstep", "^", "resource r0 { prefer Alpha; }", "warning", "lockstep:1", "'Alpha'", "alpha beta"),
    ("lockstep", "^", "resource r0 { exclude Alpha; }", "error", "lockstep:1", "does not list"),
    ("lockstep", "^", "resource r0 { prefer alpha\nexclude beta; }", "warning", "missing ;"),
    ("lockstep", "^", 'handlers { notify command "curl -u me:hunter2 x"; }', "warning", "chmod 600"),
    ("lockstep", "^", "promotion self;", "error", "lockstep:1"),
    *(("lockstep", "^", f"resource r0 {{ services {{ {step}; }} }}", "error", "lockstep:1", saying) for step, saying in (
        ("address 192.0.2.2/24 eth0", "the address of node beta"),
        ("address 192.0.2.0/24 eth0", "the address of its network"),
        ("address 192.0.2.127/25 eth0", "the broadcast address"),
        ("address 2001:db8::/64 eth0", "the address of its network"),
        ("address ff02::1/64 eth0", "a multicast"),
        ("address 127.0.0.2/8 lo", "loopback"),
        ("mount /dev/sdb1 /srv ext4", "backing disk of resource r0"),
        ("mount /dev/drbd/by-res/r1/0 /srv ext4", "none of its devices"),
        ("mount /dev/drbd0 /var/lib ext4", "would hide files"),
        ("mount /dev/drbd0 /etc/ ext4", "would hide files"))),
]


def each_thing_that_is_wrong_is_named_alone(case):
    wrong = []
    for which, old, new, severity, *parts in WRONG:
        try:
            case.fresh().change(which, old, new).finds(severity, *parts)
        except AssertionError as why:
            wrong.append(f"{which}: {old} -> {new}: {why}")
    assert not wrong, "\n".join(wrong)


def a_host_with_another_name_is_told_which_one_is_meant(case):
    said = case.fresh().change("drbd", "on alpha", "on alpha.example.com").examine()
    assert "this host is called alpha, and not alpha.example.com" in said.stdout, said.stdout


def a_voter_is_no_place_for_a_replica(case):
    case.fresh("three-nodes").change("pacemaker", "<rsc_location id=.ms_r0-not.*?</rsc_location>", "")
    case.finds("error", "gamma, which has no section", "resource-discovery=never -inf: gamma")
    case.fresh("three-nodes").change("corosync", "votequorum", "votequorum\ntwo_node: 1")
    case.finds("error", "two_node is for two nodes, and there are 3")


def who_may_read_and_change_the_files_matters(case):
    secret = 'net { cram-hmac-alg sha1; shared-secret "x";'
    case.fresh().change("drbd", "net {", secret).examine()
    os.chmod(DRBD, 0o644)
    case.finds("error", "others can read it", f"chmod 600 {DRBD}")
    os.chmod(DRBD, 0o602)
    case.finds("error", "others can change it")
    os.chmod(DRBD, 0o600)
    assert "0 errors, 0 warnings" in case.examine().stdout
    os.chmod(DRBD, 0o644)


def a_secret_without_an_algorithm_is_found_in_a_mesh_too(case):
    secret = 'net { shared-secret "x"; }'
    hosts = [f"on {name} {{ node-id {at}; address 192.0.2.{at}:7789; }}" for at, name in enumerate(NODES["three-nodes"], 1)]
    for body in [*hosts[:2], secret], [*hosts, f"connection-mesh {{ hosts alpha beta gamma; {secret} }}"]:
        case.fresh("three-nodes").texts["drbd"] = (
            f"resource r0 {{ device minor 0; disk /dev/sdb1; meta-disk internal; {' '.join(body)} }}")
        said = " ".join(case.examine().stdout.split())
        assert said.count("no effect without cram-hmac-alg") == 1 and "others can read it" in said, said


def without_pacemaker_the_daemons_need_their_record_and_majority(case):
    case.fresh("three-nodes").change("lockstep", "^", "common { promotion self; }")
    case.has_pacemaker = False
    case.change("drbd", "ping-int 1;", "")  # lockstepd has the link looked at when it matters
    case.change("drbd", '"/usr/lib/drbd/crm-fence-peer.9.sh"', '"true lockstep fence-peer"')
    case.finds("error", "lockstepd keeps no record of the resource", "lockstep create r0 --in-sync NODE")
    case.change("drbd", "protocol C", "protocol A")
    said = case.examine().stdout
    assert "does not promote automatically" in said and "2 errors" in said, said


def what_follows_the_promoted_role_through_others_is_no_alarm(case):
    # data with mark, mark with ms_r0; and data after mark.
    mark = '<primitive id="mark" class="ocf" provider="pacemaker" type="Dummy"/>'
    case.fresh().change("pacemaker", "</resources>", mark + "</resources>")
    for kind, other, each in (("rsc_colocation", "with-rsc", "rsc"), ("rsc_order", "first", "then")):
        (constraint,) = re.findall(f"<{kind} [^>]*>", case.texts["pacemaker"])
        group = re.search(f' {each}="([^"]*)"', constraint).group(1)
        through = constraint.replace(f' {each}="{group}"', f' {each}="mark"')
        # Only ms_r0 has a role to speak of.
        last = f'<{kind} id="{kind}-2" {other}="mark" {each}="{group}"/>'
        case.change("pacemaker", re.escape(constraint), through + last)
    assert "0 errors, 0 warnings" in case.examine().stdout, case.examine().stdout
    case.change("pacemaker", '<rsc_colocation id="rsc_colocation-2"[^>]*>', "")
    case.finds("error", "data", "may run where ms_r0 is not promoted")


def _program(name, text):
    """One that is found before the machine's."""
    os.makedirs(f"{ROOM}/programs", exist_ok=True)
    with open(f"{ROOM}/programs/{name}", "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\n{text}\n")
    os.chmod(f"{ROOM}/programs/{name}", 0o755)


def a_unit_that_runs_nothing_is_named_with_the_one_that_does(case):
    """As Debian's postgresql.service: it is active whatever becomes of PostgreSQL."""
    _program("systemctl", """echo Type=oneshot
echo 'ExecStart={ path=/bin/true ; argv[]=/bin/true ; ignore_errors=no ; pid=0 }'
echo ConsistsOf=postgresql@15-main.service""")
    case.fresh().change("pacemaker", "<resources>",
                        '<resources><primitive id="db" class="systemd" type="postgresql"/>')
    case.finds("error", "Pacemaker, db: ", "runs nothing itself", "name postgresql@15-main.service")
    case.fresh().change("lockstep", "^", "resource r0 { services { unit postgresql; } }")
    case.finds("warning", "lockstep:1: ", "runs nothing itself", "name postgresql@15-main.service")
    os.unlink(f"{ROOM}/programs/systemctl")


def mounts_that_cover_each_other_are_named(case):
    def services(resource, *directories):
        mounts = "".join(f"mount /dev/drbd{resource[1:]} {each} ext4; " for each in directories)
        return f"resource {resource} {{ services {{ {mounts}}} }}\n"
    case.fresh().change("lockstep", "^", services("r0", "/srv/data/logs", "/srv/data", "/srv/database"))
    case.finds("error", "lockstep:1: ", "covers /srv/data/logs", "mount /srv/data first")
    case.fresh().change("lockstep", "^", services("r0", "/srv/data") + services("r1", "/srv/data/logs"))
    case.texts["drbd"] += """resource r1 { device minor 1; disk /dev/sdc1; meta-disk internal;
        on alpha { address 192.0.2.1:7790; } on beta { address 192.0.2.2:7790; } }"""
    said = case.examine().stdout
    assert "/srv/data/logs of resource r1 lies within /srv/data of resource r0" in said, said
    case.texts["lockstep"] = ("common { promotion self; }\n" + services("r0", "/srv/data")
                              + services("r1", "/srv/data/logs").replace("{", "{ with r0;", 1))
    said = case.examine().stdout
    assert "lies within" not in said and "lockstep:" not in said, said
    case.fresh().change("lockstep", "^", services("r0", "/srv/data").replace("drbd0", "drbd1"))
    case.finds("error", "lockstep:1: ", "mounts /dev/drbd1, which is none of its devices", "drbdadm sh-dev r0")


def ordinary_steps_are_no_alarm(case):
    steps = ("mount /dev/drbd/by-res/r0/0 /var/lib/mysql ext4; mount /dev/drbd/by-disk/sdb1 /home ext4; "
             "address 198.51.100.0/31 eth0; address 203.0.113.255/32 eth0; address 2001:db8::ffff/112 eth0;")
    said = case.fresh().change("lockstep", "^", f"resource r0 {{ services {{ {steps} }} }}").examine().stdout
    assert "0 errors, 0 warnings" in said, said


def the_rule_that_keeps_a_clone_on_its_hosts_is_no_alarm(case):
    rule = "".join(f'<expression id="not-{each}" attribute="#uname" operation="ne" value="{each}"/>'
                   for each in NODES["two-nodes"])
    case.fresh("three-nodes").change(
        "pacemaker", "<rsc_location id=.ms_r0-not.*?</rsc_location>",
        f'<rsc_location id="with-disks" rsc="ms_r0"><rule id="rule" score="-INFINITY">{rule}</rule></rsc_location>')
    said = case.examine().stdout
    assert "0 errors, 0 warnings" in said, said
    said = case.change("pacemaker", 'id="rule"', 'id="rule" boolean-op="or"').examine().stdout
    assert "keeps resource r0 off alpha" in said, said


def a_systemd_that_does_not_answer_is_named(case):
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    os.makedirs("/run/systemd/system")
    _program("systemctl", "echo Connection timed out >&2; exit 1")
    try:
        said = case.fresh().change("lockstep", "^", "common { promotion self; }").examine().stdout
    finally:
        os.unlink(f"{ROOM}/programs/systemctl")
        run("umount", "/run")
    assert "systemd did not answer" in said and "is disabled" not in said, said


def a_file_that_corosync_refuses_is_an_error(case):
    _program("corosync", """grep -q 'provider: corosync_votequorum' || exit 0
echo 'parse error in config: No multicast port' >&2; exit 8""")
    this_host = os.uname().nodename
    said = case.fresh().examine(node=this_host).stdout
    assert "does not start with it: No multicast port\n" in said, said
    assert "does not start" not in case.examine(node="alpha").stdout, "another host has other files"
    os.unlink(f"{ROOM}/programs/corosync")


def a_fencer_that_can_not_be_asked_is_an_error(case):
    _program("lockstep-stonith", "echo libstonithd.so.57 is too new >&2; exit 4")
    shutil.copy(case.setup, f"{ROOM}/programs/lockstep-setup")
    usual, case.setup = case.setup, f"{ROOM}/programs/lockstep-setup"
    try:
        case.fresh().finds("error", "Pacemaker's fencer", "libstonithd.so.57 is too new")
        _program("lockstep-stonith", "exit 3")
        assert "0 errors, 0 warnings" in case.examine().stdout
    finally:
        case.setup = usual


def what_pacemaker_gives_a_notify_is_enough(case):
    said = case.fresh().change("pacemaker", '<op name="notify"[^>]*>', "").examine().stdout
    assert "0 errors, 0 warnings" in said, said


def an_error_prints_no_password_and_no_escape_character(case):
    said = case.fresh().change("lockstep", "^", "password=hunter2;").examine().stdout
    assert "'password=***' means nothing" in said and "hunter2" not in said, said
    said = case.fresh().change("lockstep", "^", "common { promotion \x1b[2J; }").examine().stdout
    assert "not '?[2J'" in said, said


def people_read_it_with_the_way_out(case):
    done = case.fresh().change("pacemaker", 'name="notify" value="true"',
                               'name="notify" value="false"').examine()
    assert done.returncode == 1 and re.search(
        r"^error: Pacemaker, ms_r0: notify is not true: .*\n  -> crm resource meta ms_r0 set notify "
        r"true\n.* as alpha has them: 1 error, 0 warnings\n$", done.stdout), done.stdout


def main():
    conf, setup, drbd, drbdlinks = map(os.path.abspath, sys.argv[1:5])
    enter({"drbd": drbd, "drbdlinks": drbdlinks})
    with open(f"{ROOM}/hosts", "w", encoding="ascii") as file:
        file.write("127.0.0.1 localhost\n127.0.1.1 at-home.example.com at-home\n")
    run("mount", "--bind", f"{ROOM}/hosts", "/etc/hosts")
    bases = {}
    for name, nodes in NODES.items():
        cluster = OfflineCluster(nodes)
        cluster.load(f"{conf}/pacemaker/{name}.crm")
        bases[name] = cluster.text
    case = Case(bases, conf, setup)
    return run_tests(functions_of({name: each for name, each in globals().items()
                                   if name != "Case"}), lambda test: test(case))


if __name__ == "__main__":
    sys.exit(main())
