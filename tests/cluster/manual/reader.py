"""Types the commands of the manual on the nodes that their comments name."""

import re

from harness.checks import expect
from harness.corosync import CorosyncCluster
from harness.file_copies import run_scp_lines

DISK = 96 << 20
ADDRESSES = {"alpha": "192.0.2.1", "beta": "192.0.2.2"}
START_DAEMON = ("setsid lockstepd >>/var/log/lockstepd.log 2>&1 </dev/null & "
                "until lockstep --wait 1 status >/dev/null 2>&1; do sleep 0.1; done")
STANDS_FOR = {
    "apt-get install ./lockstep_*.deb": "cp -a --remove-destination $STAGE/usr /",
    "systemctl restart corosync": "pidof corosync || corosync",
    "systemctl enable corosync drbdlinksclean": "drbdlinks clean",
    "systemctl enable --now drbd lockstepd lockstep-leave": f"[ ! -e /dev/sdb1 ] || drbdadm adjust r0; {START_DAEMON}",
    "systemctl enable --now lockstepd": START_DAEMON,
    "systemctl restart lockstepd": "old=$(pidof lockstepd); kill $old; while kill -0 $old 2>/dev/null; do "
                                   f"sleep 0.1; done; {START_DAEMON}",
}


class Reader:
    """Somebody with the manual before him."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.alpha, self.beta = self.both = cluster.nodes[:2]

    def begins(self):
        if isinstance(self.cluster, CorosyncCluster):
            self.cluster.start()
        else:
            for node in self.both:
                node.start()
        for node in self.both:
            node.run("ip", "addr", "add", f"{ADDRESSES[node.name]}/24", "dev", "eth0")

    def types(self, text, where=()):
        """`where`: for lines that name no node."""
        for line in text.splitlines():
            command, _, comment = line.partition("#")
            named = re.match(r" (both|alpha|beta)\b", comment)
            nodes = {"both": self.both, "alpha": [self.alpha], "beta": [self.beta]}[named[1]] if named else where
            expect(nodes, f"nobody knows on which node to type: {line}")
            if command.startswith("scp "):
                run_scp_lines(nodes[0], command)
                continue
            command = STANDS_FOR.get(command.strip(), command)
            for node in nodes:
                done = node.try_run("bash", "-c", f"STAGE={self.cluster.stage}; {command}")
                expect(done.returncode == 0 or "refused if" in comment, f"{node.name}: {line}\n{done.stdout}")

    def in_sync(self):
        for node in self.both:
            node.wait_for("Connected", "UpToDate/UpToDate", seconds=60)
