"""Mistakes and secrets in lockstep.conf and in recipes, on three nodes that run a service.

    mistake_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import expect, has, refused, same, until
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

SECRET = "nobody-may-see-this"
CONF = "/etc/lockstep.conf"
ADD = "lockstep add notes --recipe /tmp/recipe --disk /dev/new --address 10.78.0.100/24 --yes".split()
MOUNT = "services { mount @device@ @directory@ ext4; }\n"


def policy(placement="prefer alpha;", step="", name="keeper", monitor="test -e /run/keeper"):
    return f"""# The service.
common {{ promotion self; }}
resource r0 {{
    {placement}
    services {{
        command "{name}" {{ start "touch /run/keeper"; stop "rm -f /run/keeper"; monitor "{monitor}"; monitor-interval 1; }}
        {step}
    }}
}}
"""


def write_everywhere(it, text):
    for node in it.nodes:
        node.write(CONF, text)
        node.run("lockstep", "reload")


def an_accepted_file_keeps_its_meaning_and_gives_a_warning(it):
    it.create()
    old = policy("exclude beta; exclude alpha;", "ocf heartbeat:Dummy { state /run/dummy; stat x; }")
    write_everywhere(it, old)
    it.run_on(r0="beta")
    warnings = f"{CONF}:4: this 'exclude' replaces that of line 4", "heartbeat:Dummy has no parameter 'stat'"
    until(lambda: f"on gamma: {warnings[0]}" in it.gamma.run("lockstep", "status"), "gamma's own warning")
    has(it.gamma.run("lockstep", "log"), *warnings)
    has(it.gamma.run("lockstep", "doctor"), *warnings, "0 errors")
    for comment in "# the first version\n", "# the second\n# version\n":
        has(it.apply(it.gamma, comment + old), "warning on alpha, beta, gamma", "is applied")
    it.whole()
    it.power_off(it.beta)
    it.run_on(r0="gamma")
    it.start(it.beta)
    it.whole()


def the_warning_ends_with_the_mistake(it):
    it.apply(it.gamma, policy())
    until(lambda: CONF not in it.gamma.run("lockstep", "status"), "the end of the warning")
    it.run_on(r0="gamma")


def apply_refuses_a_new_mistake(it):
    for text, saying in ((policy("services { unit backup; }"), "this 'services' replaces that of line 4"),
                         (policy("prefer alpha\n exclude beta;"), "'prefer' has no semicolon"),
                         (policy("prefer Alpha;"), "corosync.conf does not list"),
                         (policy(step="ocf lockstep:service { units a; chek true; }"), "did you mean 'check'?")):
        it.alpha.write(CONF, text)
        refused(it.alpha, "lockstep", "apply", "--yes", saying=saying)
    same(it.gamma.run("cat", CONF), policy())


def other_line_ends_restart_nothing(it):
    it.alpha.write(CONF, policy().replace("\n", "\r"))
    said = has(it.alpha.run("lockstep", "apply", "--dry-run"), "only the line ends")
    expect("restart" not in said, said)


def no_mode_is_widened(it):
    for node in it.nodes:
        node.run("chmod", "644" if node is it.alpha else "600", CONF)
    it.apply(it.alpha, policy() + "# no secret\n")
    same([node.run("stat", "-c", "%a", CONF) for node in it.nodes], ["644\n", "600\n", "600\n"])


def other_users_cannot_read_a_password(it):
    monitor = f"PGPASSWORD={SECRET} ps -e -ww -o args >/run/list && mv /run/list /run/processes; test -e /run/keeper"
    it.alpha.write(CONF, policy(monitor=monitor))
    has(it.alpha.run("lockstep", "doctor"), "seems to contain a password")
    said = has(it.alpha.run("lockstep", "apply", "--yes"), f"On alpha: the mode of {CONF} would change from 0644 to 0600")
    same(it.alpha.run("stat", "-c", "%a", CONF), "600\n")
    until(lambda: it.gamma.try_run("test", "-e", "/run/processes").returncode == 0, "the monitor")
    said += has(it.gamma.run("cat", "/run/processes"), "lockstepd")
    it.alpha.write(CONF, f"fencing {{ device a {{ password={SECRET}; }} }}")
    for command in "doctor", "reload", "apply --dry-run", "log":
        said += has(it.alpha.shell(f"lockstep {command} 2>&1 || true"), "'password=***' has one value")
    expect(SECRET not in said, said)
    it.apply(it.alpha, policy())


def an_escape_character_does_not_reach_the_terminal(it):
    it.alpha.write(CONF, policy(name="a\x1b[2J", monitor="false"))
    refused(it.alpha, "lockstep", "apply", "--yes", saying="has a control character")
    it.alpha.run("lockstep", "apply", "--yes", "--force")
    until(lambda: "[2J" in it.gamma.run("lockstep", "status"), "the failed step", 60)
    said = it.gamma.shell("lockstep status; lockstep log; lockstep explain r0; lockstep history")
    expect("\x1b" not in said, repr(said))


def add_refuses_a_slip(it):
    for text, saying in (("disable a.service\nlink /var/lib/a;\n" + MOUNT, "/tmp/recipe:1: 'disable' has no semicolon"),
                         ("services { mount @device@ @directory@ ext4;\nocf lockstep:service { units a; chek b; } }",
                          "/tmp/recipe:2: the agent lockstep:service has no parameter 'chek'"),
                         ('file /etc/a "b" { group nobody-has-this; }\n' + MOUNT, "on beta: there is no group")):
        it.alpha.write("/tmp/recipe", text)
        refused(it.alpha, *ADD, saying=saying)
    refused(it.alpha, *ADD, "--directory", "/srv/my data", saying="--directory: this is no whole path")
    refused(it.alpha, "setpriv", "--reuid", "1", *ADD, saying="run it as root")


def add_keeps_a_password_private(it):
    it.alpha.write("/tmp/recipe", f"""file /etc/a.env "DB_PASSWORD={SECRET}";
        file /etc/a.ini "password = {SECRET}" {{ group daemon; }}
        file /etc/a.conf "plain";
        initialize "TOKEN={SECRET} ps -e -ww -o args >/run/processes && true";
        {MOUNT}""")
    said = it.alpha.run(*ADD, seconds=180) + has(it.alpha.run("cat", "/run/processes"), "lockstepd")
    expect(SECRET not in said, said)
    same(it.beta.run("stat", "-c", "%a %G", "/etc/a.env", "/etc/a.ini", "/etc/a.conf"), "600 root\n640 daemon\n644 root\n")


def run():
    with service_cluster("mistake", sys.argv[1], ["r0"], 16 << 20) as it:
        for node in it.alpha, it.beta:
            node.add_disk("new", 16 << 20)
        failed = run_scenarios([
            an_accepted_file_keeps_its_meaning_and_gives_a_warning,
            the_warning_ends_with_the_mistake,
            apply_refuses_a_new_mistake,
            other_line_ends_restart_nothing,
            no_mode_is_widened,
            other_users_cannot_read_a_password,
            add_refuses_a_slip,
            add_keeps_a_password_private,
            an_escape_character_does_not_reach_the_terminal,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
