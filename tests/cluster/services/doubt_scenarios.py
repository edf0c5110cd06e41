"""The verdict after a service has failed on a standby, for that resource and for those that need it. One story.

    doubt_scenarios.py STAGE     prints TAP
"""

import re
import sys

from harness.checks import expect, has, until
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

RESOURCE = """resource {name} {{
    {rules}
    services {{
        command {name} {{
            start "test ! -e /run/{name}-broken && touch /run/{name}";
            stop "rm -f /run/{name}";
            monitor "test -e /run/{name}";
            monitor-interval 1;
        }}
    }}
}}
"""
HEAD = 'common { promotion self; }\nhandlers { notify command "cat >>/run/mail"; }\n'
POLICY = HEAD + "".join(RESOURCE.format(name=name, rules=rules) for name, rules in (
    ("db", "prefer alpha beta;"), ("app", "with db;"), ("web", "after app; prefer gamma;")))
DOUBT = "on alpha, command db could not be started, and has not run there since."


def verdicts(it):
    said = it.gamma.on_terminal("lockstep", "status", "all")
    return dict(zip(sorted(it.names), re.findall(r"^  (The service .*?)\s*$", said, re.MULTILINE)))


def until_verdict(it, name, part):
    until(lambda: part in verdicts(it).get(name, ""), lambda: f"{part!r} for {name}, in {verdicts(it)}", 60)


def break_on(node, name):
    node.shell(f"touch /run/{name}-broken; rm /run/{name}")


def a_resource_is_no_safer_than_those_that_it_needs(it):
    it.create()
    it.apply(it.alpha, POLICY)
    it.run_on(db="alpha", app="alpha", web="gamma")
    it.until_safe()
    break_on(it.alpha, "db")
    it.run_on(db="beta", app="beta", web="gamma")
    until_verdict(it, "db", DOUBT)
    for name in it.names:
        until_verdict(it, name, f"Not safe: {DOUBT}")
    has(verdicts(it)["web"], "It needs resource db", "lockstep evict db --to alpha")


def the_failure_is_notified_once_and_listed_once(it):
    def mail():
        return "".join(node.try_run("cat", "/run/mail").stdout for node in it.nodes)
    until(lambda: "resource db: moved" in mail() and "has failed on" in mail(), "both notifications")
    expect(len(re.findall(r"^resource db: .*has failed", mail(), re.MULTILINE)) == 1, mail())
    expect("this node" not in mail(), mail())

    def is_listed_as_warning():
        overview = it.alpha.on_terminal("lockstep", "status")
        expect(overview.count(DOUBT.removeprefix("on alpha, ")) == 1, overview)
        has(overview, "on alpha", "lockstep evict db --to alpha")
        return "service warning" in overview
    until(is_listed_as_warning, "the warning takes the place of the verdict's cause")


def neither_apply_nor_a_restart_of_the_daemon_ends_the_doubt(it):
    it.apply(it.beta, POLICY + "# a comment\n")
    it.alpha.run("lockstep", "reload")
    until_verdict(it, "db", DOUBT)
    it.kill_daemon(it.alpha)
    until(lambda: len(it.status(it.gamma)["members"]) == 2, "gamma misses the daemon")
    it.start_daemon(it.alpha)
    until_verdict(it, "db", DOUBT)


def the_move_that_the_verdict_names_ends_it(it):
    it.alpha.run("rm", "/run/db-broken")
    it.beta.run("lockstep", "evict", "db", "--to", "alpha")
    it.until_safe()


def a_database_is_safe_although_its_application_may_not_start(it):
    for node in (it.beta, it.gamma):
        node.run("touch", "/run/app-broken")
    it.alpha.try_run("lockstep", "evict", "db", "--to", "beta")
    until_verdict(it, "app", "on beta, command app could not be started, and has not run there since")
    it.run_on(db="alpha", app="alpha")
    until_verdict(it, "db", "Safe: ")
    expect("Safe: " not in verdicts(it)["app"], verdicts(it))
    it.power_off(it.alpha)
    until(lambda: it.places().get("db", "alpha") != "alpha", "db runs on a survivor", 60)


def run():
    with service_cluster("doubt", sys.argv[1], ["db", "app", "web"], 8 << 20) as it:
        failed = run_scenarios([
            a_resource_is_no_safer_than_those_that_it_needs,
            the_failure_is_notified_once_and_listed_once,
            neither_apply_nor_a_restart_of_the_daemon_ends_the_doubt,
            the_move_that_the_verdict_names_ends_it,
            a_database_is_safe_although_its_application_may_not_start,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
