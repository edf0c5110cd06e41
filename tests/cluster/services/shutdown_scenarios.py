"""Orderly shutdowns of nodes that boot systemd with the shipped units.

    shutdown_scenarios.py STAGE three               a pair with a voter, and three replicas
    shutdown_scenarios.py STAGE device              two nodes and corosync-qnetd
    shutdown_scenarios.py STAGE device_pacemaker    the same under Pacemaker
"""

import contextlib
import os
import sys
from pathlib import Path

from harness.booted import BootedCluster
from harness.checks import expect, same, until
from harness.corosync import TOKEN
from harness.matrix.quorum_device import QuorumDevice, device_section
from harness.runner import main, run_scenarios
from harness.servers import Site, server_root

STEPS = "/var/log/steps"
# Its stop takes three seconds, and needs the file system until the end.
UNIT = f"""[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'echo start %i >>{STEPS}'
ExecStop=/bin/sh -c 'sleep 3; echo stopped >>/srv/%i/file && sync /srv/%i/file && echo stop %i >>{STEPS}'
"""
POLICY = f"""resource NAME {{
    promotion self;
    prefer alpha beta; RELATION
    services {{
        mount DEVICE /srv/NAME ext4;
        unit server@NAME.service;
        command front {{
            start "touch /run/NAME; echo open NAME >>{STEPS}";
            stop "test ! -e /run/stuck && rm /run/NAME && echo close NAME >>{STEPS}";
            monitor "test -e /run/NAME";
        }}
    }}
}}
"""
CRM = """property stonith-enabled=false
primitive db ocf:lockstep:drbd params drbd_resource=db \\
    op start timeout=240s interval=0 op stop timeout=100s interval=0 op promote timeout=120s interval=0 \\
    op demote timeout=90s interval=0 op notify timeout=90s interval=0 \\
    op monitor role=Promoted interval=10s timeout=60s op monitor role=Unpromoted interval=20s timeout=60s
clone ms_db db meta promotable=true notify=true interleave=true clone-max=2
primitive data ocf:heartbeat:Filesystem params device=/dev/drbd0 directory=/srv/db fstype=ext4 \\
    op start timeout=60s interval=0 op stop timeout=60s interval=0
primitive server systemd:server@db op start timeout=100s interval=0 op stop timeout=100s interval=0
group service data server
colocation service-with-db inf: service ms_db:Promoted
order service-after-db Mandatory: ms_db:promote service:start
rsc_defaults resource-stickiness=1000
"""


def resource_file(name, minor, hosts):
    protection = ('disk { fencing resource-and-stonith; } handlers { fence-peer "lockstep fence-peer"; }' if len(hosts) == 2
                  else f"options {{ quorum majority; }} connection-mesh {{ hosts {' '.join(each.name for each in hosts)}; }}")
    sections = "".join(f"on {each.name} {{ {f'node-id {each.id};' * (len(hosts) > 2)} address {each.address}:{7700 + minor}; }}\n"
                       for each in hosts)
    return (f"resource {name} {{ device minor {minor}; disk /dev/{name}; meta-disk internal;\n"
            f"net {{ protocol C; connect-int 1; ping-timeout 30; }}\n{sections}{protection}\n}}\n")


class Nodes:
    def __init__(self, cluster, has_device, has_pacemaker):
        self.cluster, self.has_device, self.has_pacemaker = cluster, has_device, has_pacemaker
        self.alpha, self.beta = cluster.nodes[:2]
        self.nodes = cluster.nodes
        self.hosts = {"db": self.nodes[:2]} | ({} if has_device else {"web": self.nodes})

    def create(self):
        minors = {name: minor for minor, name in enumerate(self.hosts)}
        for node in self.nodes:
            node.put("etc/drbd.conf", "".join(resource_file(name, minors[name], hosts) for name, hosts in self.hosts.items()))
            node.put("etc/lockstep.conf", "common { promotion pacemaker; }" if self.has_pacemaker else "".join(
                POLICY.replace("NAME", name).replace("DEVICE", f"/dev/drbd{minor}").replace("RELATION", "after db;" * minor)
                for name, minor in minors.items()))
            node.put("etc/systemd/system/server@.service", UNIT)
            node.put(STEPS[1:], "")
            for name, hosts in self.hosts.items():
                if node in hosts:
                    node.add_disk(name, 32 << 20)
        self.cluster.start()
        Site.on(self.nodes, lambda each: each.shell(
            "set -e; drbdadm --force create-md all; drbdadm up all; drbdadm wait-connect all; "
            f"systemctl enable --now corosync lockstepd lockstep-leave {'corosync-qdevice' * self.has_device}", seconds=120))
        until(lambda: len(Site.status(self.alpha).get("members", [])) == len(self.nodes), "all daemons are online", 60)
        self.alpha.shell("set -e; lockstep init;" + "".join(f"lockstep add-node {each.name};" for each in self.nodes[1:]))
        for name, minor in minors.items():
            self.alpha.shell(f"set -e; drbdadm -- --clear-bitmap new-current-uuid {name}; drbdadm primary {name}; "
                             f"mkfs.ext4 -q /dev/drbd{minor}; drbdadm secondary {name}; lockstep create {name} --in-sync alpha")
        Site.on(self.nodes, lambda each: each.shell(
            "mkdir /srv/db && systemctl enable --now pacemaker" if self.has_pacemaker else "systemctl enable drbd"))
        if self.has_pacemaker:
            until(lambda: "Online: [ alpha beta ]" in self.alpha.try_run("crm_mon", "-1").stdout, "Pacemaker has both nodes", 120)
            self.alpha.write("/root/db.crm", CRM)
            self.alpha.run("crm", "--force", "configure", "load", "update", "/root/db.crm")
        self.until_safe()

    def until_safe(self):
        """Returns the node that runs db. The steps are counted from here."""
        def primary():
            said = self.beta.on_terminal("lockstep", "status", "all")
            return said.count("Safe:") >= len(self.hosts) and next(
                (each for each in self.nodes if self.runs(each, "db")), None)
        found = until(primary, "all resources are safe", 60, 0.5)
        for node in self.nodes:
            node.write(STEPS, "")
        return found

    @staticmethod
    def runs(node, name):
        return node.try_run("systemctl", "is-active", f"server@{name}").returncode == 0

    @staticmethod
    def steps(node, name):
        lines = Path(f"{node.directory}/up{STEPS}").read_text(encoding="utf-8").splitlines()
        return [each.split()[0] for each in lines if each.endswith(name)]

    def power_off(self, *nodes):
        """A shutdown that waits for the time limit of lockstep-leave.service takes 280 s."""
        Site.on(nodes, lambda each: each.try_run("systemctl", "poweroff"))
        for node in nodes:
            until(lambda: not node.is_up, f"the end of {node.name}", 40)
            node.power_off()

    def boot(self):
        off = [each for each in self.nodes if not each.is_up]
        for node in off:
            node.start()
        for node in off:
            node.wait_for_boot()
        return self.until_safe()

    def tell_all(self):
        for node in self.nodes:
            if node.is_up:
                for said in (node.on_terminal("lockstep", "status", "all"), node.try_run("lockstep", "log").stdout,
                             node.try_run("crm_mon", "-1rf").stdout if self.has_pacemaker else ""):
                    print(f"# {node.name}:", said[-7000:].replace("\n", "\n#   "))


def corosync_is_exempt_from_the_oom_killer(it):
    same(it.alpha.run("systemctl", "show", "--value", "--property=OOMScoreAdjust", "corosync").strip(), "-1000")


def the_last_node_stops_its_services_in_order(it):
    for name in it.hosts:
        expect(it.runs(it.alpha, name), f"{name} does not run on alpha")
    for node in reversed(it.nodes):
        it.power_off(node)
    for name in it.hosts:
        same(it.steps(it.alpha, name), ["close", "stop"])
    it.boot()


def all_nodes_shut_down_at_once_and_none_starts_a_service(it):
    places = {name: next(each for each in it.nodes if it.runs(each, name)) for name in it.hosts}
    it.power_off(*it.nodes)
    for name, place in places.items():
        for node in it.nodes:
            same(it.steps(node, name), ["close", "stop"] if node is place else [])
    it.boot()


def a_failed_stop_neither_restarts_the_services_nor_delays_the_shutdown(it):
    first = it.until_safe()
    first.run("touch", "/run/stuck")
    it.power_off(first)
    expect(not {"start", "open"} & set(it.steps(first, "db")), f"steps: {it.steps(first, 'db')}")
    until(lambda: any(it.runs(each, "db") for each in it.nodes if each.is_up), "the other node runs db", 60)


def survives_alone(it, survivor):
    """A node without a majority stops its services after 5 s, so the majority is what shows that they stay."""
    until(lambda: (seen := Site.status(survivor)).get("majority") and len(seen["members"]) == 1 and it.runs(survivor, "db"),
          f"{survivor.name} runs db with the vote of the device", 30)
    survivor.shell("echo more >>/srv/db/file && sync /srv/db/file")
    expect("stop" not in it.steps(survivor, "db"), f"steps: {it.steps(survivor, 'db')}")


def a_shutdown_of_the_primary_moves_the_service(it):
    first = it.until_safe()
    it.power_off(first)
    survives_alone(it, it.beta if first is it.alpha else it.alpha)
    same(it.steps(first, "db")[-1:], ["stop"])


def a_shutdown_of_the_secondary_keeps_the_service(it):
    primary = it.boot()
    it.power_off(it.beta if primary is it.alpha else it.alpha)
    survives_alone(it, primary)


def the_survivor_shuts_down_in_order(it):
    (last,) = [each for each in it.nodes if each.is_up]
    it.power_off(last)
    same(it.steps(last, "db")[-1:], ["stop"])


def run(stage, part):
    has_device = part != "three"
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(BootedCluster(
            f"shutdown-{part}", f"{os.path.abspath(stage)}:{server_root()}", ("alpha", "beta", "gamma")[:2 if has_device else 3],
            quorum=device_section(as_setup=False) if has_device else "", token=max(TOKEN, 2000)))
        if has_device:
            device = QuorumDevice(cluster)
            stack.callback(device.stop)
            device.start()
        it = Nodes(cluster, has_device, part == "device_pacemaker")
        stack.push(lambda failure, *_: it.tell_all() if failure else None)
        it.create()
        failed = run_scenarios(
            [a_shutdown_of_the_primary_moves_the_service, a_shutdown_of_the_secondary_keeps_the_service,
             the_survivor_shuts_down_in_order] if has_device else
            [the_last_node_stops_its_services_in_order, all_nodes_shut_down_at_once_and_none_starts_a_service,
             corosync_is_exempt_from_the_oom_killer, a_failed_stop_neither_restarts_the_services_nor_delays_the_shutdown],
            it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(lambda: run(*sys.argv[1:]))
