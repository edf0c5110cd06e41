"""A resource whose service lockstepd places, and which records each of its starts."""

import json

from harness.checks import until
from harness.daemons import Daemons

# A file system, and a program whose number and place tell where it runs and that it is still the same.
POLICY = """
common { promotion self; }
resource r0 {
    prefer alpha;
    services {
        mount /dev/drbd0 /srv ext4;
        command keeper {
            start "hostname >>/srv/starts; sync /srv/starts; setsid sleep 1000000 >/dev/null 2>&1 </dev/null & echo $! >/run/keeper";
            stop "kill $(cat /run/keeper) 2>/dev/null; rm -f /run/keeper";
            monitor "test ! -e /run/broken && kill -0 $(cat /run/keeper 2>/dev/null) 2>/dev/null";
            monitor-interval 1;
            restarts 0;
        }
    }
}
"""


class Placed(Daemons):
    def runs_on(self, node, seconds=40):
        """The services run there, and nowhere else."""
        def reached():
            states = {each["name"]: each["services"] for each in self.resource(node)["nodes"]}
            others = [state for name, state in states.items() if name != node.name]
            return states.get(node.name) == "running" and set(others) <= {"stopped"}
        until(reached, f"the services run on {node.name} only", seconds)
        return node.run("cat", "/run/keeper")

    def starts(self, node):
        """Where it was started so far, in order."""
        return node.run("cat", "/srv/starts").split()

    def explained(self, node):
        return json.loads(node.run("lockstep", "explain", "r0", "--json"))["reason"]
