"""Where examples are tried: namespaces of their own, without a network, with the programs of the staged
installation in their places. Nothing that runs on this machine is reached, and nothing stays."""

import os
import shutil
import subprocess
import sys

ROOM = "/mnt"  # a file system of our own is mounted there
ADDRESSES = ("192.0.2.1", "198.51.100.1")  # of alpha, in the examples


def enter(stage: str) -> None:
    """First of all: the program starts again, inside."""
    if os.environ.get("LOCKSTEP_MANUAL_ROOM") != "inside":
        os.execvpe("unshare", ["unshare", "--mount", "--net", "--uts", "--ipc", "--propagation", "private",
                               sys.executable, "-B", *sys.argv],
                   {**os.environ, "LOCKSTEP_MANUAL_ROOM": "inside"})
    for words in (("mount", "-t", "tmpfs", "tmpfs", ROOM), ("mount", "-t", "tmpfs", "tmpfs", "/run"),
                  ("hostname", "alpha"), ("ip", "link", "set", "lo", "up"),
                  ("ip", "link", "add", "eth0", "type", "veth", "peer", "name", "switch"),
                  *(("ip", "addr", "add", f"{each}/24", "dev", "lo") for each in ADDRESSES)):
        subprocess.run(words, check=True)
    os.mkdir(f"{ROOM}/home")
    for top in ("usr", "etc"):
        subprocess.run(["mount", "-t", "overlay", "overlay", "-o",
                        f"lowerdir={stage}/{top}:/{top}", f"/{top}"], check=True)


def write(name: str, text: str) -> str:
    path = f"{ROOM}/{name}"
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, 0o600)
    return path


class Programs:
    def __init__(self, tree: str, stage: str, build: str):
        self.tree = tree
        self.stage = stage
        self.build = build
        self.environment = {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C", "HOME": f"{ROOM}/home",
            "LOCKSTEP_RUNTIME_DIRECTORY": f"{ROOM}/engines", "LOCKSTEP_ENGINE": "/bin/false"}

    def run(self, *words: str, errors: int = subprocess.STDOUT, **more: str) -> subprocess.CompletedProcess:
        return subprocess.run(words, cwd=self.tree, env={**self.environment, **more}, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors,
                              check=False, timeout=120)

    def has(self, name: str) -> bool:
        return shutil.which(name, path=self.environment["PATH"]) is not None
