"""A server that stores numbers durably, and its client.

    records.py serve
    records.py write LOG ADDRESS...    appends the time and the number of each acknowledged record to LOG
    records.py read ADDRESS...         prints the server's records
"""

import itertools
import os
import socket
import sys
import time

PORT = 7000
FILE = "/var/lib/records/log"


def serve():
    with open(FILE, "ab", buffering=0) as log, socket.create_server(("", PORT)) as door:
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
        while True:
            with door.accept()[0] as client:
                try:
                    client.settimeout(1)
                    record = client.recv(100)
                except OSError:
                    continue
                if record.strip():
                    log.write(b"\n" + record)
                    os.fsync(log.fileno())
                with open(FILE, "rb") as stored:
                    answer = record if record.strip() else stored.read()
                try:
                    client.sendall(answer + b"\nend")
                except OSError:
                    continue


def ask(addresses, question):
    """The address that answers moves to the front."""
    for address in list(addresses):
        try:
            with socket.create_connection((address, PORT), 0.2) as server:
                server.settimeout(2)
                server.sendall(question)
                if (answer := server.makefile("rb").read()).endswith(b"\nend"):
                    addresses.sort(key=lambda each, its=address: each != its)
                    return answer.decode(errors="replace")
        except OSError:
            continue
    return None


def write(path, addresses):
    with open(path, "a", buffering=1, encoding="ascii") as log:
        for number in itertools.count(1):
            if ask(addresses, b"%d" % number):
                print(time.monotonic(), number, file=log)
            time.sleep(0.05)


if sys.argv[1] == "serve":
    serve()
elif sys.argv[1] == "write":
    write(sys.argv[2], sys.argv[3:])
else:
    print(ask(sys.argv[2:], b"\n") or "", end="")
