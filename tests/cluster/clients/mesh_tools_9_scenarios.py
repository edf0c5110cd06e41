"""Three hosts by Debian's drbdadm 9, with our drbdsetup and engine below it.

    mesh_tools_9_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, same
from harness.corosync import Lines
from harness.disks import set_disks
from harness.nodes import Cluster
from harness.resources import DISK, Resource, peer_devices
from harness.runner import main, run_scenarios

from drbdadm_9 import install_drbdadm_9

GLOBAL = "global { usage-count no; cmd-timeout-short 60; }\n"


class MeshOf9(Resource):
    def text(self, **options):
        return GLOBAL + super().text(**options)


def drbdadm_9_makes_three_replicas_and_names_each_peer(it):
    it.fresh()
    it.adjust(net="ko-count 9;")
    same(it.beta.run("drbdadm", "status", "r0"),
         "r0 role:Secondary\n  disk:UpToDate\n  alpha role:Primary\n    peer-disk:UpToDate\n"
         "  gamma role:Secondary\n    peer-disk:UpToDate\n\n")
    it.alpha.run("drbdadm", "pause-sync", "r0:gamma/0")
    same({name: each["resync-suspended"] for name, each in peer_devices(it.alpha).items()},
         {"beta": "no", "gamma": "user"})
    it.alpha.run("drbdadm", "resume-sync", "r0:gamma/0")
    it.dies_writing(it.alpha)
    it.gamma.run("drbdadm", "primary", "r0")
    it.has_all(it.gamma)
    it.returns(it.alpha)
    it.all_equal()
    it.beta.run("drbdadm", "invalidate", "r0")
    it.all_equal()
    it.each("drbdadm", "down", "r0")


def a_peer_without_a_disk_has_no_bitmap(it):
    it.fresh(clients=[it.gamma])
    it.adjust()
    Resource.write(it.alpha)
    same(peer_devices(it.alpha)["gamma"]["out-of-sync"], 0)
    ended(it.alpha.try_run("drbdsetup", "events2", "--now", "r0"), 0, "quorum:yes",
          "conn-name:gamma volume:0 replication:Established peer-disk:Diskless peer-client:yes")


def a_pair_gets_a_third_host_under_a_writer(it):
    it.fresh(hosts=2, options="")
    writer = it.writer(it.alpha)
    it.hosts = it.nodes
    it.configure(options="")
    it.gamma.run("drbdadm", "--force", "create-md", "r0")
    it.adjust(options="")
    it.adjust()
    writer.wait_for_more(20)
    it.alpha.power_off()
    writer.end()
    it.gamma.run("drbdadm", "primary", "r0")
    it.has_all(it.gamma)
    it.all_equal()


def file_of_linstor(it, node):
    """Only the connections of that node, and no real disk of any other."""
    def host(each):
        disk = "none" if each in it.clients else "/dev/sdb1" if each is node else "/dev/drbd/this/is/not/used"
        return (f'on "{each.name}" {{ volume 0 {{ disk {disk}; meta-disk internal; device minor 0; }} '
                f"node-id {it.nodes.index(each)}; }}\n")

    def connection(other):
        ends = (f'host "{each.name}" address ipv4 {each.address}:7000; ' for each in (node, other))
        return f"connection {{ {''.join(ends)}}}\n"
    return ('resource "r0" {\n'
            "options { on-no-quorum io-error; quorum majority; }\n"
            'net { cram-hmac-alg sha1; shared-secret "word"; ping-timeout 100; }\n' + "".join(map(host, it.hosts))
            + "".join(connection(each) for each in it.hosts if each is not node) + "}\n")


def the_calls_of_a_linstor_satellite_make_a_resource_without_a_sync(it):
    """Read in linstor-server 1.34."""
    it.take_down(clients=[it.gamma])
    events = Lines(it.alpha.command("drbdsetup", "events2", "all"))
    events.wait(lambda line: line == "exists -")
    ended(it.alpha.try_run("drbdadm", "--version"), 0, "DRBDADM_VERSION_CODE=0x09")
    for command in ("resource-options", "peer-device-options", "new-peer", "disk-options", "new-minor"):
        ended(it.alpha.try_run("drbdsetup", "xml-help", command), 0, f'<command name="{command}">')
    for node in it.hosts:
        node.write("/etc/drbd.conf", GLOBAL + 'include "/tmp/*.res";\n')
        for name in "/tmp/r0.res", "/tmp/r0.res_tmp":
            node.write(name, file_of_linstor(it, node))
        node.shell("drbdadm --config-to-test /tmp/r0.res_tmp --config-to-exclude /tmp/r0.res sh-nop")
    for node in it.disks():
        node.run("blkdiscard", "--zeroout", "--force", "/dev/sdb1")
        ended(node.try_run(*"drbdmeta 0 v09 /dev/sdb1 internal get-gi --node-id 0 --force".split()), 1)
        node.shell("drbdadm -vvv --max-peers 7 -- --force create-md r0/0")
        node.shell(f"drbdmeta --force --node-id {it.nodes.index(node)} 0 v09 /dev/sdb1 internal "
                   "set-gi 1234567890ABCDE0:0:0:0:1:1")
        same(node.shell("tail -c 4036 /dev/sdb1 | od -An -N4 -tx1").split(), ["83", "74", "02", "6d"])
    it.each("drbdadm", "-vvv", "adjust", "--skip-net", "r0")
    it.beta.run("drbdadm", "-vvv", "adjust", "--discard-my-data", "--skip-disk", "r0")
    it.each("drbdadm", "-vvv", "adjust", "r0")
    ended(it.alpha.try_run("drbdsetup", "status", "r0"), 0, "r0 role:")
    events.wait(lambda line: "may_promote:yes" in line)
    it.in_sync()
    same([each["received"] for node in it.disks() for each in peer_devices(node).values()], [0] * 4)
    it.alpha.shell("drbdadm -vvv primary --force r0 && mkfs.ext4 -q /dev/drbd0 && drbdadm suspend-io r0 && "
                   "drbdadm resume-io r0 && drbdadm -vvv secondary r0")
    it.all_equal()
    it.beta.shell("drbdsetup resume-io 0 && drbdadm invalidate r0")
    it.all_equal()
    it.beta.shell("drbdsetup detach 0 --diskless && drbdsetup down r0")
    it.alpha.shell("drbdsetup del-peer r0 1 && drbdsetup forget-peer r0 1 && drbdsetup down r0")
    events.wait(lambda line: line.startswith("destroy resource name:r0"))
    same({line.split()[0] for line in events.all} - {"exists", "create", "change", "destroy", "call", "response"}, set())


def a_linstor_satellite_resizes_whoever_is_primary(it):
    def cat(node, path):
        return node.try_run("sh", "-c", f"PATH=/usr/lib/drbd/linstor:$PATH; cat {path}")

    def kib(node):
        return int(cat(node, "/sys/block/drbd0/size").stdout) // 2

    def resize(*options):
        it.beta.shell("drbdsetup wait-connect-resource --wait-after-sb=yes --wfc-timeout=10 r0")
        it.beta.run("drbdadm", "-vvv", *options, "resize", "r0/0")

    it.fresh(clients=[it.gamma])
    ended(cat(it.beta, "/sys/block/drbd7/size"), 1, "No such file")
    same(cat(it.beta, "/etc/drbd.conf").stdout, it.text())
    first = kib(it.beta)
    try:
        for mib, primary in enumerate((it.alpha, it.gamma), 1):
            primary.run("drbdadm", "primary", "r0")
            writer = it.writer(primary)
            set_disks(it.disks(), DISK + (mib << 20))
            resize()
            same(kib(it.alpha), kib(it.beta))
            writer.wait_for_more(20)
            same(int(primary.run("blockdev", "--getsize64", "/dev/drbd0")) >> 10, kib(it.beta))
            same(round((kib(it.beta) - first) / 1024), mib)
            writer.end()
            it.has_all(primary)
            primary.run("drbdadm", "secondary", "r0")
            it.all_equal()
        resize("--", "--assume-clean", f"--size={first}K")
        same(kib(it.alpha), first)
        it.all_equal()
    finally:
        it.take_down()
        set_disks(it.disks(), DISK)


def run_all():
    with Cluster("mesh-9", sys.argv[1]) as cluster:
        mesh = MeshOf9.started(cluster)
        install_drbdadm_9(cluster)
        return 1 if run_scenarios([
            drbdadm_9_makes_three_replicas_and_names_each_peer,
            a_peer_without_a_disk_has_no_bitmap,
            a_pair_gets_a_third_host_under_a_writer,
            the_calls_of_a_linstor_satellite_make_a_resource_without_a_sync,
            a_linstor_satellite_resizes_whoever_is_primary,
        ], mesh) else 0


if __name__ == "__main__":
    main(run_all)
