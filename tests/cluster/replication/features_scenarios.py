"""Features that a pair and a mesh have alike.

    features_scenarios.py STAGE 2|3     prints TAP
"""

import itertools
import os
import pathlib
import re
import sys

from harness.checks import ended, expect, same, until
from harness.nodes import Cluster
from harness.resources import DISK, NAMES, Resource, disk_checksum, status
from harness.runner import main, run_scenarios
from harness.verified_load import KILL_ENGINE, VerifiedLoad


class Hosts(Resource):
    """The metadata are on a second disk, so that the data disk can fail alone."""

    def text(self, disk="", **options):
        return super().text(**options).replace("internal", "/dev/sdc1").replace("disk { ", f"disk {{ {disk}")

    def begin(self, **options):
        self.alpha.try_run("drbdsetup", "secondary", "0", "--force")  # ends the writer of a failed scenario
        self.take_down(**options)
        self.create()


def a_killed_or_replaced_engine_is_a_pause(hosts):
    hosts.begin()
    alpha = hosts.alpha
    alpha.run("drbdadm", "peer-device-options", "--c-max-rate=77M", "r0:beta" if hosts.count > 2 else "r0")
    before = alpha.run("drbdsetup", "show", "r0")
    with VerifiedLoad(alpha.shell, loops=2) as load:
        for command in (KILL_ENGINE, KILL_ENGINE * 2, "drbdsetup restart-engine r0 && drbdsetup restart-engine r0"):
            alpha.shell(command)
            load.goes_on()
    same(alpha.run("drbdsetup", "show", "r0"), before)
    hosts.all_equal()


def a_replaced_engine_resyncs_only_the_activity_log(hosts):
    hosts.take_down()
    hosts.each("sh", "-c", "sed -i 's/sdb1/sdd1/; /resync-rate/d' /etc/drbd.conf && drbdadm --force create-md r0 && drbdadm up r0")
    hosts.each("drbdadm", "wait-connect", "r0")
    hosts.alpha.run("drbdadm", "new-current-uuid", "--clear-bitmap", "r0")
    hosts.in_sync()
    hosts.alpha.run("drbdadm", "primary", "r0")
    hosts.beta.run("drbdadm", "pause-sync", "r0")
    hosts.alpha.run("fio", "--name=x", "--filename=/dev/drbd0", "--direct=1", "--rw=randwrite", "--number_ios=3000",
                    "--ioengine=libaio", "--iodepth=32")
    hosts.alpha.run("drbdsetup", "restart-engine", "r0")
    marked_kib = status(hosts.alpha)["connections"][0]["peer_devices"][0]["out-of-sync"]
    expect(0 < marked_kib <= 1237 * 4096, f"{marked_kib} KiB are marked")


def an_idle_primary_that_crashes_in_isolation_causes_no_split_brain(hosts):
    write = "dd if=/dev/urandom of=/dev/drbd0 bs=4k count=1 oflag=direct conv=fsync"
    hosts.begin(options="")
    hosts.alpha.shell(write)
    log_writes = status(hosts.alpha)["devices"][0]["al-writes"]
    hosts.each("drbdadm", "disconnect", "--force", "r0")
    until(lambda: status(hosts.alpha)["devices"][0]["al-writes"] > log_writes, "alpha has emptied its activity log")
    hosts.alpha.power_off()
    hosts.each("drbdadm", "connect", "r0")
    # A third host may have followed alpha a moment longer, and resyncs beta first.
    if hosts.count > 2:
        hosts.in_sync()
    hosts.beta.shell(f"drbdadm primary r0 && {write}")
    hosts.alpha.start()
    hosts.alpha.run("drbdadm", "up", "r0")
    hosts.all_equal()


def a_resource_is_renamed_under_load(hosts):
    def rename(old, new):
        alpha.shell(f"sed -i 's/resource {old} /resource {new} /' /etc/drbd.conf && drbdsetup rename-resource {old} {new}")

    hosts.begin()
    alpha = hosts.alpha
    alpha.run("drbdsetup", "new-resource", "taken")
    watcher = alpha.shell("setsid drbdsetup events2 >/tmp/events 2>&1 </dev/null & echo $!").strip()
    until(lambda: "exists -" in alpha.run("cat", "/tmp/events"), "events2 has started")
    with VerifiedLoad(alpha.shell, loops=2) as load:
        ended(alpha.try_run("drbdsetup", "rename-resource", "r0", "taken"), 10, "belongs to resource taken")
        ended(alpha.try_run("drbdsetup", "rename-resource", "r0", "a/b"), 10, "has no '/'")
        rename("r0", "web")
        same(alpha.shell("ls /dev/drbd/by-res; readlink -f /dev/drbd/by-res/web"), "web\n/dev/drbd0\n")
        ended(alpha.try_run("drbdsetup", "status", "r0"), 10, "No such resource")
        alpha.run("nbdinfo", "--size", "nbd+unix:///web?socket=/run/lockstep/resources/web/nbd")
        alpha.run("drbdsetup", "restart-engine", "web")
        load.goes_on()
        expect(alpha.run("drbdsetup", "status", "web").startswith("web role:Primary"), "the next engine has the name")
        # The file and the engine cannot get the name at one moment, and a resync in between calls handlers.
        alpha.shell("sed -i 's/resource web /resource r0 /' /etc/drbd.conf && drbdsetup restart-engine web")
        load.goes_on()
        until(lambda: alpha.run("drbdsetup", "status", "web").count("peer-disk:UpToDate") == hosts.count - 1,
              "the peers are in sync while the names differ", 40)
        rename("web", "r0")
        load.goes_on()
    until(lambda: "new_name:r0" in alpha.run("cat", "/tmp/events"), "the second event")
    alpha.run("kill", watcher)
    same([each for each in alpha.run("cat", "/tmp/events").splitlines() if re.match(r"\w+ resource", each)
          and not each.startswith(("exists", "change"))],
         ["rename resource name:r0 new_name:web", "rename resource name:web new_name:r0"])
    alpha.run("drbdsetup", "down", "taken")
    same(alpha.shell("ls /run/lockstep/resources /run/lockstep/started | grep -c web || true"), "0\n")
    hosts.all_equal()


def pass_on_hides_the_errors_of_one_disk(hosts):
    hosts.begin(disk="on-io-error pass_on; ")
    for primary in (hosts.alpha, hosts.beta):
        primary.run("drbdadm", "primary", "r0")
        writer = hosts.writer(primary)
        pathlib.Path(f"{hosts.faults}.write").touch()
        try:
            until(lambda: status(hosts.beta)["devices"][0]["disk-state"] == "Inconsistent", "the disk is Inconsistent")
            writer.wait_for_more(20)
        finally:
            os.unlink(f"{hosts.faults}.write")
            writer.end()
        hosts.has_all(primary)
        primary.run("drbdadm", "secondary", "r0")
        if hosts.count == 2:
            hosts.beta.shell("drbdadm disconnect r0 && drbdadm connect r0")
        hosts.all_equal()


def the_primary_pulls_ahead_of_a_slow_peer(hosts):
    hosts.begin(net="protocol A; on-congestion pull-ahead; congestion-fill 1M; ko-count 0; ")
    hosts.beta.hang(hosts.faults, True)
    try:
        hosts.alpha.shell("for at in $(seq 150); do dd if=/dev/urandom of=/dev/drbd0 bs=128k seek=$at count=1 oflag=direct; done")
        ended(hosts.alpha.try_run("drbdadm", "status", "r0"), 0, "replication:Ahead")
    finally:
        hosts.beta.hang(hosts.faults, False)
    hosts.all_equal()


def invalidate_remote_repairs_a_peer_by_checksums(hosts):
    hosts.begin(net='csums-alg "sha1-ssse3"; data-integrity-alg "crct10dif-pclmul"; ')
    hosts.beta.shell("dd if=/dev/urandom of=/dev/sdb1 bs=4k count=1 seek=9 oflag=direct")
    hosts.alpha.run("drbdadm", "invalidate-remote", "r0:beta" if hosts.count > 2 else "r0")
    hosts.all_equal()


def a_thread_computes_the_digests_of_a_backlog(hosts):
    alpha, peer = hosts.alpha, "r0:beta" if hosts.count > 2 else "r0"
    write = "fio --name=x --filename=/dev/drbd0 --direct=1 --rw=randwrite --ioengine=libaio --bsrange=4k-1M --refill_buffers"
    for net in ("protocol C; ", "protocol A; "):
        # A peer that finds a wrong digest drops the connection, and the resync after that would call this handler.
        hosts.begin(net=net + "data-integrity-alg sha512; ", more='handlers { before-resync-source "touch /run/resynced"; }')
        alpha.shell(f"rm /run/resynced && {write} --iodepth=16 --loops=4 --end_fsync=1")
        until(lambda: len(set(map(disk_checksum, hosts.hosts))) == 1, "the peers have all writes")
        alpha.shell("test ! -e /run/resynced && grep -x lockstep-worker /proc/$(pgrep -nx lockstep-engine)/task/*/comm")
        alpha.shell(f"{write} --iodepth=16 --time_based --runtime=3 --end_fsync=1 & "
                    f"while kill -0 $!; do drbdadm disconnect --force {peer} && drbdadm connect {peer} && "
                    "drbdadm wait-connect r0 || exit; done; wait $!")
        hosts.in_sync()
        until(lambda: len(set(map(disk_checksum, hosts.hosts))) == 1, "the disks are equal after the reconnects")


def retry_connect_works_or_is_named(hosts):
    hosts.begin(net="rr-conflict retry-connect; ")
    said = hosts.alpha.try_run("drbdadm", "-d", "adjust", "r0").stdout
    expect("drbdsetup" not in said, said)
    same("a pair reads it as disconnect" in said, hosts.count == 2)
    same("retry-connect" in hosts.alpha.run("drbdsetup", "show", "r0"), hosts.count > 2)


def a_connection_fails_over_between_paths(hosts):
    def configure(*networks):
        text = hosts.text(options="quorum majority;" if hosts.count > 2 else "").split("connection-mesh")[0]
        for pair in itertools.combinations(hosts.hosts, 2):
            paths = ("".join(f"host {each.name} address {getattr(each, network)}:{port}; " for each in pair)
                     for network, port in networks)
            text += "connection { " + "".join(f"path {{ {each}}} " for each in paths) + "}\n"
        for node in hosts.hosts:
            node.write("/tmp/paths.conf", text + "}\n")
            node.shell("drbdadm -c /tmp/paths.conf dump >/etc/drbd.conf")

    def used():
        return {path["this_host"]["address"] for each in status(hosts.beta)["connections"] for path in each["paths"]
                if path["established"]}

    hosts.take_down()
    first = [("replication_address", 7789), ("replication_address", 7790)]
    configure(*first)
    hosts.each("sh", "-c", "dd if=/dev/zero of=/dev/sdc1 bs=1M count=8 conv=fsync && drbdadm create-md r0 && drbdadm up r0")
    hosts.each("drbdadm", "wait-connect", "r0")
    hosts.alpha.run("drbdadm", "primary", "--force", "r0")
    configure(*first, ("address", 7789))
    hosts.each("drbdadm", "adjust", "r0")
    hosts.alpha.run("drbdsetup", "restart-engine", "r0")
    same(hosts.alpha.run("drbdadm", "-d", "adjust", "r0"), "")
    writer = hosts.writer(hosts.alpha)
    for interface, other in (("eth1", hosts.beta.address), ("eth0", hosts.beta.replication_address)):
        hosts.beta.run("ip", "link", "set", interface, "down")
        until(lambda address=other: used() == {address}, "the other path is established")
        hosts.peers_in_sync()
        writer.wait_for_more(20)
        hosts.beta.run("ip", "link", "set", interface, "up")
    writer.end()
    hosts.has_all(hosts.alpha)


def program():
    with Cluster(f"features{sys.argv[2]}", sys.argv[1], networks=2,
                 environment=["LOCKSTEP_ENGINE_OPTIONS=--recovery=yes"]) as cluster:
        alpha, beta, gamma = map(cluster.node, NAMES)
        hosts = Hosts(cluster, int(sys.argv[2]))
        hosts.faults = beta.add_faulty_disk("sdb1", DISK // 2)
        for node in (alpha, gamma):
            node.add_disk("sdb1", DISK // 2)
        for node in cluster.nodes:
            node.add_disk("sdc1", 8 << 20)
            node.add_disk("sdd1", 32 << 30)
            node.start()
        return 1 if run_scenarios([
            a_killed_or_replaced_engine_is_a_pause, a_resource_is_renamed_under_load, pass_on_hides_the_errors_of_one_disk,
            the_primary_pulls_ahead_of_a_slow_peer, invalidate_remote_repairs_a_peer_by_checksums,
            a_replaced_engine_resyncs_only_the_activity_log, an_idle_primary_that_crashes_in_isolation_causes_no_split_brain,
            a_thread_computes_the_digests_of_a_backlog, retry_connect_works_or_is_named,
            a_connection_fails_over_between_paths], hosts) else 0


if __name__ == "__main__":
    main(program)
