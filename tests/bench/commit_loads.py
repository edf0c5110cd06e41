"""The loads of the group `machine`. Each is a shell script that makes $count operations, and prints their seconds."""

from typing import NamedTuple

# The regions of the replicated device, in sectors. The file systems are made once, on the Primary's own disk.
REGIONS = {"ext4": (0, 1 << 21), "xfs": (1 << 21, 1 << 21), "raw": (1 << 22, 200 << 21)}
POSTGRESQL = "runuser -u postgres -- env PATH=$(echo /usr/lib/postgresql/*/bin)"
MARIADB = "--no-defaults --user=mysql --datadir=/mnt/ext4/mariadb --innodb-log-file-size=16M --innodb-buffer-pool-size=32M"

START_SERVERS = f"""cd /
    {POSTGRESQL} pg_ctl --wait -t 300 -D /mnt/ext4/postgresql -l /tmp/postgresql.log -o '-c autovacuum=off' start
    mkdir -p /run/mysqld; chown mysql /run/mysqld
    setsid mariadbd {MARIADB} --log-bin=bin --sync-binlog=1 --skip-networking </dev/null &>/tmp/mariadb.log &
    until mariadb-admin ping &>/dev/null; do sleep 1; done"""
STOP_SERVERS = f"""cd /
    {POSTGRESQL} pg_ctl --wait -t 300 -D /mnt/ext4/postgresql stop
    mariadb-admin shutdown
    while pgrep -x mariadbd; do sleep 0.5; done"""
MAKE_FILE_SYSTEMS = """mkfs.ext4 -q -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 /dev/mapper/ext4
    mkfs.xfs -q -K /dev/mapper/xfs"""
FILL = f"""cd /
    install -d -o postgres /mnt/ext4/postgresql
    {POSTGRESQL} initdb --no-sync --no-locale /mnt/ext4/postgresql
    mariadb-install-db {MARIADB} --skip-test-db
    {START_SERVERS}
    {POSTGRESQL} pgbench --initialize --quiet --init-steps=dtGp
    mariadb -e 'create database shop; create table shop.orders (id serial, item text)'
    {STOP_SERVERS}
    for each in ext4 xfs; do
        dd if=/dev/zero of=/mnt/$each/log bs=1M count=1 conv=fsync
        sqlite3 /mnt/$each/sqlite 'create table orders (item)'
    done
    mkdir /root/files; head -c 400K /dev/urandom | split -b 4K - /root/files/
    tar -C /root -cf /root/files.tar files"""


def fio(words: str) -> str:
    return (f"fio --thread --name=job --bs=4k {words} --number_ios=$count --randrepeat=0 --minimal "
            "| awk -F';' '$1 == 3 { print $50 / 1000 }'")


def commits(file: str) -> str:
    """O_DSYNC makes an fdatasync after each write. fio would leave out the last one."""
    return (f"LC_ALL=C dd if=/dev/zero of={file} bs=4k count=$count oflag=dsync conv=notrunc 2>&1 "
            "| awk -F', ' '/copied/ { print $(NF - 1) + 0 }'")


def overwrite(kind: str) -> str:
    return commits(f"/mnt/{kind}/log")


def append(kind: str) -> str:
    return commits(f"$(mktemp -p /mnt/{kind})")


def sqlite(kind: str) -> str:
    return (f"{{ echo .timer on; for ((i = 0; i < count; ++i)); do echo 'insert into orders values (1);'; done; }} "
            f"| sqlite3 /mnt/{kind}/sqlite | awk '{{ sum += $4 }} END {{ print sum }}'")


def direct(words: str) -> str:
    return fio(f"--filename=/dev/mapper/raw --direct=1 {words}")


PGBENCH = (f"cd /; {POSTGRESQL} pgbench --no-vacuum --protocol=prepared --transactions=$count "
           "| awk -v count=$count '/^latency average/ { print $4 * count / 1000 }'")
INSERTS = """{ echo 'set @began = now(6);'
      for ((i = 0; i < count; ++i)); do echo "insert into orders (item) values ('x');"; done
      echo 'select timestampdiff(microsecond, @began, now(6)) / 1e6;'; } | mariadb --skip-column-names shop"""
UNPACK = """began=$EPOCHREALTIME
    for ((i = 0; i < count; ++i)); do tar -C $(mktemp -d -p /mnt/ext4) -xf /root/files.tar; sync -f /mnt/ext4; done
    echo $EPOCHREALTIME $began | awk '{ print $1 - $2 }'"""
SPREAD = "--rw=randwrite --norandommap --blockalign=5M --size=195G"


class Load(NamedTuple):
    script: str
    count: int
    durable_steps: int  # that the application needs; each costs at least a round trip and a durable write
    warm_up_count: int = 16
    before: str = ""


LOADS = {
    "overwrite and fdatasync, ext4": Load(overwrite("ext4"), 10, 1),
    "overwrite and fdatasync, XFS": Load(overwrite("xfs"), 10, 1),
    "append and fdatasync, ext4": Load(append("ext4"), 6, 2),
    "append and fdatasync, XFS": Load(append("xfs"), 6, 2),
    "an insert of SQLite, ext4": Load(sqlite("ext4"), 3, 4),
    "an insert of SQLite, XFS": Load(sqlite("xfs"), 3, 4),
    "pgbench, 1 client": Load(PGBENCH, 10, 1),
    "an insert of MariaDB with its binary log": Load(INSERTS, 4, 3),
    "unpacking 100 files, and sync": Load(UNPACK, 1, 2, 1),
    "adjacent direct writes of 4 KiB": Load(direct("--rw=randwrite --size=1M"), 12, 0),
    # The activity logs are full then, and the write-intent marks set.
    "such writes, spread over 195 GiB": Load(direct(SPREAD), 12, 0, 100, "count=15000; " + direct(f"{SPREAD} --ioengine=libaio --iodepth=32")),
    "sequential direct writes of 256 KiB": Load(direct("--rw=write --bs=256k --offset=$((RANDOM % 1000 + 199700))M --size=32M"), 32, 0),
}
