"""egress_filters.py INTERFACE: prints the BPF programs at its egress. The tc of Debian 12 does not list those of tcx."""

import ctypes
import platform
import socket
import struct
import subprocess
import sys

SYS_BPF = {"x86_64": 321, "aarch64": 280}
GET_FD_BY_ID, GET_INFO, QUERY = 13, 15, 16
TCX_EGRESS = 47


def bpf(command, layout, *values):
    arguments = ctypes.create_string_buffer(struct.pack(layout, *values), 128)
    return ctypes.CDLL(None).syscall(SYS_BPF[platform.machine()], command, arguments, len(arguments))


def show(interface):
    ids = (ctypes.c_uint32 * 64)()
    bpf(QUERY, "4IQI", socket.if_nametoindex(interface), TCX_EGRESS, 0, 0, ctypes.addressof(ids), len(ids))
    for each in filter(None, ids):
        info = ctypes.create_string_buffer(80)
        bpf(GET_INFO, "iIQ", bpf(GET_FD_BY_ID, "I", each), len(info), ctypes.addressof(info))
        print(each, info[64:].rstrip(b"\0").decode(), flush=True)
    subprocess.run(["tc", "filter", "show", "dev", interface, "egress"], check=True)


def of(node, interface="eth0"):
    with open(__file__, encoding="utf-8") as own:
        return node.run("python3", "-ISc", own.read(), interface)


if __name__ == "__main__":
    show(sys.argv[1])
