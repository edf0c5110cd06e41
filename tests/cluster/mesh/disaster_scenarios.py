"""A distant copy: its buffer, compression and lag, the rollback of a resync, the takeover and the way back.

    disaster_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, expect, has, same, until
from harness.file_copies import copy_files
from harness.nodes import Cluster
from harness.resources import peer_devices, status
from harness.runner import main, run_scenarios
from harness.sites import TwoSites

LOG = "/run/lockstep/r0.log"
FILL = "for n in $(seq 40); do head -c 500k /dev/urandom >/mnt/file-$n; done; (cd /mnt && sha256sum file-* >sums)"


def begin(it, far_options="", **how):
    it.far_options = far_options
    for node in it.nodes:
        if node.is_up:
            node.try_run("umount", "/mnt")
            it.limit_rate(node, "10gbit")
    it.take_down(**how)
    it.each("wipefs", "--all", "--force", "/dev/sdb1")
    it.each("dd", "if=/dev/zero", "of=/dev/sdb1", "bs=1M", "seek=63", "count=1", "oflag=direct")
    it.create(*(["--max-peers=3"] if len(it.hosts) > 2 else []))


def saved_blocks_are_removed(node):
    until(lambda: "rollback" not in node.run("ls", "/var/lib/drbd"),
          lambda: node.shell(f"ls -l --full-time /var/lib/drbd/undo-*; tail -n 40 {LOG}"))


def interrupt_a_resync(it, target):
    """The target is left with some of the new files' blocks. Returns the checksums of the files that it had before."""
    it.alpha.shell(f"mkfs.ext4 -qF /dev/drbd0 && mount /dev/drbd0 /mnt && {FILL} && sync -f /mnt")
    sums = it.alpha.run("cat", "/mnt/sums")
    until(lambda: not any(each.get("lag-bytes") for each in peer_devices(it.alpha).values()), "the target has all")
    target.link(False)
    until(lambda: it.alpha.run("drbdadm", "cstate", "r0").count("Connected") == len(it.hosts) - 2, "the link is lost")
    it.alpha.shell(f"rm /mnt/file-* && sync -f /mnt && {FILL} && sync -f /mnt")
    it.limit_rate(target, "8mbit")
    received = sum(each["received"] for each in peer_devices(target).values())
    target.link(True)
    until(lambda: sum(each["received"] for each in peer_devices(target).values()) > received + 3000, "a part is resynced", 60)
    target.link(False)
    same(status(target)["devices"][0]["disk-state"], "Inconsistent")
    return sums


def destroy(*nodes):
    for node in nodes:
        node.power_off()


def has_files(node, sums):
    """e2fsck replays the journal first; the second run must find nothing."""
    node.shell("e2fsck -p -E journal_only /dev/drbd0 && e2fsck -fn /dev/drbd0 && mount /dev/drbd0 /mnt")
    node.shell("cd /mnt && sha256sum --check", stdin=sums)


def go_back(it, sums):
    """As doc/disaster-recovery.md has it; the local hosts return with new disks."""
    it.gamma.write("/etc/drbd.conf", it.text(options="quorum off;"))
    it.gamma.shell("date >/mnt/written-there && sync -f /mnt")
    for node in (it.alpha, it.beta):
        node.start()
        node.shell("drbdadm --max-peers=3 --force create-md r0 && drbdadm up r0")
    it.gamma.shell("drbdadm adjust r0")
    it.in_sync()
    it.gamma.shell("umount /mnt && drbdadm secondary r0")
    it.adjust()
    it.alpha.run("drbdadm", "primary", "r0")
    has_files(it.alpha, sums)
    it.alpha.shell("test -s /mnt/written-there && umount /mnt && drbdadm secondary r0")
    it.all_equal()


def the_distant_site_takes_over_after_an_interrupted_resync_and_a_crash(it):
    begin(it)
    ended(it.gamma.try_run("lockstep", "takeover", "r0", "--yes"), 1, "still Primary")
    sums = interrupt_a_resync(it, it.gamma)
    destroy(it.alpha, it.beta, it.gamma)
    it.returns(it.gamma)
    ended(it.gamma.try_run("lockstep", "takeover", "r0"), 2, "A resync was interrupted", "have all writes until", "Nothing was changed")
    same(status(it.gamma)["devices"][0]["disk-state"], "Inconsistent")
    it.gamma.run("lockstep", "takeover", "r0", "--yes")
    has_files(it.gamma, sums)
    saved_blocks_are_removed(it.gamma)
    go_back(it, sums)


def a_returning_site_does_not_overwrite_the_copy_that_took_over(it):
    begin(it)
    it.write(it.alpha)
    destroy(it.alpha, it.beta)
    until(lambda: "Connected" not in it.gamma.run("drbdadm", "cstate", "r0"), "gamma notices the loss")
    ended(it.gamma.try_run("lockstep", "takeover", "r0", "--yes"), 0, "The disks are consistent")
    it.write(it.gamma)
    written = it.checksum(it.gamma)
    for node in (it.alpha, it.beta):
        it.returns(node)
    until(lambda: it.alpha.try_run("drbdadm", "primary", "r0").returncode == 0, "the old site serves by itself")
    it.write(it.alpha)
    it.gamma.run("drbdadm", "connect", "r0")
    until(lambda: "StandAlone" in it.gamma.run("drbdadm", "cstate", "r0") + it.alpha.run("drbdadm", "cstate", "r0"), "a split brain")
    same(it.checksum(it.gamma), written)
    it.alpha.run("drbdadm", "secondary", "r0")
    for node in (it.alpha, it.beta):
        node.shell("drbdadm disconnect r0; drbdadm connect --discard-my-data r0")
    it.gamma.shell("drbdadm disconnect r0; drbdadm connect r0")
    it.all_equal()
    same(it.checksum(it.gamma), written)


def keeps_its_last_writes(it, far):
    """The distant host reboots after the takeover, so only its disk remembers that."""
    begin(it)
    local = it.hosts[:-1]
    it.limit_rate(far, "1mbit")
    it.write(it.alpha, mib=8)
    last = it.checksum(it.alpha, mib=8)
    destroy(*local)
    until(lambda: "Connected" not in far.run("drbdadm", "cstate", "r0"), "the loss is noticed")
    it.limit_rate(far, "10gbit")
    far.run("lockstep", "takeover", "r0", "--yes")
    it.write(far)
    written = it.checksum(far)
    far.write("/etc/drbd.conf", it.text(options="quorum off;"))
    destroy(far)
    it.returns(far)
    far.run("drbdadm", "primary", "r0")
    for node in local:
        it.returns(node)
    for _ in range(2):
        far.run("drbdadm", "adjust", "r0")
        until(lambda: set(far.run("drbdadm", "cstate", "r0").split()) == {"StandAlone"}, it.described)
    if len(local) > 1:  # a pair shows no connection while it is StandAlone
        has(far.run("drbdsetup", "status"), "awaits-discard:yes")
    has(far.run("cat", LOG), "data from before the takeover")
    # As doc/disaster-recovery.md has it.
    it.alpha.write("/etc/drbd.conf", it.text(options="quorum off;"))
    it.alpha.run("drbdadm", "adjust", "r0")
    it.alpha.try_run("drbdadm", "disconnect", "r0")
    it.alpha.run("drbdadm", "primary", "--force", "r0")
    same(it.checksum(it.alpha, mib=8), last)
    it.alpha.write("/etc/drbd.conf", it.text())
    for node in local:
        node.shell("drbdadm secondary r0; drbdadm disconnect r0; drbdadm connect --discard-my-data r0")
    for node in it.hosts:
        node.run("drbdadm", "adjust", "r0")
    it.all_equal()
    same(it.checksum(far), written)
    expect("awaits-discard" not in far.run("drbdsetup", "status", "--statistics"), "the takeover is still remembered")


def the_lost_site_keeps_its_last_writes_until_it_discards_them(it):
    keeps_its_last_writes(it, it.gamma)
    it.count = 2
    try:
        keeps_its_last_writes(it, it.beta)
    finally:
        it.count = 3


def a_pair_is_rolled_back_and_later_resynced(it):
    it.count = 2
    try:
        begin(it)
        sums = interrupt_a_resync(it, it.beta)
        until(lambda: "Sync" not in it.beta.run("drbdadm", "cstate", "r0"), "beta notices the loss")
        it.beta.run("lockstep", "rollback", "r0", "--yes")
        same(status(it.beta)["devices"][0]["disk-state"], "Outdated")
        it.beta.shell("dd if=/dev/sdb1 of=/tmp/image bs=1M iflag=direct && mount -t ext4 -o loop /tmp/image /mnt")
        it.beta.shell("(cd /mnt && sha256sum --check) && umount /mnt && rm /tmp/image", stdin=sums)
        it.limit_rate(it.beta, "10gbit")
        it.beta.link(True)
        it.beta.run("drbdadm", "connect", "r0")
        it.alpha.shell("umount /mnt && drbdadm secondary r0")
        it.all_equal()
        saved_blocks_are_removed(it.beta)
    finally:
        it.count = 3


def a_resync_beyond_the_limit_is_announced_and_ends_all_the_same(it):
    begin(it)
    it.gamma.shell("drbdadm down r0 && LOCKSTEP_ENGINE_OPTIONS=--undo-size=1 drbdadm up r0")
    it.in_sync()
    interrupt_a_resync(it, it.gamma)
    has(it.gamma.run("cat", LOG), "but only 1 MiB can be saved", "cannot be rolled back")
    has(it.gamma.run("drbdsetup", "status", "--statistics"), " copy:undo-failed")
    until(lambda: "Connected" not in it.gamma.run("drbdadm", "cstate", "r0"), "gamma notices the loss")
    ended(it.gamma.try_run("lockstep", "takeover", "r0", "--yes"), 1, "were not saved")
    it.limit_rate(it.gamma, "10gbit")
    it.gamma.link(True)
    it.alpha.shell("umount /mnt && drbdadm secondary r0")
    it.all_equal()


def a_burst_waits_in_memory_and_shows_as_lag(it):
    begin(it)
    it.limit_rate(it.gamma, "4mbit")
    it.write(it.alpha, mib=40)
    expect(peer_devices(it.alpha)["gamma"]["lag-bytes"] > 20 << 20, "the writes have waited for the link")
    until(lambda: peer_devices(it.gamma)["alpha"]["lag-seconds"] > 2, "gamma knows its lag")
    has(it.alpha.run("drbdsetup", "status", "--statistics"), "lag-kib:", "lag-seconds:")
    it.limit_rate(it.gamma, "10gbit")
    until(lambda: peer_devices(it.alpha)["gamma"]["lag-bytes"] == 0, "the buffer is empty")
    it.all_equal()


def sndbuf_size_bounds_the_lag_unless_buffer_size_is_written(it):
    def lag_bytes():
        return max(each.get("lag-bytes", 0) for each in peer_devices(it.alpha).values())

    try:
        for it.count, far in ((2, it.beta), (3, it.gamma)):
            begin(it, net="sndbuf-size 512k;")
            for buffer_size in ("", "buffer-size 256M;", ""):
                it.adjust(net=f"sndbuf-size 512k; {buffer_size}")
                same(it.alpha.run("drbdadm", "-d", "adjust", "r0"), "")
                it.limit_rate(far, "16mbit")
                it.write(it.alpha, mib=40 if buffer_size else 8)
                same(lag_bytes() > 3 << 20, bool(buffer_size))
                it.limit_rate(far, "10gbit")
                until(lambda: lag_bytes() == 0, "the buffer is empty")
                it.all_equal()
    finally:
        it.count = 3


def a_full_buffer_follows_on_congestion(it):
    begin(it, "buffer-size 4M; on-congestion pull-ahead;")
    it.limit_rate(it.gamma, "4mbit")
    it.write(it.alpha, mib=40)
    same(peer_devices(it.alpha)["gamma"]["replication-state"], "Ahead")
    it.limit_rate(it.gamma, "10gbit")
    it.all_equal()


def bytes_received_for(it, source):
    def received():
        return int(it.gamma.run("cat", "/sys/class/net/eth0/statistics/rx_bytes"))
    before = received()
    it.alpha.shell(f"{source} | dd of=/dev/drbd0 bs=1M count=16 iflag=fullblock oflag=direct conv=fsync status=none")
    until(lambda: peer_devices(it.alpha)["gamma"]["lag-bytes"] == 0, "gamma has all")
    it.all_equal()
    return received() - before


def the_link_is_compressed_also_under_tls(it):
    for node in it.nodes:
        it.alpha.run("lockstep", "certificates", node.name)
        copy_files(it.alpha, f"/etc/lockstep-ca/{node.name}", node, "/etc/tlshd.d")
    for net in ("", "tls yes;"):
        begin(it, net=net)
        expect(bytes_received_for(it, "seq 1000000 9000000") > 16 << 20, "compression is off by default")
        it.far_options = "compress yes;"
        it.adjust(net=net)
        expect(bytes_received_for(it, "seq 2000000 9000000") < 4 << 20, "the text was not compressed")
        expect(bytes_received_for(it, "cat /dev/urandom") < 18 << 20, "random data have grown")


def run_all():
    with Cluster("disaster", sys.argv[1]) as cluster:
        return 1 if run_scenarios([
            the_distant_site_takes_over_after_an_interrupted_resync_and_a_crash,
            a_returning_site_does_not_overwrite_the_copy_that_took_over,
            the_lost_site_keeps_its_last_writes_until_it_discards_them,
            a_pair_is_rolled_back_and_later_resynced,
            a_resync_beyond_the_limit_is_announced_and_ends_all_the_same,
            a_burst_waits_in_memory_and_shows_as_lag,
            sndbuf_size_bounds_the_lag_unless_buffer_size_is_written,
            a_full_buffer_follows_on_congestion,
            the_link_is_compressed_also_under_tls,
        ], TwoSites.started(cluster)) else 0


if __name__ == "__main__":
    main(run_all)
