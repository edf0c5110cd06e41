"""Two machines with the package, and gamma, which runs only corosync-qnetd and sshd. delta and epsilon are a second cluster.

    two_machines_scenarios.py STAGE     prints TAP
"""

import contextlib
import sys
import time

from harness.checks import SLOWNESS, expect, has, refused, same, until
from harness.corosync import FEWER_TOKENS, TOKEN, Lines
from harness.life_cycle import ADD, ends_well, invitation_for, new_site, report_of
from harness.power_switch import AGENT, PowerSwitch
from harness.programs import egress_filters
from harness.runner import main, run_scenarios

CONF = "/etc/corosync/corosync.conf"


def setup_of(first, second):
    return (f"lockstep setup --first {first.name} --first-disk /dev/first --second {second.name} --second-disk /dev/first "
            f"--first-replication-address {first.replication_address} --second-replication-address "
            f"{second.replication_address} --third none --token {max(TOKEN, 2000)} --yes").split()


def set_up(site, first, second, *options, typed=""):
    setup = Lines(first.command(*setup_of(first, second), *options))
    print(typed, file=setup.process.stdin, flush=True)
    joined = second.try_run(*invitation_for(second, setup), seconds=240)
    said = ends_well(setup)
    expect(joined.returncode == 0, joined.stdout)
    site.on([first, second], lambda node: node.shell(FEWER_TOKENS))
    return said


def let_in(site, node):
    node.shell("mkdir -p /root/.ssh && ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && ssh-keyscan gamma >/root/.ssh/known_hosts")
    site.gamma.shell(f"mkdir -p /root/.ssh && echo '{node.run('cat', '/root/.ssh/id_ed25519.pub').strip()}' >>/root/.ssh/authorized_keys")


def server(site):
    return until(lambda: next((each for each in (site.alpha, site.beta) if each.is_up and each.try_run(
        "systemctl", "is-active", "records").returncode == 0), None), "the service runs", 120)


def other_of(site, node):
    return site.beta if node is site.alpha else site.alpha


def until_safe(site):
    for node in site.alpha, site.beta:
        site.until_safe("db", node)


@contextlib.contextmanager
def undisturbed(site):
    """The server is not restarted."""
    node = server(site)
    before = node.run("systemctl", "show", "--property=InvocationID", "records")
    yield node
    site.check_records()
    same(node.run("systemctl", "show", "--property=InvocationID", "records"), before)


def the_plan_says_that_nothing_will_fail_over(site):
    has(set_up(site, site.alpha, site.beta, "--failover", "lockstepd", "--secure", "yes"),
        "Nothing will fail over", "lockstep add-quorum-device HOST")
    site.start_server()
    site.alpha.run(*ADD, seconds=240)
    site.until_verdict("db", "Not safe: .* no majority", site.alpha)


def evict_fails_if_the_program_of_a_unit_does(site):
    """systemd calls a simple unit started before its program has failed."""
    old = server(site)
    new = other_of(site, old)
    new.write("/etc/systemd/system/records.service.d/broken.conf", "[Service]\nType=simple\nExecStart=\nExecStart=false\n")
    new.run("systemctl", "daemon-reload")
    said = refused(old, "lockstep", "evict", "db", saying=f"db runs on {old.name} again", seconds=120)
    has(said, f"on {new.name}, unit records.service")
    new.shell("rm /etc/systemd/system/records.service.d/broken.conf; systemctl daemon-reload; lockstep reload")
    has(old.run("lockstep", "evict", "db", seconds=120), f"db runs on {new.name}.")
    site.check_records()


def the_loss_of_either_network_is_a_warning_about_corosync(site):
    for link, port in enumerate(site.beta.ports):
        site.cluster.in_hub("nft", f'table bridge fault {{ chain c {{ type filter hook prerouting priority 0; iifname "{port}" udp dport '
                            "5405-5406 drop; }; }")
        with undisturbed(site):
            until(lambda: f"corosync's link {link} to beta" in site.alpha.run("lockstep", "status"), "the warning", 60)
            same(len(site.status(site.alpha)["members"]), 2)
        site.cluster.in_hub("nft", "delete table bridge fault")
        until(lambda: "corosync's link" not in site.alpha.run("lockstep", "status"), "the end of the warning", 60)


def a_device_that_cannot_work_is_refused_or_put_back(site):
    before = site.beta.run("cat", CONF)
    site.gamma.run("systemctl", "enable", "--now", "ssh")
    refused(site.alpha, "lockstep", "add-quorum-device", "beta", "--yes", saying="this is a node of the cluster", seconds=240)
    refused(site.alpha, "lockstep", "add-quorum-device", "gamma", "--yes", saying="must be able to log in", seconds=240)
    let_in(site, site.alpha)
    site.beta.run("systemctl", "mask", "corosync-qdevice")
    with undisturbed(site):
        refused(site.alpha, "lockstep", "add-quorum-device", "gamma", "--yes", saying="masked", seconds=240)
    site.beta.run("systemctl", "unmask", "corosync-qdevice")
    same(site.change(site.alpha)["state"], "put-back")
    for node in site.alpha, site.beta:
        same(node.shell(f"cat {CONF}; ls /etc/corosync/qdevice/net 2>/dev/null; pgrep -l qdevice || true"), before)


def drain_keeps_the_only_majority(site):
    with undisturbed(site) as node:
        refused(node, "lockstep", "drain", other_of(site, node).name, "--reboot", saying="add a quorum device or fencing")


def one_command_adds_the_device_to_the_running_cluster(site):
    with undisturbed(site):
        expect(report_of(site.alpha, "lockstep", "add-quorum-device", "gamma", "--yes")["changed"], "nothing has changed")
    expect(not report_of(site.alpha, "lockstep", "add-quorum-device", "gamma", "--yes")["changed"], "it has changed again")
    for node in site.alpha, site.beta:
        expect("2Node" not in node.run("corosync-quorumtool", "-s"), "two_node is still in force")
    has(site.gamma.run("corosync-qnetd-tool", "-lv"), "client certificate verified")
    until_safe(site)


def drain_notices_a_dead_client_of_the_device(site):
    """Debian's package stops corosync-qdevice for an upgrade, and does not start it again."""
    standby = other_of(site, server(site))
    with undisturbed(site) as node:
        said = refused(standby, "lockstep", "--wait", "15", "drain", "--run", "systemctl stop corosync-qdevice; sleep 3",
                       saying="less safe than before", seconds=120)
        has(said, "corosync-qdevice does not run")
        has(node.on_terminal("lockstep", "status"), "systemctl start corosync-qdevice")
        refused(standby, "lockstep", "drain", node.name, "--reboot", saying=f"without {node.name} no majority would be left")
        standby.run("systemctl", "start", "corosync-qdevice")
        until_safe(site)
        has(standby.run("lockstep", "drain", "--run", "systemctl restart corosync-qdevice lockstepd", seconds=180), "is a replica again")
        has(standby.run("lockstep", "status", "db"), "Safe: ")


def a_partition_leaves_one_server(site):
    primary = server(site)
    primary.link(False)
    until(lambda: primary.try_run("systemctl", "is-active", "records").returncode != 0, "the isolated server stops", 60)
    site.check_records()
    primary.link(True)
    until_safe(site)


def the_survivor_of_either_node_stays_up(site):
    for loses_primary in True, False:
        lost = server(site) if loses_primary else other_of(site, server(site))
        lost.power_off()
        site.check_records()
        for unit in "lockstepd", "corosync":
            with undisturbed(site) as survivor:
                survivor.run("systemctl", "restart", unit)
                until(lambda: site.status(survivor).get("majority"), "it has its majority again")
        survivor.shut_down() if loses_primary else survivor.power_off()
        site.boot(survivor)
        site.check_records()
        site.boot(lost)
        until_safe(site)


def the_loser_never_serves_and_the_survivor_needs_no_device(site):
    lost = server(site)
    lost.power_off()
    site.check_records()
    other_of(site, lost).power_off()
    site.boot(lost)
    for _ in range(2):
        until(lambda: "Quorate:          Yes" in lost.try_run("corosync-quorumtool", "-s").stdout, "the device votes for it", 90)
        until(lambda: "quorum device" in lost.try_run("lockstep", "explain", "db").stdout, "explain names the device")
        expect(not site.status(lost)["majority"], "it decides alone")
        site.gamma.run("systemctl", "restart", "corosync-qnetd")
    lost.power_off()
    site.gamma.run("systemctl", "stop", "corosync-qnetd")
    site.boot(other_of(site, lost))
    site.check_records()
    site.gamma.run("systemctl", "start", "corosync-qnetd")
    site.boot(lost)
    until_safe(site)


def the_address_has_its_filter_after_a_reload_of_firewalld(site):
    with undisturbed(site) as node:
        before = egress_filters.of(node)
        has(before, "lockstep")
        node.shell("firewall-offline-cmd --set-default-zone=trusted && systemctl start firewalld && "
                   "firewall-cmd --complete-reload && systemctl stop firewalld", seconds=120)
        same(egress_filters.of(node), before)


def a_reinstalled_node_gets_the_keys_of_the_device(site):
    survivor = server(site)
    lost = other_of(site, survivor)
    lost.power_off()
    until(lambda: len((now := site.status(survivor))["members"]) == 1 and now["majority"], "the survivor decides alone", 60)
    site.install(lost)
    site.boot(lost)
    lost.write("/etc/lockstep/recipes/records.conf", survivor.run("cat", "/etc/lockstep/recipes/records.conf"))
    with undisturbed(site):
        site.invite(lost, survivor, "--overwrite")
    until_safe(site)


def devices(site, *nodes, plug=None):
    for node in nodes:
        node.write("/usr/sbin/fence_power", AGENT)
        node.run("chmod", "+x", "/usr/sbin/fence_power")
    return [f"fence_power ip={site.switch.address} plug={plug or each.name}" for each in nodes]


def a_fencing_device_is_asked_before_it_is_trusted(site):
    def command(first, second):
        return "lockstep", "add-fencing", "alpha", first, "beta", second, "--yes"
    good = devices(site, site.alpha, site.beta)
    before = site.alpha.run("cat", "/etc/lockstep.conf")
    site.delta.power_off()
    refused(site.alpha, *command(good[0], good[1].replace("beta", "delta")), saying="the device says that beta is off", seconds=240)
    site.boot(site.delta)
    refused(site.alpha, *command(good[0], good[0]), saying="have the same device", seconds=240)
    said = refused(site.alpha, *command(good[0], good[1] + ' password="top secret"'), saying="password")
    expect("top secret" not in said, said)
    waiting = Lines(site.alpha.command(*command(good[0] + " password=hunter2", "-")))
    until(lambda: "lockstep-setup add-fencing alpha *****" in site.alpha.run("ps", "-eww", "-o", "args"), "the password has left ps")
    waiting.process.stdin.close()
    same(waiting.process.wait(), 1)
    same(site.alpha.run("cat", "/etc/lockstep.conf"), before)
    with undisturbed(site):
        has(site.beta.run(*command(*good), seconds=120), '+    node "alpha" { agent fence_power;')
    expect(not report_of(site.alpha, *command(*good))["changed"], "it has changed again")
    until_safe(site)


def fencing_replaces_a_device_that_fails_together_with_the_primary(site):
    lost = server(site)
    time.sleep(2 * SLOWNESS)  # no event tells that a heartbeat was exchanged in the new view
    site.gamma.power_off()
    with site.switch.without_power(lost):
        site.switch.pull_plug(lost)
        site.check_records()
    expect(lost.name in [each[1] for each in site.switch.done], site.switch.done)
    site.boot(site.gamma, lost)
    until_safe(site)


def setup_alone_makes_a_second_cluster_of_the_same_device_safe(site):
    first, second = site.nodes[3:]
    let_in(site, first)
    one, other = devices(site, first, second)
    said = set_up(site, first, second, "--quorum-device", "gamma", "--first-fencing", "-", "--second-fencing", other, typed=one)
    expect("Nothing will fail over" not in said and site.switch.address not in said.split("+ lockstep add-fencing")[0], said)
    site.until_verdict("r0", r"\b(Safe|In sync):", second)
    same(site.gamma.run("corosync-qnetd-tool", "-l").count("Cluster "), 2)
    until_safe(site)


def run():
    with new_site("two", sys.argv[1], nodes=5, networks=2) as site, PowerSwitch(site.cluster) as site.switch:
        site.delta = site.nodes[3]
        failed = run_scenarios([
            the_plan_says_that_nothing_will_fail_over,
            evict_fails_if_the_program_of_a_unit_does,
            the_loss_of_either_network_is_a_warning_about_corosync,
            a_device_that_cannot_work_is_refused_or_put_back,
            drain_keeps_the_only_majority,
            one_command_adds_the_device_to_the_running_cluster,
            drain_notices_a_dead_client_of_the_device,
            a_partition_leaves_one_server,
            the_survivor_of_either_node_stays_up,
            the_loser_never_serves_and_the_survivor_needs_no_device,
            the_address_has_its_filter_after_a_reload_of_firewalld,
            a_reinstalled_node_gets_the_keys_of_the_device,
            a_fencing_device_is_asked_before_it_is_trusted,
            fencing_replaces_a_device_that_fails_together_with_the_primary,
            setup_alone_makes_a_second_cluster_of_the_same_device_safe], site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
