"""A service that Pacemaker keeps and that writes all the time, watched while its cluster fails: the file
system of harness/pacemaker_service.py with an application in it (device_user.py), whose account lies outside
of the nodes.

    it = WatchedService(cluster)
    it.found()
    it.begin("a scenario")
    it.forbid(writes(it.other(it.active)))
    it.cut(REPLICATION, it.active)
    it.goes_on()
    it.mend()                     # all is well again, nothing is lost, and nothing stays behind
"""

import functools
import json
import os
import sys
import time

from harness import TREE
from harness.checks import Failed, expect, until
from harness.nodes import NodeIsOff
from harness.pacemaker import PacemakerCluster
from harness.pacemaker_service import DATA, Service, lines_for_crm
from harness.runner import run_scenarios
from harness.timeline import UseOfDevice
from harness.traffic import Traffic

DISK = 48 << 20
BLOCKS = 64
PACE_MS = 25  # far shorter than any step of Pacemaker's
ACCOUNT = "/var/log/account"
DATABASE = f"""#!/bin/sh
# What a database is to its disk.
file={DATA}/blocks pid=/run/database.pid
running() {{ [ -s $pid ] && [ -e /proc/$(cat $pid) ]; }}
case $1 in
start)
    running && exit 0
    [ -e $file ] || dd if=/dev/zero of=$file bs=4k count={BLOCKS} conv=fsync status=none || exit 1
    [ -p $pid.words ] || mkfifo $pid.words
    cd /
    setsid python3 -B {TREE}/tests/harness/programs/device_user.py $file {BLOCKS} $(date +%s%N) $$ 0 {PACE_MS} \\
        <>$pid.words >>{ACCOUNT} 2>/var/log/database.log &
    echo $! >$pid ;;
stop)
    running && kill $(cat $pid)
    while running; do sleep 0.05; done ;;
status) running || exit 3 ;;
esac
"""
# Pacemaker looks more often than in the example: that is what a scenario would wait for.
OFTEN = {"interval=10s": "interval=2s", "interval=20s": "interval=3s",
         "group service data links": "primitive database lsb:database op monitor interval=2s timeout=20s\n"
                                     "group service data links database"}


def writes(node):
    return f"{node.name} writes"


class WatchedService(Service, UseOfDevice):
    def __init__(self, cluster):
        Service.__init__(self, cluster)
        UseOfDevice.__init__(self, BLOCKS)
        self.traffic = Traffic(cluster)
        self.constraints = None
        for node in cluster.nodes:
            node.put("etc/init.d/database", DATABASE)
            os.chmod(f"{node.directory}/up/etc/init.d/database", 0o755)
        self.faults = {node: node.add_faulty_disk("sdb1", DISK) for node in self.replicas}
        for node in self.replicas:
            os.makedirs(f"{node.directory}/up/var/log", exist_ok=True)
            self.history.follow(node.name, f"{node.directory}/up{ACCOUNT}")

    def found(self):
        super().found()
        lines = self.lines_for_crm()
        for old, new in OFTEN.items():
            expect(old in lines, f"the lines for crm have {old}")
            lines = lines.replace(old, new)
        self.alpha.configure(lines)
        self.until_well()
        self.constraints = self.cib("constraints")

    def drbd_conf(self, disk_options=""):
        # The application never rests.
        return super().drbd_conf(f"c-min-rate 0; {disk_options}").replace(
            "handlers {", 'handlers { local-io-error "lockstep local-io-error";')

    def adjust(self, disk_options):
        """drbd.conf exists with different content now."""
        for node in self.replicas:
            node.write("/etc/drbd.conf", self.drbd_conf(disk_options))
            node.run("drbdadm", "adjust", "r0")

    @staticmethod
    def lines_for_crm():
        return lines_for_crm()

    def cib(self, scope):
        return self.gamma.run("cibadmin", "--query", "--scope", scope)

    @property
    def active(self):
        """It may be looked for anew after a failure."""
        return until(lambda: Service.active.fget(self), "a node is promoted", 60)

    def settled(self):
        """The service writes on the one node that is promoted, and both disks have everything."""
        self.look()
        view = self.cluster.view(self.gamma)
        if view is None or view.online != set(self.cluster.names) or not all(
                node.is_up for node in self.cluster.nodes):
            return False
        active = view.promoted_on("r0")
        return (len(active) == 1 and view.runs_on("database") == view.runs_on("links") == active
                and view.runs_on("r0") == {each.name for each in self.replicas}
                and self.history.state_of(*active) == "writing"
                and all(self.is_in_sync(node) for node in self.replicas))

    @staticmethod
    def is_in_sync(node):
        try:
            said = node.try_run("drbdsetup", "status", "r0").stdout
        except NodeIsOff:  # it was turned off only now
            return False
        return " disk:UpToDate" in said and "peer-disk:UpToDate" in said

    def goes_on(self, count=10, seconds=60):
        super().goes_on(count, seconds)

    def until_well(self, seconds=90):
        until(self.settled, "the service runs, and both disks are in sync", seconds)
        self.goes_on()

    def until_at_rest(self):
        until(lambda: self.cluster.is_idle() and self.settled(), "the service runs, and Pacemaker is idle", 90)
        self.goes_on()

    def mend(self):
        """The networks are there again, and a person takes note of what has failed: the service runs,
        nothing is lost, and nothing is left."""
        self.traffic.mend()
        self.cluster.until_online(seconds=90)
        self.until_at_rest()
        while self.cluster.view(self.gamma).failures:
            # Pacemaker has them in mind until then, and would restart a replica for them much later.
            self.gamma.run("crm_resource", "--cleanup")
            self.until_at_rest()
        self.history.check()
        until(lambda: self.cib("constraints") == self.constraints, "only its own constraints are left", 20)
        self.until_served(self.active)
        for node in self.replicas:
            mounted = node.run("cat", "/proc/mounts").count(f" {DATA} ")
            expect(mounted == (node is self.active), f"{node.name}: {mounted} mounts")

    # --- faults ---

    def kill(self, node, program):
        self.cluster.switch.done.clear()
        self.does(f"{node.name}: kill -9 {program}")
        node.run("pkill", "-KILL", "-x", program[:15])

    def pull_plug(self, node):
        self.cluster.switch.done.clear()
        self.does(f"{node.name}: power off")
        self.cluster.switch.pull_plug(node)

    def until_fenced(self, node, seconds=60):
        """Once, and nobody else."""
        until(lambda: self.cluster.switch.done, f"{node.name} is turned off", seconds)
        done = self.cluster.switch.done
        expect([each[:2] for each in done] == [("reboot", node.name)], f"turned off: {done}")

    def cut(self, network, node):
        self.cluster.switch.done.clear()
        self.does(f"{node.name}: network {network} is cut")
        self.traffic.cut(network, node, self.cluster.nodes)

    def fail_writes(self, node, fail):
        """To its disk."""
        self.does(f"{node.name}: its disk {'fails' if fail else 'is mended'}")
        path = f"{self.faults[node]}.write"
        if fail:
            with open(path, "w", encoding="ascii"):
                pass
        else:
            os.unlink(path)

    # --- commands by hand ---

    def by_hand(self, node, *words):
        """A command of drbdadm, which may be refused, but ends."""
        self.does(f"{node.name}: drbdadm {' '.join(words)}")
        done = node.try_run("drbdadm", *words, "r0", seconds=30)
        self.tell(time.monotonic_ns(), node.name, f"exit {done.returncode} {done.stdout.strip()}")
        return done.returncode == 0

    def types_everything(self):
        """What a person in a hurry types, on both nodes. The service goes on, and stays where it is."""
        active = self.active
        other = self.other(active)
        expect(not self.by_hand(other, "primary"), "there is a second primary")
        expect(not self.by_hand(active, "secondary"), "a device in use is demoted")
        expect(not self.by_hand(active, "down"), "a device in use is taken down")
        for node in (other, active):
            for command in ("disconnect", "adjust", "disconnect", "connect"):
                self.by_hand(node, command)
                self.goes_on(3)

    # --- an upgrade ---

    @staticmethod
    def replaced(node):
        """Programs that run, but whose files are others now."""
        return set(node.shell("for each in lockstepd lockstep-engine; do for pid in $(pidof $each); do "
                              "readlink /proc/$pid/exe | grep -q deleted && echo $each; done; done; true"
                              ).split())

    def until_daemons_agree(self):
        def agree():
            said = [node.try_run("lockstep", "status", "--json") for node in self.cluster.nodes]
            return all(each.returncode == 0 and len(json.loads(each.stdout)["members"]) == 3
                       for each in said)
        until(agree, "the daemons see each other", 30)


def watched(scenario):
    @functools.wraps(scenario)
    def course(it):
        began = time.monotonic()
        it.begin(scenario.__name__.replace("_", " "))
        try:
            scenario(it)
        except Failed as failure:
            raise Failed(f"{failure}\n{it.account()}") from failure
        print(f"# {time.monotonic() - began:.1f} s", flush=True)
    return course


def run_watched(scenarios, name, nodes, service=WatchedService):
    """A program of scenarios on a cluster of such nodes; the exit code."""
    stage, *parts = sys.argv[1:]
    with PacemakerCluster(name, stage, nodes, networks=2, transport="udpu",
                          environment=["LOCKSTEP_ENGINE_OPTIONS=--log=/var/log/engine.log --recovery=no"]) as cluster:
        it = service(cluster)
        it.found()
        bad = run_scenarios([watched(each) for each in scenarios
                             if not parts or any(part in each.__name__ for part in parts)], it)
        if bad:
            it.tell_all()
        return 1 if bad else 0
