"""Steps that the scenarios of supervision share. They work on the clusters of the fault matrix."""

from harness.checks import until


def says(node, words):
    until(lambda: words in " ".join(node.status_on_terminal().split()), f"status on {node.name} says {words!r}", 30)


def served_by(client, node):
    until(lambda: client.until_served(60) is node, f"{node.name} serves", 60)


def restart_daemon(node):
    node.stop_daemon("lockstepd")
    node.start_daemons()
    until(lambda: node.status().get("majority"), f"{node.name} is in the majority")
