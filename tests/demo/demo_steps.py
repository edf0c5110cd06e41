"""How a demo tells its story: steps with their times, the commands that are typed and what they
answer, and what was proven."""

import time

from harness.checks import until

MARGIN = " " * 11


class Steps:
    def __init__(self):
        self.began = time.monotonic()
        self.proven = []

    def step(self, text):
        print(f"\n[{time.monotonic() - self.began:6.1f} s] {text}", flush=True)

    def proof(self, text):
        self.proven.append(text)
        say(f"ok: {text}")


def say(text):
    for line in text.splitlines():
        print(MARGIN + line if line else "", flush=True)


def answer(text):
    for line in text.splitlines():
        say("  " + line)


def show(node, *command):
    say(f"{node.name}# {' '.join(command)}")
    answer(node.run(*command))


def show_each(nodes, *command):
    """The same command on each of them; the answers are not shown."""
    for node in nodes:
        say(f"{node.name}# {' '.join(command)}")
        node.run(*command)


def show_file(nodes, path, text):
    """The same file on each of them."""
    for node in nodes:
        node.write(path, text)
    others = ", ".join(each.name for each in nodes[1:])
    say(f"{nodes[0].name}# cat {path}        (the same on {others})")
    answer(text)


def watch_sync(node, seconds=120):
    """Shows the progress of a sync until it is over."""
    last = ""

    def over():
        nonlocal last
        for line in node.run("drbdsetup", "proc").splitlines():
            bar = line.partition("sync'ed")[0].strip()
            if "sync'ed" in line and bar != last:
                last = bar
                answer(line.strip())
        return node.state()[2] == "UpToDate/UpToDate"
    until(over, f"the sync on {node.name}", seconds)
