"""The demo ends as it should however it is ended: interrupted, terminated or killed at any step, it
leaves no node, no file, no loop device and no network; and what --keep leaves, --end takes away.

    demo_scenarios.py STAGE     prints TAP
"""

import os
import re
import signal
import subprocess
import sys

from harness import leftovers
from harness.checks import SLOWNESS, Failed, expect, until
from harness.commands import run
from harness.nodes import Cluster
from harness.pages import blocks
from harness.runner import main, run_scenarios
from harness.tap import parse_result

HERE = os.path.dirname(os.path.abspath(__file__))


class Demo:
    """Runs it and looks at what it leaves."""

    def __init__(self, stage):
        self.command = [sys.executable, "-B", f"{HERE}/demo.py", stage, "--tap"]
        self.cluster = Cluster("demo", stage)  # not entered: only to know its names

    def left(self):
        found = []
        if os.path.exists(self.cluster.directory):
            found.append(self.cluster.directory)
        if os.path.exists(f"/run/netns/{self.cluster.hub}"):
            found.append(self.cluster.hub)
        found += [f"{loop}: {behind}" for loop, behind in leftovers.loop_devices()
                  if behind.startswith(self.cluster.directory + "/")]
        # Every process of a node has the stage laid over its /usr.
        found += [f"process {pid}"
                  for pid in map(int, run("pgrep", "lockstep", check=False).stdout.split())
                  if self.is_ours(pid)]
        return found

    def is_ours(self, pid):
        try:
            with open(f"/proc/{pid}/mountinfo", encoding="utf-8") as table:
                return self.cluster.directory in table.read()
        except OSError:
            return False

    def end_at(self, what, step, number):
        """Ended by that signal once it says that it is at the step."""
        process = subprocess.Popen([*self.command, what], stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, start_new_session=True)
        seen = []
        for line in process.stdout:
            seen.append(line)
            if step in line:
                break
        else:
            raise Failed(f"it never said {step!r}:\n{''.join(seen)}")
        process.send_signal(number)
        process.stdout.close()
        code = process.wait(60 * SLOWNESS)
        expect(code != 0, f"{step!r}: it ended as if nothing had happened")
        until(lambda: not self.left(), f"nothing to be left of {step!r}: {self.left()}", 30)


def interrupted_while_its_nodes_start_it_leaves_nothing(demo):
    demo.end_at("failover", "three nodes with corosync", signal.SIGINT)


def terminated_during_the_first_sync_it_leaves_nothing(demo):
    demo.end_at("pair", "the first full sync", signal.SIGTERM)


def killed_with_a_mounted_filesystem_and_one_node_down_it_leaves_nothing(demo):
    demo.end_at("failover", "it is off", signal.SIGKILL)


def what_keep_leaves_can_be_typed_into_and_taken_away(demo):
    done = run(*demo.command, "--keep", stdin=subprocess.DEVNULL, timeout=300 * SLOWNESS)
    # What the demo proves counts as proven here.
    lines = done.stdout.splitlines()
    print(*(each for each in lines if parse_result(each)), sep="\n", flush=True)
    try:
        type_into_nodes([each.strip() for each in lines if "nsenter" in each])
    finally:
        run(*demo.command, "--end", stdin=subprocess.DEVNULL)
    expect(not demo.left(), f"left: {demo.left()}")
    shown = iter(map(without_figures, lines))
    for line in blocks("README.md", "Lockstep", "text")[1].splitlines():
        expect(without_figures(line) in shown, f"README shows a line that the demo does not print there: {line}")


def without_figures(line):
    return re.sub(r"[\d. ]+", " ", line)


def type_into_nodes(entries):
    """What the demo proposes, as typed."""
    def typed(node, line):
        return run("bash", "-c", entries[node], input=line + "\n").stdout

    expect(len(entries) == 3, f"no instructions: {entries}")
    for node in range(3):
        expect("alpha: Primary, UpToDate, connected, services running"
               in typed(node, "lockstep status"), f"node {node} does not say how it is")
    # It is switched off, and comes back by itself.
    typed(2, "lockstep fence alpha")
    until(lambda: "beta: Primary, UpToDate, connected, services running"
          in typed(2, "lockstep status"), "alpha is back, and beta has its place", 60)
    blocked = int(typed(0, "sed -n 's/^SigBlk://p' /proc/1/status"), 16)
    expect(not blocked & 1 << signal.SIGTERM - 1, "its programs do not end when they are told to")


SCENARIOS = [
    interrupted_while_its_nodes_start_it_leaves_nothing,
    terminated_during_the_first_sync_it_leaves_nothing,
    killed_with_a_mounted_filesystem_and_one_node_down_it_leaves_nothing,
    what_keep_leaves_can_be_typed_into_and_taken_away,
]


if __name__ == "__main__":
    main(lambda: 1 if run_scenarios(SCENARIOS, Demo(sys.argv[1])) else 0)
