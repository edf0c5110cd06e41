"""A command is killed, or its node loses power, at each of its steps, under a client that writes.

    interruption_scenarios.py STAGE TASK HOW     prints TAP

HOW is one of these:
    kill     the command is repeated at once, and is killed at its next step
    alone    the command is killed, and the cluster must reach the old or the new state without help
    power    the same after a loss of the command's node
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from harness.checks import SLOWNESS, Failed, expect, has, until
from harness.corosync import Lines
from harness.life_cycle import ADD, SETUP, ends_well, invitation_for, new_site, with_step
from harness.runner import main, run_scenarios

FILES = "cat /etc/drbd.d/*.res /etc/lockstep.conf /etc/corosync/corosync.conf"
THREE = "lockstep replicas db alpha beta gamma:/dev/second --yes".split()


class Task:
    """It runs on alpha, which is the Primary and has the local service."""
    words = ()
    nodes = 3
    new = None
    ends_by_itself = True

    def __init__(self, site):
        self.site = site
        self.members = site.nodes[:3]

    def prepare(self):
        self.site.set_up()
        self.site.start_server()
        self.site.alpha.run(*ADD, seconds=180)
        self.site.until_safe("db")

    def start(self):
        return Lines(self.victim().command(*self.words))

    def step_in(self, line):
        """Its text without the numbers, which differ between runs."""
        return re.match(r"\[\d+/\d+\]", line) and re.sub(r"\d+| \(run by.*", "", line)

    def follow(self, line, command):
        """What the administrator does on seeing that line."""

    def begin_again(self):
        """From the new state. False: that needs new nodes."""
        return False

    def state(self):
        return self.site.good_copies("db")

    def victim(self):
        return self.site.alpha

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
        for node in self.members:
            until(lambda its=node: ("db role:" in its.try_run("drbdsetup", "status").stdout) ==
                  (its.try_run("drbdadm", "sh-dev", "db").returncode == 0), f"db is up on {node.name} exactly if its files have it")
        if self.site.resource("db"):
            self.site.until_safe("db")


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
            self.site.alpha.write("/etc/lockstep.conf", with_step(text, 'start "touch /run/x"; stop "rm -f /run/x"; monitor "test -e /run/x";'))
        return super().start()

    def state(self):
        return "command early" in self.site.beta.run("cat", "/etc/lockstep.conf")

    def check(self):
        if not self.state():
            self.site.alpha.shell("sed -i '/command early/d' /etc/lockstep.conf; lockstep reload")
        super().check()

    def begin_again(self):
        self.site.alpha.shell("sed -i '/command early/d' /etc/lockstep.conf; lockstep apply --yes", seconds=120)
        return True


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
    """The Primary's node runs the command, and loses its replica."""
    nodes = 4
    old_node, new_node = "alpha", "delta"
    disks = {"alpha": "/dev/data", "delta": "/dev/second"}

    @property
    def words(self):
        return f"lockstep replicas db {self.new_node}:{self.disks[self.new_node]} beta gamma --overwrite --yes".split()

    @property
    def new(self):
        return sorted(["beta", "gamma", self.new_node])

    def prepare(self):
        super().prepare()
        self.site.invite(self.site.delta, self.site.alpha)
        self.site.alpha.run(*THREE, seconds=180)
        self.members = self.site.nodes

    def step_in(self, line):
        return super().step_in(re.sub("alpha|beta|gamma|delta", "", line))

    def victim(self):
        return getattr(self.site, self.old_node)

    def begin_again(self):
        self.old_node, self.new_node = self.new_node, self.old_node
        if self.site.server_of("db") is not self.victim():
            self.victim().run("lockstep", "evict", "db", "--to", self.old_node)
        self.site.until_safe("db")
        return True


class Grow(Task):
    """The file system is XFS, because ext4 needs a capability for that which these nodes lack."""
    words = "lockstep grow db --yes".split()
    new = True
    old_size = 0

    def prepare(self):
        self.site.enlarge(self.site.nodes[:2], "data", 280)
        self.site.set_up()
        self.site.start_server("xfs")
        self.site.alpha.run(*ADD, seconds=180)
        self.site.until_safe("db")
        self.begin_again()

    def size(self):
        return int(self.site.server_of("db").run("df", "--output=size", "/srv/db").split()[1])

    def state(self):
        return self.size() > self.old_size

    def begin_again(self):
        self.old_size = self.size()
        self.site.enlarge(self.site.nodes[:2], "data", 32)
        return True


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
        expect(all(node.try_run("systemctl", "is-failed", "drbd").returncode for node in self.members), "drbd.service has failed")

    def begin_again(self):
        return True


class Invite(Task):
    """A new node."""
    nodes = 4
    guest = "delta"
    new = (["alpha", "beta", "delta", "gamma"], ["alpha", "beta"], True)

    def __init__(self, site):
        super().__init__(site)
        self.words = "lockstep", "invite", self.guest

    def follow(self, line, command):
        join_if_invited(self.site, line, command)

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
        self.begin_again()

    def begin_again(self):
        beta = self.site.beta
        beta.power_off()
        self.site.install(beta)
        self.site.boot(beta)
        beta.shell("wipefs --all /dev/first /dev/data")
        until(lambda: self.state()[:2] == (["alpha", "gamma"], ["alpha"]), "beta is missed")
        self.members = [self.site.alpha, self.site.gamma]
        return True

    def check(self):
        super().check() if self.state() == self.new else self.site.check_records()


class Setup(Task):
    """There is no cluster yet that could go on, so only the repetition finishes it."""
    words = SETUP
    new = ["alpha", "beta"]
    ends_by_itself = False

    def prepare(self):
        self.site.start_server()

    def step_in(self, line):
        return re.match(r"\+ |Waiting for", line) and re.sub("[0-9A-F]{16}", "", line)

    def follow(self, line, command):
        join_if_invited(self.site, line, command)

    def state(self):
        return self.site.good_copies("r0")

    def check(self):
        self.site.until_safe("r0")
        self.site.check_records()


class Join(Setup):
    """The join of beta, while setup waits."""
    others = ()

    def prepare(self):
        super().prepare()
        setup = Lines(self.site.alpha.command(*SETUP))
        self.words = invitation_for(self.site.beta, setup)
        self.others = setup, Lines(self.site.gamma.command(*invitation_for(self.site.gamma, setup)))

    def victim(self):
        return self.site.beta

    def check(self):
        for each in self.others:
            ends_well(each)
        super().check()


def join_if_invited(site, line, command):
    if found := re.match(r"On (\w+), run:", line):
        node = getattr(site, found[1])
        node.try_run("pkill", "-KILL", "-f", "lockstep-setup join")
        Lines(node.command(*command.next(10).split()))


def process_of(command):
    """nsenter starts it as a child."""
    return int(Path(f"/proc/{command.process.pid}/task/{command.process.pid}/children").read_text().split()[0])


def run_to_new_step(task, seen):
    """The command, and the line of the first step that no run has reached; None: it has succeeded."""
    command = task.start()
    while (line := command.next(240 * SLOWNESS)) is not None:
        task.follow(line, command)
        if (step := task.step_in(line)) and step not in seen:
            seen.add(step)
            return command, line
    ends_well(command)
    return command, None


def cut_power(task):
    node = task.victim()
    node.power_off()
    others = [each for each in task.members if each is not node]
    if len(others) >= 2 and task.ends_by_itself:
        until(task.site.despite_reboots(lambda: not others[0].is_up or task.site.has_come_to_rest(others[0], node)),
              "the other nodes have done what they can", 150)
        if not isinstance(task, Shutdown) and task.site.change(others[0]).get("awaited"):
            until(lambda: "has not ended" in others[0].run("lockstep", "status"), "status names the change")
    task.site.boot(node)


def reaches_new_state(task):
    if task.ends_by_itself:
        task.await_end()
    until(lambda: task.state() == task.new, f"it has the state {task.new}", 60)
    task.check()


def interrupt_each_step(task, how, seen):
    """True: no step is left. False: the rest needs new nodes."""
    task.prepare()
    while True:
        old = task.state() if how != "kill" and task.ends_by_itself else None
        command, line = run_to_new_step(task, seen)
        if line is None:
            reaches_new_state(task)
            return True
        print("#", line)
        with contextlib.suppress(IndexError, OSError):  # the last step may be over
            os.kill(process_of(command), signal.SIGKILL)
        if how == "power":
            cut_power(task)
        if old is None:
            continue
        task.await_end()
        if task.site.change(task.site.gamma)["state"] == "put-back":
            print("#   is put back")
            until(lambda its=old: task.state() == its, f"it has the old state {old}", 60)
            task.check()
            continue
        reaches_new_state(task)
        if not isinstance(task, Shutdown):
            has(ends_well(task.start()), "already" if isinstance(task, (Add, Apply)) and "retire" not in task.words else "Nothing")
        if not task.begin_again():
            return False


def each_step_can_be_interrupted(stage, name, how):
    kind = next(each for each in (Add, Retire, Apply, Third, Move, Grow, Shutdown, Invite, Replace, Setup, Join)
                if each.__name__.lower() == name)
    seen, is_done = set(), False
    while not is_done:
        with new_site(f"{name}-{how}", stage, kind.nodes) as site:
            try:
                is_done = interrupt_each_step(kind(site), how, seen)
            except (Failed, subprocess.TimeoutExpired):
                site.tell_all()
                raise
    expect(len(seen) >= 2, f"only these steps: {seen}")


if __name__ == "__main__":
    main(lambda: run_scenarios([each_step_can_be_interrupted], *sys.argv[1:]))
