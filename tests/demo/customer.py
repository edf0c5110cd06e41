#!/usr/bin/python3
"""Orders all the time, and keeps its own log of what was confirmed, by which node and when.

    customer ADDRESS [FIRST]     prints "NUMBER NODE TIME" for each order that was confirmed
    customer ADDRESS show        prints what the service has kept

It asks again until it is answered, so no order is left out. It ends with its input.
"""

import hashlib
import select
import socket
import sys
import time

PORT = 5000
PATIENCE = 0.25  # s; then it calls anew: the service may have moved
PAUSE = 0.005


def text_of(number):
    return hashlib.sha256(str(number).encode()).hexdigest()


def call(address, patience):
    line = socket.create_connection((address, PORT), timeout=patience)
    return line.makefile("rw", encoding="ascii")


def pause():
    if select.select([sys.stdin], [], [], PAUSE)[0] and not sys.stdin.readline():
        sys.exit(0)


def order_all(address, number):
    service = None
    while True:
        try:
            service = service or call(address, PATIENCE)
            service.write(f"order {number} {text_of(number)}\n")
            service.flush()
            word, kept, node = service.readline().split()
        except (OSError, ValueError):
            service = None
            pause()
            continue
        if (word, kept) == ("kept", str(number)):
            print(number, node, f"{time.time():.3f}", flush=True)
            number += 1
            pause()


def show(address):
    service = call(address, 30)
    service.write("show\n")
    service.flush()
    for line in service:
        if line == "end\n":
            return
        print(line, end="")
    sys.exit("the service has ended the connection")


if __name__ == "__main__":
    where, *what = sys.argv[1:]
    if what == ["show"]:
        show(where)
    else:
        order_all(where, int(what[0]) if what else 1)
