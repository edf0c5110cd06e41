"""What turns nodes (see nodes.py) off and on from outside, as a power switch with a network port does,
and the fence agent that knows it. It can be reached while the node itself can not.

    with PowerSwitch(cluster) as switch:
        put_agent(node)                           # while it is off
        ... agent fence_power; ip {switch.address};
        switch.done                               # [("reboot", "beta", "who asked")]
"""

import contextlib
import ctypes
import os
import socket
import threading

from harness.checks import SLOWNESS, Failed
from harness.nodes import NETWORK

CLONE_NEWNET = 0x40000000

# The answer is a line; its first word is "ok", "off" or "failed".
AGENT = r"""#!/bin/bash
action=reboot plug=- user=- ip=
while IFS='=' read -r name value; do
    case $name in action|plug|user|ip) declare "$name=$value" ;; esac
done
case $action in
metadata) cat <<'XML'
<?xml version="1.0"?>
<resource-agent name="fence_power" shortdesc="Turns nodes of the tests off and on">
<longdesc>Asks the power switch of the tests.</longdesc>
<parameters>
  <parameter name="action" required="1"><content type="string" default="reboot"/></parameter>
  <parameter name="ip" required="1"><content type="string"/></parameter>
  <parameter name="user" required="0"><content type="string"/></parameter>
  <parameter name="plug" required="1"><content type="string"/></parameter>
</parameters>
<actions>
  <action name="on"/><action name="off"/><action name="reboot"/><action name="status"/>
  <action name="monitor"/><action name="list"/><action name="metadata"/>
</actions>
</resource-agent>
XML
    exit 0 ;;
esac
exec 3<>"/dev/tcp/${ip%:*}/${ip#*:}" || exit 1
echo "$action $plug $user" >&3
read -r answer rest <&3
[ -z "$rest" ] || echo "$rest"
case $answer in
ok) exit 0 ;;
off) exit 2 ;;
*) echo "the power switch said: $answer" >&2; exit 1 ;;
esac
"""


def put_agent(node):
    """While the node is off."""
    node.put("usr/sbin/fence_power", AGENT)
    os.chmod(f"{node.directory}/up/usr/sbin/fence_power", 0o755)


class PowerSwitch:
    """`started`: called with a node that was switched on again, in a thread of its own."""

    def __init__(self, cluster, started=lambda node: None):
        self.cluster = cluster
        self.started = started
        self.broken = False
        self.hung = False
        self.unanswered = []
        self.unpowered = set()
        self.done = []
        self.socket = None
        self.thread = threading.Thread(target=self._serve, daemon=True)
        self.ready = threading.Event()
        self.at_work = threading.Lock()

    def __enter__(self):
        self.thread.start()
        if not self.ready.wait(10 * SLOWNESS):
            raise Failed("the power switch is not ready")
        return self

    def __exit__(self, *_):
        # Whoever waits in accept() is woken by that, not by close().
        self.socket.shutdown(socket.SHUT_RDWR)
        self.thread.join(30)
        self.socket.close()

    def pull_plug(self, node):
        """By hand, while somebody may ask for the same."""
        with self.at_work:
            node.power_off()

    @contextlib.contextmanager
    def without_power(self, node):
        """It stays off meanwhile, whoever switches it on."""
        self.unpowered.add(node)
        try:
            yield
        finally:
            self.unpowered.remove(node)

    def go_on(self):
        """In a process that was forked: it has none of the threads."""
        self.at_work = threading.Lock()
        self.thread = threading.Thread(target=self._answer_all, daemon=True)
        self.thread.start()

    @property
    def address(self):
        return f"{NETWORK}.1:{self.socket.getsockname()[1]}"

    def _serve(self):
        """In the network of the nodes, which a thread can enter by itself."""
        with open(f"/run/netns/{self.cluster.hub}", "rb") as network:
            if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), CLONE_NEWNET) != 0:
                return
        self.socket = socket.create_server((f"{NETWORK}.1", 0))
        self.ready.set()
        self._answer_all()

    def _answer_all(self):
        while True:
            try:
                asking, _ = self.socket.accept()
            except OSError:
                return
            if self.hung:
                self.unanswered.append(asking)
                continue
            # A reload of lockstepd kills the agent of a check.
            with contextlib.suppress(ConnectionError), self.at_work, asking, asking.makefile("rw") as lines:
                words = lines.readline().split()
                lines.write((self._answer(*words) if len(words) == 3 else "failed") + "\n")

    def _answer(self, action, plug, user):
        if self.broken:
            return "failed"
        if action in ("monitor", "list"):
            return "ok"
        node = next((each for each in self.cluster.nodes if each.name == plug), None)
        if node is None:
            return "failed"
        if action == "status":
            return "ok" if node.is_up else "off"
        self.done.append((action, plug, user))
        if action != "on":
            node.power_off()
        if action != "off" and node not in self.unpowered:
            node.start()
            threading.Thread(target=self.started, args=(node,), daemon=True).start()
        return "ok"
