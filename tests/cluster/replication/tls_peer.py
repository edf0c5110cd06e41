"""Stands in for a peer at the TLS level, with the first packets and roles of DRBD 9.2.

    tls_peer.py ADDRESS good|anonymous|old|stalls
"""

import signal
import socket
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor


def opened(command):
    made = socket.create_connection((sys.argv[1], 7789), 30)
    made.sendall(bytes.fromhex(f"83740267 {command} 0000"))
    return made


def main():
    sockets = [opened("fff2"), opened("fff1")]
    if sys.argv[2] == "stalls":
        for each in sockets:
            each.sendall(bytes.fromhex("16 0301 0200"))
        print("stalling", flush=True)
        signal.pause()
    context = ssl.create_default_context(cafile="/etc/tlshd.d/ca.crt")
    if sys.argv[2] != "anonymous":
        context.load_cert_chain("/etc/tlshd.d/tls.crt", "/etc/tlshd.d/tls.key")
    if sys.argv[2] == "old":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    with ThreadPoolExecutor(2) as both:
        data, _meta = both.map(lambda each: context.wrap_socket(each, server_hostname="alpha"), sockets)
    print(data.version(), "first packet:", data.recv(6).hex(), "ticket:", data.session.has_ticket)


if __name__ == "__main__":
    main()
