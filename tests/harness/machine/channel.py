"""Scripts for a machine, over a virtio-serial port: they travel without a network. guest/agent is the
other end.

    request:  "\\0ID SCRIPT\\0"     reply:  "\\0ID STATUS OUTPUT\\0", without the zero bytes of the output
"""

import os
import socket
import threading
import time
import uuid
from pathlib import Path

from harness.checks import SLOWNESS


class Silent(Exception):
    """The script did not end in time, or the machine is gone."""


def connect(path: Path) -> socket.socket:
    """By way of the folder's descriptor: the name of a socket must be short."""
    folder = os.open(path.parent, os.O_PATH | os.O_DIRECTORY)
    port = socket.socket(socket.AF_UNIX)
    try:
        port.connect(f"/proc/self/fd/{folder}/{path.name}")
    except OSError:
        port.close()
        raise
    finally:
        os.close(folder)
    return port


class Channel:
    """One port, one script at a time. It stays connected, so that the agent waits instead of polling."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.lock = threading.Lock()
        self.port: socket.socket | None = None

    def close(self) -> None:
        """When its machine has ended. The next script connects again."""
        if self.port is not None:
            self.port.close()
            self.port = None

    def call(self, script: str, seconds: float) -> tuple[int, str]:
        """Exit status and output."""
        deadline = time.monotonic() + seconds * SLOWNESS
        name = f"{uuid.uuid4().hex[:12]} ".encode()
        with self.lock:
            port = self.port = self.port or connect(self.path)
            port.settimeout(seconds * SLOWNESS)
            port.sendall(b"\0" + name + script.encode() + b"\0")
            heard = b""
            while True:
                port.settimeout(max(deadline - time.monotonic(), 0.001))
                try:
                    part = port.recv(1 << 16)
                except TimeoutError as error:
                    raise Silent(f"no answer within {seconds:.0f} s: {script}") from error
                if not part:
                    raise Silent(f"the machine went away: {script}")
                *replies, heard = (heard + part).split(b"\0")
                for reply in replies:
                    if reply.startswith(name):  # others are of scripts that were given up
                        _, status, output = reply.split(b" ", 2)
                        return int(status), output.decode(errors="replace")
