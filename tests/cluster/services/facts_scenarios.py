"""The verdict about what a service of commands really does: its files, its sockets and its file system.
facts_systemd_scenarios.py has units, real servers and Pacemaker.

    facts_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import expect, has, same, until
from harness.runner import first_of, main, run_scenarios
from harness.service_cluster import service_cluster

ADDRESS = "10.78.0.100"
CHECK_DRBD = "/usr/lib/drbd/check_drbd"
# It listens where /run/listen says, and runs each line of /run/orders in a new shell.
SERVER = """import os, socket, subprocess
kind, host, *only_six = open("/run/listen").read().split()
held = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, getattr(socket, kind))
if ":" in host:
    held.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, bool(only_six))
held.bind((host, 7000))
if kind == "SOCK_STREAM":
    held.listen()
for line in os.fdopen(os.open("/run/orders", os.O_RDWR)):
    subprocess.run(line, shell=True)
    open("/run/done", "w").close()
"""
POLICY = """common {{ promotion self; }}
resource r0 {{
    prefer alpha;
    services {{
        mount /dev/drbd0 /srv ext4;
        {more}
        command app {{
            start "test ! -e /srv/ballast && echo started >>/var/lib/starts && {{ setsid python3 -IS /etc/app.py >/dev/null 2>&1 & echo $! >/run/app; }}";
            stop "test ! -e /run/app || kill $(cat /run/app); rm -f /run/app";
            monitor "date >/var/lib/monitored; test -e /run/app";
            monitor-interval 1;
        }}
        address {address}/24 eth0;
    }}
}}
"""


def declare(it, more=""):
    it.apply(it.alpha, POLICY.format(more=more, address=ADDRESS))


def verdict(it):
    """As another node than the Primary gives it."""
    return " ".join(it.gamma.on_terminal("lockstep", "status", "all").split())


def says(it, *parts):
    until(lambda: all(each in verdict(it) for each in parts), lambda: f"{parts} in: {verdict(it)}", 30)


def is_safe(it):
    says(it, "The service runs on alpha. Safe: ")


def kinds(it, level="faults"):
    return [each["kind"] for each in it.status(it.gamma)[level] if each.get("kind") and not each["ended"]]


def service_runs(it, line):
    it.alpha.run("rm", "-f", "/run/done")
    it.alpha.run("tee", "/run/orders", stdin=f"{line}\n")
    until(lambda: it.alpha.try_run("test", "-e", "/run/done").returncode == 0, f"the service has run {line}")


def restart(it, listen="SOCK_STREAM 0.0.0.0"):
    it.alpha.write("/run/listen", listen)
    it.alpha.run("lockstep", "restart", "r0", seconds=90)


def logs_and_the_files_of_others_are_no_state(it):
    it.create("drbdadm primary r0; mkfs.ext4 -q /dev/drbd0; drbdadm secondary r0")
    for node in it.nodes:
        node.write("/etc/app.py", SERVER)
        node.shell("mkfifo /run/orders; echo SOCK_STREAM 0.0.0.0 >/run/listen; mkdir /var/lib/app")
    declare(it)
    is_safe(it)
    service_runs(it, "for each in /srv/a /var/log/app /tmp/a /var/tmp/a /var/cache/a /var/lib/app/a.pid; do echo a >>$each; done")
    it.alpha.shell("echo a >/var/lib/app/administrator")
    # The events arrive in order, and the verdict would name the others first.
    service_runs(it, "echo a >>/var/lib/zzz")
    says(it, "writes /var/lib/zzz, which is not replicated")
    it.alpha.run("rm", "/var/lib/zzz")
    is_safe(it)


def one_write_of_a_process_that_has_ended_is_named(it):
    it.alpha.shell("kill -STOP $(pidof lockstep-facts)")
    service_runs(it, "sh -c 'echo a >>/var/lib/app/records'; true")
    it.alpha.shell("kill -CONT $(pidof lockstep-facts)")
    says(it, "Not safe: on alpha, the service's process", "/var/lib/app/records", "Move the data to /srv", "local-files")
    same(kinds(it), ["state-outside"])
    has(it.beta.try_run(CHECK_DRBD).stdout, "WARNING", "/var/lib/app/records")


def a_look_that_hangs_is_unknown(it):
    it.alpha.run("rm", "-f", "/var/lib/app/records")
    is_safe(it)
    it.alpha.shell("kill -STOP $(pidof lockstep-facts)")
    says(it, "Unknown whether it is safe: on alpha, lockstep-facts")
    it.alpha.shell("kill -KILL $(pidof lockstep-facts)")
    is_safe(it)


def only_evidence_ends_the_doubt(it):
    service_runs(it, "echo a >>/var/lib/app/records")
    says(it, "Not safe", "/var/lib/app/records")
    it.alpha.run("lockstep", "reload")
    it.kill_daemon(it.alpha)
    says(it, "lockstepd does not run")
    it.start_daemon(it.alpha)
    says(it, "Not safe: on alpha, the service's process", "/var/lib/app/records")
    starts = it.alpha.run("cat", "/var/lib/starts")
    declare(it, "local-files /var/lib/app/rec*;")
    is_safe(it)
    declare(it)
    same(it.alpha.run("cat", "/var/lib/starts"), starts)
    service_runs(it, "echo a >/var/lib/app/draft; mv /var/lib/app/draft /var/lib/app/state")
    says(it, "Not safe", "/var/lib/app/state, which is")
    restart(it)
    says(it, "The service runs on alpha. Not safe", "/var/lib/app/state")
    it.alpha.run("lockstep", "evict", "r0", "--to", "beta", seconds=90)
    it.kill_daemon(it.alpha)
    says(it, "lockstepd does not run")
    it.start_daemon(it.alpha)
    says(it, "The service runs on beta. Not safe: on alpha,", "has written /var/lib/app/state", "delete the old copy")
    it.alpha.run("rm", "/var/lib/app/state")
    says(it, "The service runs on beta. Safe: ")
    it.alpha.run("lockstep", "evict", "r0", "--to", "alpha", seconds=90)
    is_safe(it)


def a_file_that_a_replicated_mount_covers_is_named(it):
    service_runs(it, "cd /var/lib/app; mount --bind /srv /var/lib/app; echo a >>covered; echo a >>/var/lib/aaa")
    says(it, "writes /var/lib/aaa and further files")
    it.alpha.run("rm", "/var/lib/aaa")
    says(it, "Not safe", "writes /var/lib/app/covered on another file system", "started before the mount")
    it.alpha.run("umount", "/var/lib/app")
    restart(it)
    is_safe(it)


def a_data_path_must_be_replicated(it):
    it.alpha.write("/etc/shares", "/srv/new/share\n/var/lib/app\n")
    declare(it, 'data-paths "cat /etc/shares";')
    says(it, "Not safe: on alpha, the service keeps data in /var/lib/app, which is not replicated")
    declare(it, 'data-paths "cat /etc/none";')
    says(it, "Unknown whether it is safe: on alpha, the command of data-paths has failed", "/etc/none")
    declare(it, 'data-paths "head -1 /etc/shares";')
    is_safe(it)


def a_mount_must_be_replicated(it):
    declare(it, "mount /var/lib/app /mnt none bind;")
    says(it, "Not safe: on alpha, /mnt is mounted from", "not replicated")
    same(kinds(it), ["mount-not-replicated"])
    declare(it)
    is_safe(it)


def the_service_itself_must_listen_at_the_address(it):
    it.alpha.shell("setsid python3 -IS -c 'import socket, signal; held = socket.create_server((\"\", 22)); signal.pause()' "
                   ">/dev/null 2>&1 &")
    for deaf, hearing in ("SOCK_STREAM 127.0.0.1", "SOCK_DGRAM 0.0.0.0"), ("SOCK_STREAM :: only", "SOCK_STREAM ::"):
        restart(it, deaf)
        says(it, f"Not safe: on alpha, nothing of the service listens at its address {ADDRESS}")
        same(kinds(it), ["no-listener"])
        restart(it, hearing)
        is_safe(it)
    restart(it, "SOCK_STREAM 127.0.0.1")
    declare(it, f"unchecked-addresses {ADDRESS};")
    is_safe(it)
    restart(it)


def record_error(it):
    it.alpha.shell("echo test >/sys/fs/ext4/$(basename $(readlink /sys/dev/block/$(mountpoint -d /srv)))/trigger_fs_error")
    says(it, "Not safe: on alpha, the file system /srv has recorded errors")


def a_check_in_maintenance_ends_the_errors(it):
    record_error(it)
    it.alpha.shell("set -e; lockstep maintenance r0; kill $(cat /run/app); rm /run/app; umount /srv; "
                   "e2fsck -fy /dev/drbd0 || test $? = 1; lockstep release r0")
    is_safe(it)


def recorded_errors_are_named_and_repaired_before_the_next_mount(it):
    record_error(it)
    same(kinds(it), ["file-system-errors"])
    restart(it)
    is_safe(it)
    has(it.alpha.run("lockstep", "log"), "/dev/drbd0 has recorded errors")
    expect("with errors" not in it.alpha.run("dumpe2fs", "-h", "/dev/drbd0"), "the file system is still marked")


def a_full_file_system_is_a_warning_and_a_failed_start_names_it(it):
    it.alpha.shell("fallocate -l $(($(df -k --output=avail /srv | tail -1) * 97 / 100))K /srv/ballast")
    says(it, "Safe: ", "Warning: the file system /srv is nearly full")
    it.alpha.shell("fallocate -l $(df -k --output=avail /srv | tail -1)K /srv/more")
    says(it, "Warning: the file system /srv is full")
    same(kinds(it, "warnings"), ["file-system-full"])
    has(it.beta.try_run(CHECK_DRBD).stdout, "WARNING", "/srv is full")
    it.alpha.try_run("lockstep", "restart", "r0", seconds=90)
    until(lambda: "the file system /srv is full; exit code 1" in it.alpha.run("lockstep", "log"), "the log names the cause")


def run():
    with service_cluster("facts", sys.argv[1], ["r0"], 32 << 20) as it:
        failed = run_scenarios(first_of([
            logs_and_the_files_of_others_are_no_state,
            one_write_of_a_process_that_has_ended_is_named,
            a_look_that_hangs_is_unknown,
            only_evidence_ends_the_doubt,
            a_file_that_a_replicated_mount_covers_is_named,
            a_data_path_must_be_replicated,
            a_mount_must_be_replicated,
            the_service_itself_must_listen_at_the_address,
            a_check_in_maintenance_ends_the_errors,
            recorded_errors_are_named_and_repaired_before_the_next_mount,
            a_full_file_system_is_a_warning_and_a_failed_start_names_it,
        ]), it)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
