"""What monitoring systems make of a pair: a real Prometheus that scrapes both nodes with the alerts that are
installed, the queries of the dashboard, and the plug-in for Nagios.

    monitoring_scenarios.py STAGE [PATTERN]     prints TAP
"""

import json
import os
import re
import subprocess
import sys
import urllib.parse

from harness.checks import SLOWNESS, ended, expect, until
from harness.commands import run
from harness.pair import run_pair
from harness.runner import main

PORT = 9942
QUICKLY = "1s"  # in place of the minutes that an alert waits


def examples():
    return f"{sys.argv[1]}/usr/share/doc/lockstep/examples/monitoring"


def read(name):
    with open(f"{examples()}/{name}", encoding="utf-8") as file:
        return file.read()


class Monitored:
    """Both exporters, and a Prometheus on alpha."""

    def __init__(self, pair):
        self.pair = pair
        self.programs = []

    def __enter__(self):
        alpha, beta = self.pair.alpha, self.pair.beta
        rules = re.sub(r"for: \d+m", f"for: {QUICKLY}", read("lockstep-rules.yml"))
        settings = read("prometheus.yml").replace("alpha:", f"{alpha.address}:").replace(
            "beta:", f"{beta.address}:").replace("15s", QUICKLY)
        alpha.write("/tmp/prometheus/prometheus.yml", settings + "\n")
        alpha.write("/tmp/prometheus/lockstep-rules.yml", rules)
        for node in (alpha, beta):
            self.start(node, "lockstep-exporter", "--address", node.address)
        self.start(alpha, "prometheus", "--config.file=/tmp/prometheus/prometheus.yml",
                   "--storage.tsdb.path=/tmp/prometheus/data", "--web.listen-address=127.0.0.1:9090")
        until(lambda: len(self.asked('up{job="lockstep"} == 1')) == 2, "both nodes are scraped", 40)
        return self

    def __exit__(self, *_):
        for node, program in self.programs:
            node.try_run("pkill", "-x", program.args[0])
            program.wait(20 * SLOWNESS)

    def start(self, node, *words):
        program = subprocess.Popen(node.command(*words), stdout=subprocess.DEVNULL,
                                   stderr=subprocess.DEVNULL)
        program.args = (os.path.basename(words[0])[:15],)
        self.programs.append((node, program))

    def get(self, path):
        done = self.pair.alpha.try_run("python3", "-c", "import sys, urllib.request as web\n"
                                       "print(web.urlopen(sys.argv[1], timeout=10).read().decode())",
                                       f"http://127.0.0.1:9090/api/v1/{path}")
        if done.returncode != 0:
            return None
        return json.loads(done.stdout)["data"]

    def asked(self, query):
        """The labels of what a query finds."""
        said = self.get("query?query=" + urllib.parse.quote(query))
        return [each["metric"] for each in said["result"]] if said else []

    def alarms(self):
        said = self.get("alerts")
        return {each["labels"]["alertname"] for each in said["alerts"] if each["state"] == "firing"}


def prometheus_takes_the_metrics_and_the_rules(pair):
    pair.fresh(primary=pair.alpha)
    text = pair.alpha.run("lockstep-exporter", "--once")
    checked = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, check=False)
    expect("error" not in checked.stdout and checked.returncode in (0, 3), checked.stdout)
    rules = subprocess.run(["promtool", "check", "rules", f"{examples()}/lockstep-rules.yml"], text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    expect(rules.returncode == 0, rules.stdout)


def a_part_that_flaps_is_an_alarm_and_a_single_restart_is_none(_):
    def part(node, faults, warnings):
        return [{"series": f'lockstep_cluster_{kind}{{node="{node}",part="engine"}}', "values": values}
                for kind, values in (("fault", faults), ("warning", warnings))]
    case = {"interval": "1m",
            "input_series": part("alpha", "1 stale", "_ 1 stale") + part("beta", "1 stale " * 10, "stale 1 " * 10),
            "promql_expr_test": [{"expr": 'count by (alertname, node) (ALERTS{alertstate="firing"})', "eval_time": "15m",
                                  "exp_samples": [{"labels": '{alertname="ClusterPartUnreliable",node="beta"}', "value": 1}]}]}
    run("promtool", "test", "rules", "/dev/stdin",
        input=json.dumps({"rule_files": [os.path.abspath(f"{examples()}/lockstep-rules.yml")], "tests": [case]}))


def a_lost_peer_is_an_alarm_and_its_return_ends_it(pair):
    pair.ready(primary=pair.alpha)
    with Monitored(pair) as now:
        expect(now.alarms() == set(), now.alarms())
        dashboard = json.loads(read("grafana-dashboard.json"))
        for panel in dashboard["panels"]:
            for target in panel["targets"]:
                if "lockstepd" in panel["title"]:  # none runs here
                    expect(now.get("query?query=" + urllib.parse.quote(target["expr"])), f"refused: {target}")
                    metric = re.search(r"lockstep_\w+", target["expr"]).group()
                    pair.alpha.run("grep", "-qw", metric, "/usr/sbin/lockstep-exporter")
                else:
                    until(lambda its=target: now.asked(its["expr"]), f"data for {panel['title']}", 20)
        pair.beta.run("drbdadm", "disconnect", "r0")
        until(lambda: "ReplicationNotProtected" in now.alarms(), "the alarm", 30)
        pair.beta.run("drbdadm", "connect", "r0")
        pair.in_sync()
        until(lambda: not now.alarms(), "its end", 30)
        pair.alpha.run("drbdadm", "secondary", "r0")
        until(lambda: now.alarms() == {"ReplicationNobodyServes"}, "nobody serves", 30)


def a_first_write_to_a_disk_that_hangs_waits_for_the_activity_log(pair):
    pair.fresh(primary=pair.alpha)
    alpha = pair.alpha

    def waiting():
        return re.search(r"^lockstep_device_logpending\S+ (\d+)", alpha.run("lockstep-exporter", "--once"), re.M)[1]
    alpha.hang(pair.faults, True)
    try:
        alpha.shell("dd if=/dev/zero of=/dev/drbd0 bs=4k count=1 oflag=direct >/dev/null 2>&1 &")
        until(lambda: waiting() == "1", "the write is counted")
    finally:
        alpha.hang(pair.faults, False)
    until(lambda: waiting() == "0", "it has gone on")


SLOW_CLIENTS = r"""
import contextlib, select, socket, urllib.request
held = [socket.create_connection(("127.0.0.1", 9943)) for _ in range(100)]
for each in held:
    with contextlib.suppress(OSError):
        each.send(b"GET /metrics HTTP/1.1\r\nX: ")
print(urllib.request.urlopen("http://127.0.0.1:9943/metrics", timeout=8).status)
# The newest one sends a byte each second, until the exporter ends it.
while not select.select(held[-1:], [], [], 1)[0]:
    held[-1].send(b"x")
"""


def slow_clients_do_not_silence_the_exporter(pair):
    alpha = pair.alpha
    alpha.shell("lockstep-exporter --port 9943 >/dev/null 2>&1 & echo $! >/run/exporter")
    try:
        until(lambda: ":9943" in alpha.run("ss", "-ltn"), "it listens")
        ended(alpha.try_run("python3", "-c", SLOW_CLIENTS, seconds=30), 0, "200")
    finally:
        alpha.shell("kill $(cat /run/exporter)")


def the_plug_in_says_what_is_wrong(pair):
    pair.fresh(primary=pair.alpha)
    plug_in = "/usr/lib/drbd/check_drbd"
    alpha = pair.alpha
    ended(alpha.try_run(plug_in), 0, "DRBD OK: 1 resource | drbd0_oos=0KB")
    ended(alpha.try_run(plug_in, "-r", "Secondary"), 2, "DRBD CRITICAL: r0 is Primary")
    ended(alpha.try_run(plug_in, "-d", "r7"), 3, "DRBD UNKNOWN")
    ended(alpha.try_run(plug_in, "-d", "r0,r7"), 2, "r7 is not up")
    ended(alpha.try_run(plug_in, "-c", "Standalone"), 3, "Standalone is no state")
    ended(alpha.try_run("runuser", "-u", "nobody", "--", "/usr/sbin/lockstep-exporter", "--once"), 1, "only root")
    ended(alpha.try_run(plug_in, "--wrong"), 3, "DRBD UNKNOWN: ")
    ended(alpha.try_run(plug_in, "-V"), 0, "check_drbd 0.")
    ended(alpha.try_run(plug_in, "-d", "r0,a|b"), 2, "a b is not up")
    ended(alpha.try_run("sh", "-c", "trap 'pkill -CONT -x lockstep-engine' EXIT; "
                        f"pkill -STOP -x lockstep-engine; {plug_in} -t 1"), 3, "within the timeout")
    pair.in_sync()
    pair.beta.run("drbdadm", "disconnect", "r0")
    alpha.wait_for("WFConnection")
    ended(alpha.try_run(plug_in, "-d", "0"), 1, "DRBD WARNING: r0 is Primary: The peer can't be reached")
    ended(alpha.try_run(plug_in, "-o", "WFConnection"), 0)
    ended(alpha.try_run(plug_in, "-c", "StandAlone,WFConnection"), 2)


if __name__ == "__main__":
    main(lambda: run_pair("monitoring", [
        prometheus_takes_the_metrics_and_the_rules,
        a_part_that_flaps_is_an_alarm_and_a_single_restart_is_none,
        a_lost_peer_is_an_alarm_and_its_return_ends_it,
        the_plug_in_says_what_is_wrong,
        slow_clients_do_not_silence_the_exporter,
        a_first_write_to_a_disk_that_hangs_waits_for_the_activity_log,
    ]))
