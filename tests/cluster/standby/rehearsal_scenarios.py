"""A standby drifts in one way after the other. Its rehearsal must name the cause, and a real failover must then fail too.

    rehearsal_scenarios.py STAGE postgresql|mariadb|samba|pacemaker     prints TAP
"""

import json
import sys
from typing import NamedTuple

from harness.checks import ended, expect, has, same, until
from harness.real_services import MariaDB, PostgreSQL, Service
from harness.runner import main, run_scenarios
from harness.servers import SERVICE_ADDRESS, server_cluster


class Drift(NamedTuple):
    name: str
    standby: str  # the script that breaks it
    repair: str
    cause: str
    primary: str = ""


def missing_library(name):
    return Drift("a missing library", f"mkdir /opt/lost; mv /usr/lib/*-linux-gnu/{name}* /opt/lost",
                 "mv /opt/lost/* /usr/lib/*-linux-gnu/; rmdir /opt/lost", f"error while loading shared libraries: {name}")


def changed_user(name, cause):
    return Drift("a changed user id", f"cp /etc/passwd /root/passwd; sed -Ei 's/^({name}:x):[0-9]+/\\1:4321/' /etc/passwd",
                 "cp /root/passwd /etc/passwd", cause)


def outside_file(content, primary):
    create = f"echo '{content}' >/opt/extra.conf"
    return Drift("a configuration file outside the links", "true", create, "/opt/extra.conf", f"{create}; {primary}; sync -f /srv/db")


LOCALE = "localedef -i de_DE -f UTF-8 de_DE.UTF-8"
DRIFTS = {
    "postgresql": [
        Drift("a missing locale", "true", LOCALE, 'invalid value for parameter "lc_monetary": "de_DE.UTF-8"',
              f"{LOCALE}; pg_conftool $(ls /usr/lib/postgresql) main set lc_monetary de_DE.UTF-8; sync -f /srv/db"),
        missing_library("libldap"),
        changed_user("postgres", "owned by user id"),
        outside_file("work_mem = 8MB", "echo \"include '/opt/extra.conf'\" >>$(echo /etc/postgresql/*/main/postgresql.conf)")],
    "mariadb": [
        missing_library("libnuma.so"), changed_user("mysql", "Permission denied"),
        outside_file("[mysqld]", "mkdir /opt/extra.conf.d; echo '!includedir /opt/extra.conf.d' >>/etc/mysql/mariadb.cnf")
        ._replace(repair="mkdir /opt/extra.conf.d")],
    "samba": [missing_library("libavahi-common.so")],
}


class Samba(Service):
    recipe = "samba"

    def start(self, node):
        node.run("systemctl", "start", "smbd")


SERVICES = {"postgresql": PostgreSQL, "mariadb": MariaDB, "samba": Samba, "pacemaker": PostgreSQL}
CHECKS = {"postgresql": "psql \"host=$LOCKSTEP_ADDRESS user=client password=x dbname=postgres\" -Atc 'select n from records' | grep -x 7",
          "mariadb": "mariadb -h $LOCKSTEP_ADDRESS -uclient -px -N shop -e 'select n from records' | grep -x 7",
          "samba": "smbclient -N --list $LOCKSTEP_ADDRESS | grep -w db"}


def rehearse(node, *options):
    return node.try_run("lockstep", "rehearse", "db", *options, seconds=300)


def it_passes_on_a_healthy_standby(site):
    service = site.service
    service.start(site.alpha)
    has(site.add(site.alpha, "db", service.recipe), "Rehearse the service weekly")
    has(site.beta.run("cat", "/etc/lockstep.conf"), "rehearse weekly;")
    expect("rehearsal" not in site.until_safe("db"), "the verdict knows of a rehearsal")
    expect(isinstance(service, Samba) or service.store(SERVICE_ADDRESS, 7), "no record was stored")
    ended(rehearse(site.alpha, "--check", CHECKS[service.recipe]), 0, "db on beta", "has passed. The start took", "tickle")
    site.until_verdict("db", r"Safe: .* A rehearsal on beta passed on 20.*; a failover would take about \d+ s\.", site.gamma)
    report = json.loads(rehearse(site.gamma, "--last", "--json").stdout)
    same((report["node"], report["result"], len(report["resources"][0]["started"])), ("beta", "passed", 5))


def scenario_of(drift, tries_failover):
    def scenario(site):
        site.alpha.shell(drift.primary)
        site.beta.shell(drift.standby)
        ended(rehearse(site.beta), 1, "FAILED", drift.cause)
        until(lambda: any(each["part"] == "rehearsal" and drift.cause in each["text"] for each in site.status(site.gamma)["faults"]),
              lambda: f"the cause is among the faults:\n{site.gamma.run('lockstep', 'status')}\n{rehearse(site.beta, '--last').stdout}")
        has(site.verdict("db"), "Not safe")
        if tries_failover:
            site.alpha.power_off()
            site.until_verdict("db", "The service is down.*could not be started", site.gamma)
            site.beta.shell(drift.repair)
            site.alpha.start()
            site.alpha.wait_for_boot()
            until(lambda: "service runs on alpha" in site.verdict("db", site.gamma)
                  or site.gamma.try_run("lockstep", "evict", "db", "--to", "alpha") is None, "the service is back on alpha", 120)
        else:
            site.beta.shell(drift.repair)
        until(lambda: rehearse(site.beta).returncode == 0, lambda: rehearse(site.beta, "--last").stdout, 60)
        until(lambda: all(each["part"] != "rehearsal" for each in site.status(site.gamma)["faults"]), "the end of the fault")
    scenario.__name__ = f"it_finds_{drift.name.replace(' ', '_')}"
    return scenario


def run():
    kind = sys.argv[2]
    is_pacemaker = kind == "pacemaker"
    with server_cluster(f"rehearse-{kind}", sys.argv[1], pacemaker=is_pacemaker) as site:
        site.service = SERVICES[kind](site)
        drifts = DRIFTS["postgresql"][:1] if is_pacemaker else DRIFTS[kind]
        failed = run_scenarios([it_passes_on_a_healthy_standby, *(scenario_of(each, not is_pacemaker) for each in drifts)],
                               site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
