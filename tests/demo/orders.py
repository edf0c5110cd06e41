#!/usr/bin/python3
"""A small database behind a service: it keeps orders, and confirms one when it is on the disk.

    orders start [PORT] | stop | status

A client says "order NUMBER TEXT" and hears "kept NUMBER NODE"; an order that comes again is
confirmed again. "show" is answered with all that is kept, a line each, and "end".
"""

import os
import signal
import socketserver
import sqlite3
import sys
import time

DATA = "/var/lib/orders/orders.db"
PID = "/run/orders.pid"
PORT = 5000


def open_data():
    data = sqlite3.connect(DATA, timeout=60, isolation_level=None)
    data.execute("pragma journal_mode = wal")
    data.execute("pragma synchronous = full")
    data.execute("create table if not exists orders (number integer primary key, text)")
    return data


class Service(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class Client(socketserver.StreamRequestHandler):
    def handle(self):
        data = open_data()
        for line in self.rfile:
            word, *rest = line.decode().split(maxsplit=2)
            if word == "order":
                data.execute("insert or ignore into orders values (?, ?)", (rest[0], rest[1].strip()))
                answer = f"kept {rest[0]} {os.uname().nodename}\n"
            else:
                rows = data.execute("select number, text from orders order by number")
                answer = "".join(f"{number} {text}\n" for number, text in rows) + "end\n"
            self.wfile.write(answer.encode())


def start():
    """Returns when clients are served."""
    open_data().close()
    service = Service(("", int(sys.argv[2]) if sys.argv[2:] else PORT), Client)
    child = os.fork()
    if child > 0:
        with open(PID, "w", encoding="ascii") as file:
            file.write(str(child))
        return
    os.setsid()
    os.chdir("/")
    nothing = os.open(os.devnull, os.O_RDWR)
    for stream in range(3):
        os.dup2(nothing, stream)
    service.serve_forever()


def running():
    """Its process, or None."""
    try:
        with open(PID, encoding="ascii") as file:
            pid = int(file.read())
        os.kill(pid, 0)
        return pid
    except (FileNotFoundError, ProcessLookupError, ValueError):
        return None


def stop():
    pid = running()
    if pid is not None:
        os.kill(pid, signal.SIGTERM)
    while running() is not None:
        time.sleep(0.01)


if __name__ == "__main__":
    if sys.argv[1] == "status":
        sys.exit(0 if running() is not None else 3)
    {"start": start, "stop": stop}[sys.argv[1]]()
