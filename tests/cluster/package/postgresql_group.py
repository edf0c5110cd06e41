"""doc/postgresql.md, typed on nodes that boot Debian with systemd and the package. gamma is the client.

package_scenarios.py runs this group.
"""

from harness.booted_pair import crash_idle_unit, run_idle_unit, start_empty_pair
from harness.checks import ended, expect, same, until
from harness.corosync import Lines
from harness.matrix import faults
from harness.pages import blocks

DATABASE = "postgresql://client:test@192.0.2.10/postgres?connect_timeout=2"
# Prints each acknowledged commit, until its input ends.
CLIENT = f"""for ((id = 100; ; id++)); do
    timeout 3 psql '{DATABASE}' -c "insert into orders values ($id)" &>/dev/null </dev/null && echo $id
    read -t 0.3; (($? > 128)) || exit 0
done"""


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
