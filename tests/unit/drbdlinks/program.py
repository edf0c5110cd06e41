#!/usr/bin/env python3
"""drbdlinks as an administrator and a cluster manager see it, on real trees and mounts.

usage: program.py DRBDLINKS
"""
import os
import shutil
import subprocess
import sys
import xml.etree.ElementTree

from harness.drbdlinks import surroundings
from harness.drbdlinks.surroundings import (CONFIG, COPIES, EXTRA, PLACE, SHARED, clear, differences, read, tree,
                                            umount, write)
from harness.tap import Tap

HTTPD = f"{PLACE}/etc/httpd"
PGSQL = f"{PLACE}/var/lib/pgsql"
OK = "info: DRBD Links OK (present)\n"
STOPPED = "info: DRBD Links stopped (not set up)\n"


class LinkedTree:
    """Two links, a directory and a file, unless a test wants others."""

    def __init__(self, program):
        self.program = program
        self.tap = Tap()

    def run(self, *words, **environment):
        return surroundings.run(self.program, *words, **environment)

    def prepare(self, *lines):
        clear()
        write(f"{HTTPD}/conf", "local")
        write(PGSQL, "local")
        write(f"{SHARED}{HTTPD}/conf", "shared")
        write(f"{SHARED}{PGSQL}", "shared")
        self.configure(*(lines or (f"link('{HTTPD}')", f"link('{PGSQL}')")))
        return tree()

    @staticmethod
    def configure(*lines, file=CONFIG):
        write(file, "\n".join((f"mountpoint('{SHARED}')", "selinux(0)", *lines)) + "\n")

    def check(self, name, good, *detail):
        self.tap.check(name, good, "\n".join(map(str, detail)))


def check_command_line(b):
    b.prepare()
    codes = {words: b.run(*words).returncode
             for words in ((), ("strat",), ("start", "stop"), ("--nonsense", "start"), ("-c",),
                           ("-s", "", "start"), ("-s", "a/b", "start"))}
    said = b.run("strat").stderr
    b.check("an unknown command is wrong usage, and the nearest is named",
            set(codes.values()) == {2} and "did you mean start?" in said, codes, said)
    known = {verb: b.run(verb).returncode
             for verb in ("start", "status", "monitor", "auto", "list", "checklinks",
                          "initialize_shared_storage", "stop", "meta-data", "clean",
                          "validate-all")}
    b.check("all commands of the original are there", set(known.values()) == {0}, known)
    write(f"{PLACE}/other.conf", read(CONFIG))
    os.unlink(CONFIG)
    done = [b.run("-c", f"{PLACE}/other.conf", "-s", ".aside", "-vv", "start"),
            b.run("--config-file=other.conf", "--suffix=.aside", "-v", "-v", "status")]
    b.check("-c, -s and -v, in their short and long forms",
            os.path.exists(f"{HTTPD}.aside") and "rename" in done[0].stdout
            and done[1].stdout == OK, *done)


def check_ocf(b):
    b.prepare()
    other = f"{PLACE}/group.conf"
    b.configure(f"link('{PGSQL}')", file=other)
    ocf = {"OCF_RA_VERSION_MAJOR": "1", "OCF_RESKEY_configfile": other,
           "OCF_RESKEY_suffix": ".ocf"}
    steps = [b.run(verb, "ignored", **ocf).returncode
             for verb in ("validate-all", "monitor", "start", "monitor", "start", "stop", "monitor",
                          "stop")]
    steps.append(b.run("promote", **ocf).returncode)
    b.run("start", **ocf)
    b.check("as a resource it takes file and suffix from the environment",
            steps == [0, 7, 0, 0, 0, 0, 7, 0, 3] and os.path.exists(f"{PGSQL}.ocf")
            and not os.path.islink(HTTPD), steps)
    os.unlink(PGSQL)
    broken = b.run("monitor", **ocf)
    b.check("a resource that fails says why in one line that the cluster manager shows",
            broken.returncode == 1 and broken.stderr.startswith("ocf-exit-reason:")
            and broken.stderr.count("\n") == 1, broken)
    b.run("stop", **ocf)
    b.run("start", **ocf)
    surroundings.umount(surroundings.SHARED)
    left = [b.run("monitor", **ocf, OCF_RESKEY_CRM_meta_interval=each).returncode
            for each in ("0", "10000")]
    surroundings.mount_shared()
    b.check("links that a crash has left are no resource that runs", left == [7, 1], left)
    done = b.run("meta-data")
    root = xml.etree.ElementTree.fromstring(done.stdout)
    parameters = {each.get("name"): each.find("content").get("default")
                  for each in root.iter("parameter")}
    limits = {each.get("name"): each.get("timeout") for each in root.iter("action")}
    b.check("meta-data names parameters and limits of time", root.tag == "resource-agent"
            and parameters == {"configfile": CONFIG, "suffix": ".drbdlinks"}
            and limits["start"] == limits["stop"] == "1m" and limits["monitor"] == "20s"
            and root.get("version")[0].isdigit(), done.stdout)


def check_by_ocf_tester(b):
    b.prepare()
    own = f"{PLACE}/own.conf"
    b.configure(f"link('{HTTPD}')", f"link('{PGSQL}')", file=own)
    before = tree()
    # It looks whether others may run the agent, and asks the machine's own /etc who they are.
    agent = shutil.copy(b.program, PLACE)
    umount("/etc")
    done = surroundings.run("ocf-tester", "-n", "links", "-o", f"configfile={own}", agent)
    surroundings.mount_empty("/etc")
    os.unlink(agent)
    b.check("ocf-tester finds nothing wrong", done.returncode == 0 and tree() == before
            and "passed all tests" in done.stdout, done.stdout, done.stderr)


def check_configuration(b):
    b.prepare()
    b.configure(f"link('{HTTPD}')", file=f"{EXTRA}/2.conf")
    write(f"{EXTRA}/1.conf", f"usebindmount(1)\nlink('{PLACE}/first')\n")
    write(f"{EXTRA}/ignored", "nonsense")
    write(f"{PLACE}/own.conf", f"mountpoint('{SHARED}')\nlink('{PLACE}/own', '/elsewhere/')\n")
    done = b.run("-c", f"{PLACE}/own.conf", "list")
    b.check("drbdlinks.d belongs to every configuration, sorted by name", done.stdout == (
        f"{PLACE}/own /elsewhere 0\n{PLACE}/first {SHARED}{PLACE}/first 1\n"
        f"{HTTPD} {SHARED}{HTTPD} 1\n"), done)
    before = b.prepare(f"open('{PLACE}/executed', 'w')", f"link('{HTTPD}')")
    done = b.run("start")
    b.check("a configuration is never run", done.returncode == 1 and tree() == before
            and f"{CONFIG}:3" in done.stderr, done)
    write(CONFIG, f"link('{HTTPD}')\n")
    done = b.run("start")
    b.check("a link that needs a mountpoint and has none ends with 3", done.returncode == 3, done)
    write(CONFIG, "debug(1)\n")
    codes = {verb: b.run(verb).returncode for verb in ("start", "status", "monitor")}
    b.check("without a mountpoint monitor ends with 2, others with 4",
            codes == {"start": 4, "status": 4, "monitor": 2}, codes)
    os.unlink(CONFIG)
    codes = {verb: b.run(verb).returncode for verb in ("status", "monitor", "start", "stop")}
    b.check("a missing configuration is stopped for status and monitor, an error for others",
            codes == {"status": 3, "monitor": 7, "start": 4, "stop": 4}, codes)


def check_start_and_stop(b):
    before = b.prepare()
    start = b.run("start")
    linked = read(f"{HTTPD}/conf"), read(PGSQL), os.readlink(HTTPD)
    aside = read(f"{HTTPD}.drbdlinks/conf")
    up = tree()
    again = b.run("-v", "start")
    b.check("start puts what is local aside and links to what is shared",
            start.returncode == 0 and aside == "local"
            and linked == ("shared", "shared", f"{SHARED}{HTTPD}"), start, linked)
    b.check("a second start changes nothing", again.returncode == 0 and tree() == up
            and f"{HTTPD} is up" in again.stdout, again)
    stop = b.run("stop")
    b.check("stop restores the original files", stop.returncode == 0 and tree() == before, stop,
            differences(before, tree()))
    again = b.run("-v", "stop")
    b.check("a second stop changes nothing", again.returncode == 0 and tree() == before
            and f"{HTTPD} is down" in again.stdout, again)


def check_holders(b):
    b.prepare()
    with open(f"{HTTPD}/conf", encoding="ascii"):
        start = b.run("start")
    b.check("start names a process that keeps a local file open", start.returncode == 0
            and f"process {os.getpid()} (python3) still uses the local files in {HTTPD}.drbdlinks" in start.stderr, start)
    b.run("stop")
    again = b.run("start")
    b.check("and is silent once the file is closed", again.stderr == "", again)


def check_absence(b):
    b.prepare(f"link('{PLACE}/etc/new')", f"link('{HTTPD}')")
    write(f"{SHARED}{PLACE}/etc/new", "shared")
    before = tree()
    start = b.run("start")
    up = os.path.islink(f"{PLACE}/etc/new"), b.run("status").stdout
    stop = b.run("stop")
    b.check("where nothing was there is a link after start, and nothing after stop",
            start.returncode == stop.returncode == 0 and up == (True, OK) and tree() == before,
            start, stop, up, differences(before, tree()))


def check_bind_mounts(b):
    before = b.prepare("usebindmount(1)", f"link('{HTTPD}')", f"link('{PGSQL}')")
    start = b.run("start")
    up = (os.path.ismount(HTTPD), read(f"{HTTPD}/conf"), read(PGSQL), os.path.islink(PGSQL),
          b.run("status").stdout)
    umount(PGSQL)
    lost = b.run("status")
    mended = b.run("start")
    stop = b.run("stop")
    b.check("bind mounts of a directory and a file come, are missed, come again and go",
            start.returncode == mended.returncode == stop.returncode == 0
            and up == (True, "shared", "shared", False, OK) and lost.returncode == 1
            and tree() == before, start, up, lost, mended, stop, differences(before, tree()))
    b.run("start")
    subprocess.run(["mount", "--make-shared", PLACE], check=True)  # as under systemd
    moved = f"{PLACE}/etc/.httpd.drbdlinks-busy"
    with open(f"{HTTPD}/conf", encoding="utf-8"), open(PGSQL, encoding="utf-8"):
        busy = b.run("stop")
        b.check("mounts in use do not fail the stop, and stay in the mount table under another name",
                busy.returncode == 0 and f"fuser -vm {moved}" in busy.stderr and moved in surroundings.mounts().values()
                and read(f"{HTTPD}/conf") == read(PGSQL) == "local", busy)
        again = [b.run(verb).returncode for verb in ("monitor", "start", "monitor", "stop")]
        b.check("the links start and stop beside them", again == [7, 0, 0, 0] and read(f"{moved}/conf") == "shared", again)
    done = b.run("stop")
    subprocess.run(["mount", "--make-private", PLACE], check=True)
    b.check("the next stop removes them", done.returncode == 0 and tree() == before, done, differences(before, tree()))


def check_edits(b):
    b.prepare()
    shared = f"{SHARED}{PGSQL}"
    os.chown(shared, 12, 34)
    os.chmod(shared, 0o640)
    b.run("start")
    subprocess.run(["sed", "-i", "s/shared/edited/", PGSQL], check=True)
    done = b.run("monitor")
    b.check("monitor copies a file that sed -i has put in place of a link, and restores the link",
            done.returncode == 0 and os.path.islink(PGSQL) and tree()[shared] == ("-rw-r-----", 12, 34, "edited")
            and read(f"{SHARED}{PLACE}/var/lib/.pgsql.drbdlinks-previous") == "shared"
            and sorted(os.listdir(os.path.dirname(PGSQL))) == ["pgsql", "pgsql.drbdlinks"], done, tree())
    os.rename(PGSQL, f"{PGSQL}~")
    with subprocess.Popen(["sh", "-c", f"sleep 0.3; (printf half; sleep 0.3; printf ' and half') >{PGSQL}"]):
        done = b.run("monitor")
    b.check("it waits for an editor that has moved the link away", done.returncode == 0 and read(shared) == "half and half", done)
    subprocess.run(["sed", "-i", "s/.*/last/", PGSQL], check=True)
    done = b.run("stop")
    b.check("stop keeps an edit too", done.returncode == 0 and (read(shared), read(PGSQL)) == ("last", "local"), done)

    b.run("start")
    subprocess.run(["sed", "-i", "s/.*/lost/", PGSQL], check=True)
    subprocess.run(["mount", "-o", "remount,ro", SHARED], check=True)
    done = b.run("monitor"), b.run("stop")
    subprocess.run(["mount", "-o", "remount,rw", SHARED], check=True)
    b.check("an edit that cannot be copied fails the monitor, and stop sets it aside",
            [each.returncode for each in done] == [1, 0] and "can't copy" in done[0].stderr
            and read(f"{PGSQL}.drbdlinks-replaced") == "lost", *done)
    b.run("start")
    subprocess.run(["sed", "-i", "s/.*/before a crash/", PGSQL], check=True)
    reboot()
    done = b.run("monitor"), b.run("stop")
    b.check("an edit from before a crash does not replace what another node may have written since",
            [each.returncode for each in done] == [1, 0] and read(shared) == "last", *done)


def reboot():
    umount("/run")
    surroundings.mount_empty("/run")


def check_hidden_local_files(b):
    app, data, cron, conf = f"{PLACE}/app", "/var/lib/app", "/etc/cron.d/app", "/etc/app.conf"
    for starts_first in False, True:
        b.prepare(f"link('{cron}')", f"link('{conf}')", "usebindmount(1)", f"link('{app}')", f"link('{data}')")
        for path in f"{app}/file", f"{data}/queue/file", f"{data}/.ssh/authorized_keys", cron, conf:
            write(path, "stale")
            write(SHARED + path, "real")
        os.chown(f"{data}/queue", 12, 34)
        os.chmod(f"{data}/queue", 0o2750)
        done = [b.run(verb) for verb in ["start"] * starts_first + ["hide_local_files"] * 2 + ["start", "monitor"]]
        served = {read(path) for path in (f"{app}/file", f"{data}/queue/file", cron, conf)}
        done.append(b.run("stop"))
        state = "up" if starts_first else "down"
        b.check(f"hide_local_files leaves links that are {state} working",
                {each.returncode for each in done} == {0} and served == {"real"}, *done)
        left = tree(data)
        b.check("afterwards a standby has only its configuration, the directories below /var, and the keys for logins",
                not os.path.lexists(app) and os.listdir("/etc/cron.d") == [".app.drbdlinks-stale"] and read(conf) == "stale"
                and sorted(left) == [f"{data}/.ssh", f"{data}/.ssh/authorized_keys", f"{data}/queue"]
                and left[f"{data}/queue"] == ("drwxr-s---", 12, 34), left, tree("/etc"))
        b.check("nothing is deleted, and a repetition changes nothing",
                read(f"{PLACE}/.app.drbdlinks-stale/file") == read("/var/lib/.app.drbdlinks-stale/queue/file") == "stale"
                and sorted(os.listdir("/var/lib")) == [".app.drbdlinks-stale", "app"], tree("/var/lib"))


def check_what_it_did_not_make(b):
    b.prepare()
    b.run("start")
    os.unlink(PGSQL)
    write(PGSQL, "written by somebody")
    reboot()
    status, start, stop = b.run("status"), b.run("start"), b.run("stop")
    kept = f"{PGSQL}.drbdlinks-replaced"
    b.check("after a crash, a file in place of a link fails status and start",
            status.returncode == start.returncode == 1 and f"Move {PGSQL} away" in start.stderr,
            status, start)
    b.check("stop keeps that file, restores the original, warns and succeeds",
            stop.returncode == 0 and read(kept) == "written by somebody" and read(PGSQL) == "local"
            and kept in stop.stderr, stop)
    b.check("the other links are stopped too", read(f"{HTTPD}/conf") == "local", stop)
    b.run("start")
    os.unlink(PGSQL)
    write(PGSQL, "written later")
    reboot()
    stop = b.run("stop")
    b.check("a second such file does not replace the first",
            stop.returncode == 0 and read(kept) == "written by somebody"
            and read(f"{kept}-2") == "written later", stop)

    b.prepare("usebindmount(1)", f"link('{PGSQL}')")
    b.run("start")
    shared = b.run("list").stdout.split()[1]
    write(f"{shared}.new", "edited")
    os.rename(f"{shared}.new", shared)
    status, stop = b.run("status"), b.run("stop")
    b.check("a bind mount whose destination was replaced is degraded, and is stopped",
            (status.returncode, stop.returncode) == (1, 0) and read(PGSQL) == "local"
            and read(shared) == "edited", status, stop)


def context(path):
    return os.getxattr(path, "security.selinux", follow_symlinks=False)


def check_selinux(b):
    b.prepare("selinux(1)", f"link('{HTTPD}')", f"link('{PGSQL}')")
    label = b"system_u:object_r:httpd_config_t:s0\0"
    os.setxattr(HTTPD, "security.selinux", label)
    done = b.run("start")
    b.check("with selinux(1) a link has the context of what stood there",
            done.returncode == 0 and context(HTTPD) == label, done)
    os.setxattr(HTTPD, "security.selinux", b"wrong\0", follow_symlinks=False)
    done = b.run("start")
    b.check("a context that was lost comes with the next start", context(HTTPD) == label, done)


def check_shared_mount(b):
    b.prepare()
    write(CONFIG, f"mountpoint('{SHARED}', shared = 1)\n")
    done = b.run("start")
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        line = [each for each in file if f" {SHARED} " in each][-1]
    b.check("mountpoint(shared = 1) makes the mount shared",
            done.returncode == 0 and " shared:" in line, done, line)


def check_restarts(b):
    b.prepare("restartsyslog(1)", "restartcron(1)", f"link('{HTTPD}')")
    log = f"{PLACE}/restarts"
    for name in ("syslog", "crond"):
        write(f"/etc/init.d/{name}", f"#!/bin/sh\necho {name} $1 >> {log}\n", 0o755)
    for verb in ("start", "start", "stop", "stop"):
        b.run(verb)
    both = "syslog restart\ncrond restart\n"
    b.check("syslog and cron are restarted when a link has changed, and only then",
            read(log) == both * 2, read(log))
    write("/etc/init.d/crond", "#!/bin/sh\nexit 5\n", 0o755)
    start, stop = b.run("start"), b.run("stop")
    b.check("a restart that fails counts for start, not for stop",
            (start.returncode, stop.returncode) == (1, 0) and "exit code 5" in start.stderr, start,
            stop)
    b.prepare(f"link('{HTTPD}')")
    write("/etc/init.d/syslog", f"#!/bin/sh\ntouch {log}\n", 0o755)
    b.run("start")
    b.check("nothing is restarted unless that is asked for", not os.path.exists(log))


def check_clean(b):
    before = b.prepare(f"link('{HTTPD}')")
    group = f"{SHARED}/group.conf"
    b.configure("cleanthisconfig(1)", f"link('{PGSQL}')", file=group)
    b.run("start")
    start = b.run("-c", group, "start")
    b.check("cleanthisconfig keeps a copy of a configuration of its own",
            read(f"{COPIES}/group.conf") == read(group) and not os.path.exists(
                f"{COPIES}/drbdlinks.conf"), start)
    in_use = b.run("clean")
    b.check("clean leaves alone what is mounted", os.path.islink(HTTPD)
            and in_use.returncode == 0, in_use)
    umount(SHARED)
    found = b.run("-c", group, "monitor").returncode, b.run("-c", group, "status").returncode
    stop = b.run("-c", group, "stop")
    b.check("a configuration on a file system that is gone is stopped by its copy",
            stop.returncode == 0 and read(PGSQL) == "local" and found == (1, 1), found, stop)
    surroundings.mount_shared()
    write(group, read(f"{COPIES}/group.conf"))
    b.run("-c", group, "start")
    umount(SHARED)
    clean = b.run("clean")
    after = {path: what for path, what in tree().items() if not path.startswith(SHARED)}
    wanted = {path: what for path, what in before.items() if not path.startswith(SHARED)}
    b.check("clean at boot brings back what all configurations have left",
            clean.returncode == 0 and after == wanted, clean, differences(wanted, after))
    write("/run/drbdlinks/configs-to-clean/group.conf", read(f"{COPIES}/group.conf"))
    os.unlink(f"{COPIES}/group.conf")
    os.rename(PGSQL, f"{PGSQL}.drbdlinks")
    b.run("clean")
    b.check("copies at the older place are cleaned, too", read(PGSQL) == "local")


def check_mountpoint(b):
    b.prepare()
    b.run("start")
    umount(SHARED)
    lost = b.run("status")
    b.check("links to a file system that is gone are degraded", lost.returncode == 1
            and f"nothing is mounted at {SHARED}" in lost.stdout, lost)
    os.rmdir(SHARED)
    stop = b.run("stop")
    b.check("stop works without the mount, and without its directory", stop.returncode == 0
            and read(f"{HTTPD}/conf") == read(PGSQL) == "local", stop)
    codes = [b.run(verb).returncode for verb in ("status", "monitor", "start")]
    b.check("without the directory all is stopped, and start ends with 4", codes == [3, 7, 4],
            codes)
    os.mkdir(SHARED)
    start = b.run("start")
    forced = b.run("--force", "start")
    b.check("start wants the file system mounted, unless forced", start.returncode == 1
            and "--force" in start.stderr and forced.returncode == 0 and os.path.islink(HTTPD),
            start, forced)
    b.run("stop")
    b.prepare()
    os.symlink(SHARED, f"{PLACE}/alias")
    write(CONFIG, f"mountpoint('{PLACE}/alias')\nlink('{HTTPD}')\n")
    done = b.run("start"), b.run("status"), b.run("stop")
    b.check("the mountpoint may be a link to where it is mounted",
            [each.returncode for each in done] == [0, 0, 0], *done)
    b.prepare()
    auto = b.run("auto")
    up = os.path.islink(HTTPD)
    umount(SHARED)
    auto_down = b.run("auto")
    b.check("auto starts where it is mounted, and stops where not",
            up and not os.path.islink(HTTPD) and auto.returncode == auto_down.returncode == 0,
            auto, auto_down)


def check_status(b):
    b.prepare()
    down = b.run("status"), b.run("monitor")
    b.run("start")
    up = b.run("status"), b.run("monitor")
    b.check("status and monitor of what is up and what is down",
            [each.returncode for each in (*down, *up)] == [3, 7, 0, 0]
            and [each.stdout for each in (*down, *up)] == [STOPPED, "", OK, ""], down, up)
    os.unlink(HTTPD)
    os.symlink("/elsewhere", HTTPD)
    wrong = b.run("status")
    os.unlink(HTTPD)
    missing = b.run("status")
    b.check("a link that leads elsewhere, or is missing, is degraded, and named",
            wrong.returncode == missing.returncode == 1
            and f"degraded ({HTTPD} does not lead to" in wrong.stdout
            and f"degraded ({HTTPD} is missing" in missing.stdout, wrong, missing)


def check_destinations(b):
    b.prepare()
    good = b.run("checklinks")
    os.unlink(f"{SHARED}{PGSQL}")
    bad = b.run("checklinks")
    b.check("checklinks names what is missing, and ends with 1 then",
            good.returncode == 0 and good.stdout == "" and bad.returncode == 1
            and bad.stdout == f"Does not exist: {SHARED}{PGSQL}\n", good, bad)
    start = b.run("start")
    write(PGSQL, "made by the service")
    b.check("a link may lead to what the service will make",
            start.returncode == 0 and read(f"{SHARED}{PGSQL}") == "made by the service", start)


def check_initialize(b):
    b.prepare(f"link('{HTTPD}')", f"link('{PGSQL}', '{SHARED}/db/pg/data')")
    os.chmod(f"{PLACE}/etc", 0o710)
    os.chown(f"{PLACE}/etc", 12, 34)
    os.symlink("../sites", f"{HTTPD}/relative")
    for path in (f"{SHARED}{HTTPD}/conf", f"{SHARED}{PGSQL}"):
        os.unlink(path)
    os.removedirs(f"{SHARED}{HTTPD}")
    write(f"{SHARED}{PLACE}/etc.drbdlinks-copy/left", "by a call that was interrupted")
    done = b.run("initialize_shared_storage")
    status = os.stat(f"{SHARED}{PLACE}/etc")
    b.check("initialize_shared_storage copies, with parents like those of the source",
            done.returncode == 0 and read(f"{SHARED}{HTTPD}/conf") == "local"
            and read(f"{SHARED}/db/pg/data") == "local"
            and (status.st_mode & 0o777, status.st_uid, status.st_gid) == (0o710, 12, 34)
            and not os.path.exists(f"{SHARED}{PLACE}/etc.drbdlinks-copy"), done, tree())
    b.check("relative links that were copied are named", f"{HTTPD}/relative -> ../sites" in
            done.stderr, done)
    write(f"{SHARED}{HTTPD}/conf", "newer")
    b.run("initialize_shared_storage")
    b.check("what exists there stays", read(f"{SHARED}{HTTPD}/conf") == "newer")
    umount(SHARED)
    done = b.run("initialize_shared_storage")
    b.check("nothing is copied below a mountpoint without a mount", done.returncode == 1
            and os.listdir(SHARED) == [], done)


def check_names(b):
    names = ("it's", 'a"b', "$(touch executed)", "`touch executed`", "a b; touch executed", "-rf")
    lines = [f"usebindmount({at % 2})\nlink({PLACE + '/odd/' + name!r})"
             for at, name in enumerate(names)]
    b.prepare(*lines)
    for name in names:
        write(f"{PLACE}/odd/{name}", "local")
    done = [b.run("initialize_shared_storage")]
    before = tree()
    done += [b.run("start"), b.run("status"), b.run("stop")]
    b.check("no name is read by a shell", [each.returncode for each in done] == [0] * 4
            and tree() == before and not any(path.endswith("/executed") for path in before), *done)


def check_failures(b):
    before = b.prepare(f"link('{HTTPD}')", f"link('{PGSQL}')", f"link('{PLACE}/frozen/file')")
    write(f"{PLACE}/frozen/file", "local")
    subprocess.run(["mount", "--bind", f"{PLACE}/frozen", f"{PLACE}/frozen"], check=True)
    subprocess.run(["mount", "-o", "remount,bind,ro", f"{PLACE}/frozen"], check=True)
    before = tree()
    done = b.run("start")
    b.check("a start that fails in the middle takes back what it has done",
            done.returncode == 1 and tree() == before and "read-only" in done.stderr, done,
            differences(before, tree()))
    umount(f"{PLACE}/frozen")
    before = b.prepare("usebindmount(1)", f"link('{PGSQL}')", f"link('{HTTPD}', '/nowhere')")
    done = b.run("start")
    b.check("what can't be done is found before anything is changed",
            done.returncode == 1 and tree() == before and "/nowhere does not exist" in done.stderr,
            done)


def check_places(b):
    before = b.prepare(f"link('{PLACE}/etc')", f"link('{HTTPD}')")
    done = b.run("start")
    b.check("a link within a link is refused, and nothing changed",
            done.returncode == 1 and tree() == before and "lies within" in done.stderr
            and b.run("validate-all").returncode == 6, done)
    before = b.prepare(f"link('{HTTPD}')", f"link('{PGSQL}', '{HTTPD}')")
    codes = [b.run(verb).returncode for verb in ("start", "status", "stop")]
    b.check("a link may lead to a link", codes == [0, 0, 0] and tree() == before, codes)
    other = f"{PLACE}/other.conf"
    b.prepare(f"link('{HTTPD}')")
    b.configure(f"link('{PGSQL}')", file=other)
    b.run("start")
    b.run("-c", other, "start")
    b.run("stop")
    found = b.run("status").returncode, b.run("-c", other, "status").returncode
    b.check("several configurations on one machine do not touch each other", found == (3, 0), found)


def check_error_after_start(b):
    before = b.prepare()
    good = read(CONFIG)
    b.run("start")
    write(CONFIG, good + "lnik('/etc/other')\n")
    done = [b.run("monitor"), b.run("stop")]
    write(CONFIG, good)
    b.check("a typo after the start fails neither monitor nor stop, and is named",
            all(each.returncode == 0 and "lnik" in each.stderr for each in done) and tree() == before, *done)
    write(CONFIG, good + "lnik('/etc/other')\n")
    b.check("the next start refuses it", b.run("start").returncode != 0)


def main():
    program = os.path.abspath(sys.argv[1])
    surroundings.enter()
    bench = LinkedTree(program)
    for check in (check_command_line, check_ocf, check_by_ocf_tester, check_configuration,
                  check_start_and_stop, check_holders, check_absence, check_bind_mounts, check_what_it_did_not_make, check_selinux,
                  check_edits, check_hidden_local_files, check_shared_mount, check_restarts, check_clean, check_mountpoint, check_status,
                  check_destinations, check_initialize, check_names, check_failures,
                  check_places, check_error_after_start):
        check(bench)
    return bench.tap.end()


if __name__ == "__main__":
    sys.exit(main())
