"""What the bridges of a cluster let through. Nobody is told of a loss: cables stay plugged in, and
packets vanish, in one direction or in both.

    traffic = Traffic(cluster)
    traffic.lose(CLUSTER, alpha, cluster.nodes)       # alpha is not heard by anybody
    traffic.cut(REPLICATION, alpha, beta)
    traffic.mend()
"""

from harness.commands import run

# The networks of a cluster that has two.
CLUSTER = 0  # corosync's
REPLICATION = 1


class Traffic:
    def __init__(self, cluster):
        self.hub = cluster.hub
        self.lost = set()  # (the port that a frame comes from, the one it would leave by)

    def lose(self, network, sender, receivers):
        """What the sender says to these is lost."""
        self.lost |= {(sender.ports[network], each.ports[network])
                      for each in receivers if each is not sender}
        self._apply()

    def cut(self, network, node, others):
        """Between the node and the others nothing passes."""
        self.lost |= {pair for each in others if each is not node
                      for pair in ((node.ports[network], each.ports[network]),
                                   (each.ports[network], node.ports[network]))}
        self._apply()

    def mend(self):
        if self.lost:
            self.lost = set()
            self._apply()

    def _apply(self):
        """All at once."""
        rules = "".join(f'iifname "{sender}" oifname "{receiver}" drop\n'
                        for sender, receiver in sorted(self.lost))
        run("ip", "netns", "exec", self.hub, "nft", "-f", "-", stdin=None, input=f"""
table bridge lost
delete table bridge lost
table bridge lost {{
    chain forward {{
        type filter hook forward priority 0
        {rules}
    }}
}}
""")
