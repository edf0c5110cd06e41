"""doc/postgresql.md, typed on nodes that boot Debian with systemd and the package. gamma is the client.

    postgresql_scenarios.py FILES:DEBIAN     prints TAP; package_scenarios.py makes both, and runs these too
"""

import contextlib
import sys

import matrix_faults as faults
from boot_scenarios import Booted
from booted_nodes import BootedCluster
from corosync_nodes import Lines
from manual_scenarios import blocks
from nodes import main, resource_text, run_scenarios, until
from pair import ended, expect, same

DATABASE = "postgresql://client:test@192.0.2.10/postgres?connect_timeout=2"
# Prints each acknowledged commit, until its input ends.
CLIENT = f"""for ((id = 100; ; id++)); do
    timeout 3 psql '{DATABASE}' -c "insert into orders values ($id)" &>/dev/null </dev/null && echo $id
    read -t 0.3; (($? > 128)) || exit 0
done"""


@contextlib.contextmanager
def booted(layers):
    with BootedCluster("postgresql", layers, ("alpha", "beta", "gamma"), networks=2, encrypted=True) as cluster:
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


def query(it, sql):
    return it.gamma.try_run("psql", DATABASE, "-Atc", sql).stdout


def serves_orders(it, count):
    until(lambda: query(it, "select count(*) from orders") == f"{count}\n", "the client reads its orders", 120)


def the_walk_through_gives_a_database_at_the_service_address(it):
    start_empty_pair(it)
    it.alpha.shell(blocks("doc/postgresql.md", "Add it", "sh")[0].splitlines()[-1] + " --interface eth0 --directory /srv/data",
                   stdin="y\n", seconds=180)
    it.alpha.run("lockstep", "evict", "r0")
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


def commits_survive_a_hung_engine_and_the_loss_of_the_client_network(it):
    client = Lines(it.gamma.command("bash", "-c", CLIENT))

    def commits():
        while client.next(0):
            pass
        client.wait(str.isdigit, 30)

    def is_well(primary):
        it.until_in_sync(primary, primary)
        until(lambda: not it.status(primary)["faults"], "the fault is over", 90)
        commits()

    commits()
    with faults.stopped("lockstep-engine")(it.beta):
        until(lambda: "was replaced" in it.beta.try_run("lockstep", "status").stdout, "a new engine serves", 90)
    is_well(it.beta)
    it.beta.run("lockstep", "evict", "r0")
    is_well(it.alpha)
    with faults.unplugged(faults.CLIENT)(it.alpha):
        until(lambda: "192.0.2.10" in it.beta.run("ip", "address"), "beta has the address", 90)
        expect("192.0.2.10" not in it.alpha.run("ip", "address"), "both nodes have the address")
        commits()
    is_well(it.beta)
    client.close()
    same(set(client.all) - set(query(it, "select id from orders").split()), set())


def run_idle_unit(node, options):
    node.write("/etc/systemd/system/idle.service",
               "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sleep infinity\n"
               "[Install]\nWantedBy=multi-user.target\n")
    node.write("/etc/lockstep.conf", f"resource r0 {{ promotion self; services {{ unit idle.service {{ {options} }} }} }}")
    node.shell("systemctl daemon-reload && lockstep reload")


def crash_idle_unit(node):
    """Returns when it runs again."""
    def pid():
        return int(node.run("systemctl", "show", "--value", "--property=MainPID", "idle"))
    before = until(pid, "the unit runs")
    node.shell(f"kill -KILL {before}")
    until(lambda: pid() not in (0, before), "the unit runs again")


def a_crashed_unit_is_restarted_before_its_next_monitor(it):
    run_idle_unit(it.alpha, "monitor-interval 3600;")
    it.alpha.run("lockstep", "evict", "r0", "--to", "alpha")
    until(lambda: "idle.service: running" in it.alpha.run("lockstep", "status"), "the unit runs")
    crash_idle_unit(it.alpha)


def doctor_finds_units_that_are_wrong_at_boot(it):
    expect("boot" not in it.alpha.run("lockstep", "doctor"), "a false finding")
    it.alpha.shell("systemctl enable idle && systemctl disable drbd")
    ended(it.alpha.try_run("lockstep", "doctor"), 0, "idle.service also starts at boot", "systemctl enable drbd")


SCENARIOS = [
    the_walk_through_gives_a_database_at_the_service_address,
    the_health_check_restarts_a_database_that_hangs,
    a_commit_survives_the_power_loss_of_the_primary,
    the_database_moves_for_maintenance,
    commits_survive_a_hung_engine_and_the_loss_of_the_client_network,
    a_crashed_unit_is_restarted_before_its_next_monitor,
    doctor_finds_units_that_are_wrong_at_boot,
]


def run():
    with booted(sys.argv[1]) as it:
        return 1 if run_scenarios(SCENARIOS, it) else 0


if __name__ == "__main__":
    main(run)
