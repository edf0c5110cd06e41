"""Two nodes that Pacemaker and a fence device keep, without a third that votes and without lockstepd: the
examples of conf/pacemaker, as they are but for addresses. One of them dies, or they lose each other,
while the service writes.

    pacemaker_pair_scenarios.py STAGE [PART OF A SCENARIO'S NAME...]     prints TAP
"""

from harness.checks import expect
from harness.pacemaker_service import example, lines_for_crm
from harness.runner import main
from harness.traffic import CLUSTER, REPLICATION

from watched_service import WatchedService, run_watched, writes


class ServiceWithoutDaemon(WatchedService):
    def start_daemon(self, node):
        """None here."""

    def keep_record(self):
        """Nobody does: the constraint of the handlers says who is current."""

    def drbd_conf(self, disk_options=""):
        text = example("r0.res")
        for number, node in enumerate(self.replicas, 1):
            text = text.replace(f"192.0.2.{number}:", f"{node.replication_address}:")
        return text.replace("disk {", f"disk {{ c-min-rate 0; {disk_options}", 1)  # the application never rests

    @staticmethod
    def lines_for_crm():
        return lines_for_crm("two-nodes.crm")


def the_active_node_dies(it):
    old = it.active
    it.forbid(writes(old))
    with it.cluster.slow_to_boot(old):
        it.pull_plug(old)
        it.until_fenced(old)
        it.expect(writes(it.other(old)), seconds=60)
    it.step("and comes back")
    it.mend()


def the_replication_link_is_cut(it):
    it.forbid("has an error", "opens the device")
    it.cut(REPLICATION, it.active)
    it.goes_on()
    it.types_everything()
    expect(not it.cluster.switch.done, f"turned off: {it.cluster.switch.done}")
    it.mend()


def they_lose_each_other(it):
    """Each wants the other one turned off; the first has a start, as in the example."""
    it.cut(REPLICATION, it.alpha)
    it.cut(CLUSTER, it.alpha)
    it.until_fenced(it.beta)
    it.goes_on(seconds=60)
    it.mend()


SCENARIOS = [the_active_node_dies, the_replication_link_is_cut, they_lose_each_other]

if __name__ == "__main__":
    main(lambda: run_watched(SCENARIOS, "fault-pair", ("alpha", "beta"), ServiceWithoutDaemon))
