"""The agent tickle resets a client whose connection no monitor has seen. The test itself is the client.

    tickle_scenarios.py STAGE     prints TAP

All of it is in namespaces of its own, which take what is left along.
"""

import os
import socket
import subprocess
import sys

from harness.checks import SLOWNESS, expect, until
from harness.commands import run
from harness.runner import main, run_scenarios

INSIDE = "LOCKSTEP_TEST_INSIDE"
SERVER = """import socket, sys
held = socket.create_server((sys.argv[1], 7000), family=socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, backlog=500)
print(flush=True)
input()
"""


def plug_in(node, own, address):
    run("ip", "netns", "add", node)
    run("ip", "link", "add", "cable", "up", "type", "veth", "peer", "eth0", "netns", node)
    options = ["nodad"] * (":" in address)
    run("ip", "address", "add", own, "dev", "cable", *options)
    run("ip", "-n", node, "address", "add", f"{address}/{own.partition('/')[2]}", "dev", "eth0", *options)
    run("ip", "-n", node, "link", "set", "eth0", "up")


def agent(node, address, action):
    run("ip", "netns", "exec", node, "env", f"OCF_RESKEY_address={address}", "OCF_RESKEY_file=/run/connections",
        f"{sys.argv[1]}/usr/lib/ocf/resource.d/lockstep/tickle", action)


def processes_of(node):
    return run("ip", "netns", "pids", node).stdout.split()


def young_connections_are_reset(own, address):
    plug_in("old", own, address)
    with subprocess.Popen(["ip", "netns", "exec", "old", sys.executable, "-c", SERVER, address],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        server.stdout.readline()
        agent("old", address, "start")
        clients = [socket.create_connection((address, 7000), 5 * SLOWNESS) for _ in range(20)]
        last = f":{clients[-1].getsockname()[1]} "
        until(lambda: last in run("sh", "-c", "cat /run/connections* || true").stdout, "the last connection is noted", 2)
        run("ip", "link", "delete", "cable")
        run("kill", "-KILL", *processes_of("old"))
    plug_in("new", own, address)
    agent("new", address, "start")
    for each in clients:
        with each:
            try:
                each.recv(1)
            except OSError as end:
                expect(isinstance(end, ConnectionResetError), f"the client got: {end}")
            else:
                expect(False, "the client got no reset")
    agent("new", address, "monitor")
    expect(len(processes_of("new")) == 1, "not exactly one process notes the connections")
    agent("new", address, "stop")
    until(lambda: not processes_of("new"), "the stop leaves no process")
    run("sh", "-ec", "ip link delete cable; ip -all netns delete; rm /run/connections*")


def young_connections_are_reset_in_ipv4():
    young_connections_are_reset("192.0.2.1/24", "192.0.2.10")


def young_connections_are_reset_in_ipv6():
    young_connections_are_reset("2001:db8::1/64", "2001:db8::10")


def run_inside():
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                              sys.executable, "-B", *sys.argv])
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    return run_scenarios([young_connections_are_reset_in_ipv4, young_connections_are_reset_in_ipv6], is_story=True)


if __name__ == "__main__":
    main(run_inside)
