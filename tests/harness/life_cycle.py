"""Booted nodes (see servers.py) that have only the package and a small server, and a client that writes to it.

    with new_site("name", stage) as site:
        site.set_up()                       # r0 on alpha and beta, and gamma votes
        site.start_server()                 # on alpha, with local files
        site.alpha.run(*ADD)
        site.check_records()

Each node has the disks /dev/first, for r0, and /dev/second. Only alpha and beta have /dev/data, for the service.
"""

import contextlib
import json
import os
import re
import subprocess
from pathlib import Path

from harness import TREE
from harness.booted import BootedCluster
from harness.checks import SLOWNESS, expect, until
from harness.commands import run
from harness.corosync import FEWER_TOKENS, TOKEN, Lines
from harness.nodes import NodeIsOff
from harness.servers import SERVICE_ADDRESS, Site, server_root

RECORDS = f"{TREE}/tests/harness/programs/records.py"
UNIT = """[Service]
Type=notify
ExecStart=python3 -IS /usr/local/bin/records serve
[Install]
WantedBy=multi-user.target
"""
RECIPE = """disable records.service;
link /var/lib/records;
file /etc/records.conf "listen @address@";
services {
    mount @device@ @directory@ ext4;
    links @links@;
    unit records.service;
    address @address@/@length@ @interface@;
}
"""
SETUP = (f"lockstep setup --first alpha --first-disk /dev/first --second beta --second-disk /dev/first --third gamma "
         f"--secure yes --token {max(TOKEN, 2000)} --yes").split()
ADD = f"lockstep add db --recipe records --disk /dev/data --address {SERVICE_ADDRESS}/24 --yes".split()


def with_step(settings, statements):
    """A lockstep.conf with one more step for db."""
    return settings.replace("links /etc/drbdlinks-db", f"command early {{ {statements} }}\n        links /etc/drbdlinks-db")


def invitation_for(node, inviter):
    """From the output of setup or invite."""
    inviter.wait(f"On {node.name}, run:", 120)
    return inviter.wait(lambda line: "lockstep join " in line)[-1].split()


def ends_well(command, seconds=180):
    while command.next(seconds * SLOWNESS) is not None:
        pass
    expect(command.ended and command.process.wait() == 0, "\n".join(command.all))
    return "\n".join(command.all)


def report_of(node, *words, seconds=180):
    """What a command with --json prints on its standard output."""
    done = subprocess.run(node.command(*words, "--json"), capture_output=True, text=True, stdin=subprocess.DEVNULL,
                          timeout=seconds * SLOWNESS)
    expect(done.returncode == 0, f"{words}: {done.stdout}{done.stderr}")
    return json.loads(done.stdout)


class NewSite(Site):
    def __init__(self, cluster):
        self.cluster = cluster
        self.nodes = cluster.nodes
        self.alpha, self.beta, self.gamma = self.nodes[:3]
        self.delta = self.nodes[-1]
        self.log = Path(cluster.directory, "acknowledged")
        self.writer = None

    def install(self, node):
        """A fresh system with the packages, while the node is off."""
        run("rm", "-rf", f"{node.directory}/up", f"{node.directory}/work")
        os.mkdir(f"{node.directory}/work")
        node.put("etc/hostname", f"{node.name}\n")
        node.put("etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{each.address} {each.name}\n" for each in self.nodes))
        node.put("usr/local/bin/records", Path(RECORDS).read_text())
        node.put("etc/systemd/system/records.service", UNIT)
        node.put("var/lib/records/log", "")

    def boot(self, *nodes):
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_for_boot()

    def set_up(self, *options):
        setup = Lines(self.alpha.command(*SETUP, *options))
        lines = {node: invitation_for(node, setup) for node in (self.beta, self.gamma)}
        self.on(list(lines), lambda node: node.run(*lines[node], seconds=180))
        ends_well(setup)
        self.on(self.nodes[:3], lambda node: node.shell(FEWER_TOKENS))

    def invite(self, node, by, *options):
        invite = Lines(by.command("lockstep", "invite", node.name, *options))
        node.run(*invitation_for(node, invite), seconds=180)
        return ends_well(invite)

    # --- the server and its client ---

    def client_words(self, *words):
        return ["ip", "netns", "exec", self.cluster.hub, "python3", "-IS", RECORDS, *words, SERVICE_ADDRESS,
                *(each.address for each in self.nodes)]

    def start_server(self, file_system="ext4", recipe=RECIPE):
        file_system += " nouuid" if file_system == "xfs" else ""  # the nodes share a kernel, which keeps a dead one's mount
        for node in self.nodes:
            node.write("/etc/lockstep/recipes/records.conf", recipe.replace("ext4", file_system))
        self.alpha.run("systemctl", "enable", "--now", "records")
        self.log.touch()
        self.writer = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.client_words("write", self.log)])
        self.check_records()

    def acknowledged(self):
        """The time and the number of each record."""
        return [(float(time), number) for time, number in re.findall(r"(\S+) (\d+)\n", self.log.read_text())]

    def longest_pause(self, since):
        times = [time for time, _ in self.acknowledged()[since:]]
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def check_records(self):
        """The server takes new records, and has all acknowledged ones."""
        before = len(self.acknowledged())
        until(lambda: len(self.acknowledged()) > before + 1, "new records are acknowledged", 120)
        wanted = {number for _, number in self.acknowledged()}
        stored = until(lambda: run(*self.client_words("read")).stdout, "the server shows its records", 60)
        missing = wanted - set(stored.split())
        expect(not missing, f"acknowledged records are lost: {sorted(map(int, missing))}")

    # --- the cluster ---

    def change(self, node):
        done = node.try_run("sh", "-c", "lockstep change --json 2>/dev/null", seconds=120)
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def has_come_to_rest(self, node, lost):
        """The change has ended, or waits for that node."""
        seen = self.change(node)
        return lost.name not in (each["name"] for each in self.status(node).get("nodes", ()) if each["here"]) and (
            seen.get("state") in ("finished", "put-back") or seen.get("obstacle"))

    @staticmethod
    def despite_reboots(condition):
        def holds():
            with contextlib.suppress(NodeIsOff):
                return condition()
        return holds

    def resource(self, name, node=None):
        return next((each for each in self.status(node or self.gamma).get("resources", ()) if each["name"] == name), {})

    def good_copies(self, name, node=None):
        return sorted(each["name"] for each in self.resource(name, node).get("nodes", ()) if each["up-to-date"])

    def missed_kibibytes(self):
        """What the resyncs of db have brought to alpha and beta so far."""
        return [sum(map(int, re.findall(r"as SyncTarget \(will sync (\d+) KB", node.run("journalctl", "-t", "lockstep-db"))))
                for node in (self.alpha, self.beta)]

    def server_of(self, name):
        found = until(lambda: [each["name"] for each in self.resource(name).get("nodes", ()) if each["services"] == "running"],
                      f"{name} runs", 120)
        return getattr(self, found[0])

    @staticmethod
    def enlarge(nodes, disk, mebibytes):
        for node in nodes:
            path, loop = node.disks[disk]
            os.truncate(path, os.path.getsize(path) + (mebibytes << 20))
            run("losetup", "--set-capacity", loop)

    def tell_all(self):
        for node in (each for each in self.nodes if each.is_up):
            said = node.try_run("sh", "-c", "lockstep change; lockstep status; drbdadm status; "
                                "journalctl -o short-precise -n 70 -t lockstep-setup -t lockstepd -t lockstep-db").stdout
            print(f"# {node.name}:", said.replace("\n", "\n#   "))


@contextlib.contextmanager
def new_site(name, stage, nodes=3, data_mebibytes=32, **options):
    names = ("alpha", "beta", "gamma", "delta", "epsilon")[:nodes]
    with BootedCluster(name, f"{os.path.abspath(stage)}:{server_root()}", names, **options) as cluster:
        site = NewSite(cluster)
        for node in site.nodes:
            site.install(node)
            node.add_disk("first", 16 << 20)
            node.add_disk("second", data_mebibytes << 20)
        for node in site.alpha, site.beta:
            node.add_disk("data", data_mebibytes << 20)
        site.boot(*site.nodes)
        try:
            yield site
        finally:
            if site.writer:
                site.writer.kill()
                site.writer.wait()
