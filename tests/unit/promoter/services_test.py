"""Services as the daemon runs them, on a real filesystem and network: mounts, agents of the package
resource-agents, commands and an address. systemctl and drbdlinks are stand-ins: they keep what was
asked of them in a file.

    services_test.py PROBE LOCKSTEP-UNMOUNT [NAME...]     prints TAP; NAME: only tests that have it in theirs

All of it is in namespaces of its own, which take what is left along, also if the test is killed.
"""

import contextlib
import os
import re
import resource
import shutil
import stat
import subprocess
import sys
import tempfile
import threading
import time

from harness.checks import until
from harness.tap import run_tests

PROBE = "/mnt/sbin/probe"  # it finds UNMOUNT as an installed daemon does
UNMOUNT = "/mnt/lib/lockstep/lockstep-unmount"
INSIDE = "LOCKSTEP_TEST_INSIDE"

# "start X" makes X run, "stop X" ends it; everything that was asked is kept. A unit with a file X.members
# stands for those in it: it runs nothing, and says "active" whatever becomes of them.
SYSTEMCTL = """#!/bin/sh
verb=$1; shift
if [ "$verb" = show ]; then
    if [ -e "$BENCH/$1.members" ]; then
        echo Type=oneshot
        echo "ExecStart={ path=/bin/true ; argv[]=/bin/true ; ignore_errors=no ; pid=0 ; status=0/0 }"
        echo "ConsistsOf=$(cat "$BENCH/$1.members")"
    else
        echo Type=forking
        echo "ExecStart={ path=/usr/bin/$1 ; argv[]=/usr/bin/$1 true ; ignore_errors=no }"
    fi
    exit
fi
[ "$verb" != is-system-running ] || { echo running; exit; }
echo "$verb $*" >>"$BENCH/asked"
for unit; do
    case $verb in
    start) [ "$unit" != broken.service ] || { echo "Job for $unit failed." >&2; exit 1; }
           touch "$BENCH/$unit" ;;
    stop) rm -f "$BENCH/$unit" ;;
    is-active) [ -e "$BENCH/$unit" ] || { echo inactive; exit 3; } ;;
    esac
done
"""
DRBDLINKS = """#!/bin/sh
echo "links $3" >>"$BENCH/asked"
case $3 in
start) touch "$BENCH/links" ;;
stop) rm -f "$BENCH/links" ;;
monitor) [ -e "$BENCH/links" ] || exit 7 ;;
esac
"""


class Chain:
    """A chain in a process, as a daemon has it: end() is a daemon that ends."""

    def __init__(self, bench, text):
        path = f"{bench.path}/services"
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"services {{ {text} }}\n")
        self.lines, self.changed = [], threading.Condition()
        self.process = subprocess.Popen([PROBE, path], env=bench.environment, encoding="utf-8", bufsize=1,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        bench.cleanup.callback(self.end)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            with self.changed:
                self.lines.append(line.rstrip("\n"))
                self.changed.notify_all()

    def end(self):
        if not self.process.stdin.closed:
            self.process.stdin.close()
        equal(self.process.wait(10), 0)
        self.reader.join()
        self.process.stdout.close()

    def ask(self, what, until="running|stopped|failed .*", seconds=20):
        """The first line that comes after it and matches."""
        since = len(self.lines)
        self.process.stdin.write(what + "\n")
        return self.wait(until, since, seconds)

    def wait(self, pattern, since=0, seconds=20):
        deadline = time.monotonic() + seconds
        with self.changed:
            while True:
                for line in self.lines[since:]:
                    if re.fullmatch(pattern, line):
                        return line
                left = deadline - time.monotonic()
                if left <= 0 or not self.changed.wait(left):
                    raise AssertionError(f"not told {pattern}:\n" + "\n".join(self.lines[since:]))

    def facts(self):
        since = len(self.lines)
        self.ask("facts", "facts end")
        return [line[5:].strip() for line in self.lines[since:] if line.startswith("fact ")]


class ServiceSandbox:
    def __init__(self, cleanup):
        self.cleanup = cleanup
        self.path = tempfile.mkdtemp(dir="/mnt")
        cleanup.callback(shutil.rmtree, self.path, ignore_errors=True)
        os.mkdir(f"{self.path}/bin")
        for name, text in (("systemctl", SYSTEMCTL), ("drbdlinks", DRBDLINKS)):
            with open(f"{self.path}/bin/{name}", "w", encoding="utf-8") as file:
                file.write(text)
            os.chmod(f"{self.path}/bin/{name}", 0o755)
        self.environment = dict(os.environ, BENCH=self.path,
                                PATH=f"{self.path}/bin:{os.environ['PATH']}")

    def chain(self, text):
        return Chain(self, text)

    def disk(self, directory=None, size=16 << 20):
        """A loop device with an empty ext4."""
        image = tempfile.mkstemp(dir=directory or self.path)[1]
        os.truncate(image, size)
        run("mkfs.ext4", "-q", image)
        device = run("losetup", "--find", "--show", image).strip()
        # It is there as long as it is open or mounted, also if the test is killed.
        self.cleanup.callback(os.close, os.open(device, os.O_RDONLY))
        run("losetup", "--detach", device)
        self.cleanup.callback(subprocess.run, ["umount", "--lazy", device], check=False,
                              stderr=subprocess.DEVNULL)
        return device

    def process(self, *words, **options):
        """It has run its shell commands, and waits."""
        made = subprocess.Popen([*words[:-1], "sh", "-ec", f"{words[-1]}; echo; exec sleep 1000"],
                                stdout=subprocess.PIPE, **options)
        self.cleanup.callback(made.wait)
        self.cleanup.callback(made.kill)
        with made.stdout:
            equal(made.stdout.readline(), b"\n")
        return made

    def mounted(self, text=""):
        """A running chain that begins with a mount: the chain, the device and the directory."""
        device, data = self.disk(), f"{self.path}/data"
        chain = self.chain(f"monitor-interval 1; mount {device} {data} ext4; {text}")
        equal(chain.ask("start 0"), "running")
        return chain, device, data

    def asked(self):
        """Of systemctl and drbdlinks, but for looks."""
        path = f"{self.path}/asked"
        if not os.path.exists(path):
            return []
        with open(path, encoding="utf-8") as file:
            return [line.strip() for line in file
                    if not line.startswith("is-active") and "monitor" not in line]


def run(*command):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout


def equal(found, expected):
    if found != expected:
        raise AssertionError(f"expected {expected!r}, found {found!r}")


def within(part, whole):
    if part not in whole:
        raise AssertionError(f"{part!r} is not in {whole!r}")


def is_released(device):
    """No namespace has it mounted."""
    try:
        os.close(os.open(device, os.O_RDONLY | os.O_EXCL))
    except OSError:
        return False
    return True


# --- tests ---

def a_whole_chain_goes_up_and_down(bench):
    device, data = bench.disk(), f"{bench.path}/srv/data"
    run("ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth1")
    bench.cleanup.callback(run, "ip", "link", "delete", "eth0")
    run("ip", "link", "set", "eth0", "up")
    run("ip", "link", "set", "eth1", "up")
    chain = bench.chain(f"""mount {device} {data} ext4 noatime;
        links /etc/drbdlinks.conf;
        unit database.service;
        ocf heartbeat:Dummy {{ state {data}/dummy; }}
        command notes {{ start "echo up >{data}/notes"; stop "rm {data}/notes";
                         monitor "test -e {data}/notes"; }}
        address 192.0.2.10/24 eth0;""")
    equal(chain.ask("start 0"), "running")
    within("noatime", run("findmnt", "-n", "-o", "OPTIONS", data))
    equal(sorted(os.listdir(data)), ["dummy", "lost+found", "notes"])
    within("192.0.2.10/24", run("ip", "address", "show", "eth0"))
    equal(bench.asked(), ["links start", "start database.service"])
    equal([fact.rpartition(":")[2] for fact in chain.facts()], [" running restarts=0"] * 6)
    equal(chain.ask("stop"), "stopped")
    equal(os.path.ismount(data), False)
    equal("192.0.2.10" in run("ip", "address"), False)
    equal(bench.asked()[2:], ["stop database.service", "links stop"])


def an_address_that_the_node_had_before_the_step_stays(bench):
    run("ip", "link", "add", "eth0", "up", "type", "veth", "peer", "name", "eth1")
    bench.cleanup.callback(run, "ip", "link", "delete", "eth0")
    run("ip", "link", "set", "eth1", "up")
    for address in "192.0.2.12/24", "2001:db8::12/64":
        run("ip", "address", "add", address, "dev", "eth0")
        chain = bench.chain(f"address {address} eth0;")
        equal(chain.ask("stop"), "stopped")
        within(address, run("ip", "address"))
        within("the node has this address for itself", chain.ask("start 0"))
        equal(chain.ask("stop"), "stopped")
        within(address, run("ip", "address"))


def a_restarted_daemon_starts_and_stops_nothing_twice(bench):
    device, data = bench.disk(), f"{bench.path}/data"
    text = (f"mount {device} {data} ext4; unit a; unit b; "
            f"ocf heartbeat:Dummy {{ state {data}/dummy; }}")
    first = bench.chain(text)
    equal(first.ask("start 0"), "running")
    first.end()
    second = bench.chain(text)
    equal(second.ask("start 0"), "running")
    equal(bench.asked(), ["start a.service", "start b.service"])
    second.end()
    os.unlink(f"{bench.path}/b.service")  # it ends while there is no daemon
    third = bench.chain(text)
    equal(third.ask("start 0"), "running")
    equal(bench.asked()[2:], ["start b.service"])
    third.end()
    fourth = bench.chain(text)  # on a node that is not primary any more
    equal(fourth.ask("stop"), "stopped")
    equal(bench.asked()[3:], ["stop b.service", "stop a.service"])
    equal(os.path.ismount(data), False)


def what_waits_for_the_settling_time_waits(bench):
    chain = bench.chain("unit first; unit second { after-settling yes; } unit third;")
    chain.ask("start 3600000", "said unit first.service runs")
    equal(chain.facts()[1], "unit second.service: stopped restarts=0")
    began = time.monotonic()
    equal(chain.ask("start 500"), "running")
    equal(time.monotonic() - began >= 0.5, True)
    equal(bench.asked(), ["start first.service", "start second.service", "start third.service"])


def a_dead_service_is_restarted_and_then_given_up(bench):
    chain = bench.chain("monitor-interval 1; restarts 1; unit a; unit b;")
    equal(chain.ask("start 0"), "running")
    since = len(chain.lines)
    os.unlink(f"{bench.path}/a.service")
    chain.wait("said unit a.service failed: exit code 3: inactive", since)
    chain.wait("running", since)
    equal(bench.asked()[2:], ["stop b.service", "stop a.service", "start a.service",
                              "start b.service"])
    within("unit a.service: running restarts=1 exit code 3: inactive", chain.facts())
    os.unlink(f"{bench.path}/a.service")
    equal(chain.wait("failed .*"), "failed unit a.service: exit code 3: inactive")
    equal(chain.ask("stop"), "stopped")


def a_unit_that_stands_for_others_is_judged_by_them(bench):
    """As Debian's postgresql.service."""
    with open(f"{bench.path}/db.service.members", "w", encoding="utf-8") as file:
        file.write("db@1.service db@2.service")
    chain = bench.chain("monitor-interval 1; unit db;")
    equal(chain.ask("start 0"), "running")
    chain.wait("said unit db.service runs nothing itself; db@1.service and db@2.service .*: name that in .*")
    equal(bench.asked(), ["start db.service db@1.service db@2.service"])
    for member in (1, 2):
        since = len(chain.lines)
        os.unlink(f"{bench.path}/db@{member}.service")
        chain.wait("said unit db.service failed: exit code 3: inactive", since)
        chain.wait("running", since)
    equal(chain.ask("stop"), "stopped")
    equal(bench.asked()[-1], "stop db.service db@1.service db@2.service")


def one_that_fails_to_start_is_named_with_its_reason(bench):
    chain = bench.chain("restarts 0; unit a; unit broken;")
    equal(chain.ask("start 0"),
          "failed unit broken.service: exit code 1: Job for broken.service failed.")
    equal(chain.ask("stop"), "stopped")
    equal(os.path.exists(f"{bench.path}/a.service"), False)


def a_hanging_command_is_killed_at_its_limit(bench):
    chain = bench.chain(f"""restarts 0; command slow {{ start-limit 1;
        start "touch {bench.path}/half; sleep 1000"; stop "rm {bench.path}/half";
        monitor "exit 1"; }}""")
    within("not done within 1 s", chain.ask("start 0"))
    equal(chain.ask("stop"), "stopped")
    equal(os.path.exists(f"{bench.path}/half"), False)


def a_stop_ends_though_writes_are_frozen(bench):
    outer, inner = f"{bench.path}/outer", f"{bench.path}/inner"
    os.mkdir(outer)
    run("mount", bench.disk(size=64 << 20), outer)
    device = bench.disk(outer)
    chain = bench.chain(f"stop-limit 1; mount {device} {inner} ext4;")
    equal(chain.ask("start 0"), "running")
    with open(f"{inner}/written", "wb") as file:
        file.write(b"x" * 4096)
    run("fsfreeze", "--freeze", outer)
    bench.cleanup.callback(subprocess.run, ["fsfreeze", "--unfreeze", outer], check=False,
                           stderr=subprocess.DEVNULL)
    within("it waits for a device", chain.ask("stop", seconds=5))
    run("fsfreeze", "--unfreeze", outer)
    equal(chain.ask("stop"), "stopped")
    equal(os.path.ismount(inner), False)


def freeze(bench, directory):
    """Also after a failure of the test, no process stays in state D."""
    device = run("findmnt", "-no", "SOURCE", directory).strip()
    bench.cleanup.callback(subprocess.run, ["unshare", "--mount", "sh", "-c", f"mount {device} /srv; fsfreeze -u /srv"],
                           check=False, stderr=subprocess.DEVNULL)
    run("fsfreeze", "--freeze", directory)


def takes_writes(directory):
    writer = subprocess.Popen(["touch", f"{directory}/written"])
    until(lambda: writer.poll() == 0, "a write ends", 10)


def a_stop_thaws_the_file_system(bench):
    chain, device, data = bench.mounted()
    freeze(bench, data)
    equal(chain.ask("stop"), "stopped")
    equal(is_released(device), True)


def a_start_thaws_a_file_system_that_was_unmounted_frozen(bench):
    device, data = bench.disk(), f"{bench.path}/data"
    run("mount", "--mkdir", device, data)
    freeze(bench, data)
    run("umount", data)
    equal(bench.chain(f"mount {device} {data} ext4;").ask("start 0"), "running")
    takes_writes(data)


def a_frozen_file_system_is_shown_as_failed_and_not_restarted(bench):
    chain, _, data = bench.mounted("monitor-limit 2; unit a.service;")
    freeze(bench, data)
    until(lambda: "failed restarts=0 the file system has not answered" in chain.facts()[0], chain.facts, 10)
    run("fsfreeze", "--unfreeze", data)
    until(lambda: chain.facts()[0].endswith("running restarts=0"), chain.facts, 10)
    equal(bench.asked(), ["start a.service"])


def a_stop_does_not_wait_for_a_hanging_start(bench):
    chain = bench.chain("""command slow { start "echo begun; sleep 1000"; stop true;
                                          monitor "exit 1"; }""")
    chain.process.stdin.write("start 0\n")
    until(lambda: chain.facts()[0].startswith("command slow: starting"), "the command starts", 10, interval=0.02)
    equal(chain.ask("stop", seconds=5), "stopped")


def what_agents_say_is_understood(bench):
    chain = bench.chain("ocf heartbeat:IPaddr2 { ip 192.0.2.10; nic none0; cidr_netmask 24; }")
    within("[findif] failed", chain.ask("start 0"))
    equal(chain.ask("stop"), "stopped")
    missing = bench.chain("ocf nobody:Nothing;")
    within("install the package resource-agents", missing.ask("start 0"))
    equal(missing.ask("stop"), "stopped")
    equal([line for line in missing.lines if line.endswith(" runs")], [])


def users_of_a_busy_mount_are_told_and_killed(bench):
    device, data = bench.disk(), f"{bench.path}/data"
    chain = bench.chain(f"mount {device} {data} ext4;")
    equal(chain.ask("start 0"), "running")
    # It does not end when it is asked to.
    user = subprocess.Popen(["sh", "-c", "trap '' TERM; echo; while :; do sleep 0.1; done"],
                            cwd=data, stdout=subprocess.PIPE)
    user.stdout.readline()
    bench.cleanup.callback(user.wait)
    bench.cleanup.callback(user.kill)
    equal(chain.ask("stop"), "stopped")
    equal(user.wait(5), -9)
    chain.wait(rf"said mount {data} is in use by .*sh \({user.pid}\).*: they are killed")


def a_busy_mount_may_be_left_to_people(bench):
    device, data = bench.disk(), f"{bench.path}/data"
    chain = bench.chain(f"stop-limit 2; on-stop-failure give-up; mount {device} {data} ext4;")
    equal(chain.ask("start 0"), "running")
    user = subprocess.Popen(["sleep", "1000"], cwd=data)
    bench.cleanup.callback(user.wait)
    bench.cleanup.callback(user.kill)
    within(f"in use by sleep ({user.pid})", chain.ask("stop"))
    equal(user.poll(), None)
    user.kill()
    user.wait()
    equal(chain.ask("stop"), "stopped")


def a_mount_that_is_no_good_any_more_is_seen(bench):
    device, data = bench.disk(), f"{bench.path}/data"
    chain = bench.chain(f"monitor-interval 1; mount {device} {data} ext4;")
    equal(chain.ask("start 0"), "running")
    since = len(chain.lines)
    run("mount", "-o", "remount,ro", data)
    within("read-only", chain.wait("said .* failed.*", since))
    chain.wait("running", since)
    within("rw", run("findmnt", "-n", "-o", "OPTIONS", data))


def a_file_system_that_was_shut_down_is_mounted_anew(bench):
    for kind in ("ext4", "xfs"):
        device, data = bench.disk(size=320 << 20), f"{bench.path}/{kind}"
        run(f"mkfs.{kind}", "-q", "-f" if kind == "xfs" else "-F", device)
        chain = bench.chain(f"monitor-interval 1; mount {device} {data} {kind};")
        equal(chain.ask("start 0"), "running")
        since = len(chain.lines)
        run("xfs_io", "-x", "-c", "shutdown -f", data)
        chain.wait("said .* failed.*", since)
        chain.wait("running", since)
        os.mkdir(f"{data}/new")
        equal(chain.ask("stop"), "stopped")


def a_device_that_was_replaced_is_mounted_anew(bench):
    old, new = (os.stat(bench.disk()).st_rdev for _ in range(2))
    device, data = f"{bench.path}/drbd0", f"{bench.path}/data"
    os.mknod(device, 0o600 | stat.S_IFBLK, old)
    chain = bench.chain(f"monitor-interval 1; mount {device} {data} ext4;")
    equal(chain.ask("start 0"), "running")
    since = len(chain.lines)
    os.mknod(f"{device}.new", 0o600 | stat.S_IFBLK, new)
    os.rename(f"{device}.new", device)
    within("that is gone", chain.wait("said .* failed.*", since))
    chain.wait("running", since)
    equal(os.stat(data).st_dev, new)
    equal(chain.ask("stop"), "stopped")


def a_filesystem_of_others_stays(bench):
    device, data = bench.disk(), f"{bench.path}/data"
    os.mkdir(data)
    run("mount", "-t", "tmpfs", "other", data)
    bench.cleanup.callback(run, "umount", data)
    chain = bench.chain(f"mount {device} {data} ext4;")
    within("other is mounted there", chain.ask("start 0"))
    equal(chain.ask("stop"), "stopped")
    equal(os.path.ismount(data), True)


def a_stop_removes_all_mounts_of_the_device_and_those_below(bench):
    chain, device, data = bench.mounted()
    run("sh", "-ec", f"""cd {bench.path}; mkdir data/www data/tmp 'w w' again
        mount --bind data/www 'w w'; mount {device} again; mount -t tmpfs none data/tmp
        mount -t tmpfs none data""")
    bystander = bench.process("unshare", "--mount", "true")
    bench.process("unshare", "--mount", f"mount -t tmpfs none {bench.path}/again/www")
    user = bench.process("unshare", "--mount", f"cd '{bench.path}/w w'")
    equal(chain.ask("stop"), "stopped")
    equal(is_released(device), True)
    equal((bystander.poll(), user.wait(5)), (None, -15))
    chain.wait(f"said mount {data}: also unmounted {bench.path}/w w")


def the_source_of_a_recursive_bind_mount_below_keeps_its_mounts_and_users(bench):
    chain, device, data = bench.mounted()
    run("sh", "-ec", f"""cd {bench.path}; mkdir host data/jail; mount -t tmpfs none host
        mount --make-shared host; mkdir host/pts; mount -t tmpfs none host/pts
        mount --rbind host data/jail""")
    bench.cleanup.callback(run, "umount", "--lazy", f"{bench.path}/host")
    outside, inside = bench.process(f"cd {bench.path}/host"), bench.process(f"cd {data}/jail/pts")
    equal(chain.ask("stop"), "stopped")
    equal((is_released(device), os.path.ismount(f"{bench.path}/host/pts")), (True, True))
    equal((outside.poll(), inside.wait(5)), (None, -15))


def a_mount_that_cannot_be_removed_is_named_at_once_and_the_files_are_synced(bench):
    chain, device, data = bench.mounted()
    holder = bench.process("unshare", "--user", "--map-root-user", "--mount", "true")
    with open(f"{data}/file", "w", encoding="ascii") as file:
        file.write("cached")
    within(f"in the mount namespace of sleep ({holder.pid})", chain.ask("stop"))
    within("cached", run("debugfs", "-R", "cat file", run("losetup", "-nO", "BACK-FILE", device).strip()))
    holder.kill()
    holder.wait()
    equal(chain.ask("stop"), "stopped")


def a_sync_reaches_a_file_system_that_was_unmounted_lazily(bench):
    _, device, data = bench.mounted("monitor-interval 0;")
    bench.process(f"cd {data}; printf cached >file; umount --lazy {data}")
    run(UNMOUNT, "sync", device)
    run("sh", "-ec", f"cp {run('losetup', '-nO', 'BACK-FILE', device).strip()} {bench.path}/copy")
    subprocess.run(["e2fsck", "-p", f"{bench.path}/copy"], check=False, stdout=subprocess.DEVNULL)
    within("cached", run("debugfs", "-R", "cat file", f"{bench.path}/copy"))


def a_process_with_only_a_socket_or_a_mapping_is_a_user(bench):
    chain, device, data = bench.mounted()
    for code in ("held = socket.socket(socket.AF_UNIX); held.bind(sys.argv[1] + '/socket')",
                 "file = os.open(sys.argv[1] + '/map', os.O_RDWR | os.O_CREAT); "
                 "held = mmap.mmap(file, os.write(file, b'x')); os.closerange(3, 99)"):
        user = subprocess.Popen([sys.executable, "-uc", f"import mmap, os, socket, sys, time; {code}; "
                                 "print(); time.sleep(1000)", data], stdout=subprocess.PIPE)
        bench.cleanup.callback(user.wait)
        bench.cleanup.callback(user.kill)
        user.stdout.readline()
    equal(chain.ask("stop"), "stopped")
    equal(is_released(device), True)


def a_bind_mount_is_restarted_without_its_source(bench):
    data, www = f"{bench.path}/data", f"{bench.path}/www"
    chain, device, _ = bench.mounted(f"""
        command www {{ start "mkdir {data}/www"; stop true; monitor "test -d {data}/www"; }}
        mount {data}/www {www} none bind;""")
    chain.end()
    user = bench.process(f"cd {data}")
    chain = bench.chain(f"monitor-interval 1; mount {device} {data} ext4; mount {data}/www {www} none bind;")
    equal(chain.ask("start 0"), "running")
    equal([line for line in chain.lines if line.startswith("said")], [])
    bench.process(f"cd {www}")
    run("sh", "-ec", f"cd {data}; mkdir new; touch new/file; mv -T new www")
    chain.wait(f"said mount {www} failed: {data}/www was replaced .*")
    chain.wait("running", 1)
    equal((os.listdir(www), user.poll()), (["file"], None))
    equal(chain.ask("stop"), "stopped")
    equal(is_released(device), True)


def a_covered_mount_fails_and_is_mounted_again_on_top(bench):
    device, outer = bench.disk(), f"{bench.path}/data"
    inner = bench.chain(f"monitor-interval 1; mount {device} {outer}/logs ext4;")
    equal(inner.ask("start 0"), "running")
    user = bench.process(f"cd {outer}/logs")
    since = len(inner.lines)
    cover, _, _ = bench.mounted()
    inner.wait("said .* failed: another mount covers it", since)
    equal(inner.wait("running|failed .*", since), "running")
    equal((os.stat(f"{outer}/logs").st_dev, user.wait(5)), (os.stat(device).st_rdev, -15))
    equal(inner.ask("stop"), "stopped")
    equal((is_released(device), os.path.ismount(outer)), (True, True))
    equal(cover.ask("stop"), "stopped")


def an_image_file_is_mounted_and_recognized(bench):
    image, data = f"{bench.path}/image", f"{bench.path}/data"
    run("mkfs.ext4", "-q", image, "8M")
    text = f"mount {image} {data} ext4 loop;"
    equal(bench.chain(text).ask("start 0"), "running")
    second = bench.chain(text)
    equal((second.ask("start 0"), second.ask("stop")), ("running", "stopped"))
    equal(os.path.ismount(data), False)


def a_lack_of_descriptors_is_no_failure_of_the_services(bench):
    chain, _, data = bench.mounted("restarts 0; unit a;")
    limits = resource.prlimit(chain.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(chain.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    for step in (f"mount {data}", "unit a.service"):
        chain.wait(f"said {step} cannot be monitored at present: .*Too many open files")
    equal([fact.rpartition(":")[2] for fact in chain.facts()], [" running restarts=0"] * 2)
    since = len(chain.lines)
    chain.process.stdin.write("stop\n")
    until(lambda: chain.facts()[1].startswith("unit a.service: stopping"), "the unit stops", 10, interval=0.02)
    resource.prlimit(chain.process.pid, resource.RLIMIT_NOFILE, limits)
    equal(chain.wait("stopped|failed .*", since), "stopped")
    equal((os.path.ismount(data), bench.asked()), (False, ["start a.service", "stop a.service"]))


def control_characters_of_a_service_are_replaced(bench):
    with open(f"{bench.path}/output", "wb") as file:
        file.write(b"\x1b[2J \xc2\x9b \x9b \r \xc3\xa4\nnext\n")
    for stream, ending in (("1", ""), ("2", " next")):
        chain = bench.chain(f"""restarts 0; command bad {{ stop true; monitor false;
            start "cat {bench.path}/output >&{stream}; exit 1"; }}""")
        equal(chain.ask("start 0"), f"failed command bad: exit code 1: ?[2J ?? ? ? \xe4{ending}")


TESTS = [a_whole_chain_goes_up_and_down, a_restarted_daemon_starts_and_stops_nothing_twice,
         what_waits_for_the_settling_time_waits, a_dead_service_is_restarted_and_then_given_up,
         a_unit_that_stands_for_others_is_judged_by_them,
         one_that_fails_to_start_is_named_with_its_reason, a_hanging_command_is_killed_at_its_limit,
         a_stop_ends_though_writes_are_frozen, a_stop_thaws_the_file_system,
         a_start_thaws_a_file_system_that_was_unmounted_frozen, a_frozen_file_system_is_shown_as_failed_and_not_restarted,
         a_stop_does_not_wait_for_a_hanging_start, what_agents_say_is_understood,
         users_of_a_busy_mount_are_told_and_killed, a_busy_mount_may_be_left_to_people,
         a_mount_that_is_no_good_any_more_is_seen, a_file_system_that_was_shut_down_is_mounted_anew,
         a_device_that_was_replaced_is_mounted_anew, a_filesystem_of_others_stays,
         a_stop_removes_all_mounts_of_the_device_and_those_below,
         the_source_of_a_recursive_bind_mount_below_keeps_its_mounts_and_users,
         a_mount_that_cannot_be_removed_is_named_at_once_and_the_files_are_synced,
         a_sync_reaches_a_file_system_that_was_unmounted_lazily,
         a_process_with_only_a_socket_or_a_mapping_is_a_user,
         a_bind_mount_is_restarted_without_its_source, a_covered_mount_fails_and_is_mounted_again_on_top,
         an_address_that_the_node_had_before_the_step_stays,
         an_image_file_is_mounted_and_recognized, a_lack_of_descriptors_is_no_failure_of_the_services,
         control_characters_of_a_service_are_replaced]


def main():
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
                              "--mount-proc", sys.executable, "-B", *sys.argv])
    programs = [open(each, "rb") for each in sys.argv[1:3]]  # they may lie below /mnt
    run("mount", "-t", "tmpfs", "tmpfs", "/mnt")
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    os.mkdir("/run/resource-agents")
    for source, target in zip(programs, (PROBE, UNMOUNT)):
        os.makedirs(os.path.dirname(target))
        with source, open(target, "wb") as copy:
            shutil.copyfileobj(source, copy)
        os.chmod(target, 0o755)
    tests = [each for each in TESTS
             if len(sys.argv) < 4 or any(part in each.__name__ for part in sys.argv[3:])]

    def run_one(test):
        with contextlib.ExitStack() as cleanup:
            test(ServiceSandbox(cleanup))
    sys.exit(run_tests(tests, run_one))


if __name__ == "__main__":
    main()
