"""A MatrixCluster whose service Pacemaker runs, with the operations of the examples in conf/pacemaker."""

import os

from harness.checks import until
from harness.daemons import HANDLERS
from harness.matrix.cluster import ADDRESS, MatrixCluster, MatrixNode, processes_of
from harness.pacemaker import CIB, LOG, PacemakerNode, View, first_cib
from harness.pacemaker_service import lines_for_crm

AGENT = "/usr/lib/ocf/resource.d/test/commit_log"
AGENT_TEXT = """#!/bin/sh
case $1 in
meta-data) echo '<?xml version="1.0"?><resource-agent name="commit_log"><version>1.0</version><parameters/>
    <actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/></actions></resource-agent>' ;;
start | stop) exec commit_log "$1" ;;
monitor) commit_log status || exit 7 ;;
validate-all) ;;
*) exit 3 ;;
esac
"""
CRM_HANDLERS = 'fence-peer "/usr/lib/drbd/crm-fence-peer.9.sh"; after-resync-target "/usr/lib/drbd/crm-unfence-peer.9.sh";'
SERVICE = f"""
primitive data ocf:heartbeat:Filesystem params device=/dev/drbd0 directory=/srv fstype=ext4 \\
    op start timeout=60s interval=0 op stop timeout=60s interval=0 op monitor interval=20s timeout=40s
primitive log ocf:test:commit_log op monitor interval=10s timeout=20s
primitive address ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24 op monitor interval=10s timeout=20s
group service data log address
colocation service-with-r0 inf: service ms_r0:Promoted
order service-after-r0 Mandatory: ms_r0:promote service:start
rsc_defaults resource-stickiness=100
"""


class PacemakerMatrixNode(MatrixNode, PacemakerNode):
    def start_daemons(self):
        super().start_daemons()
        if not processes_of(self, "pacemakerd"):
            self.wait_for_corosync()
            self.shell(f"chown hacluster:haclient {CIB} && chmod 600 {CIB}")
            self.start_pacemaker()


class PacemakerMatrixCluster(MatrixCluster):
    node_type = PacemakerMatrixNode

    def drbd_conf(self):
        text = super().drbd_conf().replace("quorum majority;", "quorum majority; on-no-quorum io-error;")
        return text if self.topology.has_daemon else text.replace(HANDLERS, CRM_HANDLERS)

    def lockstep_conf(self):
        return "common { promotion pacemaker; }\n" * self.topology.has_daemon

    def start(self):
        cib = first_cib(self, {"stonith-action": "off"}, {"pcmk_delay_base": "alpha:0s;beta:0s"}).replace(
            "</primitive>", '<operations><op id="switch-monitor" name="monitor" interval="5s"/></operations></primitive>')
        for node in self.nodes:
            node.put(CIB[1:], cib)
            node.put(AGENT[1:], AGENT_TEXT)
            os.chmod(f"{node.directory}/up{AGENT}", 0o755)
        self.boot_all()
        if self.topology.has_daemon:
            self.keep_record()
        until(lambda: (view := self.view()) and len(view.online) == len(self.nodes), "Pacemaker is online", 60)
        example = "three-nodes.crm" if len(self.hosts) < len(self.nodes) else "two-nodes.crm"
        device = lines_for_crm(example).partition("primitive data ")[0]
        self.alpha.configure(device.replace("clone-max=2", f"clone-max={len(self.hosts)}") + SERVICE)
        self.until_redundant()

    def view(self):
        text = next(each for each in self.nodes if each.is_up).ask("crm_mon", "-1", "--output-as=xml")
        return View(text) if "<nodes" in text else None

    def is_redundant_without_daemon(self):
        return (any(each.has_address() for each in self.nodes)
                and all("in sync: 1" in each.ask("drbdmon", "--once") and each.attribute("master-r0") == "10000"
                        for each in self.nodes)
                and "drbd-fence-by-handler" not in self.alpha.ask("cibadmin", "--query", "--scope=constraints"))

    def until_redundant(self, seconds=90):
        if self.topology.has_daemon:
            super().until_redundant(seconds)
        else:
            until(self.is_redundant_without_daemon, "Pacemaker may promote both nodes", seconds)

    def tell_all(self):
        super().tell_all()
        for node in self.nodes:
            lines = [each for each in node.read_file(LOG).splitlines() if "\tinfo: " not in each][-120:]
            for line in node.ask("crm_mon", "-1", "-rfA").splitlines() + lines:
                print(f"# {node.name}: {line}")
