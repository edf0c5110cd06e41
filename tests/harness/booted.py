"""Nodes (see nodes.py) that boot as machines do: the first process of each is systemd, in a Debian of
its own, with a tree of control groups of its own.

    with BootedCluster("name", "FILES:DEBIAN", ("alpha", "beta")) as cluster:     # laid over each other
        cluster.start()                             # until all that is enabled has started
        alpha.run("systemctl", "start", "lockstepd")
        alpha.shut_down()
        alpha.start()
"""

import subprocess

from harness.checks import Failed, until
from harness.corosync import CorosyncCluster, CorosyncNode
from harness.nodes import DEVICES

INIT = r"""
set -e
layers=$1 state=$2 name=$3
mount --make-rprivate /
groups=/sys/fs/cgroup
[ ! -d $groups/unified ] || groups=$groups/unified
own=$groups/$(basename "$(dirname "$state")").$name
mkdir -p "$own"
echo 0 >"$own/cgroup.procs"
""" + DEVICES + r"""
mkdir -p "$state/root"
cd "$state/root"
mount -t overlay overlay -o "redirect_dir=on,lowerdir=$layers,upperdir=$state/up,workdir=$state/work" "$state/root"
cd "$state/root"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys # the whole machine's
mount -t sysfs sysfs sys
mount --move "$state/dev" dev
hostname "$name"
ip link set lo up
echo ready
exec >/dev/null 2>&1 </dev/null
pivot_root . .
umount --lazy .
exec unshare --cgroup sh -c 'mount -t cgroup2 cgroup2 /sys/fs/cgroup &&
    exec env -i container=lockstep-test /usr/lib/systemd/systemd'
"""


class BootedNode(CorosyncNode):
    first_process = INIT

    def wait_for_boot(self, seconds=90):
        """Until all that is enabled has started, or has failed to."""
        try:
            until(lambda: self.try_run("systemctl", "is-system-running", "--wait", seconds=seconds).stdout
                  .strip() in ("running", "degraded"), "", seconds)
        except (Failed, subprocess.TimeoutExpired) as late:
            raise Failed(f"{self.name} does not boot\n"
                         f"{self.try_run('systemctl', 'list-jobs').stdout}") from late

    def shut_down(self):
        """As its administrator does it."""
        self.run("systemctl", "poweroff")
        until(lambda: not self.is_up, f"the end of {self.name}", 90)
        self.power_off()


class BootedCluster(CorosyncCluster):
    node_type = BootedNode

    def start(self):
        for node in self.nodes:
            node.put("etc/hostname", f"{node.name}\n")
            node.put("etc/systemd/system/e2scrub_reap.service", "")  # masked: it takes seconds
            node.start()
        for node in self.nodes:
            node.wait_for_boot()
