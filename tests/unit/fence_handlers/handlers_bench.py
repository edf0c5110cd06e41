"""The fence handlers by their old names, over Pacemaker's own cibadmin on a file, and a device and a
controller that say what the test wants. Each program that a handler runs is counted, and the handler
can be killed right before or after any of them.
"""

import os
import re
import shutil
import subprocess
import tempfile
import xml.etree.ElementTree as ElementTree

CLONE = "ms_r0"
CONSTRAINT = f"drbd-fence-by-handler-r0-{CLONE}"
NAMES = ("crm-fence-peer.sh", "crm-fence-peer.9.sh", "crm-unfence-peer.sh",
         "crm-unfence-peer.9.sh", "stonith_admin-fence-peer.sh", "outdate-peer.sh", "rhcs_fence",
         "tnf-drbd-fence.py")

CIB = """<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0"
     admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config><cluster_property_set id="options">{properties}</cluster_property_set></crm_config>
    <nodes>{nodes}</nodes>
    <resources>
      <clone id="ms_r0"><meta_attributes id="ms_r0-meta">
        <nvpair id="ms_r0-promotable" name="promotable" value="true"/></meta_attributes>
        <primitive id="p_r0" class="ocf" provider="linbit" type="drbd">
          <instance_attributes id="p_r0-options">
            <nvpair id="p_r0-resource" name="drbd_resource" value="r0"/></instance_attributes>
        </primitive></clone>
    </resources>
    <constraints/>
  </configuration>
  <status>{states}</status>
</cib>
"""
# What a handler runs: counted, and the point at which it is killed. `during`: what others do just
# before that program works.
STEP = """#!/bin/sh
cd "$BENCH"
n=$(($(cat count 2>/dev/null || echo 0) + 1)); echo $n >count
echo "{name} $*" >>asked
[ "$KILL" != "before $n" ] || {{ kill -9 $PPID; exit 1; }}
if [ -e "during.$n" ]; then mv "during.$n" now; KILL= PATH=$REAL_PATH sh ./now >/dev/null; fi
{work}
code=$?
[ "$KILL" != "after $n" ] || kill -9 $PPID
exit $code
"""
WORK = {
    "cibadmin": 'PATH=$REAL_PATH cibadmin "$@"',
    "crmadmin": 'test -e "answers.${1#--status=}" && echo "Controller on x in state S_IDLE: ok"',
    "drbdsetup": "cat events",
    "stonith_admin": "test ! -e fencing-fails",
    "ssh": 'exit "$(cat "ssh.$1" 2>/dev/null || echo 255)"',
    "lockstep": "exit 7",
    "crm_attribute": "test ! -e attributes-fail",
    "wall": "cat >said",
}
# Role, own disk, peer's disk.
GOOD = ("Primary", "UpToDate", "UpToDate")
LOST = ("Primary", "UpToDate", "DUnknown")


def node_state(name, online=True, expected="member"):
    word = ("true", "online") if online else ("false", "offline")
    return (f'<node_state id="{name}" uname="{name}" in_ccm="{word[0]}" crmd="{word[1]}" '
            f'join="{expected}" expected="{expected}"/>')


class FakeCluster:
    def __init__(self, program):
        self.path = tempfile.mkdtemp(prefix="lockstep-fence-")
        self.environment = {
            "PATH": f"{self.path}/bin:{os.environ['PATH']}", "REAL_PATH": os.environ["PATH"],
            "BENCH": self.path, "CIB_file": f"{self.path}/cib.xml", "KILL": "",
            "DRBD_RESOURCE": "r0", "DRBD_MINOR": "0", "DRBD_PEER": "beta", "DRBD_PEERS": "beta"}
        os.mkdir(f"{self.path}/bin")
        for name, work in WORK.items():
            self.write(f"bin/{name}", STEP.format(name=name, work=work), 0o755)
        for name in NAMES:
            os.symlink(os.path.abspath(program), f"{self.path}/{name}")
        self.host = os.uname().nodename
        self.cluster()
        self.device(*LOST)

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        shutil.rmtree(self.path)

    def write(self, name, text, mode=0o644):
        with open(f"{self.path}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(f"{self.path}/{name}", mode)

    def read(self, name):
        with open(f"{self.path}/{name}", encoding="utf-8") as file:
            return file.read()

    # --- what there is ---

    def cluster(self, beta=None, properties=None, quorum=True, site=False, more=()):
        """`beta`: its state, as node_state() writes it; "" : it was never seen."""
        nodes = "".join(
            f'<node id="{name}" uname="{name}">' + (
                f'<instance_attributes id="{name}-a"><nvpair id="{name}-site" name="site" '
                f'value="site-{name}"/></instance_attributes>' if site else "") + "</node>"
            for name in (self.host, "beta", *more))
        self.beta_is_online = beta is None or bool(re.search('crmd="(online|[1-9])', beta))
        states = node_state(self.host) + (node_state("beta") if beta is None else beta)
        states += "".join(node_state(each) for each in more)
        pairs = "".join(f'<nvpair id="option-{name}" name="{name}" value="{value}"/>'
                        for name, value in (properties or {}).items())
        text = CIB.format(properties=pairs, nodes=nodes, states=states)
        self.write("cib.xml", text if quorum else text.replace('have-quorum="1"', 'have-quorum="0"'))

    def device(self, role, disk, peer_disk, link="Connected"):
        self.write("events", f"exists resource name:r0 role:{role} suspended:no\n"
                   f"exists connection name:r0 peer-node-id:1 conn-name:beta connection:{link} "
                   "role:Secondary\n"
                   f"exists device name:r0 volume:0 minor:0 disk:{disk}\n"
                   "exists peer-device name:r0 peer-node-id:1 conn-name:beta volume:0 "
                   f"replication:Established peer-disk:{peer_disk}\nexists -\n")

    def answers(self, name, does=True):
        if does:
            self.write(f"answers.{name}", "")
        elif os.path.exists(f"{self.path}/answers.{name}"):
            os.unlink(f"{self.path}/answers.{name}")

    def during(self, step, command):
        """Just before the handler's program with that number does its work."""
        self.write(f"during.{step}", command)

    # --- what is done ---

    def run(self, name, *words, kill="", **environment):
        """Its exit code; -9 when it was killed."""
        for each in ("count", "asked"):
            if os.path.exists(f"{self.path}/{each}"):
                os.unlink(f"{self.path}/{each}")
        done = subprocess.run([f"{self.path}/{name}", *words], stdin=subprocess.DEVNULL, timeout=60,
                              env={**self.environment, "KILL": kill, **environment}, check=False)
        return done.returncode

    def fence(self, *words, **more):
        # The time is short only where it is meant to run out: a busy machine may hold an answer up.
        timeout = 30 if self.beta_is_online and os.path.exists(f"{self.path}/answers.beta") else 1
        return self.run("crm-fence-peer.9.sh", f"--timeout={timeout}", "--dc-timeout=20", "--lock-file=NONE",
                        *words, **more)

    def unfence(self, *words, **more):
        return self.run("crm-unfence-peer.9.sh", "--timeout=1", "--dc-timeout=20", "--lock-file=NONE",
                        *words, **more)

    @property
    def steps(self):
        with open(f"{self.path}/count", encoding="utf-8") as file:
            return int(file.read())

    @property
    def asked(self):
        try:
            with open(f"{self.path}/asked", encoding="utf-8") as file:
                return file.read().splitlines()
        except FileNotFoundError:
            return []

    # --- what has become of it ---

    def constraints(self):
        text = subprocess.run(["cibadmin", "-Q"], env={**os.environ, **{
            "CIB_file": self.environment["CIB_file"]}}, stdout=subprocess.PIPE, check=True).stdout
        return ElementTree.fromstring(text).findall("configuration/constraints/*")

    def permitted(self):
        """The nodes that the only constraint permits; None: there is none at all."""
        found = self.constraints()
        if not found:
            return None
        (only,) = found
        (rule,) = only.findall("rule")
        assert only.get("id") == CONSTRAINT and only.get("rsc") == CLONE, only.attrib
        assert (rule.get("role"), rule.get("score")) == ("Master", "-INFINITY"), rule.attrib
        assert all(each.get("operation") == "ne" for each in rule)
        return {each.get("value") for each in rule}

    def generation(self):
        """(owner, number) of the constraint."""
        (expression, *_) = self.constraints()[0].iter("expression")
        return re.search(r"-r0-by-(.*)-0\.(\d+)-\d+-ms_r0$", expression.get("id")).groups()


def place(owner="beta", places=("beta",), resource="r0"):
    """The shell command by which the original script, on another node, places its constraint."""
    prefix = f"drbd-fence-by-handler-{resource}"
    expressions = "".join(f'<expression attribute="#uname" operation="ne" value="{each}" '
                          f'id="{prefix}-expr-{number}-{CLONE}"/>'
                          for number, each in enumerate(places))
    return (f"cibadmin --modify --allow-create -o constraints -X '<rsc_location rsc=\"{CLONE}\" "
            f'id="{prefix}-{CLONE}"><rule role="Master" score="-INFINITY" '
            f'id="{prefix}-rule-{CLONE}">{expressions}</rule></rsc_location>\' # {owner}')
