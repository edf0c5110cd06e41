"""The Primary of a resource with `write-back yes` loses power under ext4 with PostgreSQL and XFS with MariaDB.
On the survivor both file systems are clean after their journals' replay, and all that was committed is there.
Under lockstepd such a resource is "Safe", and fails over.

    write_back_scenarios.py STAGE [SEED]     prints TAP and the seed; $LOCKSTEP_KILLS sets the number of kills
"""

import os
import random
import re
import sys
import time

from harness.booted import BootedCluster
from harness.checks import expect, until
from harness.corosync import Lines
from harness.real_services import PostgreSQL
from harness.runner import main, run_scenarios
from harness.servers import SERVICE_ADDRESS, server_cluster, server_root

KILLS = int(os.environ.get("LOCKSTEP_KILLS", "4"))
DISKS = {"ext4": 200 << 20, "xfs": 400 << 20, "raw": 16 << 20}
POSTGRESQL = "runuser -u postgres -- env PATH=$(echo /usr/lib/postgresql/*/bin)"
MARIADB = "--no-defaults --user=mysql --datadir=/mnt/xfs/mariadb --innodb-log-file-size=16M --innodb-buffer-pool-size=32M"

# Both nodes have one kernel, which may still know the file system of the dead one.
MOUNT = "mount --mkdir /dev/drbd0 /mnt/ext4; mount --mkdir -o nouuid /dev/drbd1 /mnt/xfs"
START = f"""rm -f /mnt/ext4/postgresql/postmaster.pid
    install -d -o mysql /run/mysqld
    setsid mariadbd {MARIADB} --log-bin=bin --sync-binlog=1 --skip-networking </dev/null >/tmp/mariadb.log 2>&1 &
    {POSTGRESQL} pg_ctl --wait -D /mnt/ext4/postgresql -l /tmp/postgresql.log -o '-c max_wal_size=32MB -c min_wal_size=32MB' start
    until mariadb-admin ping; do kill -0 $! || {{ cat /tmp/mariadb.log >&2; exit 1; }}; sleep 0.1; done"""
CREATE = f"""mkfs.ext4 -q /dev/drbd0; mkfs.xfs -q /dev/drbd1; {MOUNT}
    install -d -o postgres /mnt/ext4/postgresql
    {POSTGRESQL} initdb --no-sync --no-locale --data-checksums /mnt/ext4/postgresql
    mariadb-install-db {MARIADB} --skip-test-db
    sync -f /mnt/ext4 /mnt/xfs
    {START}
    {POSTGRESQL} psql -c 'create table records (id bigint primary key)'
    mariadb -e 'create database shop; create table shop.records (id bigint primary key)'"""

# Each writer counts from $1 on, and prints a number when it has been acknowledged.
FILES = """import itertools, os, sys
folder = os.open(sys.argv[2], os.O_RDONLY)
for number in itertools.count(int(sys.argv[1])):
    with open(f"{sys.argv[2]}/new", "w") as new:
        new.write(f"{number}\\n" * 1000)
        new.flush()
        os.fsync(new.fileno())
    os.rename(f"{sys.argv[2]}/new", f"{sys.argv[2]}/last")
    os.fsync(folder)
    print(number, flush=True)"""
DIRECT = """import itertools, mmap, os, sys, time
device, block = os.open("/dev/drbd2", os.O_WRONLY | os.O_DIRECT), mmap.mmap(-1, 4096)
for number in itertools.count(int(sys.argv[1])):
    block[:20] = b"%19d\\n" % number
    os.pwrite(device, block, number % 2048 * 4096)
    print(number, flush=True)
    time.sleep(0.005)"""
WRITERS = {
    "PostgreSQL": f"seq $1 inf | sed 's/.*/insert into records values (&);\\nselect &;/' | {POSTGRESQL} psql -qtA -v ON_ERROR_STOP=1",
    "MariaDB": "seq $1 inf | sed 's/.*/insert into records values (&); select &;/' | mariadb --unbuffered --skip-column-names shop",
    "ext4": "python3 /root/files.py $1 /mnt/ext4",
    "XFS": "python3 /root/files.py $1 /mnt/xfs",
    "direct": "python3 /root/direct.py $1",
}
READERS = {
    "PostgreSQL": f"{POSTGRESQL} psql -qtA -c 'select id from records'",
    "MariaDB": "mariadb --skip-column-names -e 'select id from shop.records'",
}


def configuration(nodes):
    volumes = "".join(f"volume {number} {{ device minor {number}; disk /dev/{name}; meta-disk internal; }}\n"
                      for number, name in enumerate(DISKS))
    hosts = "".join(f"on {each.name} {{ address {each.address}:7789; }}\n" for each in nodes)
    return f"resource r0 {{\nnet {{ write-back yes; ping-int 1; connect-int 1; }}\ndisk {{ c-min-rate 0; }}\n{volumes}{hosts}}}\n"


def script(node, text, seconds=120):
    return node.run("bash", "-ec", f"cd /; {text}", seconds=seconds)


class Story:
    def __init__(self, cluster, seed):
        self.dice = random.Random(seed)
        self.primary, self.secondary = cluster.nodes
        self.acknowledged = {name: [] for name in WRITERS}
        self.unflushed_losses = 0
        for node in cluster.nodes:
            for name, size in DISKS.items():
                node.add_disk(name, size)
            node.put("etc/drbd.conf", configuration(cluster.nodes))
            node.put("root/files.py", FILES)
            node.put("root/direct.py", DIRECT)
        cluster.start()
        for node in cluster.nodes:
            node.shell("drbdadm create-md r0 && drbdadm up r0")
        script(self.primary, "drbdadm wait-connect r0; drbdadm -- --clear-bitmap new-current-uuid r0/{0,1,2}")
        self.wait_until_whole()
        script(self.primary, f"drbdadm primary r0; {CREATE}", 300)

    def wait_until_whole(self):
        for node in self.primary, self.secondary:
            until(lambda node=node: node.run("drbdadm", "dstate", "r0").split() == ["UpToDate/UpToDate"] * len(DISKS),
                  f"{node.name} and its peer are UpToDate", 120)

    def write_until_power_loss(self, first):
        writers = {name: Lines(self.primary.command("bash", "-c", f"cd /; {text}", name, str(first))) for name, text in WRITERS.items()}
        for each in writers.values():
            each.wait(str(first + 2), 60)
        time.sleep(self.dice.uniform(0, 1))
        # The link goes first, so that writes are acknowledged which the survivor never gets. The Primary must not
        # notice that: it has no fencing, and would go on alone.
        self.primary.link(False)
        time.sleep(self.dice.uniform(0, 0.1))
        self.primary.power_off()
        for name, each in writers.items():
            while each.next(30) is not None:
                pass
            each.process.wait()
            self.acknowledged[name] += [int(line) for line in each.all if line.isdigit()]

    def take_over(self):
        self.primary, self.secondary = self.secondary, self.primary
        until(lambda: self.primary.try_run("drbdadm", "primary", "r0").returncode == 0, "the survivor is promoted")
        script(self.primary, f"""{MOUNT}; umount /mnt/ext4 /mnt/xfs
            e2fsck -fn /dev/drbd0 >&2; xfs_repair -n /dev/drbd1 >&2
            {MOUNT}; {START}""")

    def find_all_that_was_committed(self):
        for name, reader in READERS.items():
            missing = set(self.acknowledged[name]) - set(map(int, script(self.primary, reader).split()))
            expect(not missing, f"{name} has lost the commits {sorted(missing)}")
        for name in "ext4", "XFS":
            lines = self.primary.run("cat", f"/mnt/{name.lower()}/last").split()
            expect(len(lines) == 1000 and len(set(lines)) == 1, f"the last file on {name} is damaged")
            expect(int(lines[0]) >= self.acknowledged[name][-1], f"{name} has lost the file {self.acknowledged[name][-1]}")
        newest = script(self.primary, "dd if=/dev/drbd2 bs=1M count=8 iflag=direct status=none | tr -d '\\0' | sort -n | tail -1")
        self.unflushed_losses += int(newest) < self.acknowledged["direct"][-1]

    def bring_back(self):
        self.secondary.start()
        self.secondary.wait_for_boot()
        self.secondary.run("drbdadm", "up", "r0")
        self.wait_until_whole()


def killed_primaries_lose_no_commit(stage, seed):
    with BootedCluster("write-back", f"{os.path.abspath(stage)}:{server_root()}", ("alpha", "beta")) as cluster:
        story = Story(cluster, seed)
        for kill in range(1, KILLS + 1):
            story.write_until_power_loss(kill * 1_000_000)
            story.take_over()
            story.find_all_that_was_committed()
            story.bring_back()
    counts = ", ".join(f"{name} {len(numbers)}" for name, numbers in story.acknowledged.items())
    print(f"# {KILLS} kills, {story.unflushed_losses} of them lost unflushed writes; acknowledged: {counts}")
    expect(story.unflushed_losses > 0, "no kill has lost an unflushed write, so the option had no effect")


def a_running_service_takes_the_option_and_fails_over(stage, _seed):
    with server_cluster("write-back-service", stage) as site:
        database = PostgreSQL(site)
        database.start(site.alpha)
        site.add(site.alpha, "db", "postgresql")
        site.until_safe("db")
        site.alpha.shell("sed -i 's/protocol C;/& write-back yes;/' /etc/drbd.d/db.res && lockstep apply --yes", seconds=120)
        for node in site.servers:
            expect(re.search(r"write-back\s+yes;", node.run("drbdsetup", "show", "db")), f"{node.name} lacks the option")
        site.until_safe("db")
        stored = {number for number in range(10) if database.store(SERVICE_ADDRESS, number)}
        expect(len(stored) == 10, f"the server has taken only {stored}")
        site.alpha.power_off()
        until(lambda: database.records(SERVICE_ADDRESS) == stored, "beta serves all records", 90)


def run():
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else random.randrange(1 << 30)
    print(f"# seed {seed}", flush=True)
    return run_scenarios([killed_primaries_lose_no_commit, a_running_service_takes_the_option_and_fails_over], sys.argv[1], seed)


if __name__ == "__main__":
    main(run)
