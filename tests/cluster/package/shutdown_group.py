"""A device that somebody has brought up by hand, on a node with systemd: it is there for those who use it until
they have ended, whatever happens to the session in which the commands were typed.

package_scenarios.py runs this group.
"""

import contextlib
import subprocess

from harness.booted import BootedCluster
from harness.checks import expect, until
from harness.resources import resource_text

UP = "drbdadm up r0 && drbdadm primary --force r0"
LINES = 20
# Takes four seconds to end, and writes meanwhile: a database that is large.
SLOW = f"""[Unit]
RequiresMountsFor=/srv/data
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=/bin/sh -c 'for line in $$(seq {LINES}); do echo $$line >>/srv/data/late; sync /srv/data/late || exit; sleep 0.2; done'
"""


class Session:
    """What logind makes of a login: a scope, which is ended first at shutdown, and killed after a second."""

    def __init__(self, node, name):
        self.node, self.unit = node, f"session-{name}.scope"
        self.shell = subprocess.Popen(
            node.command("systemd-run", "--quiet", "--scope", f"--unit={self.unit}", "--slice=user.slice",
                         "--property=TimeoutStopSec=1s", "bash"),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1)

    def type(self, command):
        self.shell.stdin.write(f"{command}; echo \"exit $?\"\n")
        said = []
        for line in self.shell.stdout:
            if line.startswith("exit "):
                expect(line == "exit 0\n", f"{command}: {''.join(said)}{line}")
                return
            said.append(line)
        expect(False, f"{command}: the session has ended: {''.join(said)}")

    def end(self):
        self.node.run("systemctl", "stop", self.unit)
        self.close()

    def close(self):
        self.shell.stdin.close()
        self.shell.stdout.close()
        self.shell.wait()


def group_of(node, pid):
    """As systemd has it: /system.slice/..."""
    whole = node.run("sed", "-n", "s/^0:://p", f"/proc/{pid}/cgroup").strip()
    return whole[whole.rindex("/", 0, whole.rindex("/")):]


def processes(node, name):
    """Whose programs are called so, from their beginning; a minimal Debian has no pgrep."""
    found = node.shell(f"grep -l '^{name}' /proc/[0-9]*/comm 2>/dev/null || true")
    return sorted((path.split("/")[2] for path in found.split()), key=int)


def engine_of(node):
    (engine,) = processes(node, "lockstep-engine")
    return engine


def an_engine_outlives_the_session_that_started_it(node):
    session = Session(node, "1")
    session.type("drbdadm --force create-md r0")
    session.type(UP)
    node.shell("mkfs.ext4 -q /dev/drbd0 && mkdir -p /srv/data")
    session.end()
    family = processes(node, "lockstep-")
    expect(len(family) >= 3, f"only {family} are left of the engine")
    for each in family:
        expect(group_of(node, each) == "/system.slice/lockstep-r0.scope", group_of(node, each))
    node.shell("mount /dev/drbd0 /srv/data && echo still >/srv/data/there && sync /srv/data/there")
    node.run("umount", "/srv/data")


def an_engine_activates_the_unit_for_a_graceful_shutdown(node):
    until(lambda: node.try_run("systemctl", "is-active", "drbd-graceful-shutdown").returncode == 0, "it is active")


def the_engine_that_follows_a_killed_one_has_a_group_of_its_own_too(node):
    killed = engine_of(node)
    node.shell(f"kill -KILL {killed}")
    until(lambda: processes(node, "lockstep-engine") not in ([], [killed]), "the keeper has started the next one")
    group = group_of(node, engine_of(node))
    expect(group.startswith("/system.slice/lockstep-r0"), group)
    node.shell(f"drbdadm secondary r0 && kill -KILL {engine_of(node)}")  # a Secondary gets no successor
    until(lambda: not processes(node, "lockstep-engine"), "it is dead")
    node.run("drbdadm", "up", "r0")
    group = group_of(node, engine_of(node))
    expect(group.startswith("/system.slice/lockstep-r0"), group)
    node.run("drbdadm", "down", "r0")
    until(lambda: "lockstep-r0" not in node.run("systemctl", "list-units", "--all", "lockstep-r0*"),
          "systemd forgets the scopes")


def one_that_is_in_use_is_spared_when_systemd_kills_what_is_left(node):
    """Its last round comes before the last file systems are unmounted. It spares whose name begins with "@"."""
    node.shell(f"{UP} && mount /dev/drbd0 /srv/data")
    engine = engine_of(node)
    node.shell(f"kill -TERM {engine}")
    for each in (engine, processes(node, "lockstep-keeper")[0]):
        until(lambda: node.run("head", "-c", "1", f"/proc/{each}/cmdline") == "@", f"{each} is spared")
    node.shell("echo still >/srv/data/there && sync /srv/data/there")
    node.shell("umount /srv/data && drbdadm down r0")


def nothing_is_lost_when_a_service_takes_long_to_end_at_shutdown(node):
    session = Session(node, "2")
    session.type(UP)
    node.shell("mount /dev/drbd0 /srv/data && systemctl start slow")
    node.shut_down()
    session.close()
    node.start()
    node.wait_for_boot()
    node.shell(f"{UP} && mount /dev/drbd0 /srv/data")
    late = node.run("cat", "/srv/data/late").split()
    expect(late == [str(line) for line in range(1, LINES + 1)], f"it wrote {LINES} lines, there are {late}")
    node.shell("umount /srv/data && drbdadm down r0")


SCENARIOS = [
    an_engine_outlives_the_session_that_started_it,
    an_engine_activates_the_unit_for_a_graceful_shutdown,
    the_engine_that_follows_a_killed_one_has_a_group_of_its_own_too,
    one_that_is_in_use_is_spared_when_systemd_kills_what_is_left,
    nothing_is_lost_when_a_service_takes_long_to_end_at_shutdown,
]


@contextlib.contextmanager
def booted(layers):
    with BootedCluster("shutdown", layers, ("alpha", "beta")) as cluster:
        alpha, beta = cluster.nodes
        alpha.add_disk("sdb1", 32 << 20)
        alpha.put("etc/drbd.conf", resource_text("r0", [alpha, beta]))
        alpha.put("etc/systemd/system/slow.service", SLOW)
        alpha.put("etc/hostname", "alpha\n")
        alpha.put("etc/systemd/system/corosync.service", "")  # masked: nobody is there
        alpha.start()
        alpha.wait_for_boot()
        yield alpha
