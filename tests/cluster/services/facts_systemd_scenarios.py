"""The verdict about units and real servers, and the agent ocf:lockstep:service, on nodes with systemd.

    facts_systemd_scenarios.py STAGE [pacemaker]    prints TAP
"""

import sys

from harness.checks import ended, expect, has, same, until
from harness.nodes import NETWORK
from harness.runner import after, main, run_scenarios
from harness.servers import SERVICE_ADDRESS, server_cluster

# It runs each line that a client sends in a new shell.
SERVER = """import socket, subprocess
listener = socket.create_server(("", 7000))
while True:
    with listener.accept()[0] as client:
        subprocess.run(client.makefile().readline(), shell=True)
"""
CLIENT = f"import socket, sys; line = socket.create_connection(('{SERVICE_ADDRESS}', 7000)); " \
         "line.sendall(sys.argv[1].encode() + b'\\n'); line.recv(1)"
UNIT = """[Service]
ExecStartPre=+/bin/sh -c 'echo prepared >/var/lib/prepared; sleep 0.2'
ExecStart=/usr/bin/python3 -IS /etc/app.py
ProtectSystem=strict
PrivateTmp=yes
ReadWritePaths=/srv /var/lib/app
"""
RECIPE = """disable app.service;
services {
    mount @device@ @directory@ ext4;
    ocf lockstep:service { units app.service; check "test ! -e /run/ill || { echo it is ill; false; }"; }
    address @address@/@length@ @interface@;
    local-files /var/lib/app/cache;
}
"""
SERVERS = "postgresql", "mariadb", "samba", "iscsi"
UNDER_PACEMAKER = sys.argv[2:] == ["pacemaker"]


def service_runs(site, line):
    site.client.run("python3", "-IS", "-c", CLIENT, line)


def put_units(node, **units):
    for name, text in units.items():
        node.write(f"/etc/systemd/system/{name}.service", text)
    node.run("systemctl", "daemon-reload")


def agent(node, action, units, check=""):
    return node.try_run("env", f"OCF_RESKEY_units={units}", f"OCF_RESKEY_check={check}",
                        "/usr/lib/ocf/resource.d/lockstep/service", action, seconds=60)


def state(node, unit):
    return node.try_run("systemctl", "is-active", unit).stdout.strip()


def a_hardened_unit_that_writes_outside_is_named(site):
    for node in site.servers:
        node.run("mkdir", "/var/lib/app")
        node.write("/etc/app.py", SERVER)
        put_units(node, app=UNIT)
    site.alpha.write("/etc/lockstep/recipes/app.conf", RECIPE)
    site.add(site.alpha, "app", "app")
    site.until_safe("app")
    service_runs(site, "for each in /srv/app/a /tmp/a /var/lib/app/cache /var/lib/app/records; do echo a >>$each; done")
    site.until_verdict("app", "Not safe: .* writes /var/lib/app/records, which is not replicated. Move the data to /srv/app",
                       site.gamma)
    if not UNDER_PACEMAKER:
        site.alpha.run("lockstep", "restart", "app", seconds=90)
        site.until_verdict("app", "runs on alpha. Not safe: .* /var/lib/app/records, which is not")
    started = site.alpha.run("systemctl", "show", "--property=InvocationID", "app")
    if UNDER_PACEMAKER:
        site.alpha.run("crm_resource", "--resource", "app-2-service", "--meta", "--set-parameter", "lockstep-local-files",
                       "--parameter-value", "*/records")
    else:
        site.alpha.shell("sed -i 's|local-files|& */records|' /etc/lockstep.conf; lockstep apply --yes", seconds=120)
    site.until_safe("app")
    same(site.alpha.run("systemctl", "show", "--property=InvocationID", "app"), started)


@after(a_hardened_unit_that_writes_outside_is_named)
def a_frozen_file_system_is_not_safe_under_pacemaker(site):
    site.alpha.run("fsfreeze", "--freeze", "/srv/app")
    try:
        site.until_verdict("app", "Not safe: .* /srv/app does not answer. If it is frozen, run fsfreeze --unfreeze /srv/app",
                           site.gamma)
    finally:
        site.alpha.run("fsfreeze", "--unfreeze", "/srv/app")
    site.until_safe("app")


@after(a_hardened_unit_that_writes_outside_is_named)
def a_start_that_waits_shows_what_the_check_says(site):
    site.alpha.shell("touch /run/ill; setsid lockstep restart app >/dev/null 2>&1 &")
    site.until_verdict("app", "Warning: the start of .* waits: the check fails and says: it is ill")
    site.alpha.run("rm", "/run/ill")
    site.until_safe("app")


@after(a_hardened_unit_that_writes_outside_is_named)
def a_socket_unit_listens_and_a_server_without_its_environment_is_found(site):
    for node in site.servers:
        node.write("/etc/systemd/system/door.socket", "[Socket]\nListenStream=7001\nAccept=yes\n")
        put_units(node, **{"door@": "[Service]\nExecStart=/bin/cat\nStandardInput=socket\n"})

    def with_step(step):
        site.alpha.shell(f"sed -i '/ocf lockstep:service\\|unit door/c {step}' /etc/lockstep.conf; lockstep apply --yes", seconds=120)
    with_step("unit door.socket;")
    until(lambda: state(site.alpha, "door.socket") == "active", "the socket is active", 60)
    site.until_safe("app")
    with_step('command app { start "env -i setsid python3 -IS /etc/app.py >/dev/null 2>\\&1 \\& echo $! >/run/app"; '
              'stop "kill $(cat /run/app); rm -f /run/app"; monitor "test -e /run/app"; }')
    until(lambda: state(site.alpha, "door.socket") == "inactive", "the socket has stopped", 60)
    site.until_safe("app")
    service_runs(site, "echo a >>/var/lib/app/journal")
    site.until_verdict("app", "Not safe: .* writes /var/lib/app/journal")


def the_shipped_recipes_are_safe_with_debians_defaults(site):
    for number, name in enumerate(SERVERS, 101):
        site.alpha.run("lockstep", "add", name, "--recipe", name, "--disk", f"/dev/{name}", "--address",
                       f"{NETWORK}.{number}/24", "--yes", seconds=300)
    # Release 0.3.0 has added its services without declarations.
    site.alpha.shell("sed -i '/^ *data-paths /d; /^ *local-files [^*]/d' /etc/lockstep.conf; lockstep apply --yes", seconds=120)
    site.alpha.shell("set -e; cd /; runuser -u postgres -- psql -c 'create table t as select 1; checkpoint'; "
                     "mariadb -e 'create database d; create table d.t as select 1'; smbclient -N --list 127.0.0.1")
    for name in SERVERS:
        site.until_safe(name)


@after(the_shipped_recipes_are_safe_with_debians_defaults)
def a_binary_log_a_tablespace_and_a_deaf_server_are_not_safe(site):
    site.alpha.shell("set -e; install -d -o mysql /var/log/mysql; install -d -o postgres /data; cd /; "
                     "printf '[mysqld]\\nlog_bin = /var/log/mysql/mysql-bin.log\\n' >/etc/mysql/mariadb.conf.d/99-log.cnf; "
                     "printf '[global]\\ninterfaces = 127.0.0.1\\nbind interfaces only = yes\\n' >>/etc/samba/smb.conf; "
                     "lockstep restart mariadb; lockstep restart samba; runuser -u postgres -- "
                     "psql -c \"create tablespace s location '/data'\" -c 'create table u tablespace s as select 1' -c checkpoint",
                     seconds=120)
    site.until_verdict("mariadb", "Not safe: .* writes /var/log/mysql/mysql-bin")
    site.until_verdict("postgresql", "Not safe: .* writes /data/PG_")
    site.until_verdict("samba", f"Not safe: .* nothing of the service listens at its address {NETWORK}.103")


def the_agent_stops_a_unit_that_was_masked_while_it_ran(site):
    node = site.gamma
    node.write("/usr/lib/systemd/system/masked.service", "[Service]\nExecStart=/bin/sleep infinity\n")
    ended(agent(node, "start", "masked.service"), 0)
    node.run("systemctl", "mask", "masked")
    ended(agent(node, "monitor", "masked.service"), 0)
    ended(agent(node, "stop", "masked.service"), 0)
    expect(state(node, "masked") != "active", "the unit still runs")
    ended(agent(node, "monitor", "masked.service"), 7)
    ended(agent(node, "start", "masked.service"), 5)


def the_agent_fails_if_a_condition_skips_the_start(site):
    put_units(site.gamma, skipped="[Unit]\nConditionPathExists=/none\n[Service]\nExecStart=/bin/sleep infinity\n")
    ended(agent(site.gamma, "start", "skipped.service"), 1, "not active after the start: skipped.service")


def the_agent_treats_the_members_of_a_group(site):
    node = site.gamma
    put_units(node, group="[Unit]\nWants=member.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
              member="[Unit]\nPartOf=group.service\n[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sleep 1\n")
    ended(agent(node, "start", "-none.service group.service"), 0)
    ended(agent(node, "monitor", "group.service"), 0)
    ended(agent(node, "stop", "group.service"), 0)
    same(state(node, "member"), "inactive")
    ended(agent(node, "monitor", "group.service"), 7)
    ended(agent(node, "start", "group.service"), 0)
    node.run("systemctl", "stop", "member")
    ended(agent(node, "monitor", "group.service"), 1, "not active: member.service")


def the_check_is_no_argument_of_a_process(site):
    done = agent(site.gamma, "monitor", "dbus.service", "PASSWORD=secret; ps -eo args | grep -e '-c '; false")
    has(done.stdout, "the check has failed", "sh -c")
    expect("secret" not in done.stdout, done.stdout)


def add_disks(site):
    for node in site.servers:
        for name in SERVERS:
            node.add_disk(name, (256 if name == "mariadb" else 128) << 20)


def run():
    scenarios = [a_hardened_unit_that_writes_outside_is_named] + ([
        a_frozen_file_system_is_not_safe_under_pacemaker,
    ] if UNDER_PACEMAKER else [
        a_start_that_waits_shows_what_the_check_says,
        a_socket_unit_listens_and_a_server_without_its_environment_is_found,
        the_shipped_recipes_are_safe_with_debians_defaults,
        a_binary_log_a_tablespace_and_a_deaf_server_are_not_safe,
        the_agent_stops_a_unit_that_was_masked_while_it_ran,
        the_agent_fails_if_a_condition_skips_the_start,
        the_agent_treats_the_members_of_a_group,
        the_check_is_no_argument_of_a_process,
    ])
    with server_cluster("facts-pacemaker" if UNDER_PACEMAKER else "facts-systemd", sys.argv[1], pacemaker=UNDER_PACEMAKER, before_boot=add_disks) as site:
        failed = run_scenarios(scenarios, site)
        if failed:
            print("#", site.alpha.try_run("journalctl", "-u", "lockstepd", "-n", "80").stdout.replace("\n", "\n# "))
        return failed


if __name__ == "__main__":
    main(run)
