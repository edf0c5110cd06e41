"""Services of lockstepd among the other mounts, routes and limits of their host. Each scenario has a new cluster.

    host_scenarios.py STAGE TOPOLOGY [PART-OF-NAME]     prints TAP
"""

import contextlib
import functools
import resource
import signal
import subprocess
import sys

from harness.checks import ended, expect, same, until
from harness.matrix.client import Client
from harness.matrix.cluster import ADDRESS, DAEMON_LOG, POLICY, TOPOLOGIES, MatrixCluster, processes_of, send_signal
from harness.programs import commit_log
from harness.runner import main, run_scenarios

from supervised import says, served_by

SCENARIOS = []


def scenario(*topologies):
    def register(story):
        @functools.wraps(story)
        def on_new_cluster(stage, topology):
            with MatrixCluster(f"host-{topology}", stage, TOPOLOGIES[topology]) as it:
                it.policy = POLICY.replace("services {", "services { monitor-interval 2;")
                it.start()
                with Client(it) as client:
                    client.until_served()
                    story(it, client)
                    client.check_safety()
        SCENARIOS.append((on_new_cluster, topologies))
    return register


@contextlib.contextmanager
def process(node, *words):
    """The last word is a shell script, after which the process waits."""
    with subprocess.Popen(node.command(*words[:-1], "sh", "-ec", f"{words[-1]}; echo ready; read -r _"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as made:
        same(made.stdout.readline(), "ready\n")
        yield made


def write_without_sync(node):
    return node.shell("head -c 1M /dev/urandom | tee /srv/file | cksum")


def checksum(node):
    return node.shell("cksum </srv/file")


def is_forced(node):
    return "by force" in node.read_file(DAEMON_LOG)


@scenario("pair", "three")
def a_move_keeps_unsynced_files_although_there_are_other_mounts(it, client):
    it.alpha.shell("mkdir /srv/www /srv/tmp /tmp/www && mount --bind /srv/www /tmp/www && mount -t tmpfs none /srv/tmp")
    with process(it.alpha, "unshare", "--mount", "true") as bystander:
        written = write_without_sync(it.alpha)
        same(it.alpha.shell("lockstep evict r0 --to beta 2>/dev/null"), "r0 runs on beta.\n")
        served_by(client, it.beta)
        same(checksum(it.beta), written)
        same((bystander.poll(), is_forced(it.alpha)), (None, False))


@scenario("pair", "fenced_three")
def a_move_that_cannot_release_the_device_is_cancelled(it, client):
    with process(it.alpha, "exec 3</dev/drbd0"):
        for node, words in ((it.gamma, ("evict", "r0")), (it.gamma, ("evict", "r0")), (it.gamma, ("standby", "alpha")),
                            (it.alpha, ("standby",)), (it.alpha, ("leave",))):
            ended(node.try_run("lockstep", *words), 1, "the move was cancelled", "held open")
            served_by(client, it.alpha)
            expect("to be moved" not in it.beta.status_on_terminal(), "the move is still in the record")
        says(it.beta, "the move was cancelled")
    it.alpha.run("lockstep", "online")
    it.alpha.run("touch", commit_log.STUCK)
    for words in (("evict", "r0"), ("demote", "r0")):
        ended(it.alpha.try_run("lockstep", *words), 1, "the service refuses to stop")
        served_by(client, it.alpha)
    same((is_forced(it.alpha), it.switch.done), (False, []))
    it.alpha.run("rm", commit_log.STUCK)
    it.gamma.run("lockstep", "evict", "r0", "--to", "beta")
    served_by(client, it.beta)
    it.until_redundant()


@scenario("pair", "three")
def a_failed_service_is_demoted_by_force_only_after_a_sync(it, client):
    it.alpha.run("lockstep", "hold", "r0")
    it.alpha.run("touch", commit_log.STUCK, commit_log.BROKEN)
    send_signal(processes_of(it.alpha, "commit_log"), signal.SIGKILL)
    says(it.gamma, "could not be stopped")
    written = write_without_sync(it.alpha)
    ended(it.gamma.try_run("lockstep", "evict", "r0", "--to", "beta"), 0, "on alpha was demoted by force after a sync")
    served_by(client, it.beta)
    same(checksum(it.beta), written)
    until(lambda: "demoted by force after a sync" in it.gamma.run("lockstep", "history"), "the history names the force")


@scenario("pair")
def a_daemon_without_descriptors_leaves_the_service_alone(it, client):
    (daemon,) = processes_of(it.alpha, "lockstepd")
    limits = resource.prlimit(daemon, resource.RLIMIT_NOFILE)
    resource.prlimit(daemon, resource.RLIMIT_NOFILE, (3, limits[1]))
    says(it.beta, "lockstepd cannot check mount /srv")
    says(it.beta, "lockstepd cannot check command log")
    resource.prlimit(daemon, resource.RLIMIT_NOFILE, limits)
    it.until_redundant()
    same((len(client.instances()), client.until_served()), (1, it.alpha))


def network_of(node):
    return node.shell("ip -4 route; ip -6 route; ip -brief address")


def reaches(it, address):
    return it.in_hub(sys.executable, "-c", f"import socket; socket.setdefaulttimeout(1); socket.socket(socket.AF_INET{'6' * (':' in address)})"
                     f".connect_ex(('{address}', 9)) == 111 or exit(1)", check=False).returncode == 0


@scenario("pair")
def routes_and_addresses_are_the_same_after_a_move(it, client):
    """alpha has an address of its own in each network, and beta has none."""
    it.in_hub("sh", "-ec", "ip address add fd00:78::1/64 dev br0 nodad; ip address add 10.79.0.1/24 dev br0")
    it.alpha.shell("ip address add fd00:78::11/64 dev eth0 nodad && ip address add 10.79.0.11/24 dev eth0")
    it.gamma.run("lockstep", "hold", "r0")
    it.alpha.run("lockstep", "demote", "r0")
    before = [network_of(each) for each in it.replicas]
    own_routes = it.alpha.run("ip", "-6", "route")
    addresses = ("fd00:78::99", "fd00:78::98", "10.79.0.99")
    for node in it.nodes:
        node.write("/etc/lockstep.conf", it.policy.replace("/24 eth0;", "/24 eth0;" + "".join(
            f" address {each}/{64 if ':' in each else 24} eth0;" for each in addresses)))
        node.run("lockstep", "reload")
    for node in it.replicas:
        it.gamma.run("lockstep", "evict", "r0", "--to", node.name)
        for address in addresses:
            until(lambda: address + "/" in node.shell("ip -o address show dynamic") and reaches(it, address),
                  f"{node.name} answers at {address}", 30)
        same(it.alpha.run("ip", "-6", "route"), own_routes)
    it.beta.run("lockstep", "demote", "r0")
    same([network_of(each) for each in it.replicas], before)
    it.gamma.run("lockstep", "release", "r0")


@scenario("pair")
def a_service_address_that_returned_first_does_not_take_the_own_address_along(it, client):
    own = f"{it.alpha.address}/24"
    # lockstep-address would correct the order before it is seen.
    shown = it.alpha.shell(f"""set -e; guard=$(pidof lockstep-address); kill -STOP $guard
        ip address delete {ADDRESS}/24 dev eth0; ip address delete {own} dev eth0
        ip address replace {ADDRESS}/24 dev eth0 valid_lft 3 preferred_lft 3; ip address add {own} dev eth0
        ip address show to {it.alpha.address}; kill -CONT $guard""")
    expect("secondary" in shown, "the order is as before")
    it.until_redundant()
    it.gamma.run("lockstep", "evict", "r0")
    served_by(client, it.beta)
    expect(own in it.alpha.run("ip", "address"), "alpha has lost its own address")


@scenario("pair")
def an_address_that_expires_during_its_stop_does_not_cancel_a_move(it, client):
    slow_ip = f"""#!/bin/sh
        case "$*" in *'addr delete'*) while /tmp/real/ip address | grep -q {ADDRESS}; do sleep 0.1; done; esac
        exec /tmp/real/ip "$@"\n"""
    it.alpha.write("/tmp/ip", slow_ip)
    it.alpha.shell("set -e; mkdir /tmp/real; cp /bin/ip /tmp/real; chmod +x /tmp/ip; mount --bind /tmp/ip /bin/ip")
    it.gamma.run("lockstep", "evict", "r0")
    served_by(client, it.beta)


@scenario("pair", "three")
def a_full_run_is_reported_and_does_not_prevent_a_takeover(it, client):
    """The service keeps its own file elsewhere. The option of the mount makes mount(8) write to /run."""
    for node in it.nodes:
        node.write("/etc/lockstep.conf", it.policy.replace("/srv ext4", "/srv ext4 x-test,_netdev"))
        node.run("lockstep", "reload")
    for node in it.replicas[1:]:
        node.shell(f"""set -e; ln -s /tmp/pid {commit_log.PID}
            mount -o remount,size=1M /run; ! cat /dev/zero >/run/fill
            mount -o remount,nr_inodes=300 /run; ! seq -f /run/%g 300 | xargs touch""")
    it.alpha.power_off()
    heir = client.until_served(20)  # without an announcement the client would wait for its ARP cache
    says(heir, f"system-disk fault on {heir.name}: /run is full")
    expect(ADDRESS in heir.shell("ip -o address show dynamic"), "the address does not expire")
    send_signal(processes_of(heir, "lockstep-address"), signal.SIGSTOP)
    says(heir, "lockstep-address was restarted")
    same(heir.read_file(DAEMON_LOG).count("restarting lockstep-address"), 1)
    expect(" failed: " not in heir.read_file(DAEMON_LOG), "a step has failed")


@scenario("pair")
def an_edit_of_a_linked_file_is_kept_and_restarts_nothing(it, client):
    for node in it.replicas:
        node.write("/etc/app.conf", "local\n")
        node.write("/etc/app.links", "mountpoint('/srv')\nlink('/etc/app.conf', '/srv/app.conf')\n")
    it.alpha.write("/srv/app.conf", "1\n")
    for node in it.nodes:
        node.write("/etc/lockstep.conf", it.policy.replace("/srv ext4;", "/srv ext4; links /etc/app.links;"))
        node.run("lockstep", "reload")
    it.alpha.run("lockstep", "evict", "r0")
    served_by(client, it.beta)
    it.beta.run("sed", "-i", "s/1/2/", "/etc/app.conf")
    until(lambda: it.beta.shell("readlink /etc/app.conf; cat /srv/app.conf") == "/srv/app.conf\n2\n",
          "the link is restored, and leads to the edited file")
    expect(" failed: " not in it.beta.read_file(DAEMON_LOG), "a step has failed")
    served_by(client, it.beta)
    it.until_redundant()


@scenario("pair")
def a_second_primary_without_a_record_is_no_failover(it, client):
    it.alpha.shell("set -e; lockstep demote r0; lockstep remove r0; drbdadm primary r0; mount /dev/drbd0 /srv")
    for node in it.nodes:
        node.write("/etc/lockstep.conf", "")
        node.write("/etc/drbd.conf", it.drbd_conf().replace("resource-and-stonith", "dont-care"))
        node.stop_daemon("lockstepd")
        if node in it.replicas:
            node.run("drbdadm", "adjust", "r0")
        node.start_daemons()
    says(it.beta, "alpha: Primary")
    it.beta.shell("drbdadm disconnect r0 && drbdadm primary r0")
    says(it.beta, "beta: Primary")
    same(it.beta.run("lockstep", "history", "--json").strip(), "[]")
    it.alpha.shell(f"commit_log start && ip address add {ADDRESS}/24 dev eth0")


def run():
    stage, topology, *parts = sys.argv[1:]
    return 1 if run_scenarios([each for each, where in SCENARIOS if topology in where and
                               all(part in each.__name__ for part in parts)], stage, topology) else 0


if __name__ == "__main__":
    main(run)
