"""A Lockstep node and a guest with the in-kernel DRBD 9, both under Debian's drbdadm 9.

Debian has no module of DRBD 9: whoever runs this brings one that fits the guests' kernel.
"""

import hashlib
import json
import shutil
import tarfile
from pathlib import Path

from harness.checks import Failed, expect, until
from harness.commands import run

from guest import Guest
from kernel_pair import QUICK

LOG = "/var/log/engine.log"
DISK = 320 << 20
SIZE = 16 << 20  # of the device, unless a scenario says otherwise

CONFIGURATION = """global {{ usage-count no; cmd-timeout-short 60; }}
resource r0 {{
    options {{ auto-promote no; {options} }}
    net {{ protocol {protocol}; verify-alg crc32c; ko-count 2; {quick} {net} }}
    disk {{ c-fill-target 1M; c-max-rate {rate}; {disk} }}
    handlers {{ {handlers} }}
    volume 0 {{ device minor 0; disk {first}; meta-disk internal; disk {{ size {size}s; }} }}
    {second}
    on alpha {{ node-id {our_id}; address 10.78.0.11:7789; }}
    on karl {{ node-id 1; address 10.78.0.21:7789; }}
    connection-mesh {{ hosts alpha karl; }}
}}
"""
# But for the assertion that its own del-minor fails before it has sent anything.
COMPLAINT = r".*(?:ASSERT(?!.*CS_SERIALIZE)|BUG|BAD!|FATAL|ProtocolError|not found).*"


class Side:
    """Either node, by the same commands."""

    def __init__(self, node, image, disks):
        self.node, self.image, self.disks = node, image, disks

    def try_run(self, script):
        if isinstance(self.node, Guest):
            return self.node.try_run(script)
        done = self.node.try_run("bash", "-c", script)
        return done.returncode, done.stdout

    def run(self, script):
        status, text = self.try_run(script)
        expect(status == 0, f"{self.node.name}: {script}: exit {status}\n{text}")
        return text

    def adm(self, *commands):
        self.run(" && ".join(f"drbdadm {each} r0" for each in commands))

    def write(self, offset_mib, blocks=16, minor=0):
        self.run(f"dd if=/dev/urandom of=/dev/drbd{minor} bs=4k seek={offset_mib * 256} count={blocks} "
                 "oflag=direct conv=fsync")

    def read(self, offset_mib, minor=0):
        """The checksum of 16 blocks, as the device gives them."""
        return self.run(f"dd if=/dev/drbd{minor} of=/tmp/read bs=4k skip={offset_mib * 256} count=16 iflag=direct "
                        "2>/dev/null && test -s /tmp/read && sha256sum /tmp/read").split()[0]

    def status(self):
        return json.loads(self.run("drbdsetup status --json r0"))[0]

    def peer_device(self):
        return self.status()["connections"][0]["peer_devices"][0]

    def states(self):
        """Of each volume, as in "Established UpToDate/Diskless"."""
        now = self.status()
        link = now["connections"][0]
        if link["connection-state"] != "Connected":
            return {f"{link['connection-state']} {own['disk-state']}" for own in now["devices"]}
        return {f"{peer['replication-state']} {own['disk-state']}/{peer['peer-disk-state']}"
                for own, peer in zip(now["devices"], link["peer_devices"])}

    def wait_for(self, begin):
        try:
            until(lambda: {each[:len(begin)] for each in self.states()} == {begin}, "", 20)
        except Failed as late:
            raise Failed(f"{self.node.name}: wanted {begin}, is {self.states()}") from late

    def generation(self):
        """The current identifier and that of the bitmap, without the bit of the role."""
        return [int(each, 16) >> 1 for each in self.run("drbdadm get-gi r0/0").split(":")[:2]]

    def checksum(self, size=SIZE):
        with open(self.image, "rb") as image:
            return hashlib.sha256(image.read(size)).hexdigest()

    def spoil(self, offset):
        """Below the device."""
        self.run(f"dd if=/dev/urandom of={self.disks[0]} bs=4k seek={offset >> 12} count=1 oflag=direct conv=fsync")


def load_module(side, parameters=""):
    side.run(f"rmmod drbd_transport_tcp; rmmod drbd && insmod /m/9/drbd.ko {parameters} && "
             "insmod /m/9/drbd_transport_tcp.ko")


def boot_with_modules(side, modules):
    # They travel in a part of the disk that no device reaches.
    with open(side.image, "r+b") as image:
        image.seek(300 << 20)
        with tarfile.open(fileobj=image, mode="w|") as archive:
            archive.add(modules, "9")
    side.node.boot()
    side.try_run("dd if=/dev/vda bs=1M skip=300 count=16 | tar -x -C /m; insmod /m/9/handshake.ko")
    side.run("rm /bin && mkdir /bin && ln -s /bb/* /bin/ && ln -sf /usr/bin/* /bin/")  # handlers need /bin/sh
    load_module(side)


class PairWith9:
    def __init__(self, cluster, lab, modules):
        self.cluster, self.modules = cluster, Path(modules)
        self.original = shutil.copy("/usr/sbin/drbdadm", cluster.directory)
        alpha = cluster.node("alpha")
        self.ours = Side(alpha, alpha.add_disk("sdb1", DISK), ("/dev/sdb1", "/dev/sdc1"))
        alpha.add_disk("sdc1", 4 << 20)
        karl = Guest(lab, cluster, "karl", 21, DISK)
        self.theirs = Side(karl, karl.image, ("/dev/vda", "/dev/loop0"))
        self.sides = (self.ours, self.theirs)
        self.our_id = 0  # the peer has 1; the lower one begins to connect
        self.options = {}
        for side in self.sides:
            self.boot(side)

    def boot(self, side):
        if side is self.ours:
            side.node.start()
            # It speaks 9 where modinfo finds no module.
            side.run(f"ln -sf /bin/false /usr/sbin/modinfo; cp '{self.original}' /usr/sbin/drbdadm")
            return
        boot_with_modules(side, self.modules)
        side.run("truncate -s 4M /tmp/second; losetup /dev/loop0 /tmp/second")

    def load_module(self, parameters=""):
        load_module(self.theirs, parameters)

    def crash(self, side):
        side.node.power_off() if side is self.ours else side.node.crash()

    def come_back(self, side):
        self.boot(side)
        self.configure(**self.options)
        side.adm("up")

    def configure(self, **options):
        self.options = options
        given = {"options": "", "net": "", "disk": "", "handlers": "", "protocol": "C", "rate": "1000M",
                 "size": SIZE, "volumes": 1, **options}
        given["size"] //= 512
        for side in self.sides:
            second = f"volume 1 {{ device minor 1; disk {side.disks[1]}; meta-disk internal; }}"
            side.node.write("/etc/drbd.conf", CONFIGURATION.format(
                quick=QUICK, our_id=self.our_id, first=side.disks[0],
                second=second if given["volumes"] > 1 else "", **given))

    def down(self):
        for side in self.sides:
            side.try_run("drbdsetup down r0")

    def fresh(self, max_peers=1, **options):
        self.down()
        self.configure(**options)
        self.theirs.run("dmesg -c >/dev/null")
        for side in self.sides:
            run("fallocate", "--punch-hole", "--offset", 0, "--length", DISK, side.image)
            side.adm(f"--max-peers={max_peers} --force create-md", "up")
        for side in self.sides:
            side.wait_for("Established Inconsistent/Inconsistent")

    def synced(self, by, **options):
        self.fresh(**options)
        for minor in range(options.get("volumes", 1)):
            by.run(f"drbdsetup new-current-uuid --clear-bitmap {minor}")
        self.equal()

    def equal(self, size=SIZE):
        for side in self.sides:
            side.wait_for("Established UpToDate/UpToDate")
        until(lambda: self.ours.checksum(size) == self.theirs.checksum(size), "both disks are equal", 5)
        until(lambda: self.ours.generation() == self.theirs.generation() and self.ours.generation()[1] == 0,
              "both have one generation, and no base of a bitmap", 5)

    def connections(self):
        """Since fresh()."""
        return self.theirs.run("dmesg").count("Agreed network protocol version 12")

    def logs(self):
        return "\n".join((self.theirs.try_run("dmesg | grep -v -e helper -e thread -e AL-updates | tail -n 30")[1],
                          self.ours.try_run(f"tail -n 30 {LOG}")[1]))
