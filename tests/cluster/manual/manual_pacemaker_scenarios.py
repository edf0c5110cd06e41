"""Types doc/pacemaker.md on two nodes with disks and a voter, which run Pacemaker.

    manual_pacemaker_scenarios.py STAGE     prints TAP

The nodes have no systemd, so the cluster's start replaces the section "Install". setup_scenarios.py runs
`lockstep setup` beside Pacemaker, and the fault matrix checks the failover times.
"""

import json
import re
import sys

from harness import TREE
from harness.checks import Failed, expect, until
from harness.matrix.monitors import in_one_line
from harness.pacemaker import PacemakerCluster
from harness.pages import blocks
from harness.runner import main, run_scenarios

from reader import DISK, Reader

PAGE = "doc/pacemaker.md"
EXAMPLES = "/usr/share/doc/lockstep/examples/pacemaker"


def text_of(heading):
    with open(f"{TREE}/{PAGE}", encoding="utf-8") as page:
        return re.search(rf"^#+ {heading}\n(.*?)(?=^#+ \w+[^\n]*\n\n|\Z)", page.read(), re.M | re.S)[1]


def table_of(heading):
    """The commands of each row, by the row's first cell and then by column."""
    rows = [line.strip("|").split("|") for line in text_of(heading).splitlines() if line.startswith("| ")]
    return {first.strip(): [re.findall("`(.*?)`", cell) for cell in rest] for first, *rest in rows[1:]}


def until_status_says(reader, sentence):
    """The page shows the voter's view, since a node calls itself "this node"."""
    voter = reader.cluster.nodes[2]
    try:
        until(lambda: sentence in in_one_line(voter.on_terminal("lockstep", "status", "all")), sentence, 90)
    except Failed as late:
        raise Failed(f"{late}\n{voter.on_terminal('lockstep', 'status', 'all')}") from late


def until_served_by(reader, node):
    reader.cluster.until_runs("address", on=node)
    reader.cluster.settle()
    expect(node.run("cat", "/etc/service/file") == "precious\n", f"the file is on {node.name}")


def until_safe(reader):
    reader.in_sync()
    until_status_says(reader, blocks(PAGE, "Is it safe?", "text")[0].splitlines()[0])


def the_resource_is_set_up_by_hand(reader):
    for node in reader.both:
        node.run("cp", f"{EXAMPLES}/r0.res", "/etc/drbd.d/")
    reader.types(blocks("doc/first-pair.md", "Run a pair", "sh")[0] + blocks(PAGE, "Set up the resource", "sh")[0])
    reader.in_sync()


def lockstepd_is_added(reader):
    nodes = reader.cluster.nodes
    handler = re.search("replace both handlers by `(.*?)`", text_of("Add lockstepd"))[1]
    for node in reader.both:
        node.write("/etc/drbd.d/r0.res", re.sub(r"(?s)handlers {.*?}", f"handlers {{ {handler} }}",
                                                node.run("cat", "/etc/drbd.d/r0.res")))
    for node in nodes:
        node.write("/etc/lockstep.conf", blocks(PAGE, "Add lockstepd")[0])
    start, init, add, *rest = blocks(PAGE, "Add lockstepd", "sh")[0].splitlines()
    reader.types(start, nodes)
    until(lambda: len(json.loads(reader.alpha.try_run("lockstep", "status", "--json").stdout or "{}")
                      .get("members", [])) == len(nodes), "status shows all daemons")
    reader.types("\n".join([init, add, add.replace("beta", "gamma"), *rest]))


def the_example_runs_the_services(reader):
    for node in reader.both:
        node.write("/etc/drbdlinks.conf", "mountpoint('/srv/data')\nlink('/etc/service')\n")
        node.write("/etc/service/file", "precious\n" if node is reader.alpha else "local\n")
    links, services = blocks(PAGE, "Configure the services", "sh")
    reader.types(links)
    copy, load, doctor = services.splitlines()
    reader.types(f"cd /tmp; {copy}", [reader.alpha])
    reader.alpha.write("/tmp/three-nodes.crm", re.sub(
        r"(?s)fence_ipmilan.*?lanplus=1", f"fence_power params ip={reader.cluster.switch.address} user=pacemaker",
        reader.alpha.run("cat", "/tmp/three-nodes.crm")))
    reader.types(f"cd /tmp; {load}", [reader.alpha])
    until_served_by(reader, reader.alpha)
    reader.types(doctor, [reader.alpha])
    until_safe(reader)


def a_ban_is_named_as_the_page_shows(reader):
    reader.alpha.crm("resource", "ban", "service", "beta")
    until_status_says(reader, blocks(PAGE, "Is it safe?", "text")[0].splitlines()[1])
    reader.alpha.crm("resource", "clear", "service")
    until_safe(reader)


def operate_with(reader, column):
    alpha, beta = reader.both
    tasks = {task: columns[column] for task, columns in table_of("Operate").items()}

    def do(task):
        return alpha.shell(tasks.pop(task)[0], seconds=120)
    expect(re.search(r"address.*Started alpha", do("show where the service runs")), "status shows the service")
    do("move all services off a node")
    until_served_by(reader, beta)
    do("allow them again")
    reader.cluster.until(lambda view: view.runs_on("r0") == {"alpha", "beta"}, "both replicas run")
    alpha.run("drbdadm", "wait-sync", "r0")
    alpha.crm("resource", "move", "service", "alpha")
    until_served_by(reader, alpha)
    alpha.crm("resource", "clear", "service")
    reader.cluster.settle()
    do("move the service")
    until_served_by(reader, beta)
    do("give the choice back to Pacemaker")
    expect("cli-" not in alpha.run("cibadmin", "--query", "--scope=constraints"), "a constraint is left")
    alpha.crm("resource", "move", "service", "alpha")
    until_served_by(reader, alpha)
    alpha.crm("resource", "clear", "service")
    stop, last_word = tasks.pop("stop monitoring and recovery; resume")
    alpha.shell(stop)
    until_status_says(reader, "Not safe")
    alpha.shell(re.sub(r"\w+$", last_word, stop))
    until_safe(reader)
    beta.run("drbdadm", "down", "r0")
    reader.cluster.until(lambda view: view.failures, "Pacemaker records a failure")
    until(lambda: beta.try_run("drbdadm", "role", "r0").returncode == 0, "Pacemaker starts the replica again", 60)
    do("clear recorded failures")
    reader.cluster.until(lambda view: not view.failures, "the failure is cleared")
    until_safe(reader)
    expect(not tasks, f"these rows were not typed: {tasks}")


def the_cluster_is_operated_with_crmsh(reader):
    operate_with(reader, 0)


def the_cluster_is_operated_with_pcs(reader):
    operate_with(reader, 1)


def commands_behind_pacemakers_back_are_refused(reader):
    for command in ("promote r0", "demote r0", "evict r0", "hold r0", "maintenance r0", "standby"):
        done = reader.alpha.try_run("lockstep", *command.split())
        expect(done.returncode != 0 and "crm " in done.stdout, f"lockstep {command}: {done.stdout}")
    for node, command in ((reader.alpha, "secondary"), (reader.alpha, "down"), (reader.beta, "primary")):
        expect(node.try_run("drbdadm", command, "r0").returncode != 0, f"drbdadm {command} on {node.name} worked")
    until_served_by(reader, reader.alpha)


def manual_commands_have_the_results_of_the_page(reader):
    alpha, beta = reader.both
    for node in reader.both:
        node.write("/etc/drbd.d/global_common.conf", "common { net { verify-alg crc32c; } }\n")
    beta.run("drbdadm", "adjust", "r0")
    for command in ("adjust", "resize", "verify"):
        alpha.run("drbdadm", command, "r0")
        reader.in_sync()
    beta.run("drbdadm", "invalidate", "r0")
    until_safe(reader)
    beta.run("drbdadm", "disconnect", "r0")
    until(lambda: beta.attribute("master-r0") is None, "the Secondary loses its score", 60)
    until_served_by(reader, alpha)
    beta.run("drbdadm", "connect", "r0")
    until_safe(reader)
    expect(not reader.cluster.view().failures, f"Pacemaker has recorded {reader.cluster.view().failures}")
    alpha.run("drbdadm", "detach", "r0")
    until_served_by(reader, beta)


STORY = [the_resource_is_set_up_by_hand, lockstepd_is_added, the_example_runs_the_services,
         a_ban_is_named_as_the_page_shows, the_cluster_is_operated_with_crmsh, the_cluster_is_operated_with_pcs,
         commands_behind_pacemakers_back_are_refused, manual_commands_have_the_results_of_the_page]


def program():
    with PacemakerCluster("manualp", sys.argv[1], ("alpha", "beta", "gamma")) as cluster:
        reader = Reader(cluster)
        for node in reader.both:
            node.add_disk("sdb1", DISK)
        reader.begins()
        for node in cluster.nodes:
            node.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{each.address} {each.name}\n"
                                                                       for each in cluster.nodes))
        failed = run_scenarios(STORY, reader, is_story=True)
        if failed:
            cluster.tell_all(30)
        return 1 if failed else 0


if __name__ == "__main__":
    main(program)
