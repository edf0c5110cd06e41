"""A service of an administrator's own, which runs inside a node.

A client sends a line. "list" returns all records; any other line is a record, and "ok" says that it is on the disk.
"""

import os
import socket
import sys
from pathlib import Path

settings = dict(line.split("=") for line in Path("/etc/notes/notes.conf").read_text(encoding="ascii").split())
records = Path(settings["directory"], "records")
kept_open = open(records, "ab", buffering=0) if settings["keep-open"] == "yes" else None


def store(line):
    file = kept_open or open(records, "ab", buffering=0)
    file.write(line)
    os.fsync(file.fileno())
    if not kept_open:
        file.close()
    directory = os.open(records.parent, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)
    with open("/var/log/notes.log", "ab") as log:
        log.write(b"stored " + line)


listener = socket.create_server((settings["address"], 7000))
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
while True:
    try:
        with listener.accept()[0] as client:
            client.settimeout(5)
            request = client.makefile("rb").readline()
            if request == b"list\n":
                client.sendall(b"ok\n" + (records.read_bytes() if records.exists() else b""))
            elif request:
                store(request)
                client.sendall(b"ok\n")
    except OSError as error:
        print(error, file=sys.stderr)
