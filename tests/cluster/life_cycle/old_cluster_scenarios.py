"""The commands of the life cycle on what an earlier release has left: a pair on metadata of v08, a service whose
files nothing lists, and a CA whose key is lost.

    old_cluster_scenarios.py STAGE     prints TAP
"""

import re
import sys

from harness.checks import expect, has, refused, same, until
from harness.life_cycle import ADD, new_site, report_of
from harness.runner import main, run_scenarios

THREE = "lockstep replicas db alpha beta gamma:/dev/second --yes".split()


def a_pair_serves_xfs(site):
    site.set_up()
    site.start_server("xfs")
    site.alpha.run("mkfs.xfs", "-q", "-d", "size=310m", "/dev/data")  # such a disk gets the metadata of v08
    site.alpha.run(*ADD, seconds=240)
    for node in site.nodes:
        node.run("rm", "-rf", "/etc/lockstep/services", "/etc/lockstep-ca")
    site.gamma.run("rm", "-r", "/etc/tlshd.d")
    site.until_safe("db")


def megabytes_of(site):
    return int(site.server_of("db").run("df", "-BM", "--output=size", "/srv/db").split()[1].rstrip("M"))


def a_pair_grows_with_its_smallest_disk(site):
    has(site.gamma.run("lockstep", "grow", "db", "--yes", seconds=120), "xfs at /srv/db fills the device now")
    before = megabytes_of(site)
    refused(site.gamma, "lockstep", "grow", "db", "1G", "--yes", saying="is no logical volume")
    refused(site.gamma, "lockstep", "grow", "db", "+1G", "--yes", saying="the whole new size")
    refused(site.gamma, "lockstep", "grow", "db", "100M", "--yes", saying="never made smaller")
    site.enlarge([site.alpha], "data", 40)
    same(report_of(site.gamma, "lockstep", "grow", "db", "--yes")["changed"], False)
    site.enlarge([site.beta], "data", 40)
    has(site.gamma.run("lockstep", "grow", "db", "--yes", seconds=120), "xfs at /srv/db")
    expect(megabytes_of(site) >= before + 40, f"{megabytes_of(site)} MB after {before} MB")
    same(site.good_copies("db"), ["alpha", "beta"])
    site.check_records()


def a_disk_without_room_for_more_bitmaps_is_named(site):
    site.enlarge([site.gamma], "second", 41)
    refused(site.gamma, *THREE, saying="/dev/data on alpha: it needs 1 MiB more")
    site.enlarge([site.alpha, site.beta], "data", 1)


def the_pair_becomes_a_mesh_and_no_disk_misses_a_write(site):
    missed = site.missed_kibibytes()
    has(site.gamma.run(*THREE, seconds=300), "Trust a new CA", "Make room for 4 peers in the metadata on beta")
    same(site.good_copies("db"), ["alpha", "beta", "gamma"])
    same(site.missed_kibibytes(), [missed[0], missed[1] + 988])  # the device has grown by that
    site.until_safe("db")
    site.gamma.run("lockstep", "evict", "db", "--to", "gamma")
    site.until_safe("db")
    site.check_records()
    has(site.gamma.shell("cat /etc/records.conf /etc/systemd/system/records.service.d/*"), "listen ", "ConditionPathIsMountPoint")


def a_mesh_grows(site):
    before = megabytes_of(site)
    site.enlarge([site.alpha, site.beta], "data", 20)
    site.enlarge([site.gamma], "second", 20)
    server = site.server_of("db")
    server.shell("ln -s /usr/bin/false /usr/local/sbin/xfs_growfs")
    refused(site.alpha, "lockstep", "grow", "db", "--yes", saying="xfs_growfs", seconds=120)
    site.alpha.run("lockstep", "change", "--abandon")
    server.run("rm", "/usr/local/sbin/xfs_growfs")
    has(site.alpha.run("lockstep", "grow", "db", "--yes", seconds=120), "fills the device now")
    expect(megabytes_of(site) >= before + 19, f"{megabytes_of(site)} MB after {before} MB")
    same(report_of(site.alpha, "lockstep", "grow", "db", "--yes")["changed"], False)
    site.until_safe("db")


def two_replicas_and_a_tie_breaker_survive_the_loss_of_the_primary(site):
    has(site.alpha.run("lockstep", "replicas", "db", "alpha", "beta", "--yes", seconds=120), "gamma stays a host without a disk")
    same(site.good_copies("db"), ["alpha", "beta"])
    site.until_safe("db")
    site.lost = site.server_of("db")
    site.lost.power_off()
    site.check_records()


def a_node_that_was_off_learns_of_the_retirement(site):
    has(site.gamma.run("lockstep", "retire", "db", "--yes", seconds=120), f"When {site.lost.name} is back")
    site.boot(site.lost)
    until(lambda: site.lost.shell("drbdsetup show db 2>/dev/null; ls /etc/records.conf /etc/drbd.d/db.res 2>/dev/null; true") == "",
          "the node has caught up", 60)


def the_last_retirement_leaves_a_node_that_boots_and_disks_that_can_be_freed(site):
    said = site.alpha.run("lockstep", "retire", "r0", "--yes", seconds=120)
    site.alpha.run("systemctl", "restart", "drbd.service")
    for node in site.alpha, site.beta:
        node.run("wipefs", "--all", "/dev/data")
    refused(site.alpha, *ADD, "--dry-run", saying="it has no known signature, but it holds data")
    for node in site.alpha, site.beta:
        node.shell(re.search("To free one: (.*)", said)[1].replace("DISK", "/dev/data"))
    site.alpha.run(*ADD, "--dry-run", seconds=120)


def run():
    with new_site("old-cluster", sys.argv[1], data_mebibytes=320) as site:
        failed = run_scenarios([
            a_pair_serves_xfs,
            a_pair_grows_with_its_smallest_disk,
            a_disk_without_room_for_more_bitmaps_is_named,
            the_pair_becomes_a_mesh_and_no_disk_misses_a_write,
            a_mesh_grows,
            two_replicas_and_a_tie_breaker_survive_the_loss_of_the_primary,
            a_node_that_was_off_learns_of_the_retirement,
            the_last_retirement_leaves_a_node_that_boots_and_disks_that_can_be_freed,
        ], site, is_story=True)
        if failed:
            site.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
