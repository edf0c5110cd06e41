"""A command is killed, or its node loses power, at each of its steps, under a client that writes.

    interruption_scenarios.py STAGE TASK kill|power [STEP...]     prints TAP

Without any help the cluster must then reach the old or the new state, and a repetition must finish the task.
"""

import contextlib
import itertools
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from harness.checks import Failed, expect, until
from harness.corosync import Lines
from harness.life_cycle import ADD, SETUP, ends_well, invitation_for, new_site, with_step
from harness.runner import main
from harness.tap import Tap

FILES = "cat /etc/drbd.d/*.res /etc/lockstep.conf /etc/corosync/corosync.conf"
THREE = "lockstep replicas db alpha beta gamma:/dev/second --yes".split()


class Task:
    """It runs on alpha, which is the Primary and has the local service."""
    words = ()
    nodes = 3
    new = None

    def __init__(self, site):
        self.site = site
        self.members = site.nodes[:3]

    def prepare(self):
        self.site.set_up()
        self.site.start_server()
        self.site.alpha.run(*ADD, seconds=180)
        self.site.until_safe("db")

    def start(self):
        return Lines(self.site.alpha.command(*self.words))

    def is_step(self, line):
        return re.match(r"\[\d+/\d+\]", line)

    def state(self):
        return self.site.good_copies("db")

    def is_new_state(self):
        return self.state() == self.new

    def victim(self, command):
        return self.site.alpha, command

    def await_end(self):
        def has_ended():
            seen = [self.site.change(node) for node in self.members]
            expect(all(not each.get("obstacle") or each["awaited"] or "has not been off" in each["obstacle"] for each in seen),
                   f"it needs an administrator: {seen}")
            return all(each.get("state") in ("finished", "put-back") and not each["behind"] for each in seen)
        until(has_ended, "the change ends by itself", 150)

    def check(self):
        self.site.check_records()
        until(lambda: len({node.shell(FILES) for node in self.members}) == 1, "all nodes have the same files")
        if self.site.resource("db"):
            self.site.until_safe("db")

    def repeat(self):
        ends_well(self.start())


class Add(Task):
    words = ADD
    new = (["alpha", "beta"], "disabled\n", "")

    def prepare(self):
        self.site.set_up()
        self.site.start_server()

    def state(self):
        return (self.site.good_copies("db"), self.site.alpha.try_run("systemctl", "is-enabled", "records").stdout,
                self.site.beta.shell("test -e /etc/records.conf || echo no files"))


class Retire(Add):
    words = "lockstep retire db --keep-on alpha --yes".split()
    new = ([], "enabled\n", "no files\n")
    prepare = Task.prepare


class Apply(Task):
    words = "lockstep apply --yes".split()
    new = True

    def start(self):
        if "command early" not in (text := self.site.alpha.run("cat", "/etc/lockstep.conf")):
            self.site.alpha.write("/etc/lockstep.conf", with_step(text, 'start "true"; stop "true";'))
        return super().start()

    def state(self):
        return "command early" in self.site.beta.run("cat", "/etc/lockstep.conf")

    def check(self):
        if not self.state():
            self.site.alpha.shell("sed -i '/command early/d' /etc/lockstep.conf")
        super().check()


class Third(Task):
    """A disk with a file system gets the metadata of v08, which must be converted."""
    words = THREE
    new = ["alpha", "beta", "gamma"]

    def prepare(self):
        self.site.alpha.run("mkfs.ext4", "-q", "/dev/data", "24M")
        super().prepare()

    def start(self):
        """The device takes the new room if a node restarts before its conversion, so each run needs more."""
        self.site.enlarge(self.site.nodes[:2], "data", 1)
        self.site.enlarge([self.site.gamma], "second", 1)
        return super().start()


class Move(Task):
    words = "lockstep replicas db beta gamma:/dev/second delta:/dev/second --yes".split()
    nodes = 4
    new = ["beta", "delta", "gamma"]

    def prepare(self):
        super().prepare()
        self.site.invite(self.site.delta, self.site.alpha)
        self.site.alpha.run(*THREE, seconds=180)
        self.members = self.site.nodes


class Grow(Task):
    """The file system is XFS, because ext4 needs a capability for that which these nodes lack."""
    words = "lockstep grow db --yes".split()
    new = True

    def prepare(self):
        self.site.enlarge(self.site.nodes[:2], "data", 280)
        self.site.set_up()
        self.site.start_server("xfs")
        self.site.alpha.run(*ADD, seconds=180)
        self.site.until_safe("db")
        self.site.enlarge(self.site.nodes[:2], "data", 100)

    def state(self):
        return int(self.site.server_of("db").run("df", "-BM", "--output=size", "/srv/db").split()[1].rstrip("M")) > 320


class Shutdown(Task):
    """Both states are a cluster that runs, because the test switches each node on again."""
    words = "lockstep shutdown --yes".split()
    new = ["alpha", "beta"]

    def await_end(self):
        def has_ended():
            for node in (each for each in self.members if not each.is_up):
                node.power_off()
                self.site.boot(node)
            return all(self.site.change(node).get("state") in ("finished", "put-back") and
                       node.try_run("test", "-e", "/run/lockstep-shutdown").returncode == 1 for node in self.members)
        until(self.site.despite_reboots(has_ended), "the cluster has started again", 150)

    def repeat(self):
        super().repeat()
        self.await_end()


class Invite(Task):
    """A new node."""
    nodes = 4
    guest = "delta"
    new = (["alpha", "beta", "delta", "gamma"], ["alpha", "beta"], True)
    joining = None

    def start(self):
        invite = Lines(self.site.alpha.command("lockstep", "invite", self.guest))
        if invite.wait(lambda line: re.match(r"On \w+, run|Nothing needs", line), 120)[-1].startswith("On "):
            self.stop_joining()
            self.joining = Lines(getattr(self.site, self.guest).command(*invite.wait(lambda line: "join" in line)[-1].split()))
        return invite

    def stop_joining(self):
        if self.joining:
            getattr(self.site, self.guest).try_run("pkill", "-KILL", "-f", "lockstep-setup join")

    def state(self):
        return (sorted(each["name"] for each in self.site.status(self.site.gamma)["nodes"] if each["here"]),
                self.site.good_copies("db"), self.guest in self.site.gamma.run("cat", "/etc/corosync/corosync.conf"))


class Replace(Invite):
    """In the old state the service has one copy, so it waits while alpha is off."""
    nodes = 3
    guest = "beta"
    new = (["alpha", "beta", "gamma"], ["alpha", "beta"], True)

    def prepare(self):
        super().prepare()
        beta = self.site.beta
        beta.power_off()
        self.site.install(beta)
        self.site.boot(beta)
        beta.shell("wipefs --all /dev/first /dev/data")
        until(lambda: self.state()[:2] == (["alpha", "gamma"], ["alpha"]), "beta is missed")
        self.members = [self.site.alpha, self.site.gamma]

    def check(self):
        super().check() if self.is_new_state() else self.site.check_records()


class Setup(Task):
    """There is no cluster yet that could go on, so only the repetition finishes it."""
    words = SETUP
    new = ["alpha", "beta"]

    def __init__(self, site):
        super().__init__(site)
        self.joining = {}

    def prepare(self):
        self.site.start_server()

    def is_step(self, line):
        return re.match(r"\+ |Waiting for", line)

    def state(self):
        return self.site.good_copies("r0")

    def await_end(self):
        raise Repetition

    def repeat(self):
        setup = self.start()
        while (line := setup.next(120)) is not None:
            if found := re.match(r"On (\w+), run:", line):
                node = getattr(self.site, found[1])
                node.try_run("pkill", "-KILL", "-f", "lockstep-setup join")
                self.joining[node] = Lines(node.command(*setup.next(10).split()))
        for each in (setup, *self.joining.values()):
            ends_well(each)


class Join(Setup):
    """The join of beta, while setup waits."""

    def prepare(self):
        super().prepare()
        self.setup = super().start()
        self.line = invitation_for(self.site.beta, self.setup)
        self.joining[self.site.gamma] = Lines(self.site.gamma.command(*invitation_for(self.site.gamma, self.setup)))

    def start(self):
        return Lines(self.site.beta.command(*self.line))

    def victim(self, command):
        return self.site.beta, command

    def repeat(self):
        for each in (self.start(), self.setup, *self.joining.values()):
            ends_well(each)


class Repetition(Exception):
    """Nothing goes on by itself."""


def process_of(command):
    """nsenter starts it as a child."""
    return int(Path(f"/proc/{command.process.pid}/task/{command.process.pid}/children").read_text().split()[0])


def interrupt(task, step, how):
    """The line of that step; None: the command has fewer."""
    node, command = task.victim(task.start())
    steps = 0
    while steps < step:
        if (line := command.next(180)) is None:
            ends_well(command)
            return None
        steps += bool(task.is_step(line))
    with contextlib.suppress(IndexError, OSError):  # the last step may be over
        os.kill(process_of(command), signal.SIGKILL)
    if how == "power":
        node.power_off()
        others = [each for each in task.members if each is not node]
        if len(others) >= 2 and not isinstance(task, Setup):
            until(task.site.despite_reboots(lambda: not others[0].is_up or task.site.has_come_to_rest(others[0], node)),
                  "the other nodes have done what they can", 150)
            if others[0].is_up and task.site.change(others[0]).get("awaited"):
                until(lambda: "has not ended" in others[0].run("lockstep", "status"), "status names the change")
        task.site.boot(node)
    return line


def trial(task, step, how):
    """What has happened; None: there is no such step."""
    task.prepare()
    old = task.state()
    if (line := interrupt(task, step, how)) is None:
        return None
    try:
        task.await_end()
        until(lambda: task.state() in (old, task.new), f"it has the old state {old} or the new one", 60)
        task.check()
        outcome = "finished" if task.site.change(task.site.gamma)["state"] == "finished" else "put back"
    except Repetition:
        outcome = "repeated"
    task.repeat()
    until(task.is_new_state, f"it has the state {task.new}", 60)
    task.check()
    return f"{line}: {outcome}"


def run():
    stage, name, how, *steps = sys.argv[1:]
    kind = next(each for each in (Add, Retire, Apply, Third, Move, Grow, Shutdown, Invite, Replace, Setup, Join)
                if each.__name__.lower() == name)
    tap = Tap(1)
    failures = []
    for step in map(int, steps) if steps else itertools.count(1):
        with new_site(f"{name}-{how}", stage, kind.nodes) as site:
            try:
                if (said := trial(kind(site), step, how)) is None:
                    expect(step > 1, "it has no steps")
                    break
                print("#", said)
            except (Failed, subprocess.TimeoutExpired) as failure:
                failures.append(step)
                print(f"# step {step} FAILED: {failure}".replace("\n", "\n# "))
                site.tell_all()
                if len(failures) == 3:
                    break
    tap.result(f"{name} survives '{how}' at each step", not failures, f"the steps {failures}")
    return tap.failed


if __name__ == "__main__":
    main(run)
