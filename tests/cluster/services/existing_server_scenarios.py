"""lockstep add with real servers that were set up and used before, on nodes with systemd.

    existing_server_scenarios.py STAGE lockstepd|pacemaker|own    prints TAP
"""

import re
import sys

from harness.checks import ended, expect, has, same, until
from harness.nodes import NETWORK
from harness.runner import after, main, run_scenarios
from harness.servers import server_cluster

ADDRESSES = {name: f"{NETWORK}.{100 + at}" for at, name in enumerate(("pg", "maria", "smb", "Big_lun", "notes"))}
DISKS = {"pg": 160, "maria": 200, "smb": 32, "Big_lun": 32, "notes": 32}  # MiB
PSQL = "cd /; runuser -u postgres -- psql -XqAt -p 5544"
NOTES = """disable notes.service;
link /var/lib/notes;
initialize "test ! -e /run/broken";
services {
    mount @device@ @directory@ ext4;
    links @links@;
    ocf lockstep:service { units notes.service; check "test ! -e /run/ill"; }
    address @address@/@length@ @interface@;
}
"""
NOTES_SERVER = """import os, socket
files = [open(each, "r+") for each in open("/etc/notes.files").read().split()]
held = socket.create_server((open("/etc/notes.address").read().strip(), 7000))
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
while True:
    with held.accept()[0] as client:
        client.sendall(open("/var/lib/notes/text", "rb").read())
"""


def try_add(site, name, recipe, *options, address=None):
    return site.alpha.try_run("lockstep", "add", name, "--recipe", recipe, "--disk", f"/dev/{name}", "--address",
                              f"{address or ADDRESSES[name]}/24", *options, seconds=300)


def add(site, name, recipe, *options, saying=(), **more):
    done = try_add(site, name, recipe, "--yes", *options, **more)
    ended(done, 0, f"{name} runs on alpha", *saying)


def plan_is_refused(site, name, recipe, *saying):
    ended(try_add(site, name, recipe, "--dry-run"), 1, *saying)


def client_sql(site, query):
    return site.client.try_run("psql", f"host={ADDRESSES['pg']} port=5544 user=client password=x dbname=postgres "
                               "connect_timeout=5", "-XqAtc", query).stdout


def client_mariadb(site, query):
    return site.client.try_run("mariadb", "--connect-timeout=5", "-h", ADDRESSES["maria"], "-uclient", "-px", "-N",
                               "shop", "-e", query).stdout


def client_samba(site, command):
    return site.client.try_run("smbclient", f"//{ADDRESSES['smb']}/docs", "-U", "anna%x", "-c", command).stdout


def disk_identity(site):
    target = re.search(r"Target:(\S+)", site.client.try_run("iscsi-ls", f"iscsi://{ADDRESSES['Big_lun']}").stdout)
    return target and (target[1], site.client.run("iscsi-inq", "-e", "1", "-c", "128",
                                                  f"iscsi://{ADDRESSES['Big_lun']}/{target[1]}/1"))


def postgresql_moves_from_wherever_its_files_are(site):
    """Only alpha has these directories, and the first cluster of the list is a stopped one."""
    site.alpha.shell(f"""set -e
        install -d -o postgres /data /fast /data/space /etc/pg-extra
        mv /var/lib/postgresql/*/main /data/pg; mv /data/pg/pg_wal /fast/wal; ln -s /fast/wal /data/pg/pg_wal
        cd /etc/postgresql/*/main; version=$(basename $(dirname $PWD))
        pg_conftool $version main set data_directory /data/pg; pg_conftool $version main set port 5544
        echo "listen_addresses = 'localhost'" >/etc/pg-extra/site.conf
        echo "include '/etc/pg-extra/site.conf'" >>postgresql.conf
        pg_createcluster $version archive --start-conf manual -- --no-sync
        systemctl start postgresql postgresql@$version-archive postgresql@$version-main
        {PSQL} -c "create user client superuser password 'x'" -c "create tablespace far location '/data/space'" \
            -c 'create table t (n int) tablespace far' -c 'insert into t values (1)'""", seconds=120)
    plan_is_refused(site, "pg", "postgresql", "several clusters", "/archive")
    site.alpha.shell("systemctl stop 'postgresql@*-archive.service'; localedef -i de_DE -f UTF-8 de_DE.UTF-8", seconds=120)
    add(site, "pg", "postgresql", saying=("/data/pg", "/fast/wal", "/data/space", "/etc/pg-extra/site.conf",
                                          "beta lacks locales that alpha has, such as de_DE.utf8"))
    same(client_sql(site, "insert into t values (2); select count(*) from t"), "2\n")


@after(postgresql_moves_from_wherever_its_files_are)
def a_refusal_of_postgresql_is_an_answer_and_a_hang_is_not(site):
    check = re.search(r'check "(.*postgresql.*)"', site.alpha.run("cat", "/etc/lockstep.conf"))[1]
    site.alpha.shell(f"cd /etc/postgresql/*/main; sed -i '1i local all postgres scram-sha-256' pg_hba.conf; "
                     f"{PSQL} -c 'select pg_reload_conf()'")
    until(lambda: site.alpha.try_run("sh", "-c", f"{PSQL} -w -c ''").returncode, "postgres needs a password")
    site.alpha.shell(check)
    same(site.alpha.shell(f"pid=$(cat /run/postgresql/*-main.pid); kill -STOP $pid; timeout 3 {check}; echo $?; "
                          "kill -CONT $pid"), "124\n")


def mariadb_moves_with_its_binary_log_and_its_redo_log(site):
    site.alpha.shell("""set -e
        install -d -o mysql /var/log/mysql /redo; mv /var/lib/mysql/ib_logfile0 /redo
        sed -i 's/^#log_bin/log_bin/' /etc/mysql/mariadb.conf.d/50-server.cnf
        printf '[mysqld]\\ninnodb_log_group_home_dir = /redo\\ninnodb_log_file_size = 8M\\n' >/etc/mysql/conf.d/site.cnf
        printf '[mysqld]\\ninnodb_flush_log_at_trx_commit = 0\\n' >/etc/mysql/mariadb.conf.d/99-fast.cnf
        systemctl start mariadb
        mariadb -e "create database shop; grant all on shop.* to client identified by 'x';
                    create table shop.t (n int); insert into shop.t values (1)" """, seconds=120)
    add(site, "maria", "mariadb", saying=("/var/log/mysql", "/redo"))
    same(client_mariadb(site, "insert into t values (2); select count(*), @@innodb_flush_log_at_trx_commit from t"), "2\t1\n")


def samba_moves_with_its_share_and_binds_the_service_address(site):
    site.alpha.shell("""set -e
        useradd -u 2001 anna; install -d -o anna '/files/our docs'; echo old >'/files/our docs/old'
        sed -i 's/^; *\\(interfaces\\|bind interfaces only\\)/\\1/' /etc/samba/smb.conf
        printf '[docs]\\npath = /files/our docs\\nread only = no\\n' >>/etc/samba/smb.conf
        printf 'x\\nx\\n' | smbpasswd -sa anna; systemctl start smbd""")
    plan_is_refused(site, "smb", "samba", "on beta: there is no user anna")
    site.beta.run("useradd", "-u", "2001", "anna")
    for node in site.servers:  # these settings belong to the node's own network namespace
        node.shell("mount --bind /proc/sys/net /proc/sys/net && mount -o remount,bind,rw /proc/sys/net")
    add(site, "smb", "samba", saying=("/files/our docs",))
    has(client_samba(site, "mkdir new; ls"), " old ", " new ")
    site.alpha.run("sync", "-f", "/srv/smb")


def a_new_iscsi_disk_has_its_own_identity_and_doctor_warns_of_the_default(site):
    site.alpha.shell("""set -e; truncate -s 1M /var/lib/lun
        printf '<target iqn.2020-01.test:old>\\nbacking-store /var/lib/lun\\n</target>\\n' >/etc/tgt/conf.d/old.conf
        systemctl start tgt""")
    ended(try_add(site, "Big_lun", "iscsi", "--dry-run"), 0, "Copy /etc/tgt, /var/lib/lun there")
    site.alpha.shell("sed -i s,/var/lib/lun,/dev/new, /etc/tgt/conf.d/old.conf")
    plan_is_refused(site, "Big_lun", "iscsi", "/dev/new cannot move, because it is a device")
    site.alpha.shell("rm /etc/tgt/conf.d/old.conf; systemctl restart tgt")
    add(site, "Big_lun", "iscsi")
    name, serial = site.identity = disk_identity(site)
    expect(re.fullmatch(r"iqn[-.:a-z0-9]+:big-lun\.[0-9a-f]{8}", name) and re.search("[0-9a-f]{24}", serial), name + serial)
    expect("default identity" not in site.alpha.try_run("lockstep", "doctor").stdout, "doctor warns of a random identity")
    site.alpha.shell("sed -i.good /scsi_/d /etc/tgt/conf.d/Big_lun.conf")
    has(site.alpha.try_run("lockstep", "doctor").stdout, "/etc/tgt/conf.d/Big_lun.conf:1", "default identity")
    site.alpha.shell("cd /etc/tgt/conf.d; mv Big_lun.conf.good Big_lun.conf; sync -f .")


def the_exports_of_nfs_are_its_data_paths(site):
    """These nodes have no NFS server."""
    site.gamma.write("/etc/exports", '# /none *\n/a *(rw) \\\n  /not(ro)\n"/b c" *\n')
    site.gamma.write("/etc/exports.d/more.exports", "/d\\040e *\n")
    same(site.gamma.run("/usr/lib/lockstep/recipes/nfs", "data-paths"), "/a\n/b c\n/etc/exports.d\n/d e\n")


def lose_alpha(site, *names):
    for name in names:
        site.until_safe(name)
    site.alpha.power_off()


@after(postgresql_moves_from_wherever_its_files_are, mariadb_moves_with_its_binary_log_and_its_redo_log,
       samba_moves_with_its_share_and_binds_the_service_address,
       a_new_iscsi_disk_has_its_own_identity_and_doctor_warns_of_the_default)
def clients_find_all_their_data_after_a_power_loss(site):
    lose_alpha(site, "pg", "maria", "smb", "Big_lun")
    until(lambda: client_sql(site, "select count(*) from t") == "2\n", "PostgreSQL has both rows", 120)
    until(lambda: client_mariadb(site, "select count(*) from t") == "2\n", "MariaDB has both rows", 120)
    until(lambda: " new " in client_samba(site, "ls"), "Samba has the new directory", 120)
    same(until(lambda: disk_identity(site), "the target answers", 120), site.identity)


@after(postgresql_moves_from_wherever_its_files_are)
def pacemaker_finds_the_rows_after_a_power_loss(site):
    lose_alpha(site, "pg")
    until(lambda: client_sql(site, "select count(*) from t") == "2\n", "PostgreSQL has both rows", 120)


def install_notes(site):
    """The nodes reach a second network by interfaces of different names."""
    for node in site.servers:
        node.write("/usr/local/bin/notes", NOTES_SERVER)
        node.write("/etc/systemd/system/notes.service", "[Service]\nType=notify\nExecStart=python3 /usr/local/bin/notes\n"
                   "[Install]\nWantedBy=multi-user.target\n")
        node.shell(f"""set -e; mkdir /var/lib/notes; echo {node.name} >/var/lib/notes/text; touch /etc/notes.address
            echo /var/lib/notes/text >/etc/notes.files; systemctl daemon-reload
            ip link add to-{node.name} type veth peer name far; ip link set far up; ip link set to-{node.name} up
            ip address add 10.79.0.{node.id}/24 dev to-{node.name}""")
    site.alpha.write("/etc/lockstep/recipes/notes.conf", NOTES)
    site.alpha.run("systemctl", "enable", "--now", "notes")


def served_text(node, address=ADDRESSES["notes"]):
    return node.try_run("bash", "-c", f"cat </dev/tcp/{address}/7000").stdout


def a_slip_in_a_recipe_is_refused_with_its_line(site):
    for old, new, saying in (("@device@", "/dev/drbd7", "slip:5: this step mounts /dev/drbd7"),
                             ("link /var/lib/notes", "link /etc", "slip:2: /etc cannot move"),
                             ("link /var/lib/notes", "link /var/lib/notes /etc/shpo", "slip:2: /etc/shpo does not exist"),
                             ("links @links@;", "", "slip:5: /var/lib/notes would be copied, but no step links it"),
                             ("units notes.service", 'units "nots notes"', "systemd has no unit nots.service")):
        site.alpha.write("/tmp/slip", NOTES.replace(old, new))
        plan_is_refused(site, "notes", "/tmp/slip", saying)


def what_would_fail_later_is_refused_by_the_plan(site):
    for node, cause, remedy, saying in (
            (site.alpha, "echo x >/opt/index; echo /opt/index >>/etc/notes.files; systemctl restart notes",
             "sed -i /index/d /etc/notes.files; systemctl restart notes", "leave behind:\n  /opt/index (python3)"),
            (site.alpha, "systemd-run -u writer -p Type=exec -p StandardOutput=append:/var/lib/notes/text sleep 999",
             "systemctl stop writer", "/var/lib/notes/text (sleep, PID"),
            (site.alpha, "systemd-run -u user -p Requires=notes.service sleep 999", "systemctl stop user",
             "user.service would stop together with the service"),
            (site.alpha, "touch /run/ill", "rm /run/ill", "notes.conf:7: notes.service runs, but fails the health check"),
            (site.alpha, "fallocate -l 40M /var/lib/notes/big", "rm /var/lib/notes/big", "do not fit a resource of 32 MiB"),
            (site.alpha, "mkdir /var/lib/notes/many; cd /var/lib/notes/many; seq 9000 | xargs touch", "rm -r /var/lib/notes/many",
             "but a new ext4 of 32 MiB has inodes for"),
            (site.alpha, "mkfs.ext2 -q /dev/notes 16M", "blkdiscard -fz /dev/notes", "it holds ext2"),
            (site.beta, "mount -t tmpfs none /var/lib/notes", "umount /var/lib/notes", "/var/lib/notes is a mount point")):
        node.shell(cause)
        try:
            plan_is_refused(site, "notes", "notes", saying)
        finally:
            node.shell(remedy)


def the_plan_warns_of_another_length_than_the_networks(site):
    for length in 8, 24, 32:
        said = site.alpha.run("lockstep", "add", "notes", "--recipe", "notes", "--disk", "/dev/notes", "--interface", "eth0",
                              "--address", f"{ADDRESSES['notes']}/{length}", "--dry-run", seconds=120)
        same(f"you may mean {ADDRESSES['notes']}/24" in said, length == 8)


def a_failed_start_names_the_files_that_a_guess_has_closed(site):
    site.alpha.write("/tmp/reader", 'file /etc/one.conf "token_lifetime = 3600"; file /etc/two.conf "password = x";\n' + NOTES.replace(
        "    address", """    command reader { start "runuser -u nobody cat /etc/one.conf /etc/two.conf"; stop "true"; monitor "false"; restarts 0; }
    address"""))
    done = try_add(site, "notes", "/tmp/reader", "--yes")
    ended(done, 1, "only root can read /etc/two.conf (mode 0600", "'group'", "The change was put back")
    expect("one.conf: Permission denied" not in done.stdout, done.stdout)


def files_that_just_miss_the_file_system_leave_the_service_running(site):
    site.alpha.run("fallocate", "-l", "29M", "/var/lib/notes/big")
    done = try_add(site, "notes", "notes", "--yes")
    site.alpha.run("rm", "/var/lib/notes/big")
    ended(done, 1, "but it has room for")
    same(served_text(site.client, site.alpha.address), "alpha\n")


def remove_services(site):
    site.alpha.shell("sed -i '/^    services {/,/^    }/d' /etc/lockstep.conf; lockstep apply --yes")
    until(lambda: site.alpha.try_run("mountpoint", "/srv/notes").returncode, "the file system is unmounted", 60)


def a_repeated_add_serves_what_the_old_server_has_stored_meanwhile(site):
    site.alpha.run("touch", "/run/broken")
    done = try_add(site, "notes", "notes", "--yes")
    ended(done, 1, "The change was put back")
    before = served_text(site.client, site.alpha.address)
    site.alpha.shell("rm /run/broken; echo later >>/var/lib/notes/text")
    add(site, "notes", "notes")
    same((before, served_text(site.client)), ("alpha\n", "alpha\nlater\n"))


@after(a_repeated_add_serves_what_the_old_server_has_stored_meanwhile)
def a_copy_that_has_served_is_neither_replaced_nor_used_unasked(site):
    site.alpha.shell("echo replicated >>/var/lib/notes/text")
    remove_services(site)
    ended(try_add(site, "notes", "notes", "--yes"), 1, "/var/lib/notes on this node, and /srv/notes/var/lib/notes")
    add(site, "notes", "notes", "--use-copy")
    same(served_text(site.client), "alpha\nlater\nreplicated\n")


@after(a_copy_that_has_served_is_neither_replaced_nor_used_unasked)
def add_fails_if_nothing_listens_at_the_service_address(site):
    remove_services(site)
    site.alpha.write("/etc/notes.address", "127.0.0.1")
    ended(try_add(site, "notes", "notes", "--yes", "--use-copy", "--keep"), 1, "runs on alpha, but it is not safe", ADDRESSES["notes"],
          "'unchecked-addresses @address@;' into the services of the recipe")
    site.alpha.write("/etc/notes.address", "")


def add_fails_if_the_new_server_writes_outside_its_links(site):
    """The old one is stopped, so the plan cannot see that."""
    install_notes(site)
    site.alpha.shell("systemctl stop notes; echo x >/opt/index; echo /opt/index >>/etc/notes.files")
    ended(try_add(site, "notes", "notes", "--yes"), 1, "runs on alpha, but it is not safe", "/opt/index")


@after(a_copy_that_has_served_is_neither_replaced_nor_used_unasked)
def each_node_finds_its_own_interface(site):
    remove_services(site)
    add(site, "notes", "notes", "--use-copy", address="10.79.0.100", saying=("address 10.79.0.100/24;",))
    has(site.alpha.run("ip", "address", "show", "to-alpha"), "10.79.0.100/24")
    site.alpha.shell("sed -i s,/run/ill,/run/sick, /etc/lockstep/recipes/notes.conf")  # as in another release
    has(try_add(site, "notes", "notes", "--yes", address="10.79.0.100").stdout, "has its service already")
    lose_alpha(site, "notes")
    until(lambda: "replicated" in served_text(site.beta, "10.79.0.100"), "beta serves the text", 60)
    has(site.beta.run("ip", "address", "show", "to-beta"), "10.79.0.100/24")


GROUPS = {
    "lockstepd": [postgresql_moves_from_wherever_its_files_are,
                  a_refusal_of_postgresql_is_an_answer_and_a_hang_is_not,
                  mariadb_moves_with_its_binary_log_and_its_redo_log,
                  samba_moves_with_its_share_and_binds_the_service_address,
                  a_new_iscsi_disk_has_its_own_identity_and_doctor_warns_of_the_default,
                  the_exports_of_nfs_are_its_data_paths,
                  clients_find_all_their_data_after_a_power_loss],
    "pacemaker": [postgresql_moves_from_wherever_its_files_are,
                  add_fails_if_the_new_server_writes_outside_its_links,
                  pacemaker_finds_the_rows_after_a_power_loss],
    "own": [a_slip_in_a_recipe_is_refused_with_its_line,
            what_would_fail_later_is_refused_by_the_plan,
            the_plan_warns_of_another_length_than_the_networks,
            a_failed_start_names_the_files_that_a_guess_has_closed,
            files_that_just_miss_the_file_system_leave_the_service_running,
            a_repeated_add_serves_what_the_old_server_has_stored_meanwhile,
            a_copy_that_has_served_is_neither_replaced_nor_used_unasked,
            add_fails_if_nothing_listens_at_the_service_address,
            each_node_finds_its_own_interface],
}


def add_disks(site):
    for node in site.servers:
        for name, size in DISKS.items():
            node.add_disk(name, size << 20)


def run():
    stage, group = sys.argv[1:]
    with server_cluster(f"existing-{group}", stage, pacemaker=group == "pacemaker", before_boot=add_disks) as site:
        if group == "own":
            install_notes(site)
        return run_scenarios(GROUPS[group], site)


if __name__ == "__main__":
    main(run)
