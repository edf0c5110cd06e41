"""The backup of doc/standby.md, of PostgreSQL under pgbench. gamma restores it.

    backup_scenarios.py STAGE     prints TAP
"""

import re
import sys
from pathlib import Path

from harness import TREE
from harness.checks import ended, expect, has, same, until
from harness.real_services import PSQL, PostgreSQL
from harness.runner import main, run_scenarios
from harness.servers import server_cluster

RESTIC = "restic --repo /var/backups/db --password-file /etc/restic-password"
BALANCES = ("select (select sum(abalance) from pgbench_accounts) - (select sum(delta) from pgbench_history), "
            "(select sum(bbalance) from pgbench_branches) - (select sum(delta) from pgbench_history)")


def ask(node, query):
    return node.shell(f'{PSQL} -Atc "{query}"').strip()


def history(node):
    return set(ask(node, "select mtime, aid, delta from pgbench_history").splitlines())


def a_backup_under_load_has_every_row_that_was_committed_before(site):
    alpha, beta, gamma = site.nodes
    PostgreSQL(site).start(alpha)
    site.add(alpha, "db", "postgresql")
    site.until_safe("db")
    alpha.shell("cd /; runuser -u postgres -- pgbench --initialize --quiet", seconds=120)
    alpha.run("systemd-run", "--unit=load", "--uid=postgres", "pgbench", "--no-vacuum", "--client=2", "--rate=200", "--time=600")
    for text, path in re.findall(r"```ini\n(# (\S+)\n.*?)```", Path(TREE, "doc/standby.md").read_text(encoding="utf-8"), re.S):
        beta.write(path, text)
    beta.shell(f"echo secret >/etc/restic-password; {RESTIC} init && systemctl enable --now backup-db.timer")
    committed = until(lambda: len(rows := history(alpha)) > 300 and rows, "pgbench commits")
    beta.run("systemctl", "start", "backup-db", seconds=240)
    alpha.run("systemctl", "is-active", "load")
    expect(len(history(alpha)) > len(committed), "the load has stalled")
    has(site.verdict("db"), "Safe:")

    gamma.run("sh", "-c", "base64 -d | tar -xC /", stdin=beta.shell("tar -cC / var/backups/db etc/restic-password | base64"))
    gamma.shell(f"{RESTIC} restore latest --target /root/restored && for each in etc/postgresql var/lib/postgresql; do "
                "rm -r /$each && mv /root/restored/$each /$each; done; systemctl start postgresql@$(ls /usr/lib/postgresql)-main", seconds=240)
    same(committed - history(gamma), set())
    same(ask(gamma, BALANCES), "0|0")


def a_standby_freezes_the_primary(site):
    site.alpha.shell("echo cached >/srv/db/late")
    same(site.beta.run("lockstep", "snapshot", "db", "--freeze", "--", "cat", "late"), "cached\n")
    site.alpha.run("timeout", "5", "touch", "/srv/db/thawed")


def the_primary_thaws_without_its_caller(site):
    site.beta.shell("coproc { exec /usr/lib/lockstep/lockstep-setup freeze db; }; read -r <&${COPROC[0]}; kill -KILL $COPROC_PID")
    expect(site.alpha.try_run("fsfreeze", "-f", "/srv/db").returncode != 0, "it was not frozen")
    site.alpha.run("touch", "/srv/db/thawed-again", seconds=30)
    site.until_safe("db")


def an_existing_backup_finds_the_real_files_and_never_the_stale_ones(site):
    backup = "tar -c /var/lib/postgresql 2>/dev/null | tar -t"
    site.alpha.shell("touch /var/lib/postgresql/after-add")
    has(site.alpha.shell(backup), "after-add", "PG_VERSION")
    site.alpha.run("systemd-run", "--unit=login", "--working-directory=/var/lib/postgresql", "sleep", "600")
    site.alpha.run("lockstep", "evict", "db", seconds=120)
    site.until_safe("db")
    has(site.beta.shell(f"{RESTIC} backup -q /var/lib/postgresql && {RESTIC} ls latest"), "after-add", "PG_VERSION")
    same([each for each in site.alpha.shell(backup).split() if not each.endswith("/")], [])
    site.beta.run("lockstep", "evict", "db", seconds=120)
    site.until_safe("db")
    expect("force" not in site.alpha.run("lockstep", "history"), "a move needed force")


def a_failed_snapshot_adds_no_backup(site):
    """The directories are in the cache, so restic fails only to read the files."""
    before = site.beta.shell(f"{RESTIC} list snapshots")
    ended(site.beta.try_run("lockstep", "snapshot", "db", "--room", "4", "--", "sh", "-c", "find . -ls >/dev/null; "
                            f"while [ -z \"$(journalctl -t lockstep-db -g 'Snapshot .* has failed' -q)\" ]; do sleep 0.2; done; exec {RESTIC} backup --force .",
                            seconds=240), 125, "its room is used up")
    same(site.beta.shell(f"{RESTIC} unlock -q; {RESTIC} list snapshots"), before)
    site.alpha.run("systemctl", "stop", "load")


FREEZE = "coproc { exec /usr/lib/lockstep/lockstep-setup freeze db; }; read -r <&${COPROC[0]}; "


def the_monitor_thaws_when_all_processes_of_a_freeze_are_killed(site):
    site.alpha.shell(FREEZE + "all=$(pgrep -f 'lockstep-setu[p] freeze d[b]$'); kill -STOP $(echo $all | cut -d ' ' -f -2); kill -KILL $all")
    site.alpha.run("touch", "/srv/db/thawed-by-the-monitor", seconds=30)
    site.until_safe("db")


def a_frozen_file_system_is_not_safe(site):
    site.alpha.run("fsfreeze", "-f", "/srv/db")
    site.until_verdict("db", "Not safe.*has not answered.*fsfreeze --unfreeze /srv/db", site.gamma)
    site.alpha.run("fsfreeze", "-u", "/srv/db")
    site.until_safe("db")


def a_move_ends_a_freeze_and_fails_its_snapshot(site):
    """The service is down, so that the stop of the mount meets the freeze."""
    site.alpha.run("sed", "-i", r"/ocf lockstep:service/,/^        }/d; /ocf lockstep:tickle/,/^        }/d; /data-paths/d; /^ *address /d", "/etc/lockstep.conf")
    site.alpha.run("lockstep", "apply", "--yes", seconds=120)
    site.until_safe("db")
    has(site.alpha.shell(FREEZE.replace("freeze db", "freeze db 2>&1") + "exec 3<&${COPROC[0]}; lockstep evict db; exec {COPROC[1]}>&-; cat <&3", seconds=120),
        "have thawed before the snapshot was taken")
    site.until_safe("db")
    has(site.alpha.run("journalctl", "-t", "lockstepd"), "is in use by lockstep-setup")
    site.beta.run("touch", "/srv/db/moved", seconds=30)


def run():
    with server_cluster("backup", sys.argv[1]) as site:
        failed = run_scenarios([a_backup_under_load_has_every_row_that_was_committed_before, a_failed_snapshot_adds_no_backup,
                                an_existing_backup_finds_the_real_files_and_never_the_stale_ones, a_standby_freezes_the_primary,
                                the_primary_thaws_without_its_caller, the_monitor_thaws_when_all_processes_of_a_freeze_are_killed,
                                a_frozen_file_system_is_not_safe, a_move_ends_a_freeze_and_fails_its_snapshot], site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
