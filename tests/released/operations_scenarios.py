"""What release 6c8715d7 was the first to store: a change's journal, a service's manifest, a doubt, the result of a
rehearsal, the right of a survivor, and a takeover.

    operations_scenarios.py STAGE [--booted]         prints TAP; the option selects the service on booted nodes
    operations_scenarios.py STAGE --record RELEASE   makes the fixtures; STAGE is an installation of that release
"""

import contextlib
import json
import sys

from harness.checks import expect, has, same, until
from harness.commands import run
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import ENVIRONMENT
from harness.life_cycle import ADD, new_site
from harness.power_switch import PowerSwitch, put_agent
from harness.runner import main, run_scenarios
from harness.sites import TwoSites

from archives import FIXTURES, holds, load, save, unpack, write
from deployment import Deployment, deployment

RELEASE = "6c8715d7"
SERVICE_FILES = ("acknowledged", "*/up/etc/corosync", "*/up/etc/drbd*", "*/up/etc/lockstep", "*/up/etc/records.conf",
                 "*/up/etc/systemd/system/*.d", "*/up/etc/systemd/system/*.wants", "*/up/var/lib/records*", "*/up/srv")
DROP_IN = "/etc/systemd/system/records.service.d/broken.conf"
DOUBT = "unit records.service could not be started, and has not run there since"
FENCING = """common {{ promotion self; }}
fencing {{
    action off;
    device switch {{ agent fence_power; ip {0}; }}
    node alpha {{ device switch; }}
    node beta {{ device switch; }}
}}
"""


@contextlib.contextmanager
def two_nodes(stage):
    with CorosyncCluster("released-two", stage, ("alpha", "beta"), environment=ENVIRONMENT, transport="udpu",
                         quorum="two_node: 1") as cluster:
        yield Deployment(cluster, "pair-v08")


def record_service(stage, release):
    """db has passed a rehearsal on beta, and has then failed to start there. All lose power while gamma gets a replica."""
    with new_site("released-service", stage) as site:
        site.set_up()
        site.start_server()
        site.alpha.run(*ADD, seconds=240)
        site.until_safe("db")
        # A certificate is not valid before the day on which it was made.
        site.alpha.shell("sed -i '/tls yes/d' /etc/drbd.d/*.res && lockstep apply --yes", seconds=180)
        site.until_safe("db")
        site.beta.run("lockstep", "rehearse", "db", seconds=300)
        site.beta.write(DROP_IN, "[Service]\nExecStartPre=false\n")
        site.beta.run("systemctl", "daemon-reload")
        site.alpha.try_run("lockstep", "evict", "db", "--to", "beta", seconds=180)
        site.until_verdict("db", "runs on alpha.*could not be started", site.gamma)
        site.beta.shell(f"rm {DROP_IN} && systemctl daemon-reload")
        site.check_records()
        site.cluster.in_hub("tc", "qdisc", "replace", "dev", site.gamma.ports[0], "root", "tbf", "rate", "8mbit",
                            "burst", "64k", "latency", "100ms")
        change = Lines(site.alpha.command(*"lockstep replicas db alpha beta gamma:/dev/second --yes".split()))
        change.wait(lambda line: line.startswith("  Waiting for the sync"), 180)
        site.writer.kill()
        for node in site.nodes:
            node.pull_plug()
        save(site, FIXTURES / release / "service.tar.xz", *SERVICE_FILES)


def record_survivor(stage, release):
    """beta has fenced alpha, and has written alone."""
    with two_nodes(stage) as it, PowerSwitch(it.cluster) as switch:
        for node in it.cluster.nodes:
            put_agent(node)
        it.cluster.start()
        it.configure_resource()
        for node in it.cluster.nodes:
            node.write("/etc/lockstep.conf", FENCING.format(switch.address))
            node.run("drbdadm", "--force", "create-md", "r0")
            it.start(node)
        it.alpha.shell("drbdadm wait-connect r0 && drbdadm primary --force r0")
        until(it.is_in_sync, "the first sync", 60)
        it.alpha.shell("lockstep init && lockstep add-node beta && lockstep create r0 --in-sync alpha")
        it.whole()
        it.power_off(it.alpha)
        it.until_record(it.beta, primary=2, in_sync=[2])
        it.beta.shell("until blockdev --getsz /dev/drbd0; do sleep 0.1; done")
        write(it.beta, "survivors", 8)
        save(it, FIXTURES / release / "survivor.tar.xz")


def record_takeover(stage, release):
    """alpha has a write that the distant gamma never got. gamma has taken over, and has written."""
    with deployment("released-takeover", stage, "mesh") as it:
        it.cluster.start()
        sites = TwoSites(it.cluster)
        sites.fresh()
        write(it.alpha, "everywhere", 0)
        sites.all_equal()
        it.gamma.link(False)
        write(it.alpha, "old-site", 8)
        until(lambda: "Connected" not in it.gamma.run("drbdadm", "cstate", "r0"), "the loss is noticed", 60)
        it.gamma.run("lockstep", "takeover", "r0", "--yes")
        write(it.gamma, "new-site", 8)
        save(it, FIXTURES / release / "takeover.tar.xz")


def a_released_journal_doubt_rehearsal_and_manifest_are_read(stage):
    with new_site("released-service", stage) as site:
        for node in site.nodes:
            node.power_off()
            run("rm", "-r", f"{node.directory}/up/var/lib/records")  # the archive may have a link there
        unpack(site, RELEASE, "service")
        try:
            site.boot(site.beta)  # alone, because a start of the service there ends the doubt
            until(lambda: DOUBT in site.beta.try_run("lockstep", "status").stdout, "status names the doubt")
            site.boot(site.alpha, site.gamma)
            the_service_goes_on(site)
        except BaseException:
            site.tell_all()
            raise


def the_service_goes_on(site):
    def has_all_records():
        stored = until(lambda: run(*site.client_words("read"), check=False).stdout, "the server shows its records", 120)
        same({number for _, number in site.acknowledged()} - set(stored.split()), set())
    until(lambda: site.change(site.gamma).get("state") in ("finished", "put-back"), "the interrupted change ends", 90)
    wanted = ["alpha", "beta", *["gamma"] * (site.change(site.gamma)["state"] == "finished")]
    until(lambda: site.good_copies("db") == wanted, f"the replicas are on {wanted}", 120)
    has_all_records()
    report = json.loads(site.beta.run("lockstep", "rehearse", "db", "--node", "beta", "--last", "--json"))
    same((report["node"], report["result"]), ("beta", "passed"))
    # Without the recipe, only the manifest names the files of the service.
    site.on(site.nodes, lambda node: node.run("rm", "/etc/lockstep/recipes/records.conf"))
    site.beta.run("test", "-e", "/etc/records.conf")
    site.alpha.run("lockstep", "retire", "db", "--keep-on", "alpha", "--yes", seconds=240)
    site.beta.run("test", "!", "-e", "/etc/records.conf")
    has_all_records()


def a_released_survivor_goes_on_alone(stage):
    with two_nodes(stage) as it:
        unpack(it, RELEASE, "survivor")
        it.beta.put("etc/lockstep.conf", "common { promotion self; }\n")
        it.cluster.start()
        it.configure_resource()
        it.alpha.power_off()
        it.replicas = [it.beta]
        it.start(it.beta)
        until(lambda: it.status(it.beta)["majority"], "beta uses its right", 90)
        it.primary().run("drbdadm", "primary", "r0")  # returns when the device exists
        holds(it.beta, "survivors", 8)


def a_released_takeover_keeps_the_old_site_away(stage):
    with deployment("released-takeover", stage, "mesh") as it:
        load(it, RELEASE, "takeover")
        sites = TwoSites(it.cluster)
        sites.configure()
        it.gamma.write("/etc/drbd.conf", sites.text(options="quorum off;"))
        sites.each("drbdadm", "up", "r0")
        until(lambda: set(it.gamma.run("drbdadm", "cstate", "r0").split()) == {"StandAlone"}, "gamma refuses both", 60)
        has(it.gamma.run("drbdsetup", "status"), "awaits-discard:yes")
        it.gamma.run("drbdadm", "primary", "r0")
        holds(it.gamma, "new-site", 8)
        expect("old-site" in it.alpha.shell("dd if=/dev/sdb1 bs=64k skip=128 count=1 iflag=direct status=none"),
               "the last write of the old site is overwritten")


def run_all():
    if sys.argv[2:3] == ["--record"]:
        for record in record_survivor, record_takeover, record_service:
            if not (FIXTURES / sys.argv[3] / f"{record.__name__.removeprefix('record_')}.tar.xz").exists():
                record(sys.argv[1], sys.argv[3])
        return 0
    if sys.argv[2:] == ["--booted"]:
        return run_scenarios([a_released_journal_doubt_rehearsal_and_manifest_are_read], sys.argv[1])
    return run_scenarios([a_released_survivor_goes_on_alone, a_released_takeover_keeps_the_old_site_away], sys.argv[1])


if __name__ == "__main__":
    main(run_all)
