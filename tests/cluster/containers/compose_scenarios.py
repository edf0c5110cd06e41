"""The recipe compose takes a project as people have it, and its verdict is true.

    compose_scenarios.py STAGE podman|docker     prints TAP
"""

import itertools
import sys

from harness import TREE
from harness.checks import ended, expect, has, same, until
from harness.commands import run as run_here
from harness.containers import container_site
from harness.corosync import Lines
from harness.nodes import NETWORK
from harness.runner import main, run_scenarios

PROJECT = "/opt/shop/app"
# The mount of db does not cover the VOLUME of its image. Nothing listens at the port 7443.
COMPOSE = """services:
  web:
    image: localhost/notes
    restart: 'always'
    depends_on: [db]
    ports: ["7000:7000", "7443:7443"]
    env_file: ../secrets.env
    environment: {PLACES: /uploads /outside /extra /scratch, PEERS: "db:7000"}
    networks: [default, proxy]
    devices: [/dev/scanner]
    volumes: ["uploads:/uploads", "${DATA}:/outside", "/scratch", "/etc/shop-keys:/keys:ro", "/etc/hosts:/etc/node-hosts"]
  db:
    image: localhost/database
    restart: ${POLICY:-always}
    environment: {PLACES: /var/lib/postgresql /var/lib/postgresql/data}
    volumes: ["./db:/var/lib/postgresql"]
networks:
  default: {}
  proxy: {external: true}
volumes: # kept
  uploads:
""".replace("\n", "\r\n")
OVERRIDE = 'services: {web: {volumes: ["extra:/extra"]}}\nvolumes: {extra: {}}\n'
SMALL = """services:
  notes:
    image: localhost/{image}
    ports: ["{port}:7000"]
    environment: {{PLACES: {places}}}
"""
ADD = "shop", "compose", "--set", f"project={PROJECT}"
# What the project takes from its node: how the verdict names it, how it is lost, and how it is made.
NEEDS = [
    ("lacks the network proxy", "{engine} network rm proxy", "{engine} network create proxy"),
    ("there is no file /dev/scanner", "rm /dev/scanner", "mknod /dev/scanner c 1 5"),
    ("the directory /etc/shop-keys is missing or empty", "rm /etc/shop-keys/key", "mkdir -p /etc/shop-keys; echo a >/etc/shop-keys/key"),
    ("there is no file /opt/shop/secrets.env", "rm /opt/shop/secrets.env", "mkdir -p /opt/shop; echo A=b >/opt/shop/secrets.env"),
]
WAITING_CLIENT = "import socket, sys; link = socket.create_connection((sys.argv[1], 7000)); print(link.getsockname()[1]); link.recv(1)"
NUMBERS = itertools.count(1)


def provide(site, node):
    node.shell("; ".join(make.format(engine=site.engine) for _, _, make in NEEDS) + "; true")


def write(site, address=None):
    record = next(NUMBERS)
    until(lambda: site.store(address or site.address, record), "the project takes a record", 120)
    site.acknowledged.add(record)


def has_all_records(site, address=None):
    same(sorted(site.acknowledged - site.until_records(address or site.address)), [])
    write(site, address)


def starts_of(site, node):
    return sorted(each["State"]["StartedAt"] for each in site.containers(node))


def in_container(site, node, service, script):
    found, = site.containers(node, "--filter", f"label=com.docker.compose.service={service}")
    return node.run(site.engine, "exec", found["Id"], "sh", "-c", script)


def restart(site, name="shop"):
    site.gamma.run("lockstep", "--wait", "240", "restart", name, seconds=240)


def evict(site, name="shop"):
    site.gamma.run("lockstep", "--wait", "240", "evict", name, "--to", site.standby_of(name).name, seconds=240)


def what_cannot_move_is_refused_while_the_project_runs_on(site):
    alpha, site.acknowledged = site.alpha, set()
    site.import_image("notes")
    site.import_image("database", volume="/var/lib/postgresql/data")
    provide(site, alpha)
    for name, text in ("docker-compose.yml", COMPOSE), ("docker-compose.override.yml", OVERRIDE), (".env", "DATA=../data\n"):
        alpha.write(f"{PROJECT}/{name}", text)
    site.compose(alpha, PROJECT, "up -d")
    write(site, alpha.address)
    before = starts_of(site, alpha)
    ended(site.try_add(alpha, *ADD), 1, "on beta:", *(cause for cause, _, _ in NEEDS))
    provide(site, site.beta)
    in_container(site, alpha, "web", "mkdir /var/www; echo 1 >/var/www/orders")
    done = site.try_add(alpha, *ADD)
    ended(done, 1, "keeps /var/www/orders in its own layer", f"{site.engine} cp")
    in_container(site, alpha, "web", "rm /var/www/orders")
    alpha.write(f"{PROJECT}/.env", "DATA=../elsewhere\n")
    done = site.try_add(alpha, *ADD)
    ended(done, 1, "mounts /opt/shop/data, but the files", ".env")
    expect("must print the value" not in done.stdout, done.stdout)
    alpha.write(f"{PROJECT}/.env", "DATA=../data\n")
    same(starts_of(site, alpha), before)


def a_failed_add_brings_the_project_back_with_its_volumes(site):
    site.alpha.shell("""mkdir -p /etc/lockstep/recipes; sed '$i command last { start "echo 0 | nc 127.0.0.1 7000; false"; stop true; monitor false; }' \
                     /usr/share/lockstep/recipes/compose.conf | sed 's/ nc / busybox nc /' >/etc/lockstep/recipes/failing.conf""")
    ended(site.try_add(site.alpha, "shop", "failing", *ADD[2:]), 1, "command last")
    site.acknowledged.add(0)
    has_all_records(site, site.alpha.address)
    same({each["HostConfig"]["RestartPolicy"]["Name"] for each in site.containers(site.alpha)}, {"always"})


def a_running_project_moves_with_all_its_data(site):
    in_container(site, site.alpha, "db", "chown 1234 /var/lib/postgresql/data")
    done = site.try_add(site.alpha, *ADD)
    ended(done, 0, "/opt/shop/data", "app_uploads/_data", "app_extra/_data")
    has_all_records(site)
    for disturb in restart, evict:
        site.until_safe("shop")
        disturb(site)
        has_all_records(site)
    same(in_container(site, site.primary_of("shop"), "db", "stat -c %u /var/lib/postgresql/data"), "1234\n")
    same(site.containers(site.standby_of("shop"), "--all"), [])
    volume = site.alpha.run(site.engine, "volume", "inspect", "--format={{.Mountpoint}}", "app_uploads").strip()
    same([each.run("ls", volume) for each in (site.primary_of("shop"), site.standby_of("shop"))], ["notes\n", ""])
    ended(site.try_add(site.primary_of("shop"), *ADD), 0, "has its service already")


def a_failover_resets_waiting_clients_and_the_lost_node_starts_no_container(site):
    site.until_safe("shop")
    lost = site.primary_of("shop")
    waiting = Lines(["ip", "netns", "exec", site.cluster.hub, "python3", "-ISuc", WAITING_CLIENT, site.address])
    port = waiting.next(30)
    until(lambda: f"{NETWORK}.1:{port}" in lost.shell("sync /srv/shop/conn*; cat /srv/shop/conn*"), "the connection is noted")
    with site.without_power(lost):
        has_all_records(site)
        waiting.wait(lambda line: "ConnectionResetError" in line, 60)
    lost.wait_for_boot()
    same(site.containers(lost), [])
    site.until_verdict("shop", "Not safe: .*there is no file /dev/scanner")
    provide(site, lost)
    site.until_safe("shop")
    evict(site)
    has_all_records(site)


def the_standby_needs_all_that_the_project_takes_from_its_node(site):
    standby = site.standby_of("shop")
    for _, lose, _ in NEEDS:
        standby.shell(lose.format(engine=site.engine))
    has(site.until_verdict("shop", f"Not safe: on {standby.name}, .*{NEEDS[-1][0]}"), *(cause for cause, _, _ in NEEDS))
    provide(site, standby)
    site.until_safe("shop")
    standby.shell(f"{site.engine} tag localhost/notes localhost/kept; {site.engine} tag localhost/database localhost/notes")
    site.until_verdict("shop", "Not safe: .*image localhost/notes.* has the id")
    standby.shell(f"{site.engine} tag localhost/kept localhost/notes")
    site.until_safe("shop")


def a_container_that_ends_is_started_again_alone(site):
    primary = site.primary_of("shop")
    web, = site.containers(primary, "--filter", "label=com.docker.compose.service=web")
    db, = site.containers(primary, "--filter", "label=com.docker.compose.service=db")
    primary.run("kill", db["State"]["Pid"])
    until(lambda: db["State"]["StartedAt"] not in starts_of(site, primary), "db ends")
    has_all_records(site)
    has(starts_of(site, primary), web["State"]["StartedAt"])


def a_dead_port_or_a_missing_container_is_a_failure(site):
    primary = site.primary_of("shop")
    for fault, cause in (("nft flush ruleset", "published port 7000"),
                         (f"{site.engine} rm --force $({site.engine} ps -qf name=_db_)", "the service db has no container")):
        if site.engine == "docker" and "nft" in fault:
            continue  # its proxy still forwards the port
        primary.shell(fault)
        until(lambda: cause in primary.run("lockstep", "log"), cause, 120)
        has_all_records(site)
        site.until_safe("shop")


def a_container_with_data_in_its_layer_is_not_safe_and_stays(site):
    primary = site.primary_of("shop")
    in_container(site, primary, "web", "mkdir /var/www; echo 1 >/var/www/orders")
    site.until_verdict("shop", "Not safe: .*keeps /var/www/orders in its own layer")
    restart(site)
    same(in_container(site, primary, "web", "cat /var/www/orders"), "1\n")
    site.until_verdict("shop", "Not safe: .*keeps /var/www/orders in its own layer")
    in_container(site, primary, "web", "rm /var/www/orders")
    site.until_safe("shop")
    has_all_records(site)


def a_project_that_is_down_may_have_the_name_of_another(site):
    """Both are called app."""
    node, address = site.standby_of("shop"), f"{NETWORK}.101"
    node.write("/opt/wiki/app/compose.yaml", SMALL.format(image="notes", port=7001, places="/data") + '    volumes: ["pages:/data"]\nvolumes: {pages: {}}\n')
    site.compose(node, "/opt/wiki/app", "up -d")
    until(lambda: site.store(node.address, 1, 7001), "the wiki answers")
    site.compose(node, "/opt/wiki/app", "down")
    ended(site.try_add(node, "wiki", "compose", "--set", "project=/opt/wiki/app", "--address", f"{address}/24"), 0)
    site.until_safe("wiki")
    if site.primary_of("wiki") is not site.primary_of("shop"):
        evict(site, "wiki")
    same(site.until_records(address, 7001), {1})
    site.until_safe("wiki")
    before = starts_of(site, site.primary_of("shop"))
    restart(site, "wiki")
    same(len(set(before) & set(starts_of(site, site.primary_of("shop")))), 2)
    has_all_records(site)


def a_project_of_0_4_0_gets_the_true_verdict_and_keeps_its_volume(site):
    def released(path):
        return run_here("git", "-C", TREE, "show", f"6c8715d7:conf/{path}").stdout

    alpha, address, helper = site.alpha, f"{NETWORK}.102", "/usr/lib/lockstep/recipes/compose"
    for name in "shop", "wiki":
        site.gamma.run("lockstep", "maintenance", name)
    for node in site.servers:
        node.shell(f"mv {helper} {helper}.new; cat >{helper}; chmod +x {helper}", stdin=released("recipe-helpers/compose"))
    alpha.shell("cd /usr/lib/lockstep/recipes; mv needs needs.new; cat >needs; chmod +x needs", stdin=released("recipe-helpers/needs"))
    alpha.write("/etc/lockstep/recipes/released.conf", released("recipes/compose.conf"))
    alpha.write("/opt/old/compose.yaml", SMALL.format(image="database", port=7002, places="/var/lib/postgresql/data"))
    ended(site.try_add(alpha, "old", "released", "--address", f"{address}/24"), 0)
    until(lambda: site.store(address, 1, 7002), "the project answers")
    site.on(site.servers, lambda node: node.shell('for each in /usr/lib/lockstep/recipes/*.new; do mv "$each" "${each%.new}"; done'))
    has(site.until_verdict("old", "Not safe: .*keeps /var/lib/postgresql/data in the volume"), "lockstep restart old", "dangling=true")
    restart(site, "old")
    site.until_safe("old")
    with site.without_power(site.primary_of("old")):
        same(site.until_records(address, 7002), {1})


def run():
    with container_site(f"compose-{sys.argv[2]}", sys.argv[1], sys.argv[2], ["shop", "wiki", "old"]) as site:
        failed = run_scenarios([
            what_cannot_move_is_refused_while_the_project_runs_on, a_failed_add_brings_the_project_back_with_its_volumes,
            a_running_project_moves_with_all_its_data,
            a_failover_resets_waiting_clients_and_the_lost_node_starts_no_container,
            the_standby_needs_all_that_the_project_takes_from_its_node, a_container_that_ends_is_started_again_alone,
            a_dead_port_or_a_missing_container_is_a_failure, a_container_with_data_in_its_layer_is_not_safe_and_stays,
            a_project_that_is_down_may_have_the_name_of_another, a_project_of_0_4_0_gets_the_true_verdict_and_keeps_its_volume,
        ], site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
