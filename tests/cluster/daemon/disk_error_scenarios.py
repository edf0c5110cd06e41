"""Disks that fail under lockstepd, on three nodes with corosync: what the engines do by policy, what the
majority's record says, and what `lockstep status` tells. Writes go on, nothing that was acknowledged
is lost, and nobody is promoted whose disk lacks something.

    disk_error_scenarios.py STAGE [PART OF A NAME]     prints TAP
"""

import os
import subprocess
import sys

from harness.account import Account, Writer, contents
from harness.checks import SLOWNESS, expect, until
from harness.corosync import CorosyncCluster
from harness.daemons import DEVICE, ENVIRONMENT, HANDLERS, Daemons
from harness.runner import after, main, run_scenarios

DISK = 24 << 20
META = 8 << 20
ALL_HANDLERS = HANDLERS + " ".join(f'{each} "lockstep {each}";' for each in (
    "unfence-peer", "before-resync-target", "after-resync-target", "local-io-error",
    "pri-on-incon-degr"))
# The node's mail, so to speak.
SETTINGS = 'handlers { notify command "cat >>/tmp/told"; }\n'


class FailingDisks(Daemons):
    """The disks of alpha and beta, for data and for metadata, fail on demand."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.faults = {(node, disk): node.add_faulty_disk(disk, size)
                       for node in (self.alpha, self.beta)
                       for disk, size in (("sdb1", DISK), ("sdc1", META))}
        self.account = None

    def begin(self):
        self.cluster.start()
        self.configure_policy("detach")
        for node in self.cluster.nodes:
            node.write("/etc/lockstep.conf", SETTINGS)
            self.start_daemon(node)
        self.alpha.run("lockstep", "init")
        self.alpha.run("lockstep", "add-node", "2")
        self.alpha.run("lockstep", "add-node", "3")
        self.alpha.run("lockstep", "create", "r0", "--in-sync", "1")
        for node in (self.alpha, self.beta):
            node.run("drbdadm", "--force", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        self.alpha.wait_for("Connected")
        self.alpha.run("drbdadm", "primary", "--force", "r0")
        self.until_record(self.gamma, primary=1, in_sync=[1, 2])
        self.account = Account(f"{self.cluster.directory}/acknowledged")

    def configure_policy(self, policy, more=""):
        self.configure(disk_options=f"on-io-error {policy}; {more}", handlers=ALL_HANDLERS,
                       meta="/dev/sdc1")

    def use(self, policy, more=""):
        """From now on; all is well then, also if something went wrong before."""
        self.heal()
        for node in (self.alpha, self.beta):
            if self.disks(node).split("/")[0] != "UpToDate":
                self.repair(node)
        self.until_record(self.gamma, in_sync=[1, 2])
        self.configure_policy(policy, more)
        for node in (self.alpha, self.beta):
            node.run("drbdadm", "adjust", "r0")

    def fail(self, node, kind, disk="sdb1"):
        with open(f"{self.faults[node, disk]}.{kind}", "w", encoding="ascii"):
            pass

    def heal(self):
        for path in self.faults.values():
            for kind in ("read", "write"):
                if os.path.exists(f"{path}.{kind}"):
                    os.unlink(f"{path}.{kind}")

    def repair(self, node):
        """Mends the disk as the manual says, and waits until it counts again."""
        self.heal()
        node.try_run("drbdadm", "detach", "r0")
        node.run("drbdadm", "attach", "r0")
        self.until_record(self.gamma, in_sync=[1, 2])

    def disks(self, node):
        """UpToDate/Diskless: its own, the peer's."""
        return node.state()[2]

    def until_disks(self, node, disks):
        until(lambda: self.disks(node) == disks, f"{disks} on {node.name}", 20)

    def touch(self, node, block):
        """One write that reaches the disk."""
        node.run("dd", "if=/dev/urandom", f"of={DEVICE}", "bs=4k", "count=1", f"seek={block}",
                 "oflag=direct", "conv=notrunc")

    def told(self, node, handler):
        return f"resource r0: {handler}" in node.try_run("cat", "/tmp/told").stdout


def state_after(policy):
    return "Inconsistent" if policy == "pass_on" else "Diskless"


def expect_told(it, node, policy):
    """`lockstep status` names the disk, the policy and the way out; the log of the daemon too."""
    def reached():
        text = node.run("lockstep", "status")
        return "volume 0" in text and policy in text and "drbdadm attach r0/0" in text
    until(reached, f"{node.name} tells of its disk", 10)
    failed = it.resource(node)["failed-disks"]
    expect(len(failed) == 1 and failed[0]["volume"] == 0 and failed[0]["since"], f"{failed}")


def expect_well(it, node):
    until(lambda: not it.resource(node).get("failed-disks"), f"{node.name} has no failed disk", 10)


def the_primarys_disk_fails(it):
    """By policy, on a write or on a read; the service stays where it is."""
    for policy, kind in (("pass_on", "write"), ("pass_on", "read"),
                         ("call-local-io-error", "write"), ("detach", "read")):
        it.use(policy)
        it.write(it.alpha, 1)
        before = it.checksum(it.alpha)
        it.fail(it.alpha, kind)
        if kind == "read":
            expect(it.checksum(it.alpha) == before, "other data was read")
        else:
            it.touch(it.alpha, 700)
        it.until_disks(it.alpha, f"{state_after(policy)}/UpToDate")
        it.until_record(it.gamma, primary=1, in_sync=[2])
        expect_told(it, it.alpha, policy)
        it.repair(it.alpha)
        expect_well(it, it.alpha)
    until(lambda: it.told(it.alpha, "local-io-error"), "the handler's mail", 10)


def the_secondarys_disk_fails(it):
    for policy in ("pass_on", "call-local-io-error"):
        it.use(policy)
        it.fail(it.beta, "write")
        it.write(it.alpha, 1)
        it.until_disks(it.alpha, f"UpToDate/{state_after(policy)}")
        it.until_record(it.gamma, primary=1, in_sync=[1])
        expect_told(it, it.beta, policy)
        it.repair(it.beta)
        expect_well(it, it.beta)


def metadata_that_fails_always_detaches(it):
    it.use("pass_on")
    it.fail(it.alpha, "write", "sdc1")
    it.touch(it.alpha, 5300)  # not in the activity log, which has the four extents after those of write()
    it.until_disks(it.alpha, "Diskless/UpToDate")
    it.until_record(it.gamma, primary=1, in_sync=[2])
    it.repair(it.alpha)


def a_disk_that_hangs_is_given_up(it):
    it.use("detach", "disk-timeout 20;")
    for node, disks, left in ((it.alpha, "Diskless/UpToDate", [2]),
                              (it.beta, "UpToDate/Diskless", [1])):
        node.hang(it.faults[node, "sdb1"], True)
        try:
            it.touch(it.alpha, 5)
            it.until_disks(it.alpha, disks)
            it.until_record(it.gamma, primary=1, in_sync=left)
        finally:
            node.hang(it.faults[node, "sdb1"], False)
        it.repair(node)


def a_write_waits_until_the_record_is_without_the_disk(it):
    """Nobody who could be promoted lacks what was acknowledged: the record is first."""
    it.use("detach")
    it.kill_daemon(it.alpha)
    it.fail(it.alpha, "write")
    writer = subprocess.Popen(it.alpha.command(
        "dd", "if=/dev/zero", f"of={DEVICE}", "bs=4k", "count=1", "seek=9", "oflag=direct"),
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        it.until_disks(it.alpha, "Diskless/UpToDate")
        until(lambda: "suspended:fencing" in it.alpha.run("drbdsetup", "status", "--verbose"),
              "I/O is frozen")
        expect(writer.poll() is None, "a write was completed that the record does not allow")
        it.start_daemon(it.alpha)
        expect(writer.wait(timeout=30 * SLOWNESS) == 0, "the write failed")
    finally:
        writer.kill()
    it.until_record(it.gamma, primary=1, in_sync=[2])
    it.repair(it.alpha)


def who_lacks_something_is_not_promoted(it):
    it.use("pass_on")
    it.fail(it.beta, "write")
    it.write(it.alpha, 1)
    it.until_record(it.gamma, primary=1, in_sync=[1])
    it.power_off(it.alpha)
    refused = it.beta.try_run("lockstep", "--wait", "4", "promote", "r0")
    expect(refused.returncode == 1, f"beta was promoted:\n{refused.stdout}")
    expect("Secondary/" in it.beta.run("drbdadm", "role", "r0"), "beta is Secondary")
    it.start(it.alpha)
    it.alpha.run("lockstep", "promote", "r0")
    it.repair(it.beta)


def the_only_disk_that_has_everything_fails(it):
    """Reads and writes wait for it, and the reason is told."""
    it.use("detach")
    it.alpha.run("drbdsetup", "resource-options", "--on-no-data-accessible", "suspend-io", "r0")
    it.power_off(it.beta)
    it.write(it.alpha, 1)
    it.until_record(it.gamma, primary=1, in_sync=[1])
    write = ("dd", "if=/dev/zero", f"of={DEVICE}", "bs=4k", "count=1", "seek=9", "oflag=direct")

    def until_explained():
        until(lambda: '"no-data"' in it.alpha.run("lockstep", "explain", "r0", "--json"), "the reason")
    it.fail(it.alpha, "write")
    it.alpha.try_run(*write)
    until_explained()
    writer = subprocess.Popen(it.alpha.command(*write), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        it.start(it.beta)  # which lacks something
        until_explained()
        expect(writer.poll() is None, "a write has ended")
        it.heal()
        it.alpha.run("drbdadm", "attach", "r0")
        expect(writer.wait(timeout=30 * SLOWNESS) == 0, "the write failed")
    finally:
        writer.kill()
    it.until_record(it.gamma, primary=1, in_sync=[1, 2])


def a_disk_and_then_the_node_fail_under_a_writer(it):
    """The disk fails, the primary goes on through the peer; then it dies, by its own handler."""
    it.use("call-local-io-error")
    writer = Writer(it.alpha, it.account, 1)
    writer.wait_for_more(5)
    it.fail(it.alpha, "write")
    writer.wait_for_more(20)
    it.until_record(it.gamma, primary=1, in_sync=[2])
    it.power_off(it.alpha)
    writer.end()
    it.beta.run("lockstep", "promote", "r0")
    it.account.check(lambda: contents(it.beta))
    it.heal()
    it.start(it.alpha)
    it.until_record(it.gamma, primary=2, in_sync=[1, 2])


@after(a_disk_and_then_the_node_fail_under_a_writer)
def a_node_that_fences_itself_is_replaced(it):
    """local-io-error { then fence-self; }: the node ends before its disk is given up."""
    it.beta.write("/etc/lockstep.conf", "handlers { local-io-error { then fence-self; } }\n")
    writer = Writer(it.beta, it.account, 2)
    writer.wait_for_more(5)
    it.fail(it.beta, "write")
    until(lambda: not it.beta.is_up, "beta's end", 20)
    writer.end()
    it.power_off(it.beta)
    it.alpha.run("lockstep", "promote", "r0")
    it.until_record(it.gamma, primary=1, in_sync=[1])
    it.account.check(lambda: contents(it.alpha))


SCENARIOS = [
    the_primarys_disk_fails,
    the_secondarys_disk_fails,
    metadata_that_fails_always_detaches,
    a_disk_that_hangs_is_given_up,
    a_write_waits_until_the_record_is_without_the_disk,
    who_lacks_something_is_not_promoted,
    the_only_disk_that_has_everything_fails,
    a_disk_and_then_the_node_fail_under_a_writer,
    a_node_that_fences_itself_is_replaced,
]


def run(stage, part=""):
    with CorosyncCluster("disks", stage, ("alpha", "beta", "gamma"),
                         environment=ENVIRONMENT) as cluster:
        it = FailingDisks(cluster)
        it.begin()
        bad = run_scenarios([each for each in SCENARIOS if part in each.__name__], it)
        if bad:
            it.tell_all()
        return 1 if bad else 0


if __name__ == "__main__":
    main(lambda: run(*sys.argv[1:]))
