"""The story of harness/machine/service_story.py in booted namespaces, for servers and clients that need no kernel
of their own. Samba's client is smbclient here; tests/machine has the CIFS mount.

    client_scenarios.py STAGE mariadb|postgresql|samba [pacemaker]    prints TAP
"""

import os
import shutil
import sys
from pathlib import Path

from harness.booted import BootedCluster
from harness.corosync import TOKEN
from harness.machine.images import download
from harness.machine.machines import NETWORK
from harness.machine.service_clients import CLIENTS, Client
from harness.machine.service_story import ADDRESS, Site, disks_of, story
from harness.package import debian
from harness.runner import main, run_scenarios
from harness.servers import server_root

CONSOLE = "/var/log/console"
SMBCLIENT = f"smbclient //{ADDRESS}/r0 -U client%x -t 10 -c"
# smbclient cannot ask for a flush, so the server flushes each write. An empty file does not count as a write.
SAMBA = Client("samba", connect=":",
               write=f'echo $n >/run/number; {SMBCLIENT} "put /run/number $n" >&2',
               read=f"cd $(mktemp -d); {SMBCLIENT} 'prompt; mget *' >/dev/null 2>&1; cat *",
               on_server="printf 'x\\nx\\n' | smbpasswd -sa client\n"
                         "sed -i --follow-symlinks 's/^\\[global\\]/&\\nsync always = yes/' /etc/samba/smb.conf\n"
                         "smbcontrol smbd reload-config; sync -f /srv/data",
               may_see_errors=True)


class NodeAsMachine:
    """A booted node with those methods of Machine that the story uses."""

    def __init__(self, node):
        self.node, self.name = node, node.name

    def run(self, script, seconds=120):
        return self.node.shell(f"set -e -o pipefail\n{script}", seconds=seconds)

    def try_run(self, script, seconds=120):
        done = self.node.try_run("bash", "-c", script, seconds=seconds)
        return done.returncode, done.stdout

    def put(self, file, to):
        shutil.copy(file, f"/proc/{self.node.pid}/root{to}")

    def console(self):
        return Path(f"{self.node.directory}/up{CONSOLE}").read_text(errors="replace")

    def crash(self):
        self.node.power_off()

    def power_off(self):
        self.node.shut_down()

    def turn_on(self):
        self.node.start()
        self.node.wait_for_boot()


class NamespaceSite(Site):
    disk_directory = "/dev"
    token_ms = max(TOKEN, 3000)

    def __init__(self, cluster, recipe, is_pacemakers):
        self.cluster = cluster
        for node in cluster.nodes:
            os.remove(f"{node.directory}/up/etc/corosync/corosync.conf")  # uncovers Debian's sample
            node.put("etc/hosts", "127.0.0.1 localhost\n")
            node.put(CONSOLE[1:], "")
        for node in cluster.nodes[:2]:
            for name, size in disks_of(recipe, is_pacemakers).items():
                node.add_disk(name, size << 20)
        cluster.start()
        super().__init__([NodeAsMachine(each) for each in cluster.nodes], recipe, is_pacemakers,
                         [SAMBA] if recipe == "samba" else CLIENTS[recipe])

    def install(self, machine):
        """The stage is part of the root already. The clients set options of their own network namespace."""
        machine.run(f"ln -sf {CONSOLE} /dev/console\n"
                    "mount --bind /proc/sys/net /proc/sys/net; mount -o remount,bind,rw /proc/sys/net")

    def download(self, packages):
        return download(debian(), packages, Path(self.cluster.directory, "upgrade"))

    def check_client_kernel(self):
        """These clients do not run in the kernel, whose log all tests share."""


def run():
    stage, recipe = sys.argv[1:3]
    is_pacemakers = sys.argv[3:] == ["pacemaker"]
    cluster = BootedCluster("-".join(["clients", *sys.argv[2:]]), f"{os.path.abspath(stage)}:{server_root()}",
                            ("alpha", "beta", "gamma"))
    cluster.networks = (NETWORK,)
    with cluster:
        return run_scenarios(story(is_pacemakers), NamespaceSite(cluster, recipe, is_pacemakers), is_story=True)


if __name__ == "__main__":
    main(run)
