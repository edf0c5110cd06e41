"""Compares what the five monitors of a MatrixNode say of r0."""

import contextlib
import json
import re

from harness.checks import Failed, until

GET = 'exec 3<>/dev/tcp/127.0.0.1/9942; printf "GET /state.json HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n" >&3; cat <&3'
LEVELS = ("OK", "WARNING", "CRITICAL")


def in_one_line(text):
    return " ".join(text.split())


def shows(said, sentence):
    """The other monitors have a step's output where the page has its mark."""
    return re.search(".+".join(map(re.escape, sentence.split("[output omitted]"))), said) is not None


def disagreement(node):
    """None if the other monitors show the verdict of the page."""
    body = node.ask("bash", "-c", GET).partition("\n\n")[2]
    if not body.startswith("{"):
        return f"the page says: {body}"
    page = json.loads(body)["resources"][0]
    sentence, urgency, is_safe = page["sentence"], page["urgency"], page["label"] == "safe"
    has_daemon = node.cluster.topology.has_daemon
    status = in_one_line(node.status_on_terminal() if has_daemon else node.on_terminal("drbdadm", "status"))
    drbdmon = in_one_line(node.ask("drbdmon", "--once"))
    metrics = node.ask("lockstep-exporter", "--once")
    check = node.ask("/usr/lib/drbd/check_drbd")
    for monitor, said, agrees in (
            ("status", status, shows(status, sentence) and ("Safe: " in status) == is_safe),
            ("drbdmon", drbdmon, f" {page['label']}: 1 " in drbdmon and (not urgency or shows(drbdmon, sentence))),
            ("the exporter", metrics, f'lockstep_resource_urgency{{name="r0"}} {urgency}' in metrics and
             ('lockstep_cluster_resource_safe{name="r0"} 1' in metrics) == is_safe),
            # A fault or a warning of a node may raise its level.
            ("check_drbd", check, check.startswith(tuple(f"DRBD {each}" for each in LEVELS[urgency:])) and
             (shows(check, sentence) if urgency else "r0 is " not in check))):
        if not agrees:
            return f"the page says {page['label']!r} and {sentence!r}, but {monitor} says: {said[-1500:]}"
    return None


def compare_monitors(node):
    """The state may change between two monitors, so they get several attempts."""
    node.shell("setsid lockstep-exporter >/dev/null 2>&1 </dev/null &")
    found = []
    with contextlib.suppress(Failed):
        until(lambda: found.append(disagreement(node)) or not found[-1], "the monitors agree", 20)
    node.stop_daemon("lockstep-exporter")
    if found[-1]:
        raise Failed(found[-1])
