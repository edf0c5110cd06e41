"""Storage counts for a service only if it follows that service to the next node.

The network file system is a FUSE mount with the type of sshfs, because this kernel may have no NFS.

    storage_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import has, until
from harness.life_cycle import ADD, RECIPE, new_site
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

POLICY = """common {{ promotion self; prefer alpha; }}
resource r0 {{ services {{ mount /dev/drbd0 /mnt ext4; }} }}
resource r1 {{
    {relation}
    services {{
        mount /dev/drbd1 /srv ext4;
        {more}
        command app {{
            start "setsid sleep infinity 3<>{held} >/dev/null 2>&1 & echo $! >/run/app";
            stop "test ! -e /run/app || kill $(cat /run/app); rm -f /run/app";
            monitor "test -e /run/app";
        }}
    }}
}}
"""
MOUNT = ("mkdir -p /var/filer; setsid nbdfuse -o subtype=sshfs -o fsname=filer:/export /var/filer/file --command nbdkit -s memory 1M "
         ">/dev/null 2>&1 & until test -e /var/filer/file; do sleep 0.1; done")


def declare(it, held="/dev/null", relation="", more=""):
    it.apply(it.alpha, POLICY.format(held=held, relation=relation, more=more))


def says(it, *parts):
    def verdict():
        return " ".join(it.gamma.on_terminal("lockstep", "status", "r1").split())
    until(lambda: all(each in verdict() for each in parts), lambda: f"{parts} in: {verdict()}", 60)


def another_resource_and_a_network_file_system_count_only_if_they_follow():
    with service_cluster("storage", sys.argv[1], ["r0", "r1"], 32 << 20) as it:
        it.create("for n in 0 1; do drbdadm primary r$n; mkfs.ext4 -q /dev/drbd$n; drbdadm secondary r$n; done")
        declare(it)
        says(it, "runs on alpha. Safe: ")
        it.alpha.shell("echo a >/mnt/table; ln -s /mnt/table /srv/space")
        declare(it, held="/mnt/table")
        says(it, "Not safe", "writes /mnt/table, which lies on the resource r0", "with r0;")
        declare(it, held="/mnt/table", relation="with r0;")
        says(it, "runs on alpha. Safe: ")

        declare(it, more='data-paths "echo /srv/space";')
        it.alpha.run("lockstep", "evict", "r0", seconds=90)
        says(it, "Not safe", "keeps data in /mnt/table")

        it.alpha.shell(MOUNT)
        declare(it, held="/var/filer/file")
        says(it, "Not safe", "filer:/export is not mounted at /var/filer")
        for node in it.beta, it.gamma:
            node.shell(MOUNT)
        says(it, "runs on alpha. Safe: ")


def add_ties_a_server_to_the_resource_that_has_its_data():
    with new_site("storage-add", sys.argv[1]) as site:
        site.set_up()
        site.alpha.write("/etc/lockstep/recipes/plain.conf", "services { mount @device@ @directory@ ext4; }\n")
        site.alpha.run("lockstep", "add", "r0", "--recipe", "plain", "--yes", seconds=240)
        site.alpha.shell("mv /var/lib/records/log /srv/r0; ln -s /srv/r0/log /var/lib/records")
        site.start_server(recipe=RECIPE.replace("services {", 'services {\n    data-paths "echo /var/lib/records/log";'))
        has(site.alpha.run(*ADD, seconds=240), "with r0;")
        site.until_safe("db")
        site.alpha.run("lockstep", "--wait", "120", "evict", "r0", seconds=120)
        site.check_records()


if __name__ == "__main__":
    main(lambda: run_scenarios([another_resource_and_a_network_file_system_count_only_if_they_follow,
                                add_ties_a_server_to_the_resource_that_has_its_data]))
