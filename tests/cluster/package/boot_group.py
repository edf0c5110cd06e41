"""Two nodes with a disk and a third that votes, set up as doc/failover.md has it, with the units of the package under
a systemd of their own: what starts, and waits for what; a daemon that hangs; a node that is switched off.

package_scenarios.py runs this group.
"""

import contextlib
import json
import re
from concurrent.futures import ThreadPoolExecutor

from harness.booted import BootedCluster
from harness.booted_pair import FILE, Booted
from harness.checks import expect, until
from harness.resources import resource_text

DISK = 128 << 20  # a database has room
POLICY = "resource r0 {{ promotion self; services {{ mount /dev/drbd0 /srv/data ext4; {more} }} }}\n"


@contextlib.contextmanager
def booted(layers):
    with BootedCluster("boot", layers, ("alpha", "beta", "gamma")) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", DISK)
            node.put("etc/systemd/system/postgresql.service", "")  # masked: it has no data yet
        cluster.nodes[0].put("etc/systemd/system/lockstepd.service.d/soon.conf", "[Service]\nWatchdogSec=2\n")
        yield Booted(cluster)


def what_is_enabled_is_ready_when_systemctl_returns(it):
    text = resource_text("r0", [it.alpha, it.beta], handlers='fence-peer "lockstep fence-peer";',
                         disk_options="fencing resource-and-stonith;", net="ping-int 1;")

    def set_up(node):
        node.write("/etc/drbd.conf", text)
        node.write("/etc/lockstep.conf", POLICY.format(more=""))
        if node.disks:
            node.run("drbdadm", "--force", "create-md", "r0")
        node.run("systemctl", "enable", "--now", "lockstepd", "lockstep-leave",
                 *(["drbd", "drbdlinksclean"] if node.disks else []))
        expect(it.status(node)["name"] == node.name, "lockstepd does not answer")

    it.cluster.start()
    with ThreadPoolExecutor() as threads:
        list(threads.map(set_up, it.cluster.nodes))
    it.alpha.wait_for("Connected")
    it.alpha.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", "r0")
    it.alpha.shell("drbdadm primary r0 && mkfs.ext4 -q /dev/drbd0 && drbdadm secondary r0")
    it.alpha.run("lockstep", "init")
    for node in (it.beta, it.gamma):
        it.alpha.run("lockstep", "add-node", node.name)
    it.alpha.run("lockstep", "create", "r0", "--in-sync", "alpha")
    it.until_served(it.alpha)
    it.until_in_sync(it.alpha, it.alpha)


def the_exporter_reaches_engine_and_daemon_from_its_sandbox(it):
    it.alpha.run("systemctl", "start", "lockstep-exporter")
    scrape = r"exec 3<>/dev/tcp/127.0.0.1/9942 && printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3 && cat <&3"
    for metric in 'lockstep_engine_answers{name="r0"} 1', "lockstep_cluster_resource_safe":
        until(lambda: metric in it.alpha.try_run("bash", "-c", scrape).stdout, metric)
    it.alpha.run("systemd-analyze", "security", "--threshold=40", "lockstep-exporter")
    it.alpha.run("systemctl", "stop", "lockstep-exporter")


def a_daemon_that_hangs_is_started_again_and_the_service_goes_on(it):
    limit = it.beta.run("systemctl", "show", "--property=WatchdogUSec", "--value", "lockstepd").strip()
    expect(limit not in ("", "0", "infinity"), "nobody watches the daemon")
    engine = it.alpha.run("pidof", "lockstep-engine")
    hung = it.alpha.run("pidof", "lockstepd")
    it.alpha.shell(f"kill -STOP {hung}")
    it.write("while it hangs")
    until(lambda: it.alpha.try_run("pidof", "lockstepd").stdout not in ("", hung), "a new daemon")
    it.until_in_sync(it.alpha, it.alpha)
    expect(it.alpha.run("pidof", "lockstep-engine") == engine, "the engine is another one")
    it.write("after that")


def a_node_that_is_shut_down_hands_over_first(it):
    it.alpha.shut_down()
    it.until_served(it.beta)
    expect("after that" in it.beta.run("cat", FILE), "a line is missing")
    said = [each["text"] for each in json.loads(it.beta.run("lockstep", "log", "--json"))]
    taken = next(at for at, text in enumerate(said) if "primary beta" in text)
    gone = max(at for at, text in enumerate(said) if "the daemons of nodes beta gamma are online" in text)
    expect(taken < gone and not any("fail" in each for each in said), "\n".join(said))


def what_is_enabled_starts_at_boot(it):
    it.alpha.start()
    it.alpha.wait_for_boot()
    it.until_in_sync(it.alpha, it.beta)
    it.beta.run("lockstep", "evict", "r0")
    it.until_served(it.alpha)
    it.until_in_sync(it.alpha, it.alpha)


def a_database_moves_with_its_device(it):
    """By postgresql.service, which runs /bin/true in Debian: another unit has the database."""
    release = it.alpha.run("ls", "/usr/lib/postgresql").strip()
    place = "/srv/data/database"
    it.alpha.shell(f"pg_dropcluster {release} main && pg_createcluster -d {place} {release} main")
    it.beta.shell(f"sed -i \"s|^data_directory = .*|data_directory = '{place}'|\" "
                  f"/etc/postgresql/{release}/main/postgresql.conf")

    def services(more):
        for node in (it.alpha, it.beta):
            node.write("/etc/lockstep.conf", POLICY.format(more=more))
            node.run("lockstep", "reload")

    def ask(node, question):
        return node.try_run("runuser", "-u", "postgres", "--", "psql", "-Atc", question).stdout
    for node in (it.alpha, it.beta):
        node.shell("rm /etc/systemd/system/postgresql.service && systemctl daemon-reload")
    services("unit postgresql.service;")
    expect(f"postgresql@{release}-main.service" in it.alpha.try_run("lockstep", "doctor").stdout,
           "doctor does not say which unit to name")
    it.alpha.run("lockstep", "evict", "r0")
    until(lambda: ask(it.beta, "create table moved as select 7 as number") == "SELECT 1\n", "beta has it", 60)
    it.until_in_sync(it.beta, it.beta)
    it.beta.shell("kill -KILL $(pidof postgres)")
    until(lambda: ask(it.beta, "select number from moved") == "7\n", "it is started again", 60)
    it.beta.run("lockstep", "evict", "r0")
    until(lambda: ask(it.alpha, "select number from moved") == "7\n", "alpha has it", 60)
    said = it.beta.run("lockstep", "log", "--json")
    expect("are killed" not in said, f"the file system was taken from it:\n{said}")
    it.until_in_sync(it.alpha, it.alpha)
    services("")


def what_lockstepd_starts_has_the_limits_of_a_unit(it):
    """Tasks, files, memory; a database needs them."""
    show = "cat /proc/self/limits /proc/self/oom_score_adj"
    command = f'command limits {{ start "{show} >/run/limits"; stop true; monitor true; }}'
    for node in (it.alpha, it.beta):
        node.write("/etc/lockstep.conf", POLICY.format(more=command))
        node.run("lockstep", "reload")
    it.alpha.run("lockstep", "evict", "r0")
    it.until_served(it.beta)
    until(lambda: it.beta.try_run("test", "-s", "/run/limits").returncode == 0, "the command has run")
    found = it.beta.run("cat", "/run/limits")
    it.beta.write("/run/systemd/system/limits.service",
                  f"[Service]\nType=oneshot\nExecStart=/bin/sh -c '{show} >/run/expected'\n")
    it.beta.shell("systemctl daemon-reload && systemctl start limits")
    expected = it.beta.run("cat", "/run/expected")
    expect(found == expected, f"found:\n{found}\nexpected:\n{expected}")
    tasks = it.beta.run("systemctl", "show", "--property=TasksMax", "--value", "lockstepd").strip()
    expect(tasks == "infinity", f"{tasks} tasks for all services")
    it.until_in_sync(it.beta, it.beta)
    it.beta.run("lockstep", "evict", "r0")
    it.until_served(it.alpha)
    it.until_in_sync(it.alpha, it.alpha)


def without_a_majority_a_daemon_that_dies_leaves_writes_frozen(it):
    """A majority that includes beta could have gone on."""
    for node in (it.beta, it.gamma):
        node.power_off()
    it.alpha.shell(f"(echo frozen >>{FILE}; sync {FILE}; echo done >/run/written) </dev/null >/dev/null 2>&1 &")
    until(lambda: "suspended:" in it.alpha.run("drbdsetup", "status", "--verbose"), "writes are frozen")
    killed = it.alpha.run("pidof", "lockstepd")
    it.alpha.shell(f"kill -KILL {killed}")
    until(lambda: it.alpha.try_run("pidof", "lockstepd").stdout not in ("", killed), "a new daemon")
    until(lambda: "no-majority" in it.alpha.try_run("lockstep", "explain", "r0", "--json").stdout, "a reason")
    expect(it.alpha.try_run("test", "-e", "/run/written").returncode != 0, "a write has ended")
    it.gamma.start()
    until(lambda: it.alpha.try_run("test", "-e", "/run/written").returncode == 0, lambda: "writes go on\n" + "".join(
        node.try_run("sh", "-c", "lockstep status; journalctl -n 30; ps ax -o stat,wchan,cmd").stdout for node in (it.alpha, it.gamma)), 60)


def a_node_boots_without_its_peer(it):
    it.alpha.shut_down()
    it.alpha.start()
    it.alpha.wait_for_boot()
    it.until_served(it.alpha)
    expect("frozen" in it.alpha.run("cat", FILE), "a line is missing")


def the_units_reload_stop_and_start_the_devices(it):
    node = it.alpha
    node.shell("sed -i 's/ping-int 1;/ping-int 7;/' /etc/drbd.conf && systemctl reload drbd")
    expect(re.search(r"ping-int\s+7\b", node.run("drbdsetup", "show", "r0")), "the new option is not used")
    node.run("systemctl", "stop", "lockstep-leave", "drbd")
    until(lambda: node.try_run("pidof", "lockstep-engine").returncode != 0, "the end of the engine")
    node.run("systemctl", "start", "drbd@r0.target")
    expect(node.run("drbdadm", "dstate", "r0").startswith("UpToDate"), "it is not attached")
    node.run("systemctl", "stop", "drbd@r0.target")
    until(lambda: node.try_run("pidof", "lockstep-engine").returncode != 0, "the end of the engine")
    node.run("systemctl", "start", "drbd", "lockstep-leave")
    it.until_served(node)


SCENARIOS = [
    what_is_enabled_is_ready_when_systemctl_returns,
    the_exporter_reaches_engine_and_daemon_from_its_sandbox,
    a_daemon_that_hangs_is_started_again_and_the_service_goes_on,
    a_node_that_is_shut_down_hands_over_first,
    what_is_enabled_starts_at_boot,
    a_database_moves_with_its_device,
    what_lockstepd_starts_has_the_limits_of_a_unit,
    without_a_majority_a_daemon_that_dies_leaves_writes_frozen,
    a_node_boots_without_its_peer,
    the_units_reload_stop_and_start_the_devices,
]
