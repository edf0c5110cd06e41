"""Pacemaker's own tools on a configuration that is a file, with the agents of this build where they look
for agents. Everything is in a mount namespace, and gone with it.

    enter({"drbd": PATH, ...})           first of all: the program starts again, inside
    cluster = OfflineCluster(("alpha", "beta"))
    cluster.crm("configure", "load", "update", "two-nodes.crm")
    cluster.text                         the configuration
    cluster.simulate()                   what Pacemaker would do: {resource: {node}}, promoted ones too
"""

import os
import re
import shutil
import subprocess
import sys

AGENTS = "/usr/lib/ocf/resource.d"
ROOM = "/mnt"  # a file system of our own is mounted there


def enter(agents):
    """`agents`: programs of provider lockstep, by name."""
    if os.environ.get("LOCKSTEP_OFFLINE_CLUSTER") != "inside":
        os.execvpe("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable, "-B",
                               *sys.argv], {**os.environ, "LOCKSTEP_OFFLINE_CLUSTER": "inside"})
    run("mount", "-t", "tmpfs", "tmpfs", ROOM)
    os.makedirs(f"{ROOM}/agents/lockstep")
    os.mkdir(f"{ROOM}/home")
    for name, path in agents.items():
        shutil.copy(path, f"{ROOM}/agents/lockstep/{name}")
    run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={ROOM}/agents:{AGENTS}", AGENTS)


def run(*words, environment=None, check=True):
    """What it says, errors included."""
    done = subprocess.run([str(each) for each in words], stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, timeout=900,
                          env={**os.environ, "HOME": f"{ROOM}/home", **(environment or {})})
    if check and done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, words))}: exit {done.returncode}\n{done.stdout}")
    return done.stdout


class OfflineCluster:
    count = 0

    def __init__(self, nodes):
        OfflineCluster.count += 1
        self.nodes = nodes
        self.path = f"{ROOM}/{OfflineCluster.count}.xml"
        listed = "".join(f'<node id="{number}" uname="{name}"/>'
                         for number, name in enumerate(nodes, 1))
        self.text = run("cibadmin", "--empty").replace("<nodes/>", f"<nodes>{listed}</nodes>").replace(
            'epoch="0"', 'epoch="1"')
        # All are there: Pacemaker would turn off whom it has never seen.
        self.simulate(*(word for node in nodes for word in ("--node-up", node)))

    @property
    def text(self):
        with open(self.path, encoding="utf-8") as file:
            return file.read()

    @text.setter
    def text(self, text):
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(text)

    def run(self, *words, **options):
        return run(*words, environment={"CIB_file": self.path}, **options)

    def load(self, file):
        """Lines of crm; without a word of complaint."""
        said = self.run("crm", "configure", "load", "update", file)
        assert not re.search("error|warning", said, re.I), said
        self.verify()

    def verify(self):
        said = run("crm_verify", "-V", "-x", self.path)
        assert not said.strip(), said

    def simulate(self, *changes):
        """Pacemaker decides and acts, as far as the agents do what they should. The nodes of each
        resource, and under NAME:promoted where it is promoted."""
        said = run("crm_simulate", "--simulate", "--quorum=1", f"--xml-file={self.path}",
                   f"--save-output={self.path}", *changes)
        after = said.split("Revised Cluster Status:")[1]
        places = {}
        for name, node in re.findall(r"\* (\S+)\s+\(\S+\):\s+Started (\S+)", after):
            places.setdefault(name, set()).add(node)
        for clone, rest in re.findall(r"Clone Set: (\S+) .*\n((?:\s+\* \w+: \[.*\]\n?)+)", after):
            for state, nodes in re.findall(r"\* (\w+): \[ (.*) \]", rest):
                if state != "Stopped":
                    places.setdefault(clone, set()).update(nodes.split())
                if state in ("Promoted", "Masters"):
                    places[f"{clone}:promoted"] = set(nodes.split())
        return places


def functions_of(names):
    """In their order; helpers begin with an underscore."""
    return [each for name, each in names.items()
            if callable(each) and getattr(each, "__module__", "") == "__main__"
            and not name.startswith("_") and name != "main"]
