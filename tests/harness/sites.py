"""The resource r0 on two local hosts, alpha and beta, with a distant copy on gamma."""

from harness.resources import Resource


class TwoSites(Resource):
    far_options = ""

    def text(self, options=None, net="", more=""):
        if len(self.hosts) == 2:
            return super().text("", net + "protocol A;", more)
        far = "".join(f"connection {{ host {name}; host gamma; net {{ protocol A; {self.far_options} }} }}\n"
                      for name in ("alpha", "beta"))
        return super().text(options, net, more + far).replace("hosts alpha beta gamma", "hosts alpha beta")

    def limit_rate(self, node, rate):
        """Of all that this node receives, until it is powered off."""
        self.cluster.in_hub("tc", "qdisc", "replace", "dev", node.ports[-1], "root", "tbf", "rate", rate, "burst", "64k",
                            "latency", "100ms")
