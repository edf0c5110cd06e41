"""Random faults, some of them at the same time, on three to five real nodes. After each sequence all
is mended; then there is one primary, both replicas are equal, and the application has lost nothing.

    failover_sequences.py STAGE NODES COUNT [SEED]

Prints TAP, a test a sequence, each named by its seed. `failover_sequences.py STAGE NODES 1 SEED`
runs one again, and prints what happened in order.
"""

import random
import sys
import time

from harness.checks import Failed
from harness.runner import main, run_scenarios
from harness.traffic import CLUSTER, REPLICATION

from failover import failover_cluster

FAULTS_MAX = 3
PAUSES = (0, 0, 0.3, 1, 2)  # seconds: at the same time, before it is noticed, after that
HAND_LIMIT = 3  # seconds; who types something that waits gives up


class Sequence:
    """Roles are looked up when a fault is made: the same seed does the same to another cluster."""

    def __init__(self, it, seed):
        self.it = it
        self.dice = random.Random(seed)

    def any_node(self):
        """Each role as often as the others."""
        it = self.it
        return self.dice.choice([it.primary or it.replicas[0], it.secondary,
                                 self.dice.choice(it.nodes[2:])])

    def any_replica(self):
        return self.dice.choice(self.it.replicas)

    # --- faults; each leaves out what is off or stands still already ---

    def power(self):
        node = self.any_node()
        if node.is_up:
            self.it.power_off(node)

    def program(self):
        node = self.any_node()
        program = self.dice.choice(("lockstepd", "corosync", "lockstep-engine"))
        if program == "lockstep-engine":
            node = self.any_replica()
        if node.is_up and self.it.runs(node, program):
            self.it.kill(node, program)

    def network(self):
        networks = self.dice.choice(((CLUSTER,), (REPLICATION,), (CLUSTER, REPLICATION)))
        node = self.any_node() if CLUSTER in networks else self.any_replica()
        for each in networks:
            if node.is_up:
                self.it.cut(each, node)

    def direction(self):
        network = self.dice.choice((CLUSTER, REPLICATION))
        node = self.any_node() if network == CLUSTER else self.any_replica()
        receivers = self.dice.choice((self.it.nodes, self.it.replicas))
        if node.is_up:
            self.it.lose(network, node, receivers)

    def stillness(self):
        node = self.any_node()
        if node.is_up and node not in self.it.still:
            self.it.pause(node)
            time.sleep(self.dice.uniform(0.05, 1.5))
            self.it.resume(node)

    def hand(self):
        node = self.any_replica()
        words = self.dice.choice((("lockstep", "promote"), ("lockstep", "demote"),
                                  ("drbdadm", "primary"), ("drbdadm", "secondary"),
                                  ("drbdadm", "disconnect"), ("drbdadm", "connect"),
                                  ("drbdadm", "down")))
        if node.is_up:
            self.it.by_hand(node, "timeout", HAND_LIMIT, *words, "r0")

    def run(self):
        faults = [self.power, self.program, self.network, self.direction, self.stillness, self.hand]
        for _ in range(self.dice.randint(1, FAULTS_MAX)):
            self.dice.choice(faults)()
            self.it.lasts(self.dice.choice(PAUSES))
        self.it.mend()


def sequence(seed, is_alone):
    def course(it):
        it.begin(f"sequence {seed}")
        try:
            Sequence(it, seed).run()
        except Failed as failure:
            raise Failed(f"{failure}\n{it.account()}") from failure
        if is_alone:
            print("# " + it.account().replace("\n", "\n# "), flush=True)
    course.__name__ = f"sequence_{seed}"
    return course


def run():
    stage, nodes, count, *seed = sys.argv[1:]
    first = int(seed[0]) if seed else random.SystemRandom().randrange(1 << 30)
    print(f"# seeds {first} to {first + int(count) - 1}", flush=True)
    with failover_cluster(f"sequences{nodes}", stage, int(nodes)) as it:
        began = time.monotonic()
        bad = run_scenarios([sequence(first + each, int(count) == 1) for each in range(int(count))],
                            it)
        print(f"# {it.history.acknowledged} writes acknowledged in {len(it.history.turns)} turns, "
              f"{time.monotonic() - began:.0f} s")
        return 1 if bad else 0


if __name__ == "__main__":
    main(run)
