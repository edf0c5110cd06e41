"""README's path on nodes that have pcs, but no dpkg, crmsh or io_uring.

    platform_scenarios.py STAGE lockstepd|pacemaker     prints TAP
"""

import contextlib
import re
import sys
from pathlib import Path

from harness.booted import BootedCluster
from harness.checks import expect, has, refused, same, until
from harness.corosync import FEWER_TOKENS, TOKEN, Lines
from harness.life_cycle import SETUP, NewSite, ends_well, invitation_for
from harness.pacemaker import CIB, first_cib
from harness.power_switch import PowerSwitch, put_agent
from harness.real_services import PostgreSQL
from harness.runner import main, run_scenarios
from harness.seccomp import refuse_io_uring
from harness.servers import SERVICE_ADDRESS, server_root

AFTER_BOOT = "rm -f /usr/bin/dpkg* /usr/bin/apt* /usr/sbin/crm"


class PlatformSite(NewSite):
    def boot(self, *nodes):
        super().boot(*nodes)
        for node in nodes:
            node.shell(AFTER_BOOT)

    def primary_of(self, name):
        return getattr(self, until(lambda: [each["name"] for each in self.resource(name).get("nodes", ()) if each["primary"]], name)[0])


def setup_builds_the_cluster(site):
    words = [*SETUP, "--failover", site.manager]
    if site.manager == "pacemaker":
        site.on(site.nodes, lambda each: each.shell(f"chown hacluster:haclient {CIB} && chmod 600 {CIB} && systemctl enable --now corosync pacemaker"))
        until(lambda: "Online: [ alpha beta gamma ]" in site.alpha.try_run("pcs", "status").stdout, "Pacemaker has all nodes", 120)
        del words[words.index("--token"):words.index("--token") + 2]
    setup = Lines(site.alpha.command(*words))
    lines = {node: invitation_for(node, setup) for node in (site.beta, site.gamma)}
    site.on(list(lines), lambda node: node.run(*lines[node], seconds=240))
    ends_well(setup)
    site.on(site.nodes, lambda node: node.shell(FEWER_TOKENS))
    until(lambda: "beta (engines without io_uring)" in site.gamma.run("lockstep", "status"), "status names the mode")
    has(site.beta.run("drbdsetup", "status", "--verbose"), "io-uring:no")


def what_is_missing_is_named_with_its_package(site):
    site.beta.run("mv", "/usr/bin/pg_lsclusters", "/root")
    site.database.start(site.alpha)
    has(refused(site.alpha, *site.add_words, saying="on beta: the recipe needs"), "the program pg_lsclusters", "install postgresql-common")
    site.beta.run("mv", "/root/pg_lsclusters", "/usr/bin")
    enforcing = "mount -t tmpfs none /sys/fs && mkdir /sys/fs/selinux && echo 1 >/sys/fs/selinux/enforce && lockstep doctor"
    has(site.beta.try_run("unshare", "--mount", "sh", "-c", enforcing).stdout, "SELinux", "semanage permissive -a drbd_t")
    refused(site.alpha, *site.add_words[:5], "--disk", "/dev/db", saying="this recipe needs --address")
    refused(site.alpha, *site.add_words, "--set", "fs=xfs", saying="its variables are fstype, version, name")


def a_database_on_xfs_survives_a_power_loss(site):
    # The nodes share a kernel, which keeps the mount of a dead one.
    site.alpha.shell("mkdir -p /etc/lockstep/recipes; sed 's/@fstype@;/@fstype@ nouuid;/' /usr/share/lockstep/recipes/postgresql.conf "
                     ">/etc/lockstep/recipes/postgresql.conf")
    site.alpha.run(*site.add_words, "--set", "fstype=xfs", seconds=400)
    site.until_safe("db")
    primary = site.primary_of("db")
    same(primary.run("findmnt", "--noheadings", "--output=FSTYPE", "/srv/db"), "xfs\n")
    expect(all(site.database.store(SERVICE_ADDRESS, each) for each in range(20)), "a record was refused")
    with site.without_power(primary):
        same(until(lambda: site.database.records(SERVICE_ADDRESS), "the database answers", 180), set(range(20)))
    primary.wait_for_boot()
    primary.shell(AFTER_BOOT)
    site.until_safe("db")


def a_script_for_0_3_0_may_still_create_the_records(site):
    """Under Pacemaker, its setup and add created none."""
    for line in "init", "add-node beta", "add-node gamma", "create r0 --in-sync alpha", "create db --in-sync alpha":
        site.alpha.run("lockstep", *line.split())
    refused(site.alpha, "lockstep", "init", "--votes", "2", saying="there is a record already")
    refused(site.alpha, "lockstep", "create", "db", "--in-sync", "gamma", saying="has a record already")
    site.until_safe("db")


def the_database_grows_under_pacemaker(site):
    def mebibytes():
        return int(primary.shell("df -BM --output=size /srv/db | tr -dc 0-9"))

    primary = site.primary_of("db")
    before, started = mebibytes(), primary.shell("head -n 1 /var/run/postgresql/*.pid")
    site.enlarge([site.alpha, site.beta], "db", 40)
    has(site.gamma.run("lockstep", "grow", "db", "--yes", seconds=240), "xfs at /srv/db")
    expect(mebibytes() >= before + 39, f"{mebibytes()} MiB after {before} MiB")
    site.until_safe("db")
    same(primary.shell("head -n 1 /var/run/postgresql/*.pid"), started)
    same(site.database.records(SERVICE_ADDRESS), set(range(20)))


def the_remedies_work_in_pcs_and_without_it(site):
    def follow(finding):
        said = site.alpha.try_run("lockstep", "doctor").stdout
        site.alpha.shell(re.search(rf"{finding}.*\n\s*-> ([^;\n]*)", said)[1])
        expect(finding not in site.alpha.try_run("lockstep", "doctor").stdout, said)

    other = site.beta if site.primary_of("db") is site.alpha else site.alpha
    said = refused(site.gamma, "lockstep", "evict", "db", "--to", other.name, saying=f"run pcs resource move ms_db {other.name}")
    site.gamma.shell(said.partition("run ")[2], seconds=240)
    site.until_verdict("db", f"runs on {other.name}. Safe", site.gamma)
    site.alpha.run("pcs", "property", "set", "maintenance-mode=true")
    for _ in "pcs", "none":
        site.alpha.shell("crm_attribute --name no-quorum-policy --update ignore; crm_resource -r ms_db --meta -p notify -v false; "
                         "cibadmin --delete-all --force --xpath '//rsc_colocation | //rsc_order | //rsc_location[@rsc=\"ms_db\"]'")
        for finding in "it is ignore", "notify is not true", "may run where", "may start before", "may be started on gamma":
            follow(finding)
        site.alpha.run("rm", "-f", "/usr/sbin/pcs")


def the_agent_of_a_cloud_replaces_the_address(site):
    for node in site.alpha, site.beta:
        node.write("/etc/lockstep/recipes/plain.conf", "services {\n    mount @device@ @directory@ ext4;\n    address @address@/@length@;\n"
                   "    ocf lockstep:tickle {\n        address @address@; file @directory@/connections;\n    }\n}\n")
    site.alpha.run("lockstep", "add", "r0", "--recipe", "plain", "--address", "198.51.100.7/32", "--address-agent",
                   "heartbeat:Dummy state=/run/routed-@address@", "--yes", seconds=240)
    site.until_safe("r0")
    site.primary_of("r0").run("test", "-e", "/run/routed-198.51.100.7")
    expect("198.51.100.7" not in site.primary_of("r0").run("ip", "address"), "the node has the address")


def run():
    manager = sys.argv[2]
    refuse_io_uring()
    with contextlib.ExitStack() as stack:
        layers = f"{Path(sys.argv[1]).resolve()}:{server_root(['pcs'])}"
        cluster = stack.enter_context(BootedCluster(f"platform-{manager}", layers, ("alpha", "beta", "gamma"), token=max(TOKEN, 2000),
                                                    encrypted=True))
        site = PlatformSite(cluster)
        site.manager, site.database = manager, PostgreSQL(site)
        site.add_words = f"lockstep add db --recipe postgresql --disk /dev/db --address {SERVICE_ADDRESS}/24 --yes".split()
        if manager == "pacemaker":
            cluster.switch = stack.enter_context(PowerSwitch(cluster))
        for node in site.nodes:
            if manager == "pacemaker":
                put_agent(node)
                node.put(CIB[1:], first_cib(cluster, {}, {}))
                node.put("etc/hostname", f"{node.name}\n")
                node.put("etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{each.address} {each.name}\n" for each in site.nodes))
            else:
                site.install(node)
        for node in site.alpha, site.beta:
            for name, mebibytes in ("first", 16), ("db", 400):
                node.add_disk(name, mebibytes << 20)
        site.boot(*site.nodes)
        failed = run_scenarios([
            setup_builds_the_cluster, what_is_missing_is_named_with_its_package, a_database_on_xfs_survives_a_power_loss,
            *([a_script_for_0_3_0_may_still_create_the_records, the_database_grows_under_pacemaker,
               the_remedies_work_in_pcs_and_without_it] if manager == "pacemaker" else [
                the_agent_of_a_cloud_replaces_the_address])],
            site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
