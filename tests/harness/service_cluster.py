"""Three nodes under lockstepd with an encrypted corosync, and several resources with a replica on each."""

import contextlib
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness.checks import SLOWNESS, Failed, expect, until
from harness.corosync import CorosyncCluster, Lines
from harness.daemons import ENVIRONMENT, Daemons
from harness.resources import NAMES

COMMON = f"""include "drbd.d/*.res";
common {{
    options {{ quorum majority; }}
    net {{ ping-int 1; ping-timeout {min(300, round(10 * SLOWNESS))}; connect-int 1; }}
}}
"""


class ServiceCluster(Daemons):
    """The resource at index N of `names` has /dev/drbdN. Every node can write to the directory `shared`."""

    def __init__(self, cluster, names, size, shared=None):
        super().__init__(cluster)
        self.names = names
        self.nodes = cluster.nodes
        self.shared = shared
        for node in self.nodes:
            for minor in range(len(names)):
                node.add_disk(f"disk{minor}", size)

    def resource_file(self, name, more=""):
        minor = self.names.index(name)
        hosts = "".join(f"    on {each.name} {{ node-id {each.id - 1}; address {each.address}:{7700 + minor}; }}\n"
                        for each in self.nodes)
        return (f"resource {name} {{\n    device minor {minor}; disk /dev/disk{minor}; meta-disk internal;\n{more}{hosts}"
                f"    connection-mesh {{ hosts {' '.join(NAMES)}; }}\n}}\n")

    def start(self, node):
        """What systemd starts at a boot, in its order: lockstepd may adjust the resources when it catches up."""
        node.start()
        node.run("/usr/lib/lockstep/lockstep-setup", "apply-here", "finish")
        node.run("drbdadm", "up", "all", seconds=180)
        node.start_corosync()
        self.start_daemon(node)

    def start_daemon(self, node):
        self.running[node] = Lines(node.command("lockstepd", "--log-to-stderr"))
        until(lambda: '"resources"' in node.try_run("lockstep", "status", "--json").stdout, "lockstepd answers")

    def on_all(self, script):
        for each in [subprocess.Popen(node.command("sh", "-ec", script), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      text=True) for node in self.nodes]:
            output = each.communicate(timeout=300 * SLOWNESS)[0]
            expect(each.returncode == 0, f"{script}: {output}")

    def create_replicas(self, policy, then):
        """Ends with all replicas in sync, and no daemon."""
        for node in self.nodes:
            node.put("etc/drbd.conf", COMMON)
            node.put("etc/lockstep.conf", policy)
            for name in self.names:
                node.put(f"etc/drbd.d/{name}.res", self.resource_file(name))
        self.cluster.start()
        self.on_all("drbdadm --force create-md all; drbdadm up all; drbdadm wait-connect all")
        self.alpha.shell(f"set -e; drbdadm -- --clear-bitmap new-current-uuid all; {then}", seconds=180)

    def create(self, then=""):
        """Ends with all replicas in sync and recorded, and no Primary. alpha runs `then` before they are recorded."""
        self.create_replicas("", then)
        for node in self.nodes:
            self.start_daemon(node)
        self.alpha.shell("set -e; lockstep init; lockstep add-node beta; lockstep add-node gamma; "
                         f"for each in {' '.join(self.names)}; do lockstep create $each --in-sync alpha; done", seconds=180)
        self.whole()

    def online(self):
        return [each for each in self.nodes if each in self.running]

    def resources(self):
        return {each["name"]: each for each in self.status(self.online()[-1])["resources"] if each["name"] in self.names}

    def whole(self):
        wanted = [each.id for each in self.online()]
        until(lambda: all(each.get("record", {}).get("in-sync") == wanted for each in self.resources().values()),
              "all replicas are in sync", 120)

    def places(self):
        """The node of each resource that is Primary there, with all its services."""
        return {name: node["name"] for name, each in self.resources().items() for node in each["nodes"]
                if node["primary"] and node["services"] in ("running", "none")}

    def run_on(self, seconds=60, **wanted):
        try:
            until(lambda: wanted.items() <= self.places().items(), "", seconds)
        except Failed as late:
            raise Failed(f"not within {seconds} s: {wanted}, but {self.places()}") from late

    def until_safe(self):
        until(lambda: self.gamma.on_terminal("lockstep", "status", "all").count("Safe: ") == len(self.names),
              "all resources are safe", 60)

    def apply(self, node, policy):
        node.write("/etc/lockstep.conf", policy)
        return node.run("lockstep", "apply", "--yes", seconds=180)

    def explained(self, node, resource):
        return json.loads(node.run("lockstep", "explain", resource, "--json"))

    def tell_all(self):
        for node in self.online():
            for said in node.on_terminal("lockstep", "status", "all"), node.try_run("lockstep", "log").stdout:
                print(f"# {node.name}:", said[-9000:].replace("\n", "\n#   "))


@contextlib.contextmanager
def service_cluster(name, stage, names, size):
    """Its nodes are still off."""
    shared = Path(tempfile.mkdtemp(dir=Path(stage).resolve().parent))
    try:
        with CorosyncCluster(name, stage, NAMES, environment=ENVIRONMENT, encrypted=True) as cluster:
            yield ServiceCluster(cluster, names, size, shared)
    finally:
        shutil.rmtree(shared)
