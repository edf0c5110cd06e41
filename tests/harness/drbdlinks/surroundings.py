"""A machine for drbdlinks to change: a mount namespace of its own with an empty /etc, /run, /var/lib,
a place for trees (/srv) and a file system mounted there (/srv/shared). It goes with the process."""
import os
import re
import shutil
import stat
import subprocess
import sys
import time

from harness.checks import SLOWNESS
from harness.tap import skip

PLACE = "/srv"
SHARED = "/srv/shared"
CONFIG = "/etc/drbdlinks.conf"
EXTRA = "/etc/drbdlinks.d"
COPIES = "/var/lib/drbdlinks/configs-to-clean"
MARK = "DRBDLINKS_TEST_NAMESPACE"
# The mounts that are not ours, by number and path: one goes when its place is removed outside of this namespace,
# and the next that is made gets its number.
at_first = set()


def enter():
    """Starts the calling script again in a namespace. Says so and ends if that is not possible."""
    if os.geteuid() != 0:
        skip("needs root for mounts")
    if MARK not in os.environ:
        os.environ[MARK] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable,
                              "-B", *sys.argv])
    at_first.update(mounts().items())
    for directory in ("/etc", "/run", "/var/lib", PLACE):
        mount_empty(directory)
    mount_shared()


def mount_empty(directory):
    subprocess.run(["mount", "-t", "tmpfs", "none", directory], check=True)


def mount_shared():
    os.makedirs(SHARED, exist_ok=True)
    mount_empty(SHARED)


def umount(path):
    subprocess.run(["umount", path], check=True)


def mounts():
    """{number: path} in the order in which they were made."""
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        lines = [line.split() for line in file]
    return {words[0]: re.sub(r"\\(\d{3})", lambda found: chr(int(found[1], 8)), words[4])
            for words in lines}


def clear():
    """An empty place; what was mounted below it since `enter`, but for SHARED, goes."""
    for number, path in reversed(mounts().items()):
        if path.startswith(PLACE + "/") and path != SHARED and (number, path) not in at_first:
            umount(path)
    if not os.path.ismount(SHARED):
        mount_shared()
    for directory in (PLACE, SHARED, "/etc", "/run", "/var/lib"):
        for name in os.listdir(directory):
            path = os.path.join(directory, name)
            if path == SHARED:
                continue
            if os.path.isdir(path) and not os.path.islink(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)


def write(path, text="", mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, mode)


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def tree(top=PLACE):
    """Everything below, as {path: what it is}."""
    found = {}
    for directory, names, files in os.walk(top):
        for name in names + files:
            path = os.path.join(directory, name)
            status = os.lstat(path)
            what = [stat.filemode(status.st_mode), status.st_uid, status.st_gid]
            if stat.S_ISLNK(status.st_mode):
                what.append(os.readlink(path))
            elif stat.S_ISREG(status.st_mode):
                what.append(read(path))
            found[path] = tuple(what)
    return found


def differences(expected, found):
    return "\n".join(f"{path}: {expected.get(path)} expected, {found.get(path)} found"
                     for path in sorted({*expected, *found})
                     if expected.get(path) != found.get(path))


def run(program, *words, **environment):
    """`program`: a path, or a list of words. Ended by a limit that no call comes near."""
    first = [program] if isinstance(program, str) else program
    env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", **environment}
    return subprocess.run([*first, *words], env=env, cwd=PLACE, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, errors="replace", check=False,
                          timeout=60 * SLOWNESS)


class Clock:
    def __init__(self, seconds):
        self.end = time.monotonic() + seconds

    def runs(self):
        return time.monotonic() < self.end
