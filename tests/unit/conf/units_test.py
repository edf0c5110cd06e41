"""systemd takes the units as they are, the programs that they name are installed, and an agent that runs as a
service is started, watched and stopped.

    units_test.py CONF     prints TAP
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile

from harness.tap import run_tests

UNITS = "usr/lib/systemd/system"
AGENT = """#!/bin/sh
echo "$1 $OCF_RESKEY_x" >>"$LOG"
[ "$1" != monitor ] || [ "$(grep -c monitor "$LOG")" -lt 3 ]
"""


def make_root(conf, root):
    """A node with our files, and with systemd's own units."""
    shutil.copytree("/lib/systemd/system", f"{root}/{UNITS}", symlinks=True)
    shutil.copytree(f"{conf}/scripts", f"{root}/usr/lib/drbd/scripts")
    names = []
    programs = {"bin/sh", "bin/true"}
    for name in sorted(os.listdir(f"{conf}/systemd")):
        if os.path.isdir(f"{conf}/systemd/{name}"):  # for a unit of others
            continue
        names.append(name.replace("@.", "@r0."))
        shutil.copy(f"{conf}/systemd/{name}", f"{root}/{UNITS}/{names[-1]}")
        with open(f"{conf}/systemd/{name}", encoding="utf-8") as file:
            programs |= set(re.findall(r"^Exec\w+=-?/(usr/sbin/\S+|usr/lib/lockstep/\S+|etc/\S+)", file.read(), re.M))
    for program in programs:
        os.makedirs(os.path.dirname(f"{root}/{program}"), exist_ok=True)
        shutil.copy("/bin/true", f"{root}/{program}")
    return names, programs


def systemd_finds_nothing_wrong(conf, root):
    names, _ = make_root(conf, root)
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", f"--root={root}", *names],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    ours = [line for line in done.stdout.splitlines() if "drbd" in line or "lockstep" in line
            or "ocf.ra" in line]
    assert len(names) >= 15 and not ours and done.returncode == 0, done.stdout


def an_agent_runs_as_a_service(conf, root):
    log = f"{root}/log"
    for name, text in (("agent", AGENT), ("systemd-notify", '#!/bin/sh\necho "$1" >>"$LOG"\n')):
        with open(f"{root}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(f"{root}/{name}", 0o755)
    environment = {**os.environ, "PATH": f"{root}:{os.environ['PATH']}", "AGENT": f"{root}/agent",
                   "LOG": log, "OCF_RESKEY_x": "y", "monitor_interval": "0.01"}

    def wrapper(verb):
        return subprocess.run([f"{conf}/scripts/ocf.ra.wrapper.sh", verb], env=environment,
                              check=False, timeout=30).returncode
    assert wrapper("start-and-monitor") == 1
    assert wrapper("stop") == 0
    with open(log, encoding="utf-8") as file:
        said = file.read().splitlines()
    assert said == ["start y", "--ready", *["monitor y"] * 3, "stop y"], said


def systemd_learns_all_names_of_a_device(conf, _):
    """So that mounts and units that are bound to one of them find it; and none of another device."""
    asked = """set -e
mount -t tmpfs none /mnt
mkdir -p /mnt/drbd/by-res/r0 /mnt/drbd/by-disk/vg
ln -s ../../../drbd1 /mnt/drbd/by-res/r0/1
ln -s ../../../drbd1 /mnt/drbd/by-disk/vg/lv
ln -s ../../drbd1 "/mnt/drbd/by-disk/with blank"
ln -s ../../../drbd11 /mnt/drbd/by-res/r0/11
for device in null full; do cp -a "/dev/$device" /mnt; done
mount --bind /mnt /dev
exec "$0" /lockstep:drbd1:4026531836:7:8:1"""
    said = subprocess.run(["unshare", "--mount", "sh", "-c", asked, f"{conf}/scripts/drbd-device-names.sh"],
                          stdout=subprocess.PIPE, text=True, check=True).stdout
    names = said.removesuffix("\n").split(" ")
    assert names[0] == "/dev/drbd1", said
    assert sorted(names[1:]) == ["/dev/drbd/by-disk/vg/lv", "/dev/drbd/by-res/r0/1"], said


def main():
    conf = os.path.abspath(sys.argv[1])
    tests = [systemd_finds_nothing_wrong, an_agent_runs_as_a_service, systemd_learns_all_names_of_a_device]

    def run(test):
        with tempfile.TemporaryDirectory(prefix="lockstep-units-") as root:
            test(conf, root)
    return run_tests(tests, run)


if __name__ == "__main__":
    sys.exit(main())
