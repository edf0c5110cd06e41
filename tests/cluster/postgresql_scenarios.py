"""doc/postgresql.md, typed on nodes that boot Debian with systemd and the package. gamma is the client.

    postgresql_scenarios.py FILES:DEBIAN     prints TAP; package_scenarios.py makes both, and runs these too
"""

import contextlib
import sys

from boot_scenarios import Booted
from booted_nodes import BootedCluster
from manual_scenarios import blocks
from nodes import main, resource_text, run_scenarios, until
from pair import same


@contextlib.contextmanager
def booted(layers):
    with BootedCluster("postgresql", layers, ("alpha", "beta", "gamma")) as cluster:
        for node in cluster.nodes[:2]:
            node.add_disk("sdb1", 256 << 20)
        yield Booted(cluster)


def start_empty_pair(it):
    it.cluster.start()
    for node in it.cluster.nodes:
        node.write("/etc/drbd.conf", resource_text("r0", [it.alpha, it.beta], handlers='fence-peer "lockstep fence-peer";',
                                                   disk_options="fencing resource-and-stonith;", net="ping-int 1;"))
        node.write("/etc/lockstep.conf", "resource r0 { promotion self; }")
        node.run("systemctl", "enable", "--now", "lockstepd")
    for node in it.alpha, it.beta:
        node.shell("drbdadm create-md r0 && systemctl enable --now drbd")
    it.alpha.wait_for("Connected")
    it.alpha.shell("drbdadm -- --clear-bitmap new-current-uuid r0 && lockstep init && lockstep add-node beta && "
                   "lockstep add-node gamma && lockstep create r0 --in-sync alpha")
    it.until_in_sync(it.alpha, it.alpha)
    it.gamma.run("ip", "address", "add", "192.0.2.3/24", "dev", "eth0")


def follow(it, heading, path):
    release = it.alpha.run("ls", "/usr/lib/postgresql").strip()
    text, commands = (blocks("doc/postgresql.md", heading, kind)[0].replace("@15", f"@{release}")
                      .replace("/15/", f"/{release}/") for kind in ("", "sh"))
    named = {"all": it.cluster.nodes, "both": [it.alpha, it.beta], "alpha": [it.alpha]}
    for node in it.cluster.nodes:
        node.write(path, text)
    for line in commands.splitlines():
        for node in named[line.partition("# ")[2].partition(":")[0]]:
            node.shell(line)


def query(it, sql):
    return it.gamma.try_run("psql", "postgresql://client:test@192.0.2.10/postgres?connect_timeout=2", "-Atc", sql).stdout


def serves_orders(it, count):
    until(lambda: query(it, "select count(*) from orders") == f"{count}\n", "the client reads its orders", 90)


def the_walk_through_gives_a_database_at_the_service_address(it):
    start_empty_pair(it)
    follow(it, "Move the database to the replicated device", "/etc/drbdlinks.conf")
    follow(it, "Let lockstepd run it", "/etc/lockstep.conf")
    until(lambda: "192.0.2.10" in it.beta.run("ip", "address"), "the service address", 60)
    it.beta.run("runuser", "-u", "postgres", "--", "psql", "-c",
                "create user client password 'test'; create table orders (id int); grant all on orders to client")
    same(query(it, "insert into orders values (1)"), "INSERT 0 1\n")


def the_health_check_restarts_a_database_that_hangs(it):
    it.beta.shell("kill -STOP $(pidof postgres)")
    serves_orders(it, 1)


def a_commit_survives_the_power_loss_of_the_primary(it):
    it.until_in_sync(it.beta, it.beta)
    same(query(it, "insert into orders values (2)"), "INSERT 0 1\n")
    it.beta.power_off()
    serves_orders(it, 2)
    it.beta.start()
    it.until_in_sync(it.alpha, it.alpha)


def the_database_moves_for_maintenance(it):
    before, after = blocks("doc/failover.md", "Maintenance", "sh")
    it.alpha.shell(before)
    it.until_served(it.beta)
    serves_orders(it, 2)
    it.alpha.shell(f"set -e; {after}")
    it.until_in_sync(it.alpha, it.beta)


SCENARIOS = [
    the_walk_through_gives_a_database_at_the_service_address,
    the_health_check_restarts_a_database_that_hangs,
    a_commit_survives_the_power_loss_of_the_primary,
    the_database_moves_for_maintenance,
]


def run():
    with booted(sys.argv[1]) as it:
        return 1 if run_scenarios(SCENARIOS, it) else 0


if __name__ == "__main__":
    main(run)
