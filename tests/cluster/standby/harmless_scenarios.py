"""A rehearsal of a service that does all the harm that it can by accident, and what lockstepd makes of rehearsals.

    harmless_scenarios.py STAGE     prints TAP
"""

import contextlib
import json
import re
import sys

from harness.checks import ended, expect, has, refused, same, until
from harness.corosync import Lines
from harness.life_cycle import ADD, RECIPE, new_site
from harness.matrix.monitors import GET
from harness.runner import main, run_scenarios
from harness.servers import SERVICE_ADDRESS

UNIT = "lockstep-rehearsal.service"
MAIL = "/var/mail/admin"
# lockstepd's own state and the logs change anyway.
STATE = r"""
find / /srv -xdev \( -path /var/log -o -path /var/lib/lockstepd \) -prune -o ! -type d -printf '%p %y %m %U %s %T@\n' -o -printf '%p %m\n' |
    grep -v '^/var/lib/drbd/drbd-minor' | sort
systemctl list-units --all --plain --no-legend --state=active,failed --type=service,scope,mount,socket | awk '{ print $1, $3 }'
ip -brief address; ip route; ip -brief link; cut -d ' ' -f 4- /proc/1/mountinfo; hostname
ls /run/lockstep/claims; ps -e -o comm= | grep -E '^(lockstep-(image|rehear)|systemd-nspawn|python3|drbdsetup)' | sort
dd if=/dev/data bs=1M count=31 iflag=direct status=none | cksum
"""
HARM = ("set -x; touch /etc/harm /usr/harm /var/lib/harm /var/log/harm /srv/db/harm /opt/disk/harm && rm -rf /usr/share/doc && "
        "dd if=/dev/urandom of=/srv/db/harm bs=1M count=2 conv=fsync && hostname harm && ip link set eth0 mtu 1400 && "
        "test ! -b /dev/data && ! lockstep status && ! drbdsetup role r0 && "
        "! echo 1 >/proc/sys/vm/drop_caches && ! arping -c 1 -w 1 -I eth0 10.78.0.11")


def rehearse(node, *options):
    return node.try_run("lockstep", "rehearse", "db", *options, seconds=300)


def edit(site, expression):
    site.alpha.run("sed", "-Ei", expression, "/etc/lockstep.conf")
    site.alpha.run("lockstep", "apply", "--yes", seconds=120)


def is_as_before(site, after="a rehearsal"):
    def changes():
        return sorted(set(site.beta.shell(STATE).splitlines()) ^ set(site.before.splitlines()))
    until(lambda: not changes(), lambda: f"the node is as before {after}:\n" + "\n".join(changes()[:20]))


@contextlib.contextmanager
def rehearsing(site):
    """Its service runs, and its check never ends."""
    command = Lines(site.gamma.command("lockstep", "rehearse", "db", "--check", "exec sleep 4242"))
    until(lambda: site.beta.try_run("pgrep", "-fx", "sleep 4242").returncode == 0, "the check runs", 60)
    yield command


def the_service_is_added(site):
    site.set_up()
    # The monitor would report the freeze below.
    site.start_server(recipe=RECIPE.replace("ext4;", "ext4 { monitor-interval 0; }"))
    site.alpha.run(*ADD, seconds=240)
    site.check_records()
    site.writer.kill()
    site.writer.wait()
    site.alpha.shell("fsfreeze -f /srv/db; fsfreeze -u /srv/db")
    site.beta.shell("mkdir /opt/disk && mkfs.ext4 -q /dev/second && mount /dev/second /opt/disk && echo local >/opt/disk/file")
    site.until_safe("db")
    refused(site.alpha, "lockstep", "rehearse", "db", "--node", "alpha", saying="choose from: beta")
    refused(site.alpha, "lockstep", "rehearse", "bd", saying="no such resource")
    refused(site.alpha, "lockstep", "rehearse", "db", "--last", saying="has not rehearsed")


def it_changes_nothing_and_no_packet_leaves(site):
    # Nothing on the Primary writes while its file system is frozen.
    site.alpha.run("fsfreeze", "-f", "/srv/db")
    site.before = site.beta.shell(STATE)
    own = site.beta.run("cat", "/sys/class/net/eth0/address").strip()
    rules = (f'iifname "{site.beta.ports[0]}" ether saddr != {own} counter; iifname "{site.beta.ports[0]}" ip saddr {SERVICE_ADDRESS} counter; '
             f'iifname "{site.beta.ports[0]}" arp saddr ip {SERVICE_ADDRESS} counter; udp dport 9 counter;')
    site.cluster.in_hub("nft", f"table bridge seen {{ chain c {{ type filter hook prerouting priority 0; {rules} }}; }}")
    ended(rehearse(site.gamma, "--check", f"grep -x local /opt/disk/file && bash -c 'echo >/dev/udp/10.78.0.11/9' && {HARM}"), 0, "has passed")
    same(re.findall(r"packets (\d+)", site.cluster.in_hub("nft", "list table bridge seen").stdout), ["0"] * 4)
    is_as_before(site)
    same(site.beta.run("ls", "/opt/disk").split(), ["file", "lost+found"])


def it_has_limits_and_runs_alone(site):
    with rehearsing(site) as command:
        limits = site.beta.run("systemctl", "show", "-p", "MemoryMax,CPUQuotaPerSecUSec", "lockstep-rehearsal-system.scope")
        expect(len(limits.split()) == 2 and "infinity" not in limits, limits)
        ended(rehearse(site.alpha), 2, "another rehearsal runs")
        site.beta.run("systemctl", "stop", UNIT)
        command.wait(lambda line: "the rehearsal was stopped" in line)
    is_as_before(site)


def a_kill_at_each_step_leaves_nothing(site):
    stages = {"it has begun": "true", "it has a snapshot": "ls /run/lockstep/claims/snapshot-*", "it has a device": "pgrep lockstep-image",
              "the copy boots": "pgrep systemd-nspawn", "the copy runs": "pgrep -f 'rehears[e] inside'",
              "the copy has mounted": "grep -qs /srv/db /proc/[0-9]*/mountinfo", "the check runs": "pgrep -fx 'sleep 424[2]'"}
    victims = [(stage, f"systemctl kill --kill-whom=main --signal=KILL {UNIT}") for stage in stages]
    victims += [("the check runs", f"pkill -KILL -x {each}") for each in ("systemd-nspawn", "lockstep-image")]
    victims += [("the check runs", "pkill -KILL -f 'rehears[e] inside'")]
    for stage, kill in victims:
        check = "sleep 4242 & while dd if=/dev/drbd1 of=/dev/null count=8 iflag=direct status=none; do sleep 0.1; done; wait"
        site.beta.shell(f"echo '{check}' | /usr/lib/lockstep/lockstep-rehearse start /var/lib/lockstepd db")
        site.beta.run("bash", stdin=f"until {stages[stage]}; do :; done; {kill}")
        is_as_before(site, f"{kill} when {stage}")
        expect("Not safe" not in site.verdict("db"), f"{stage}, {kill}: {site.verdict('db')}")
    site.alpha.run("fsfreeze", "-u", "/srv/db")


def one_that_cannot_run_is_no_failure(site):
    site.beta.run("mv", "/usr/bin/systemd-nspawn", "/root")
    ended(rehearse(site.beta), 2, "could not run", "systemd-container")
    until(lambda: "systemd-container" in site.alpha.run("lockstep", "status"), "the warning")
    has(site.until_safe("db"), "A rehearsal on this node passed")
    site.beta.run("mv", "/root/systemd-nspawn", "/usr/bin")


def it_leaves_out_what_is_stacked_on_another_resource(site):
    """A loop device stands for LVM and LUKS."""
    if not site.beta.run("drbdadm", "role", "r0").startswith("Primary"):
        site.beta.run("lockstep", "evict", "r0", "--to", "beta", seconds=120)
    site.beta.shell("mkfs.ext4 -qF /dev/drbd0 && mount --mkdir -o loop /dev/drbd0 /opt/stacked && touch /opt/stacked/file")
    try:
        ended(rehearse(site.gamma, "--check", "test -e /opt/disk/file -a ! -e /opt/stacked/file"), 0, "has passed")
    finally:
        site.beta.shell("umount /opt/stacked")


def a_password_in_its_output_goes_nowhere(site):
    site.beta.write("/etc/complaint", "error: cannot connect to postgres://app:hunter2@db/shop\n")
    ended(rehearse(site.gamma, "--check", "cat /etc/complaint; cat /etc/complaint >&2; false"), 1, "postgres://***@db/shop")
    site.until_verdict("db", "a rehearsal has failed at the check: .*cannot connect", site.gamma)
    site.gamma.run("systemctl", "start", "lockstep-exporter")
    page = until(lambda: site.gamma.try_run("bash", "-c", GET).stdout.partition("{")[2], "the page")
    expect("a rehearsal has failed at the check" in page and "cannot connect" not in page, page)
    report = site.gamma.shell("lockstep report /tmp/report.tar.gz && tar -xOf /tmp/report.tar.gz")
    expect("hunter2" not in report + site.beta.run("journalctl"), "the report or the journal has the password")
    ended(rehearse(site.gamma), 0, "has passed")


def a_scheduled_failure_is_notified_and_outlasts_the_daemon(site):
    site.beta.run("touch", "/etc/drifted")
    edit(site, r's|rehearse weekly;|rehearse 10 { check "! ls /etc/drifted"; }|; $a handlers { notify command "cat >>' + MAIL + '"; }')
    site.until_verdict("db", "Not safe: on beta, a rehearsal has failed at the check.*lockstep rehearse db --node beta", site.gamma)
    until(lambda: "a rehearsal has failed" in "".join(each.try_run("cat", MAIL).stdout for each in site.nodes), "the notification", 90)
    site.beta.run("systemctl", "restart", "lockstepd")
    until(lambda: expect(" Safe:" not in (said := site.verdict("db")), said) or "a rehearsal has failed" in said, "the failure is back", 60)
    site.beta.run("rm", "/etc/drifted")
    site.until_safe("db")
    edit(site, r"s|rehearse 10 \{.*\}|rehearse weekly;|")
    until(lambda: site.beta.try_run("systemctl", "is-active", UNIT).returncode != 0, "the last one has ended")


def related_resources_start_together_and_as_far_as_is_safe(site):
    for node in site.alpha, site.beta:
        node.write("/etc/systemd/system/nfs-server.service", "[Service]\nExecStart=sleep infinity\n")
        node.run("systemctl", "daemon-reload")
    site.alpha.shell("""sed -i '/^resource r0 {/r /dev/stdin' /etc/lockstep.conf <<END
with db; services {
    command needs { start "ls /srv/db/var && touch /run/needs"; stop "rm -f /run/needs"; monitor "test -e /run/needs"; }
    unit nfs-server.service;
    command last { start "touch /run/last"; stop "rm -f /run/last"; monitor "test -e /run/last"; }
}
END""")
    site.alpha.run("lockstep", "apply", "--yes", seconds=120)
    site.until_safe("r0")
    report = json.loads(site.gamma.run("lockstep", "rehearse", "r0", "--json", seconds=120))
    same([(each["resource"], each["result"], each["started"][-1], each["left-out"]) for each in report["resources"]],
         [("db", "passed", f"address {SERVICE_ADDRESS}", []), ("r0", "passed", "command needs", ["unit nfs-server.service", "command last"])])
    ended(rehearse(site.gamma, "--last"), 0, "as far as is safe", "left out  unit nfs-server.service: it needs the node itself")
    site.until_verdict("r0", "without the steps that need the node itself")


def a_failover_ends_it_and_the_running_service_ends_a_failure(site):
    ended(rehearse(site.gamma, "--check", "echo wrong answer; false"), 1, "FAILED    the check", "wrong answer")
    site.until_verdict("db", "Not safe")
    with rehearsing(site) as command:
        site.alpha.power_off()
        command.wait(lambda line: "this node has taken over" in line, 60)
    site.until_verdict("db", "The service runs on this node")
    until(lambda: "rehearsal fault" not in site.beta.run("lockstep", "status"), "the failure is forgotten")
    ended(rehearse(site.beta, "--last", "--node", "beta"), 2, "has not rehearsed db")
    same(site.beta.run("ps", "-e", "-o", "comm=").count("systemd-nspawn"), 0)
    same(site.beta.try_run("pgrep", "-l", "lockstep-image").stdout, "")


def run():
    with new_site("harmless", sys.argv[1]) as site:
        failed = run_scenarios([
            the_service_is_added, it_changes_nothing_and_no_packet_leaves, it_has_limits_and_runs_alone, a_kill_at_each_step_leaves_nothing,
            one_that_cannot_run_is_no_failure, it_leaves_out_what_is_stacked_on_another_resource, a_password_in_its_output_goes_nowhere,
            a_scheduled_failure_is_notified_and_outlasts_the_daemon,
            related_resources_start_together_and_as_far_as_is_safe, a_failover_ends_it_and_the_running_service_ends_a_failure],
            site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
