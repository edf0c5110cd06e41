"""One cluster from its setup to the end of its service, each task by one command, under a client that writes.

    life_cycle_scenarios.py STAGE     prints TAP
"""

import contextlib
import re
import sys
import threading

from harness.checks import ended, expect, has, refused, same, until
from harness.corosync import Lines
from harness.life_cycle import ADD, RECIPE, SETUP, ends_well, invitation_for, new_site, report_of, with_step
from harness.runner import main, run_scenarios
from harness.servers import SERVICE_ADDRESS

SECRET = "nobody-may-see-this"
LOCAL_STATE = """ls /etc/drbd.d /etc/systemd/system /srv/*/ 2>/dev/null; cat /etc/lockstep.conf /etc/records.conf 2>/dev/null
    systemctl is-enabled records; systemctl is-active records; drbdsetup status db 2>&1; wipefs /dev/data 2>&1; true"""


def listens(node):
    return ":5405" in node.run("ss", "-Htln")


def setup_takes_one_command_on_each_node(site):
    setup = Lines(site.alpha.command(*SETUP))
    for_beta, for_gamma = (invitation_for(node, setup) for node in (site.beta, site.gamma))
    address, port, secret = for_beta[-1].split("/")
    refused(site.beta, "lockstep", "join", f"{address}/{port}/{secret[::-1]}", saying="does not accept this invitation")
    refused(site.beta, "lockstep", "join", for_beta[-1][:-1], saying="not a whole invitation")
    refused(site.gamma, *for_beta, saying="this invitation is for beta")
    site.beta.run("mkfs.ext4", "-q", "/dev/first")
    said = refused(site.beta, *for_beta, saying="it holds ext4")
    site.beta.shell(re.search("if nobody needs that: (.*)", said)[1])
    has(site.beta.run(*for_beta, "--dry-run"), "Write /etc/drbd.d/r0.res")
    site.beta.shell("test ! -e /etc/corosync/authkey -a ! -e /etc/drbd.d/r0.res")
    joining = Lines(site.beta.command(*for_beta))
    setup.wait("  beta has the answers and the keys", 60)
    site.delta.run("hostname", "beta")
    refused(site.delta, *for_beta, saying="has been used already")
    site.delta.run("hostname", "delta")
    same(report_of(site.gamma, *for_gamma)["changed"], True)
    ends_well(joining)
    ends_well(setup)
    expect(not listens(site.alpha), "something still listens for invitations")
    has(site.alpha.run("drbdadm", "status"), "tls:yes")
    same([report_of(site.alpha, *SETUP)["changed"], report_of(site.beta, *for_beta)["changed"]], [False, False])


def a_dry_run_of_add_tries_the_steps_on_each_node(site):
    site.start_server(recipe=RECIPE.replace("    address", '    command helper { start "helper"; stop "true"; monitor "true"; }\n    address'))
    site.alpha.run("cp", "/usr/bin/true", "/usr/bin/helper")
    refused(site.alpha, *ADD, "--dry-run", saying="on beta: ")
    site.beta.run("cp", "/usr/bin/true", "/usr/bin/helper")
    has(site.alpha.run(*ADD, "--dry-run"), "On alpha, records.service will run during the copy")


def a_failed_add_leaves_the_old_server_with_all_records(site):
    """The server takes records on the resource for two seconds, before a later step fails."""
    site.alpha.write("/tmp/failing", RECIPE.replace("    address", """    command late {
        start "echo x >@directory@/outside; sleep 2; false"; stop "true"; monitor "false"; restarts 0; }\n    address"""))
    site.alpha.write("/srv/db.saved/earlier", "")
    before = [node.shell(LOCAL_STATE) for node in (site.alpha, site.beta)]
    ended(site.alpha.try_run(*(word.replace("records", "/tmp/failing") for word in ADD), seconds=240), 1,
          "command late", "The change was put back", "they are in /srv/db.saved-2")
    site.check_records()
    same(site.alpha.shell("cat /srv/db.saved-2/outside; rm -r /srv/db.saved-2"), "x\n")
    for node in site.alpha, site.beta:
        node.try_run("rmdir", "/srv/db")
    same([node.shell(LOCAL_STATE) for node in (site.alpha, site.beta)], before)


def add_succeeds_and_changes_nothing_the_second_time(site):
    site.alpha.write("/etc/lockstep/recipes/records.conf", "link /opt/records /etc/cron.d/records /etc/records.ini;\n" + RECIPE)
    site.on(site.nodes, lambda node: install_package(node, 1))
    has(site.alpha.run(*ADD, "--dry-run"), "also mounts them at /opt/records, /var/lib/records", "mountpoint -q /srv/db")
    same([report_of(site.alpha, *ADD)["changed"] for _ in range(2)], [True, False])
    site.until_safe("db")
    site.check_records()


def install_package(node, version):
    """Its script needs its configuration, and a directory that only the first installation creates."""
    for path, text in {"DEBIAN/control": f"Package: records\nVersion: {version}\nArchitecture: all\nMaintainer: n\nDescription: d\n",
                       "DEBIAN/conffiles": "/etc/records.ini\n/etc/cron.d/records\n", "etc/records.ini": f"version={version}\n",
                       "DEBIAN/postinst": '#!/bin/sh -e\n. /etc/records.ini\n[ -n "$2" ] || install -D /dev/null /opt/records/upload\n'
                                          "chmod 755 /var/lib/records\n",
                       "etc/cron.d/records": "* * * * * root true\n"}.items():
        node.write(f"/root/records/{path}", text)
    node.shell("cd /root; chmod -R 755 records/DEBIAN; dpkg-deb -b records && dpkg -i records.deb </dev/null", seconds=120)


def jobs_find_the_files_only_on_the_primary(site, standby=None):
    found = "tar -c /opt/records /var/lib/records 2>/dev/null | tar -t | grep -v /$; ls /etc/cron.d | grep -x records; true"
    same(site.server_of("db").shell(found).split(), ["opt/records/upload", "var/lib/records/log", "records"])
    same((standby or site.beta).shell(found), "")


def a_standby_takes_an_upgrade_of_the_package(site):
    install_package(site.beta, 2)
    same(site.beta.run("cat", "/etc/records.ini"), "version=2\n")
    jobs_find_the_files_only_on_the_primary(site)


def a_version_that_breaks_the_service_is_put_back(site):
    good = site.gamma.run("cat", "/etc/lockstep.conf")
    broken = with_step(good, 'start "false"; stop "true"; monitor "false"; restarts 0;')
    site.gamma.write("/etc/lockstep.conf", broken)
    ended(site.gamma.try_run("lockstep", "apply", "--yes", seconds=180), 1,
          "the services of db ran before", "The change was put back", "/var/lib/lockstepd/rejected")
    expect(any(each["services"] == "running" for each in site.resource("db")["nodes"]), "it has ended before the service ran")
    same({node.run("cat", "/etc/lockstep.conf") for node in site.nodes[:3]}, {good})
    same(site.gamma.run("cat", "/var/lib/lockstepd/rejected/etc/lockstep.conf"), broken)
    site.check_records()
    same(report_of(site.gamma, "lockstep", "apply", "--yes")["changed"], False)


@contextlib.contextmanager
def with_good_copies(site, least):
    seen, done = [], threading.Event()

    def watch():
        while not done.wait(0.1):
            seen.append(site.good_copies("db"))
    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        done.set()
        watcher.join()
    expect(seen and min(map(len, seen)) >= least, f"too few good copies: {seen}")
    site.check_records()


def starts_of(node):
    return node.run("systemctl", "show", "--value", "--property=InvocationID", "records")


def slow_resync(site, resource, is_slow):
    slow = "c-plan-ahead 0; resync-rate 250K;"
    edit = (f"s/disk {{ fencing/disk {{ {slow} fencing/" if resource == "r0" else f"1a disk {{ {slow} }}") if is_slow else f"s/{slow}//"
    site.alpha.shell(f"sed -i '{edit}' /etc/drbd.d/{resource}.res && lockstep apply --yes")


def a_pair_that_is_put_back_has_a_running_tie_breaker(site):
    slow_resync(site, "r0", True)
    command = Lines(site.alpha.command(*"lockstep replicas r0 alpha beta gamma --yes".split()))
    command.wait(lambda line: line.startswith("Version "), 120)
    site.alpha.run("pkill", "-INT", "-f", "lockstep-setup replicas")
    command.wait(lambda line: "The change was put back" in line, 120)
    until(lambda: "peer-client:yes" in site.alpha.run("drbdadm", "status", "r0"), "gamma is connected without a disk")
    slow_resync(site, "r0", False)
    site.until_safe("r0")


def a_pair_gets_a_third_replica_without_a_restart(site):
    words = "lockstep replicas db alpha beta gamma:/dev/second --yes".split()
    server = site.server_of("db")
    before = starts_of(server)
    refused(site.gamma, *words[:5], "gamma", "--dry-run", saying="/dev/data")
    refused(site.gamma, *words[:5], "gamma:/dev/first", "--dry-run", saying="MiB more, and is no logical volume")
    site.gamma.run("mkfs.ext4", "-q", "/dev/second")
    refused(site.gamma, *words, saying="add --overwrite")
    missed = site.missed_kibibytes()
    site.gamma.run(*words, "--overwrite", seconds=180)
    same(site.missed_kibibytes(), missed)
    site.check_records()
    same((site.good_copies("db"), starts_of(server)), (["alpha", "beta", "gamma"], before))
    jobs_find_the_files_only_on_the_primary(site, site.gamma)
    same(report_of(site.beta, *words)["changed"], False)
    site.until_safe("db")


def an_invitation_expires(site):
    invite = Lines(site.beta.command("lockstep", "invite", "delta", "--valid-for", "1"))
    line = invitation_for(site.delta, invite)
    invite.wait(lambda text: "has expired, and nothing was changed" in text)
    until(lambda: "has expired" in site.delta.try_run(*line).stdout, "join names the expiry")
    expect("delta" not in site.beta.run("cat", "/etc/corosync/corosync.conf") and not listens(site.beta), "it has left something")


def a_fourth_node_joins(site):
    site.invite(site.delta, site.gamma)
    same([each["name"] for each in site.status(site.delta)["nodes"] if each["here"]], ["alpha", "beta", "gamma", "delta"])
    same(len({node.shell("cat /etc/corosync/corosync.conf /etc/lockstep.conf") for node in site.nodes}), 1)
    same(report_of(site.alpha, "lockstep", "invite", "delta")["changed"], False)


def a_replica_moves_with_the_service(site):
    if site.server_of("db") != site.beta:
        site.alpha.run("lockstep", "evict", "db", "--to", "beta")
    site.until_safe("db")
    with with_good_copies(site, 3):
        site.beta.run("lockstep", "replicas", "db", "alpha", "gamma", "delta:/dev/second", "--yes", seconds=180)
    same(site.good_copies("db"), ["alpha", "delta", "gamma"])
    site.alpha.run("lockstep", "evict", "db", "--to", "delta")
    site.until_safe("db")
    site.check_records()
    same(site.delta.run("cat", "/etc/records.conf"), f"listen {SERVICE_ADDRESS}\n")


def a_change_can_be_cancelled_and_blocks_others(site):
    """A slow resync keeps it under way."""
    slow_resync(site, "db", True)
    words = "lockstep replicas db alpha beta gamma delta --overwrite --yes".split()
    for cancel in (lambda: site.alpha.run("pkill", "-INT", "-f", "lockstep-setup replicas"),
                   lambda: site.gamma.run("lockstep", "change", "--undo", seconds=120)):
        running = Lines(site.alpha.command(*words))
        running.wait(lambda line: line.startswith("  Waiting for the sync"), 120)
        refused(site.gamma, "lockstep", "retire", "db", "--yes", saying="another change is under way")
        has(site.gamma.run("lockstep", "change"), "has not ended", "Wait for the sync")
        cancel()
        running.wait(lambda line: "The change was put back" in line, 120)
        same((site.beta.try_run("drbdsetup", "status", "db").returncode, site.beta.run("wipefs", "/dev/data")), (10, ""))
    slow_resync(site, "db", False)
    site.until_safe("db")
    site.check_records()


def the_node_that_made_the_ca_is_replaced(site):
    site.alpha.power_off()
    site.install(site.alpha)
    site.boot(site.alpha)
    until(lambda: len(site.status(site.beta)["members"]) == 3, "alpha is missed")
    invite = Lines(site.beta.command("lockstep", "invite", "alpha"))
    line = invitation_for(site.alpha, invite)
    refused(site.alpha, *line, saying="lockstep invite alpha --overwrite")
    site.alpha.shell("wipefs --all /dev/first /dev/data")
    site.alpha.run("systemctl", "mask", "lockstepd")
    ended(site.alpha.try_run(*line, seconds=180), 1, "masked")
    site.beta.run("pkill", "-INT", "-f", "lockstep-setup invite")
    invite.wait(lambda text: "The change was put back" in text, 120)
    same(len(site.status(site.beta)["nodes"]), 4)
    site.alpha.shell("systemctl unmask lockstepd; systemctl enable --now corosync lockstepd lockstep-leave")
    until(lambda: len(site.status(site.beta)["members"]) == 4, "alpha is online, without its replicas")
    site.beta.run("lockstep", "invite", "alpha", seconds=180)
    same((site.good_copies("db"), site.good_copies("r0")), (["alpha", "delta", "gamma"], ["alpha", "beta"]))
    site.alpha.run("lockstep", "evict", "db", "--to", "alpha")
    site.until_safe("db")
    site.until_safe("r0")
    site.check_records()


def a_report_has_all_nodes_and_no_secret(site):
    site.alpha.shell(f"""set -e; sed -i 's/tls yes;/& cram-hmac-alg sha256; shared-secret "{SECRET}";/' /etc/drbd.d/r0.res
        chmod 600 /etc/drbd.d/r0.res; lockstep apply --yes; logger -t lockstep-r0 'it quotes {SECRET}'""")
    site.gamma.run("lockstep", "report", "/tmp/report.tar.gz", seconds=120)
    names, text = (site.gamma.run("tar", *how, "/tmp/report.tar.gz") for how in (["-tf"], ["-xOf"]))
    has(names, *(f"/{node.name}/{part}" for node in site.nodes for part in ("status.json", "history.txt", "versions.txt", "journal.log")))
    has(site.gamma.run("tar", "--wildcards", "-xOf", "/tmp/report.tar.gz", "*/alpha/engines.log"), "it quotes ***", "Began resync")
    expect(not re.search(f"{SECRET}|PRIVATE KEY", text), "the report has a secret")


def the_cluster_shuts_down_without_a_move_and_starts_by_itself(site):
    moves = site.gamma.run("lockstep", "history")
    has(site.delta.run("lockstep", "shutdown", "--yes", seconds=120), "The nodes power off now")
    for node in site.nodes:
        until(lambda its=node: not its.is_up, f"{node.name} is off", 60)
        node.power_off()
    site.boot(*site.nodes)
    same(site.server_of("db"), site.alpha)
    site.until_safe("db")
    site.check_records()
    expect(not re.search(r"to (gamma|delta)", site.gamma.run("lockstep", "history").removeprefix(moves)), "the service has moved")


def a_failed_or_cancelled_retirement_is_put_back(site):
    site.gamma.write("/etc/systemd/system/records.service.d/picky.conf", "[Service]\nExecStartPre=mountpoint /srv/db\n")
    site.gamma.run("systemctl", "daemon-reload")
    ended(site.beta.try_run("lockstep", "retire", "db", "--keep-on", "gamma", "--yes", seconds=240), 1, "The change was put back")
    site.until_safe("db")
    site.check_records()
    site.gamma.shell("sed -i 's/=mountpoint.*/=-sh -c \"mountpoint \\/srv\\/db || sleep 5\"/' /etc/systemd/system/records.service.d/picky.conf; "
                     "systemctl daemon-reload; systemctl reset-failed")
    command = Lines(site.beta.command("lockstep", "retire", "db", "--keep-on", "gamma", "--yes"))
    command.wait(lambda line: re.match(r"\[.*Enable and start the service on gamma", line), 120)
    site.beta.run("pkill", "-INT", "-f", "lockstep-setup retire")  # gamma runs that step
    command.wait(lambda line: "The change was put back" in line, 120)
    site.until_safe("db")
    site.check_records()
    site.gamma.shell("rm /etc/systemd/system/records.service.d/picky.conf; systemctl daemon-reload")


def the_service_goes_on_with_local_files(site):
    site.server_of("db").shell("echo plain >/srv/db/other")
    words = "lockstep retire db --keep-on delta --yes".split()
    site.beta.run(*words, seconds=180)
    same(report_of(site.beta, *words)["changed"], False)
    same(site.delta.run("ls", "-A", "/srv/db"), "other\n")
    site.delta.shut_down()
    site.boot(site.delta)
    site.check_records()
    has(site.delta.shell("cat /srv/db/other; test ! -L /var/lib/records && ip address"), "plain\n", SERVICE_ADDRESS)
    for node in site.nodes:
        same(node.shell("grep -rlw db /etc/drbd.d /etc/lockstep* /etc/drbdlinks* /etc/systemd/system/records*; drbdsetup show db 2>/dev/null; true"), "")
    same(site.resource("db"), {})


def run():
    with new_site("life-cycle", sys.argv[1], nodes=4) as site:
        failed = run_scenarios([
            setup_takes_one_command_on_each_node,
            a_dry_run_of_add_tries_the_steps_on_each_node,
            a_failed_add_leaves_the_old_server_with_all_records,
            add_succeeds_and_changes_nothing_the_second_time,
            jobs_find_the_files_only_on_the_primary,
            a_standby_takes_an_upgrade_of_the_package,
            a_version_that_breaks_the_service_is_put_back,
            a_pair_gets_a_third_replica_without_a_restart,
            a_pair_that_is_put_back_has_a_running_tie_breaker,
            an_invitation_expires,
            a_fourth_node_joins,
            a_replica_moves_with_the_service,
            a_change_can_be_cancelled_and_blocks_others,
            the_node_that_made_the_ca_is_replaced,
            a_report_has_all_nodes_and_no_secret,
            the_cluster_shuts_down_without_a_move_and_starts_by_itself,
            a_failed_or_cancelled_retirement_is_put_back,
            the_service_goes_on_with_local_files,
        ], site, is_story=True)
        if failed:
            site.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
