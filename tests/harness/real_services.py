"""Real servers for the nodes of servers.py: the settings that they may have had for years, the slips that are made
after `lockstep add`, and their clients.

A setting is a script for each server. A slip is a script for the Primary, with the script that repairs it.
"""

import subprocess
from pathlib import Path
from typing import NamedTuple

from harness.checks import SLOWNESS
from harness.servers import server_root


class Slip(NamedTuple):
    script: str
    repair: str = ""
    restarts: bool = False  # it takes effect, and is repaired, with a restart of the service


class Service:
    """Its clients are outside the cluster, in the hub."""

    def __init__(self, site):
        self.site = site

    def ask(self, *words):
        """What the client has printed; None if it has failed."""
        done = subprocess.run(["ip", "netns", "exec", self.site.cluster.hub, "chroot", server_root(), "timeout",
                               str(10 * SLOWNESS), *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True, check=False)
        return done.stdout if done.returncode == 0 else None

    # Scripts that answer a refusal of `lockstep add`, and a "Not safe" after it. The shipped recipes need none.
    correction = repair = None

    def install(self, node):
        pass


class Database(Service):
    def store(self, address, record):
        return self.sql(address, f"insert into records values ({record})") is not None

    def records(self, address):
        rows = self.sql(address, "select n from records")
        return None if rows is None else set(map(int, rows.split()))


PSQL = "cd /; runuser -u postgres -- psql -Xq -v ON_ERROR_STOP=1"
CONFTOOL = "pg_conftool $(ls /usr/lib/postgresql) main"
PG_DATA = f"$({CONFTOOL} show -s data_directory)"


class PostgreSQL(Database):
    recipe = unit = "postgresql"
    settings = {
        "its data in /data/pg": f"install -d -o postgres /data; mv {PG_DATA} /data/pg; {CONFTOOL} set data_directory /data/pg",
        "its log on another disk": f"install -d -o postgres /fast; mv {PG_DATA}/pg_wal /fast/wal; ln -s /fast/wal {PG_DATA}/pg_wal",
        "port 5433": f"{CONFTOOL} set port 5433",
        "the logging collector": f"{CONFTOOL} set logging_collector on; {CONFTOOL} set log_directory /var/log/postgresql",
        "a stopped cluster that is listed first":
            "pg_createcluster $(ls /usr/lib/postgresql) archive -p 5440 --start-conf manual -- --no-sync",
    }
    slips = {
        "the table moves to a tablespace outside": Slip(
            f"install -d -o postgres /opt/space; {PSQL} -p $({CONFTOOL} show -s port) "
            "-c \"create tablespace far location '/opt/space'\" -c 'alter table records set tablespace far'",
            f"{PSQL} -p $({CONFTOOL} show -s port) -c 'alter table records set tablespace pg_default' -c checkpoint "
            "-c 'drop tablespace far'; rm -r /opt/space"),
        "it listens only at localhost": Slip(
            "cd /etc/postgresql/*/main; echo \"listen_addresses = 'localhost'\" >conf.d/zz.conf",
            "rm /etc/postgresql/*/main/conf.d/zz.conf", restarts=True),
        "local users but postgres need a password": Slip(
            "sed -i '/^local *all *all/s/peer/scram-sha-256/' /etc/postgresql/*/main/pg_hba.conf", restarts=True),
    }

    def start(self, node):
        self.port = node.shell(f"{CONFTOOL} show -s port").strip()
        node.shell(f"""set -e; {CONFTOOL} set listen_addresses '*'
            echo 'host all client 0.0.0.0/0 scram-sha-256' >>$(echo /etc/postgresql/*/main/pg_hba.conf)
            systemctl start postgresql postgresql@$(ls /usr/lib/postgresql)-main
            {PSQL} -p {self.port} -c "create user client password 'x'" -c 'create table records (n int)' \
                -c 'grant all on records to client'""", seconds=120)

    def sql(self, address, text):
        return self.ask("psql", f"host={address} port={self.port} user=client password=x dbname=postgres sslmode=disable "
                        f"connect_timeout={round(2 * SLOWNESS)}", "-XqAtc", text)


def mariadb_option(name, line):
    return f"printf '[mysqld]\\n{line}\\n' >/etc/mysql/mariadb.conf.d/{name}.cnf"


class MariaDB(Database):
    recipe = unit = "mariadb"
    settings = {
        "Debian's line for the binary log": "install -d -o mysql /var/log/mysql; "
                                            "sed -i 's/^#log_bin/log_bin/' /etc/mysql/mariadb.conf.d/50-server.cnf",
        "its data in /data/mysql": f"mkdir -p /data; mv /var/lib/mysql /data; {mariadb_option('71', 'datadir = /data/mysql')}",
        "its redo log in /redo": "install -d -o mysql /redo; mv $(find /var/lib /data -name ib_logfile0 2>/dev/null) /redo; "
                                 + mariadb_option("72", "innodb_log_group_home_dir = /redo"),
        "port 3307": mariadb_option("73", "port = 3307"),
        "a slow log": "install -d -o mysql /var/log/mysql; " +
                      mariadb_option("74", "slow_query_log = 1\\nslow_query_log_file = /var/log/mysql/slow.log"),
    }
    slips = {
        "a binary log begins outside": Slip(
            "install -d -o mysql /var/log/binary; " + mariadb_option("98", "log_bin = /var/log/binary/mysql-bin.log"),
            "rm -r /etc/mysql/mariadb.conf.d/98.cnf /var/log/binary", restarts=True),
        "it listens only at localhost": Slip(
            mariadb_option("99", "bind-address = 127.0.0.1"), "rm /etc/mysql/mariadb.conf.d/99.cnf", restarts=True),
        "the table moves to a directory outside": Slip(
            "install -d -o mysql /opt/far; mariadb shop -e \"create table far (n int) data directory = '/opt/far'; "
            "insert into far select * from records; drop table records; rename table far to records\"",
            "mariadb shop -e 'create table near (n int); insert into near select * from records; drop table records; "
            "rename table near to records'; rm -r /opt/far"),
    }

    def start(self, node):
        node.shell(f"""set -e; {mariadb_option("70", "bind-address = *")}
            echo 'innodb_log_file_size = 8M' >>/etc/mysql/mariadb.conf.d/70.cnf
            systemctl start mariadb
            mariadb -e "create database shop; grant all on shop.* to client identified by 'x'; create table shop.records (n int)"
            """, seconds=120)
        self.port = node.run("mariadb", "-Ne", "select @@port").strip()

    def sql(self, address, text):
        return self.ask("mariadb", f"--connect-timeout={round(2 * SLOWNESS)}", "-h", address, "-P", self.port, "-uclient",
                        "-px", "-N", "shop", "-e", text)


def notes_option(name, value):
    return f"sed -i 's,^{name}=.*,{name}={value},' /etc/notes/notes.conf"


def move_notes(directory):
    """The server keeps an open file, so it must be restarted afterwards."""
    return (f"old=$(sed -n 's/^directory=//p' /etc/notes/notes.conf); mkdir -p {directory}; "
            f"[ $old = {directory} ] || mv $old/records {directory}; " + notes_option("directory", directory))


NOTES_RECIPE = """disable notes.service;
link /etc/notes;
link /var/lib/notes;
services {
    mount @device@ @directory@ ext4;
    links @links@;
    unit notes.service;
    address @address@/@length@ @interface@;
}
"""
RECIPE_FILE = "/etc/lockstep/recipes/notes.conf"


class Notes(Service):
    recipe = unit = "notes"
    settings = {
        "its file stays open": notes_option("keep-open", "yes"),
        "its data in /opt/notes": "mkdir /opt/notes; " + notes_option("directory", "/opt/notes"),
        "a recipe that lacks a link": f"sed -i '/link .var/d' {RECIPE_FILE}",
        "a recipe that lacks a semicolon": f"sed -i '/^disable/s/;//' {RECIPE_FILE}",
        "a recipe with a health check": f"sed -i 's/unit notes.service;/ocf lockstep:service {{ units notes.service; "
                                        f"check \"test -d \\/etc\\/notes\"; }}/' {RECIPE_FILE}",
    }
    correction = f"cat >{RECIPE_FILE} <<'END'\n{NOTES_RECIPE}END\n{move_notes('/var/lib/notes')}; systemctl restart notes"
    repair = move_notes("/srv/r0/notes")
    slips = {
        "its data move outside": Slip(
            move_notes("/opt/far"), move_notes("/srv/r0/notes"), restarts=True),
        "it listens only at localhost": Slip(notes_option("address", "127.0.0.1"), notes_option("address", "0.0.0.0"),
                                             restarts=True),
    }

    def install(self, node):
        node.write("/usr/local/bin/notes", (Path(__file__).parent / "programs/notes_server.py").read_text(encoding="utf-8"))
        node.write("/etc/notes/notes.conf", "directory=/var/lib/notes\nkeep-open=no\naddress=0.0.0.0\n")
        node.write("/etc/systemd/system/notes.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=notify\n"
                   "ExecStart=python3 /usr/local/bin/notes\n[Install]\nWantedBy=multi-user.target\n")
        node.write(RECIPE_FILE, NOTES_RECIPE)
        node.shell("mkdir /var/lib/notes; systemctl daemon-reload")

    def start(self, node):
        node.run("systemctl", "enable", "--now", "notes")

    def request(self, address, line):
        said = self.ask("bash", "-c", f"exec 3<>/dev/tcp/{address}/7000 && echo {line} >&3 && cat <&3")
        return said.split()[1:] if said and said.startswith("ok") else None

    def store(self, address, record):
        return self.request(address, record) is not None

    def records(self, address):
        lines = self.request(address, "list")
        return None if lines is None else set(map(int, lines))


SERVICES = (PostgreSQL, MariaDB, Notes)
