"""Debian's corosync-qnetd, outside the nodes of a cluster, on their first network."""

import signal
import subprocess

from harness.checks import SLOWNESS
from harness.nodes import NETWORK


def device_section(as_setup):
    """For corosync.conf. The device notices a dead node after 1.2 times `timeout`."""
    timeout = 2000 if as_setup else int(2000 * SLOWNESS)
    return f"""device {{
        model: net
        votes: 1
        timeout: {timeout}
        sync_timeout: {timeout * 16 // 5 + 25000}
        net {{
            host: {NETWORK}.1
            algorithm: ffsplit
            tls: off
        }}
    }}"""


class QuorumDevice:
    def __init__(self, cluster):
        self.cluster = cluster
        self.address = f"{NETWORK}.1"
        self.process = None

    def start(self):
        files = f"lock_file={self.cluster.directory}/qnetd.pid,local_socket_file={self.cluster.directory}/qnetd.sock"
        self.process = subprocess.Popen(
            ["ip", "netns", "exec", self.cluster.hub, "setpriv", "--pdeathsig", "KILL", "corosync-qnetd", "-f", "-s", "off",
             "-l", self.address, "-S", files], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def stop(self):
        if self.process:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()
