"""The events and commands of DRBD 9 mode.

    drbd_9_mode_scenarios.py STAGE     prints TAP
"""

import contextlib
import os
import re
import sys

from harness.checks import ended, expect, same, until
from harness.commands import run
from harness.nodes import Cluster
from harness.resources import Resource, peer_devices, status
from harness.runner import main, run_scenarios

WRITE = "dd if=/dev/urandom of=/dev/drbd0 bs=1M count=8 oflag=direct"
READ = ("dd", "if=/dev/drbd0", "of=/dev/null", "bs=4k", "count=100", "iflag=direct")


@contextlib.contextmanager
def events(node, last):
    """Yields a list that holds the changes afterwards, at least up to the pattern `last`."""
    def changes():
        return node.run("cat", "/tmp/events").partition("exists -")[2]

    pid = node.shell(": >/tmp/events; setsid drbdsetup events2 r0 >/tmp/events 2>&1 </dev/null & echo $!").strip()
    until(changes, "events2 has started")
    lines = []
    yield lines
    until(lambda: re.search(last, changes()), f"the event {last}")
    node.run("kill", pid)
    lines += changes().splitlines()


def replication(lines, peer):
    return re.findall(rf"conn-name:{peer} .*replication:(\w+)", "\n".join(lines))


def established_comes_only_after_the_resync(mesh):
    mesh.fresh()
    mesh.gamma.run("drbdadm", "disconnect", "r0")
    same(peer_devices(mesh.alpha)["gamma"]["peer-disk-state"], "Outdated")
    mesh.alpha.shell(WRITE)
    with events(mesh.alpha, "replication:Established peer-disk:UpToDate") as source, \
            events(mesh.gamma, "beta .*replication:Established") as target:
        mesh.gamma.run("drbdadm", "connect", "r0:beta")
        until(lambda: peer_devices(mesh.gamma)["beta"]["replication-state"] == "PausedSyncT", "the resync waits")
        mesh.gamma.run("drbdadm", "connect", "r0:alpha")
        mesh.all_equal()
    for seen in (replication(source, "gamma"), replication(target, "alpha")):
        expect(seen.index("Established") == len(seen) - 1 > 0, str(seen))
    # If alpha takes seconds to connect, a resync from beta ends first.
    seen = replication(target, "beta")
    first = seen.index("Established")
    expect(first > 0 and (first == len(seen) - 1 or seen[first - 1] == "SyncTarget"), str(seen))


def a_fenced_peer_is_outdated(mesh):
    mesh.fresh(hosts=2, options="", net="fencing resource-and-stonith; ", more='handlers { fence-peer "exit 7"; }')
    with events(mesh.alpha, "suspended:no") as lines:
        mesh.beta.run("drbdadm", "disconnect", "--force", "r0")
    wanted = ["established:no", "suspended:fencing", "NetworkFailure", "replication:Off", "peer-disk:Outdated"]
    same(re.findall("|".join(wanted), "\n".join(lines)), wanted)


def a_forced_promotion_is_one_step(mesh):
    mesh.take_down(hosts=2, options="")
    mesh.alpha.shell("drbdadm create-md --force r0 && drbdadm up r0")
    with events(mesh.alpha, "role:Primary") as lines:
        mesh.alpha.run("drbdadm", "primary", "--force", "r0")
    same([each for each in lines if "may_promote:yes" in each], [])


def a_congested_peer_is_behind(mesh):
    mesh.fresh(hosts=2, options="", net="protocol A; on-congestion pull-ahead; congestion-fill 10k; ")
    with events(mesh.beta, "replication:Behind"):
        mesh.alpha.shell(WRITE)
    mesh.all_equal()


def a_peer_without_remote_reads_serves_none(mesh):
    mesh.fresh(options="", net="allow-remote-read no; ")
    alpha = mesh.alpha
    same(alpha.run("drbdadm", "-d", "adjust", "r0"), "")
    ended(alpha.try_run("drbdadm", "detach", "r0"), 17, "UpToDate")
    alpha.run("drbdadm", "detach", "--force", "r0")
    ended(alpha.try_run(*READ), 1, "Input/output error")
    alpha.run("drbdadm", "secondary", "r0")
    ended(alpha.try_run("drbdadm", "primary", "r0"), 17, "UpToDate")
    alpha.shell("drbdsetup net-options r0 2 --allow-remote-read=yes && drbdadm primary r0")
    alpha.run(*READ)
    same({name: each["received"] > 0 for name, each in peer_devices(alpha).items()}, {"beta": False, "gamma": True})


def disks_with_the_same_first_uuid_need_no_sync(mesh):
    mesh.take_down()
    ended(mesh.alpha.try_run("drbdadm", "create-md", "--force", "--uptodate", "r0"), 10, "need --initial-current-uuid")
    ended(mesh.alpha.try_run("drbdadm", "create-md", "--force", "--initial-current-uuid=xyz", "r0"), 10, "hexadecimal")
    for option in ("--peers-outdated", "--rotate-uuids"):
        ended(mesh.alpha.try_run("drbdadm", "create-md", "--force", option, "r0"), 10, f"{option} is not supported")
    mesh.each("sh", "-c", "drbdadm create-md --force --initial-current-uuid=C1E400DA7000DA7A --uptodate r0 && drbdadm up r0")
    mesh.in_sync()
    mesh.alpha.run("drbdadm", "primary", "r0")
    mesh.in_sync()
    same([status(each)["devices"][0]["written"] for each in mesh.hosts], [0, 0, 0])


def a_primary_without_volumes_gets_one_without_a_sync(mesh):
    mesh.take_down()
    for node in mesh.hosts:
        node.run("drbdadm", "create-md", "--force", "r0")
        node.write("/etc/drbd.conf", re.sub(r"device minor 0; meta-disk internal;|disk /dev/sdb1;", "", mesh.text()))
        node.run("drbdadm", "up", "r0")
    mesh.alpha.run("drbdadm", "primary", "r0")
    same(mesh.alpha.run("drbdadm", "role", "r0"), "Primary\n")
    mesh.configure()
    with events(mesh.alpha, "create device .*quorum:no"):
        mesh.each("drbdadm", "adjust", "r0")
    until(lambda: {each["peer-disk-state"] for each in peer_devices(mesh.alpha).values()} == {"Inconsistent"}, "the disks")
    mesh.alpha.run("drbdadm", "new-current-uuid", "--clear-bitmap", "r0")
    mesh.in_sync()
    same([status(each)["devices"][0]["written"] for each in mesh.hosts], [0, 0, 0])
    mesh.alpha.shell(WRITE)


def a_path_is_removed_while_connecting(mesh):
    mesh.fresh(hosts=2, options="")
    mesh.beta.run("drbdadm", "down", "r0")
    path = ("r0", "1", f"{mesh.alpha.address}:7000", f"{mesh.beta.address}:7000")
    mesh.alpha.run("drbdsetup", "new-path", *path)
    mesh.alpha.run("drbdsetup", "del-path", *path)
    until(lambda: ":7000" not in mesh.alpha.run("ss", "-ltn"), "the port is closed")
    mesh.beta.run("drbdadm", "up", "r0")
    mesh.in_sync()


def a_host_behind_nat_is_reached_at_its_outside_address(mesh):
    mesh.take_down(hosts=2, options="")
    inside, outside = "10.99.0.2", mesh.beta.address
    mesh.beta.run("ip", "address", "add", f"{inside}/32", "dev", "lo")
    mesh.beta.run("nft", "table ip nat { "
                  f"chain in {{ type nat hook prerouting priority -100; tcp dport 7800 dnat to {inside}:7789; }}; "
                  f"chain out {{ type nat hook postrouting priority 100; ip saddr {inside} snat to {outside}; }}; }}")
    link = f"connection {{ host alpha; host beta address {inside}:7789 via outside-address {outside}:7800; }}"
    for node in mesh.hosts:
        node.write("/tmp/nat.conf", re.sub("connection-mesh.*", link, mesh.text()))
        node.shell("drbdadm -c /tmp/nat.conf dump >/etc/drbd.conf && drbdadm create-md --force r0 && drbdadm up r0")
    mesh.each("drbdadm", "wait-connect", "r0")
    mesh.alpha.run("drbdadm", "primary", "--force", "r0")
    mesh.all_equal()
    same([each.run("drbdadm", "-d", "adjust", "r0") for each in mesh.hosts], ["", ""])


def a_shipped_disk_fetches_only_the_changes(mesh):
    alpha, gamma = mesh.alpha, mesh.gamma
    mesh.take_down(options="")
    alpha.shell(f"drbdadm create-md --force r0 && drbdadm up r0 && drbdadm primary --force r0 && {WRITE}")
    alpha.shell("drbdadm secondary r0 && drbdadm disconnect r0 && drbdadm new-current-uuid --clear-bitmap r0")
    alpha.run("drbdadm", "down", "r0")
    run("dd", f"if={alpha.disks['sdb1'][1]}", f"of={gamma.disks['sdb1'][1]}", "bs=1M", "iflag=direct", "oflag=direct")
    alpha.shell("drbdadm up r0 && drbdadm primary r0 && dd if=/dev/urandom of=/dev/drbd0 bs=4k count=3 oflag=direct")
    dump = gamma.shell("drbdadm apply-al r0 && drbdadm dump-md r0").replace("node-id 0;", "node-id 2;")
    gamma.write("/tmp/dump", re.sub(r"^peer\[([02])\]", lambda found: f"peer[{2 - int(found[1])}]", dump, flags=re.M))
    gamma.shell("drbdmeta --force 0 v09 /dev/sdb1 internal restore-md /tmp/dump && drbdadm up r0")
    mesh.beta.shell("drbdadm create-md --force r0 && drbdadm up r0")
    mesh.all_equal()
    same(status(gamma)["devices"][0]["written"], 12)


def discard_granularity_lets_a_diskless_node_free_space(mesh):
    def granularities():
        return [int(each.run("lsblk", "-bdnro", "DISC-GRAN", "/dev/drbd0")) for each in mesh.hosts]

    def allocated():
        return [os.stat(each.disks["sdb1"][0]).st_blocks * 512 for each in mesh.disks()]

    mesh.disk_options = "discard-granularity 64k; "
    mesh.fresh(clients=[mesh.gamma])
    same(granularities(), [65536] * 3)
    mesh.alpha.shell(f"{WRITE} && drbdadm secondary r0")
    before = allocated()
    mesh.gamma.run("blkdiscard", "--length", "8M", "/dev/drbd0")
    expect(all(now <= was - (7 << 20) for now, was in zip(allocated(), before)), f"{before} became {allocated()}")
    mesh.all_equal()
    mesh.disk_options = "discard-granularity 0; "
    mesh.adjust()
    until(lambda: mesh.alpha.try_run("lsblk", "-bdnro", "DISC-GRAN", "/dev/drbd0").stdout == "0\n", "the device is replaced")
    ended(mesh.alpha.try_run("blkdiscard", "/dev/drbd0"), 1, "not supported")
    mesh.disk_options = "discard-granularity 1000; "
    mesh.configure()
    mesh.disk_options = ""
    ended(mesh.alpha.try_run("drbdadm", "adjust", "r0"), 10, "drbd.conf:4", "a multiple of 512")


def xml_help_lists_the_values_that_a_mesh_takes(mesh):
    def policies(*command):
        text = mesh.alpha.run(*command, "xml-help", "new-peer")
        return re.findall("<handler>(.*)</handler>", text.partition('"after-sb-0pri"')[2].partition("</option>")[0])

    same(policies("drbdsetup"), ["disconnect", "discard-zero-changes"])
    expect("discard-least-changes" in policies("env", "-u", "LOCKSTEP_DRBD_MODE", "drbdsetup"), "a pair has more")


def program():
    with Cluster("drbd9mode", sys.argv[1], environment=["LOCKSTEP_DRBD_MODE=9"]) as cluster:
        return 1 if run_scenarios([
            established_comes_only_after_the_resync, a_fenced_peer_is_outdated, a_congested_peer_is_behind,
            a_forced_promotion_is_one_step, a_peer_without_remote_reads_serves_none,
            disks_with_the_same_first_uuid_need_no_sync,
            a_primary_without_volumes_gets_one_without_a_sync, a_path_is_removed_while_connecting,
            a_host_behind_nat_is_reached_at_its_outside_address, xml_help_lists_the_values_that_a_mesh_takes,
            discard_granularity_lets_a_diskless_node_free_space, a_shipped_disk_fetches_only_the_changes], Resource.started(cluster)) else 0


if __name__ == "__main__":
    main(program)
