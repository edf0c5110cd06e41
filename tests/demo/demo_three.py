"""Three replicas with a quorum of their own, step by step: the Primary dies and returns. Then the same where
the third node only votes."""

from harness.checks import ended, until
from harness.resources import Resource, has_quorum

from demo_pair import PairStory
from demo_steps import say, show, show_each, show_file


def three_disks(mesh, steps):
    alpha, beta, _ = mesh.hosts
    steps.step("three nodes, each with a disk of its own")
    show_file(mesh.hosts, "/etc/drbd.conf", mesh.text())
    show_each(mesh.hosts, "drbdadm", "create-md", "r0")
    show_each(mesh.hosts, "drbdadm", "up", "r0")
    show(alpha, "drbdadm", "wait-connect", "r0")
    show(alpha, "drbdadm", "primary", "--force", "r0")
    mesh.in_sync()
    show(alpha, "drbdadm", "status")
    steps.proof("the first sync made all three UpToDate")

    steps.step("alpha's plug is pulled while it writes")
    mesh.dies_writing(alpha)
    mesh.all_equal()
    show(beta, "drbdadm", "status")
    steps.proof("both survivors are equal, byte for byte")

    steps.step("beta goes on, and alpha comes back meanwhile")
    show(beta, "drbdadm", "primary", "r0")
    mesh.has_all(beta)
    steps.proof("every acknowledged write is on the new Primary")
    writer = mesh.writer(beta)
    mesh.returns(alpha)
    mesh.in_sync()
    writer.end()
    show(beta, "drbdadm", "secondary", "r0")
    mesh.all_equal()
    steps.proof("the dead one has caught up, and the three disks are equal")


def a_voter(mesh, steps):
    alpha, beta, gamma = mesh.hosts
    steps.step("gamma gives up its disk, and only votes")
    mesh.clients = [gamma]
    show_file(mesh.hosts, "/etc/drbd.conf", mesh.text())
    show_each((gamma, alpha, beta), "drbdadm", "adjust", "r0")
    mesh.in_sync()
    show(alpha, "drbdadm", "primary", "r0")
    show(alpha, "drbdadm", "status")

    steps.step("alpha's cable is pulled while it writes")
    writer = mesh.writer(alpha)
    alpha.link(False)
    until(lambda: writer.process.poll() is not None and not has_quorum(alpha), "alpha to stop writing")
    writer.end()
    show(alpha, "drbdadm", "status")
    show(alpha, "drbdadm", "secondary", "r0")
    ended(alpha.try_run("drbdadm", "primary", "r0"), 11, "(-25)")
    steps.proof("a node that is alone writes nothing, and is not promoted")
    show(beta, "drbdadm", "primary", "r0")
    mesh.has_all(beta)
    mesh.writer(beta).end()
    steps.proof("the vote of a node without a disk lets the survivor go on")
    say("the cable is plugged in again")
    alpha.link(True)
    mesh.in_sync()
    show(beta, "drbdadm", "secondary", "r0")
    mesh.all_equal()
    steps.proof("there is no split brain, and the two disks are equal")


class ThreeStory(PairStory):
    hints = "All are Secondary. Try there: drbdadm primary r0 (on gamma, too), drbdadm status, drbdsetup events2."

    def tell(self, steps):
        mesh = Resource.started(self.cluster)
        three_disks(mesh, steps)
        a_voter(mesh, steps)

    def leave(self):
        """They are up."""
