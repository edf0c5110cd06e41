"""Asks a node by ARP whether it answers for an address. Each node has a cable of its own for that, which no fault touches."""

import ctypes
import select
import socket
import struct
from concurrent.futures import ThreadPoolExecutor

from harness.commands import run

CLONE_NEWNET = 0x40000000
ARP = 0x0806


def port_of(node):
    return f"witness{node.id}"


def plug_in(node):
    """The interface has no address; Linux answers on any interface for any address of the host."""
    node.cluster.in_hub("ip", "link", "del", port_of(node), check=False)
    run("ip", "link", "add", port_of(node), "netns", node.cluster.hub, "up", "type", "veth", "peer", "name", "witness",
        "netns", str(node.pid))
    node.host_run("ip", "link", "set", "witness", "up", namespaces=["--net"])


class Witness:
    def __init__(self, cluster, address):
        def open_in_hub():
            with open(f"/run/netns/{cluster.hub}", "rb") as hub:
                assert ctypes.CDLL(None).setns(hub.fileno(), CLONE_NEWNET) == 0
            return socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ARP))
        with ThreadPoolExecutor(1) as own_thread:
            self.socket = own_thread.submit(open_in_hub).result()
        self.address = socket.inet_aton(address)

    def close(self):
        self.socket.close()

    def gets_answer(self, node):
        while select.select([self.socket], [], [], 0)[0]:
            self.socket.recv(100)
        probe = struct.pack("!HHBBH6s4s6s4s", 1, 0x0800, 6, 4, 1, b"\2\0\0\0\0\x09", bytes(4), bytes(6), self.address)
        try:
            self.socket.sendto(probe, (port_of(node), ARP, 0, 0, b"\xff" * 6))
        except OSError:
            return False  # the node is off
        while select.select([self.socket], [], [], 0.02)[0]:
            packet, (port, *_) = self.socket.recvfrom(100)
            if port == port_of(node) and packet[14:18] == self.address:
                return True
        return False
