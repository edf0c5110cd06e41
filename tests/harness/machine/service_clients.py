"""A real client for each recipe. Each writes a number a second, and logs those that were acknowledged."""

from dataclasses import dataclass

from harness.checks import expect, same, until
from harness.machine.machines import Machine

WRITER = """
{begin}
for ((n = 1; ; n++)); do
    if {{ {write}; }} 2>>/run/{name}.errors; then echo $n $EPOCHREALTIME >>/run/{name}.log; fi
    sleep 1
done
"""
PSQL = "/usr/lib/postgresql/*/bin/psql 'host=10.76.0.100 user=client password=x dbname=postgres connect_timeout=10' -XqAtc"
KEEPALIVE = "sysctl -q net.ipv4.tcp_keepalive_time=10 net.ipv4.tcp_keepalive_intvl=5"
NO_WRITE_SAME = 'ACTION=="add", SUBSYSTEM=="scsi_disk", ATTRS{vendor}=="IET*", ATTR{max_write_same_blocks}="0"'
# Until its next boot, the server tells its clients of a move only after the time of a lease.
LATE_NOTIFICATION = ("mkdir /run/systemd/system/nfs-notify-clients.service.d; cd $_; "
                     "printf '[Service]\\nExecStartPre=sleep 20\\n' >late.conf; systemctl daemon-reload")
MARIADB = "mariadb --connect-timeout=10 -h 10.76.0.100 -u client -px -N shop -e"


@dataclass
class Client:
    """`on_server` runs once on the Primary, and `connect` once on the client."""

    name: str
    connect: str
    write: str
    read: str
    begin: str = ""
    on_server: str = ":"
    holds_on_server: str = ":"
    may_see_errors: bool = False

    def start(self, server: Machine, machine: Machine) -> None:
        server.run(self.on_server, 300)
        machine.run(f"mkdir -p /mnt/{self.name}\n{self.connect}", 300)
        machine.run(f"touch /run/{self.name}.{{log,errors}}; cat >/run/{self.name}.sh <<'E'\n"
                    f"{WRITER.format(**vars(self))}\nE\nsystemd-run -q -u client-{self.name} bash /run/{self.name}.sh")
        self.goes_on(machine)

    def log(self, machine: Machine) -> list[list[str]]:
        return [line.split() for line in machine.run(f"systemctl -q is-active client-{self.name}; cat /run/{self.name}.log").splitlines()]

    def goes_on(self, machine: Machine) -> None:
        before = len(self.log(machine))
        until(lambda: len(self.log(machine)) > before + 1, f"{self.name} writes", 300)

    def check(self, server: Machine, machine: Machine, since: float) -> float:
        """Returns the longest time without an acknowledgement."""
        self.goes_on(machine)
        log = self.log(machine)
        missing = {number for number, _ in log} - set(machine.run(self.read, 300).replace("\0", " ").split())
        expect(not missing, f"{self.name} has lost the writes {sorted(missing)}")
        if not self.may_see_errors:
            same((self.name, machine.run(f"cat /run/{self.name}.errors")), (self.name, ""))
        until(lambda: server.try_run(self.holds_on_server)[0] == 0, self.holds_on_server, 120)
        times = [float(time) for _, time in log]
        return max(after - before for before, after in zip(times, times[1:]) if after > since)


def nfs(version: int) -> Client:
    """It writes through one open file, on which it holds a lock."""
    name = f"nfs{version}"
    return Client(name, f"mount -o vers={version} 10.76.0.100:/srv/data/export /mnt/{name}",
                  begin=f"exec 9>>/mnt/{name}/{name}; flock 9 || exit",
                  write="echo $n | dd conv=fsync status=none >&9",
                  read=f"dd if=/mnt/{name}/{name} iflag=direct bs=1M status=none",
                  on_server=LATE_NOTIFICATION if version == 3 else "true",
                  holds_on_server=f'grep ":$(stat -c %i /srv/data/export/{name}) " /proc/locks | grep POSIX')


CLIENTS = {"nfs": [nfs(4), nfs(3)]} | {each.name: [each] for each in (
    Client("iscsi",
           f"echo '{NO_WRITE_SAME}' >/etc/udev/rules.d/90-tgt.rules; udevadm control --reload\n"
           "systemctl start iscsid; iscsiadm -m discovery -t st -p 10.76.0.100 -l; udevadm wait --timeout=120 /dev/sda\n"
           "mkfs.ext4 -q -E nodiscard /dev/sda; mount /dev/sda /mnt/iscsi",
           write="echo $n | dd of=/mnt/iscsi/log oflag=append conv=notrunc,fsync status=none",
           read="dd if=/mnt/iscsi/log iflag=direct bs=1M status=none"),
    Client("samba", "mount -t cifs -o user=client,password=x //10.76.0.100/r0 /mnt/samba",
           write="echo $n | dd of=/mnt/samba/log bs=8 seek=$n conv=sync,notrunc,fsync status=none",
           read="dd if=/mnt/samba/log iflag=direct bs=1M status=none",
           on_server="printf 'x\\nx\\n' | smbpasswd -sa client", may_see_errors=True),
    Client("mariadb", f"{KEEPALIVE}; {MARIADB} 'create table log (n int)'",
           write=f'{MARIADB} "insert into log values ($n)"', read=f"{MARIADB} 'select n from log'",
           on_server="mariadb -e \"create database shop; grant all on shop.* to client identified by 'x'\"",
           may_see_errors=True),
    Client("postgresql", f"{KEEPALIVE}; {PSQL} 'create table log (n int)'",
           write=f'{PSQL} "insert into log values ($n)"', read=f"{PSQL} 'select n from log'",
           on_server="cd /; runuser -u postgres -- psql -c \"create user client superuser password 'x'\"",
           may_see_errors=True))}
