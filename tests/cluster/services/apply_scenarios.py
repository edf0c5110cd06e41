"""lockstep apply on three nodes that run a service.

    apply_scenarios.py STAGE     prints TAP
"""

import contextlib
import re
import subprocess
import sys
import time

from harness.checks import SLOWNESS, expect, has, refused, same, until
from harness.corosync import Lines
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

FILES = "/etc/drbd.conf /etc/drbd.d/r0.res /etc/lockstep.conf /etc/links.conf"
SECRET = "nobody-may-see-this"
POLICY = """common {{ promotion self; }}
resource r0 {{
    {placement}
    services {{
        mount /dev/drbd0 /srv ext4;
        links /etc/links.conf;
        command keeper {{
            start "echo {word} $(hostname) >>/srv/starts; touch /run/keeper";
            stop "rm -f /run/keeper";
            monitor "test -e /run/keeper";
        }}
    }}
}}
"""


def policy(word="first", placement="prefer alpha;"):
    return POLICY.format(word=word, placement=placement)


def files(node):
    return node.shell(f"tail -n +1 {FILES}")


def are_equal(it):
    until(lambda: len({files(each) for each in it.online()}) == 1, "all nodes have the same files", 40)


def starts(node):
    return node.run("cat", "/srv/starts").splitlines()


def version(it):
    return it.status(it.online()[0])["configuration-version"]


def comment(node, text):
    node.shell(f"for each in {FILES}; do echo '# {text}' >>$each; done")


def one_edit_on_one_node_starts_a_service(it):
    it.create("drbdadm primary r0; mkfs.ext4 -q /dev/drbd0; mount /dev/drbd0 /srv; mkdir -p /srv/var/lib/keeper; "
              "umount /srv; drbdadm secondary r0")
    it.gamma.write("/etc/links.conf", "mountpoint('/srv')\nlink('/var/lib/keeper')\n")
    has(it.apply(it.gamma, policy()), "+    prefer alpha;", "Version 1 is applied on alpha, beta, gamma.")
    it.run_on(r0="alpha")
    are_equal(it)
    has(it.beta.run("lockstep", "apply"), "have these files already")


def a_dry_run_and_an_unanswered_question_change_nothing(it):
    before = files(it.alpha)
    it.beta.write("/etc/drbd.d/r0.res", it.resource_file("r0", "    disk { c-max-rate 77M; }\n"))
    it.beta.write("/etc/lockstep.conf", policy("second", "exclude alpha;"))
    has(it.beta.run("lockstep", "apply", "--dry-run"), "+    disk { c-max-rate 77M; }", "r0: would be adjusted",
        "On alpha: r0: the services would be restarted", "r0 would move from alpha to beta")
    refused(it.beta, "lockstep", "apply", saying="add --yes")
    refused(it.beta, "lockstep", "apply", stdin="n\n", saying="nothing was applied")
    same(files(it.alpha), before)
    same(version(it), 1)


def status_names_a_node_whose_files_differ(it):
    until(lambda: re.search(r"beta.*files differ from version 1.*r0.res", it.alpha.run("lockstep", "status")), "the warning")
    it.beta.write("/etc/lockstep.conf", policy())


def an_option_is_adjusted_while_the_service_runs(it):
    it.beta.run("lockstep", "apply", stdin="y\n")
    for node in it.nodes:
        has(node.run("drbdsetup", "show", "r0"), "78848k")
    same(starts(it.alpha), ["first alpha"])
    until(lambda: "differ" not in it.alpha.run("lockstep", "status"), "the end of the warning")


def secrets_appear_in_no_output(it):
    it.alpha.write("/etc/drbd.d/r0.res",
                   it.resource_file("r0", f'    net {{ cram-hmac-alg sha256; shared-secret "{SECRET}"; }}\n'))
    it.alpha.run("chmod", "600", "/etc/drbd.d/r0.res")
    said = has(it.alpha.run("lockstep", "apply", "--yes"), "shared-secret")
    for node in it.nodes:
        said += node.shell("lockstep versions; lockstep versions 3; lockstep versions 1 3; lockstep status; lockstep log")
        has(node.run("cat", "/etc/drbd.d/r0.res"), SECRET)
        same(node.shell(f"grep -rl {SECRET} /etc/drbd.d /var/lib/lockstepd | xargs stat -c %a | sort -u"), "600\n")
    expect(SECRET not in said, said)
    it.whole()
    same(starts(it.alpha), ["first alpha"])


def changed_services_are_restarted_and_an_excluded_node_is_left(it):
    it.apply(it.gamma, policy("second"))
    until(lambda: it.alpha.try_run("cat", "/srv/starts").stdout.endswith("second alpha\n"), "the restart")
    it.apply(it.gamma, policy("second", "exclude alpha;"))
    it.run_on(r0="beta")
    same(starts(it.beta), ["first alpha", "second alpha", "second beta"])


def wrong_files_reach_no_other_node(it):
    before = files(it.beta)
    for path, text, saying in (("/etc/lockstep.conf", "resource r0 { with r0; }", "related to itself"),
                               ("/etc/drbd.d/r0.res", "resource r0 { nonsense; }", "nonsense"),
                               ("/etc/drbd.d/r0.res", "", "resource r0 is up"),
                               ("/etc/links.conf", "link(", "links.conf"),
                               ("/etc/links.conf", "# large\n" * 100_000, "768 KiB")):
        good = it.alpha.run("cat", path)
        it.alpha.write(path, text)
        refused(it.alpha, "lockstep", "apply", "--yes", "--force", saying=saying)
        it.alpha.write(path, good)
    same(files(it.beta), before)


def what_doctor_finds_stops_the_change(it):
    good = it.alpha.run("cat", "/etc/lockstep.conf")
    it.alpha.write("/etc/lockstep.conf", good.replace("mount /dev/drbd0", "mount /dev/drbd7"))
    refused(it.alpha, "lockstep", "apply", "--yes", saying="error on alpha, beta, gamma: /etc/lockstep.conf:5")
    it.alpha.write("/etc/lockstep.conf", good)


def a_local_edit_is_copied_before_it_is_replaced(it):
    comment(it.gamma, "a local edit")
    comment(it.alpha, "the applied edit")
    copies = re.search(r"On gamma: /etc/links.conf would be replaced, although it has a local edit; a copy stays in (\S+)",
                       has(it.alpha.run("lockstep", "apply", "--yes"), "local edit"))[1]
    are_equal(it)
    same(len(it.gamma.run("grep", "-rl", "a local edit", copies).split()), 4)
    until(lambda: "has replaced local edits" in it.beta.run("lockstep", "status"), "the warning")
    it.gamma.run("lockstep", "reload")
    until(lambda: "local edits" not in it.beta.run("lockstep", "status"), "its end")


def of_two_concurrent_changes_one_is_refused(it):
    before = version(it)
    asking = {}
    for node in it.alpha, it.gamma:
        comment(node, f"from {node.name}")
        asking[node] = subprocess.Popen(node.command("lockstep", "apply"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, bufsize=0)
    for each in asking.values():
        seen = b""
        while not seen.endswith(b"[y/N] "):
            more = each.stdout.read(65536)
            expect(more, f"it did not ask: {seen}")
            seen += more
    for each in asking.values():
        each.stdin.write(b"y\n")
    said = {node: each.communicate(timeout=60 * SLOWNESS)[0].decode() for node, each in asking.items()}
    winner, loser = sorted(asking, key=lambda node: asking[node].returncode)
    same([asking[winner].returncode, asking[loser].returncode], [0, 1])
    has(said[loser], "another change")
    are_equal(it)
    has(files(it.beta), f"from {winner.name}")
    same(version(it), before + 1)


def an_earlier_version_is_listed_compared_and_applied_again(it):
    has(it.beta.run("lockstep", "versions"), "from gamma: /etc/lockstep.conf")
    has(it.beta.run("lockstep", "versions", "4", "5"), "-    prefer alpha;", "+    exclude alpha;")
    it.beta.run("lockstep", "apply", "4", "--yes")
    same(it.gamma.run("cat", "/etc/lockstep.conf"), policy("second"))
    refused(it.beta, "lockstep", "apply", "99", saying="no version 99")


def a_node_that_was_down_catches_up_before_it_takes_over(it):
    it.power_off(it.alpha)
    has(it.apply(it.gamma, policy("third", "prefer alpha; move-back yes;")), "alpha is offline")
    it.start(it.alpha)
    it.run_on(r0="alpha")
    same(starts(it.alpha)[-2:], ["third beta", "third alpha"])
    are_equal(it)


def a_power_loss_leaves_the_old_or_the_new_files(it):
    for number, victim in enumerate((it.gamma, it.beta, it.gamma)):
        old = files(victim)
        comment(it.gamma, f"change {number}")
        new = files(it.gamma)
        applying = Lines(it.gamma.command("lockstep", "apply"))
        applying.wait(lambda line: f"+# change {number}" in line, 60)
        applying.say("y")
        time.sleep(0.04 * number)  # the instant is what varies
        it.power_off(victim)
        applying.process.wait(60 * SLOWNESS)
        victim.start()
        victim.run("/usr/lib/lockstep/lockstep-setup", "apply-here", "finish")
        expect(files(victim) in (old, new), files(victim))
        victim.power_off()
        it.start(victim)
        it.whole()
        until(lambda: it.gamma.try_run("lockstep", "apply", "--yes").returncode == 0, "the change is repeated")
        are_equal(it)
        same(files(it.alpha), new)
    same(starts(it.alpha)[-1], "third alpha")


def a_command_waits_while_its_node_loads_a_version(it):
    helper = "/usr/lib/lockstep/lockstep-setup"
    it.gamma.write("/run/held", f'#!/bin/sh\ncase "$*" in "apply-here install"*) touch /run/reached; read -r _ </run/gate;; esac\n'
                                f'exec /run/real{helper} "$@"\n')
    it.gamma.shell(f"chmod +x /run/held; mkfifo /run/gate; mkdir -p /run/real/usr; mount --rbind /usr /run/real/usr; "
                   f"mount --make-rprivate /run/real/usr; mount --bind /run/held {helper}")
    try:
        comment(it.alpha, "loaded slowly")
        applying = Lines(it.alpha.command("lockstep", "apply", "--yes"))
        until(lambda: it.gamma.try_run("test", "-e", "/run/reached").returncode == 0, "gamma begins to load the version")
        # `change` asks the nodes as a command does that follows its change on another node.
        waiting = [subprocess.Popen(it.gamma.command("lockstep", *words), stdout=subprocess.PIPE,
                                    stderr=subprocess.STDOUT, text=True) for words in (["apply", "--dry-run"], ["change"])]
        with contextlib.suppress(subprocess.TimeoutExpired):
            waiting[0].wait(3 * SLOWNESS)  # time for a refusal
        it.gamma.shell("echo >/run/gate")
        said = "".join(each.communicate(timeout=60 * SLOWNESS)[0] for each in waiting)
    finally:
        it.gamma.run("umount", "--lazy", helper)
    expect(all(each.returncode == 0 for each in waiting) and "has not loaded" not in said, said)
    same(applying.process.wait(60 * SLOWNESS), 0)
    are_equal(it)


def without_a_majority_nothing_is_applied(it):
    it.power_off(it.beta)
    it.power_off(it.gamma)
    until(lambda: it.status(it.alpha)["corosync"]["nodes"] == [1], "the others are missed")
    refused(it.alpha, "lockstep", "apply", "--yes", saying="no majority")


def run():
    with service_cluster("apply", sys.argv[1], ["r0"], 32 << 20) as it:
        failed = run_scenarios([
            one_edit_on_one_node_starts_a_service,
            a_dry_run_and_an_unanswered_question_change_nothing,
            status_names_a_node_whose_files_differ,
            an_option_is_adjusted_while_the_service_runs,
            secrets_appear_in_no_output,
            changed_services_are_restarted_and_an_excluded_node_is_left,
            wrong_files_reach_no_other_node,
            what_doctor_finds_stops_the_change,
            a_local_edit_is_copied_before_it_is_replaced,
            of_two_concurrent_changes_one_is_refused,
            an_earlier_version_is_listed_compared_and_applied_again,
            a_node_that_was_down_catches_up_before_it_takes_over,
            a_power_loss_leaves_the_old_or_the_new_files,
            a_command_waits_while_its_node_loads_a_version,
            without_a_majority_nothing_is_applied,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
