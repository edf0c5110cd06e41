"""An error in drbd.conf does not stop a failover under lockstepd.

    broken_file_scenarios.py STAGE pair|three     prints TAP
"""

import sys
import time

from harness.checks import expect, same, until
from harness.matrix.client import Client
from harness.matrix.cluster import TOPOLOGIES, MatrixCluster, processes_of, send_signal
from harness.runner import main, run_scenarios

from supervised import restart_daemon, says, served_by

TYPO = "sed -i 's/ping-int 1;/max-bufers 8000; &/' /etc/drbd.conf"
COPIES = "/var/lib/drbd/last-valid"


def repair(it):
    for node in it.nodes:
        if node.is_up:
            node.shell("rm -f /run/fill")
            node.write("/etc/drbd.conf", it.drbd_conf())
    it.power_on()
    it.until_redundant(90)


def writes_go_on_without_the_secondary(it, client):
    it.alpha.shell(f"mount -o remount,size=8M /run; cat /dev/zero >/run/fill; {TYPO}")
    it.beta.power_off()
    until(lambda: len(it.alpha.status().get("members", ())) == 2, "beta is lost")
    served_by(client, it.alpha)
    says(it.gamma, "so its last valid version is in use")
    same(it.alpha.run("stat", "-c", "%a", COPIES, f"{COPIES}/r0.saved").split(), ["700", "600"])
    repair(it)


def a_daemon_starts_and_restarts_an_engine(it, client):
    it.beta.shell("sed -i '1i glboal { }' /etc/drbd.conf")
    restart_daemon(it.beta)
    says(it.alpha, "drbd.conf has an error at /etc/drbd.conf:1")
    before = processes_of(it.beta, "lockstep-engine")
    send_signal(before, 9)
    until(lambda: set(processes_of(it.beta, "lockstep-engine")) - set(before), "a new engine", 60)
    until(lambda: "UpToDate/UpToDate" in it.beta.ask("drbdadm", "dstate", "r0"), "beta is in sync", 60)
    same(it.beta.try_run("drbdadm", "adjust", "r0").returncode, 10)
    served_by(client, it.alpha)
    repair(it)


def a_missing_handler_is_reported_and_called_after_the_repair(it, client):
    it.alpha.shell("sed -i 's/lockstep fence-peer/lockstpe fence-peer/' /etc/drbd.conf")
    says(it.gamma, "the fence-peer handler lockstpe cannot be run")
    expect(not it.gamma.says_safe(), "status says Safe")
    it.beta.power_off()
    says(it.alpha, "writes wait for the fence-peer handler")
    it.alpha.write("/etc/drbd.conf", it.drbd_conf())
    served_by(client, it.alpha)
    repair(it)


def a_new_host_name_ends_the_safe_verdict_at_once(it, client):
    it.beta.run("touch", "/etc/drbd.conf")  # the next periodic reading is then a whole interval away
    time.sleep(4)  # no event tells that the file was read again
    until(it.gamma.says_safe, "status says Safe")
    it.beta.run("hostname", "db1")
    until(lambda: not it.gamma.says_safe(), "the verdict changes", 5)
    it.beta.run("hostname", "beta")
    served_by(client, it.alpha)
    repair(it)


def a_node_without_its_file_takes_over(it, client):
    for node in it.hosts[1:]:
        node.run("rm", "/etc/drbd.conf")
    it.alpha.power_off()
    until(lambda: client.until_served(60) is not it.alpha, "another node serves", 60)
    repair(it)


def run():
    stage, topology = sys.argv[1:]
    scenarios = [writes_go_on_without_the_secondary, a_daemon_starts_and_restarts_an_engine,
                 *[a_missing_handler_is_reported_and_called_after_the_repair,
                   a_new_host_name_ends_the_safe_verdict_at_once] * (topology == "pair"),
                 a_node_without_its_file_takes_over]
    with MatrixCluster(f"broken-file-{topology}", stage, TOPOLOGIES[topology]) as it:
        it.start()
        with Client(it) as client:
            client.until_served()
            failed = run_scenarios(scenarios, it, client)
            client.check_safety()
    return 1 if failed else 0


if __name__ == "__main__":
    main(run)
