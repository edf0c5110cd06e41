"""Starts clusters from the disks, daemon state and lockstep.conf that a release left at a power failure.

    released_scenarios.py STAGE                    prints TAP
    released_scenarios.py STAGE --record RELEASE   makes the fixtures; STAGE is an installation of that release
"""

import sys
from pathlib import Path

from deployment import deployment
from mesh import DISK, Mesh, peer_devices
from nodes import TREE, main, run, run_scenarios
from pair import expect, same

FIXTURES = Path(TREE, "tests/fixtures/released")
RELEASE = "e9994da6"


def write(node, word, at_mib):
    node.shell(f"yes {word} | dd of=/dev/drbd0 bs=64k count=1 seek={at_mib * 16} iflag=fullblock oflag=direct "
               "conv=fsync status=none")


def holds(node, word, at_mib):
    node.shell(f"dd if=/dev/drbd0 bs=64k count=1 skip={at_mib * 16} iflag=direct status=none | "
               f"cmp - <(yes {word} | head -c 64k)")


def save(it, archive):
    for node in it.cluster.nodes:
        node.power_off()
    top = Path(it.cluster.directory)
    files = [each.relative_to(top) for pattern in ("*/sdb1.img", "*/up/var/lib/lockstepd", "*/up/etc/lockstep.conf")
             for each in sorted(top.glob(pattern))]
    run("tar", "-C", top, "--sparse", "-cJf", archive, *files)


def load(it, name):
    run("tar", "-C", it.cluster.directory, "--overwrite", "-xf", FIXTURES / RELEASE / f"{name}.tar.xz")
    it.cluster.start()


def record(stage, release):
    for kind in "pair-v08", "pair-v09", "mesh":
        with deployment("released", stage, kind) as it:
            it.cluster.start()
            it.create()
            write(it.alpha, "everywhere", 0)
            it.power_off(it.alpha)
            it.until_record(it.gamma, primary=2, in_sync=[each.id for each in it.replicas[1:]])
            it.beta.shell("until blockdev --getsz /dev/drbd0; do sleep 0.1; done")
            write(it.beta, "survivors", 40)
            save(it, FIXTURES / release / f"{kind}.tar.xz")
    with deployment("released", stage, "mesh") as it:
        it.cluster.start()
        mesh = Mesh(it.cluster)
        mesh.fresh(net="protocol A;")
        write(it.alpha, "everywhere", 0)
        mesh.all_equal()
        it.gamma.link(False)
        write(it.alpha, "survivors", 40)
        save(it, FIXTURES / release / "mesh-protocol-a.tar.xz")


def catches_up(it, stale, primary):
    holds(primary, "everywhere", 0)
    holds(primary, "survivors", 40)
    it.disks_are_equal()
    received_kib = sum(each["received"] for each in peer_devices(stale).values())
    expect(64 <= received_kib < DISK / 2048, f"{stale.name} received {received_kib} KiB, which is no partial resync")


def resumes(stage, kind):
    """alpha, the preferred node, died as Primary. beta took over and wrote before all lost power."""
    with deployment("released", stage, kind) as it:
        load(it, kind)
        it.configure_resource()
        for node in it.cluster.nodes:
            it.start_daemon(node)
        it.until_record(it.alpha, in_sync=[each.id for each in it.replicas[1:]])
        for node in it.replicas:
            node.run("drbdadm", "up", "r0")
        primary = it.whole()
        primary.run("drbdadm", "primary", "r0")  # returns when the device exists
        catches_up(it, it.alpha, primary)


def a_released_pair_on_v08_resumes(stage):
    resumes(stage, "pair-v08")


def a_released_pair_on_v09_resumes(stage):
    resumes(stage, "pair-v09")


def a_released_mesh_resumes(stage):
    resumes(stage, "mesh")


def released_positions_decide_the_resync_within_a_generation(stage):
    with deployment("released", stage, "mesh") as it:
        load(it, "mesh-protocol-a")
        uuids = {each.shell("tail -c 4088 /dev/sdb1 | od -An -tx1 -N8") for each in it.replicas}
        same(len(uuids), 1)
        mesh = Mesh(it.cluster)
        mesh.configure(net="protocol A;")
        mesh.each("drbdadm", "up", "r0")
        mesh.in_sync()
        it.alpha.run("drbdadm", "primary", "r0")
        catches_up(it, it.gamma, it.alpha)


def run_all():
    if sys.argv[2:3] == ["--record"]:
        return record(sys.argv[1], sys.argv[3])
    return run_scenarios([
        a_released_pair_on_v08_resumes,
        a_released_pair_on_v09_resumes,
        a_released_mesh_resumes,
        released_positions_decide_the_resync_within_a_generation,
    ], sys.argv[1])


if __name__ == "__main__":
    main(run_all)
