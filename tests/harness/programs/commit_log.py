#!/usr/bin/python3 -IS
"""The service of the fault matrix, and its client. Like a database, the service exits on an I/O error.

    commit_log start|stop|status
    commit_log client ADDRESS      prints "NUMBER INSTANCE TIME" for each acknowledged commit

The service also commits by itself and notes that in ACTIVITY, so that a test sees an instance which is active
although no client reaches it.
"""

import contextlib
import os
import select
import signal
import socket
import sys
import threading
import time

DATA = "/srv/commits"
ACTIVITY = "/var/log/commit_log"
PID = "/run/commit_log.pid"
BROKEN = "/run/commit_log.broken"  # while it exists, the service does not start
STUCK = "/run/commit_log.stuck"  # while it exists, the service does not stop
PORT, HEALTH_PORT = 5000, 5001
INTERVAL = 0.1


def answer_health_checks(listener):
    while True:
        with listener.accept()[0] as line, contextlib.suppress(OSError):
            line.send(b"!")


def serve(listener, data):
    instance = f"{os.uname().nodename}:{time.time():.3f}"
    activity = os.open(ACTIVITY, os.O_WRONLY | os.O_CREAT | os.O_APPEND)

    def commit(number):
        began = time.time()
        os.write(data, number + b"\n")
        os.fdatasync(data)
        os.write(activity, f"{instance} {began} {time.time()}\n".encode())
    last = None
    while True:
        if not select.select([listener], [], [], 3 * INTERVAL)[0]:
            commit(b"0")
            continue
        with listener.accept()[0] as line, contextlib.suppress(ConnectionError, TimeoutError):
            line.settimeout(INTERVAL)
            number = line.recv(20)
            if number and number != last:
                commit(number)
                last = number
            line.send(instance.encode())


def start():
    if os.path.exists(BROKEN):
        sys.exit("the service is broken on this node")
    data = os.open(DATA, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    os.fsync(data)
    listener, health = (socket.create_server(("", port), backlog=1024) for port in (PORT, HEALTH_PORT))
    if child := os.fork():
        with open(PID, "w", encoding="ascii") as file:
            file.write(str(child))
        return
    os.setsid()
    nothing = os.open(os.devnull, os.O_RDWR)
    for stream in range(3):
        os.dup2(nothing, stream)
    threading.Thread(target=answer_health_checks, args=(health,), daemon=True).start()
    serve(listener, data)


def stop():
    if os.path.exists(STUCK):
        sys.exit("the service refuses to stop")
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(PID, encoding="ascii") as file:
        process = os.pidfd_open(int(file.read()))
        signal.pidfd_send_signal(process, signal.SIGKILL)
        select.select([process], [], [])


def status():
    try:
        socket.create_connection(("127.0.0.1", HEALTH_PORT), timeout=4).recv(1)
    except OSError as problem:
        print(problem, file=sys.stderr)
        sys.exit(3)


def client(address):
    """It ends with its input. It repeats a commit until that is acknowledged."""
    number = 1
    while not select.select([sys.stdin], [], [], INTERVAL)[0]:
        with contextlib.suppress(OSError), socket.create_connection((address, PORT), timeout=INTERVAL) as line:
            line.settimeout(5 * INTERVAL)
            line.send(str(number).encode())
            if instance := line.recv(100):
                print(number, instance.decode(), time.time(), flush=True)
                number += 1


if __name__ == "__main__":
    {"start": start, "stop": stop, "status": status, "client": client}[sys.argv[1]](*sys.argv[2:])
