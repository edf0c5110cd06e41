#!/usr/bin/env python3
"""corosync.conf as people have it: where corosync does not start with one, `lockstep doctor` says so.

usage: corosync_files.py LOCKSTEP-SETUP FILE-OR-DIRECTORY...

Both run as the first node of the file, in namespaces in which all its names and addresses exist.
"""
import json
import os
import re
import subprocess
import sys

from harness.samples import samples
from harness.tap import Tap

KEY_BYTES = 1024


def enter():
    if os.environ.get("COROSYNC_FILES") != "inside":
        os.execvpe("unshare", ["unshare", "--mount", "--net", "--uts", "--propagation", "private",
                               sys.executable, "-B", *sys.argv],
                   {**os.environ, "COROSYNC_FILES": "inside"})
    for directory in ("/etc/corosync", "/var/log", "/mnt"):
        run("mount", "-t", "tmpfs", "none", directory)
    for name in ("cluster", "corosync"):
        os.mkdir(f"/var/log/{name}")
    with open("/etc/corosync/authkey", "wb") as file:
        file.write(bytes(KEY_BYTES))
    with open("/mnt/hosts", "w", encoding="ascii"):
        pass
    run("mount", "--bind", "/mnt/hosts", "/etc/hosts")
    run("ip", "link", "set", "lo", "up")


def run(*words, check=True):
    return subprocess.run(words, check=check, text=True, stdin=subprocess.DEVNULL, errors="replace",
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def is_address(word):
    return re.fullmatch(r"[\d.]+|.*:.*", word)


def value(key, text):
    found = re.search(rf"^\s*{key}\s*:\s*(\S+)", text, re.M)
    return found.group(1) if found else ""


def become_first_node(text):
    """Its name; all that the file names is known here."""
    node = "".join(re.findall(r"^\s*node\s*\{(.*?)\}", text, re.M | re.S)[:1])
    names = {value("name", node) or value("ring0_addr", node) or "alpha",
             *re.findall(r"^\s*(?:ring\d_|bindnet)addr\s*:\s*(\S+)", text, re.M)}
    names = sorted(each for each in names if not is_address(each)) or ["alpha"]
    host = value("name", node) if value("name", node) in names else names[0]
    with open("/etc/hosts", "w", encoding="utf-8") as file:
        file.writelines(f"192.0.2.{number} {name}\n" for number, name in enumerate(names, 1))
    run("hostname", host)
    run("ip", "address", "flush", "dev", "lo")
    own = re.findall(r"^\s*ring\d_addr\s*:\s*(\d[\d.]+)\s*$", node, re.M)
    for address in (f"192.0.2.{names.index(host) + 1}", *own):
        run("ip", "address", "add", f"{address}/24", "dev", "lo")
    return host


def errors_of_doctor(setup, host, path):
    said = run(setup, "doctor", "--json", "--node", host, "--corosync-conf", path, "--drbd-conf",
               "/dev/null", "--settings", "/dev/null", "--state-directory", "/mnt/none", check=False)
    return [each for each in json.loads(said.stdout)["findings"] if each["severity"] == "error"]


def main():
    setup = os.path.abspath(sys.argv[1])
    files = [os.path.abspath(each) for each in samples(sys.argv[2:])]
    enter()
    tap = Tap()
    for path in files:
        with open(path, encoding="utf-8", errors="replace") as file:
            host = become_first_node(file.read())
        corosync = run("corosync", "-t", "-c", path, check=False)
        errors = errors_of_doctor(setup, host, path)
        names_it = any("does not start" in each["what"] for each in errors)
        explained = all(each["remedy"] for each in errors)
        tap.check(os.path.basename(path), explained and names_it == (corosync.returncode != 0),
                  f"corosync -t: {corosync.returncode} {corosync.stdout}\ndoctor: {errors}")
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
