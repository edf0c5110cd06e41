"""A resource that is managed with the files and commands of LINSTOR's satellites."""

from harness.checks import ended
from harness.resources import Resource

DEVICE = "/dev/drbd/by-res/r0/0"
DAY0 = "1111222233334444"


class Satellites(Resource):
    net = ""

    def file_of(self, own):
        """Each node's file has only its own connections, and none between two diskless nodes."""
        def disk(node):
            return "none" if node in self.clients else "/dev/sdb1" if node is own else "/dev/drbd/this/is/not/used"

        def end(node):
            return f'host "{node.name}" address ipv4 {node.address}:7000;'
        quorum = "majority" if len(self.hosts) >= 3 and len(self.disks()) >= 2 else "off"
        return "\n".join([
            f'resource "r0" {{ options {{ on-no-quorum io-error; quorum {quorum}; }}',
            f'net {{ cram-hmac-alg sha1; shared-secret "replayed"; verify-alg "crct10dif"; ping-timeout 100; {self.net} }}',
            *(f'on "{each.name}" {{ volume 0 {{ disk {disk(each)}; '
              "disk { discard-zeroes-if-aligned yes; rs-discard-granularity 65536; } "
              f"meta-disk internal; device minor 1000; }} node-id {self.nodes.index(each)}; }}" for each in self.hosts),
            *(f"connection {{ {end(own)} {end(each)} }}" for each in self.hosts
              if each is not own and not {own, each} <= set(self.clients)), "}", ""])

    def apply(self, *nodes):
        for node in nodes:
            node.write("/etc/drbd.conf", self.file_of(node))
            node.run("drbdadm", "-vvv", "adjust", "r0")
            ended(node.try_run("lsblk", "-P", "-b", "--paths", "-o", "NAME,SIZE,DISC-GRAN", "/dev/drbd1000"), 0, "SIZE=")

    def new_disk(self, node, own=None, others=None):
        node.write("/etc/drbd.conf", self.file_of(node))
        node.shell("blkdiscard -f /dev/sdb1 && drbdadm -vvv --max-peers 7 -- --force create-md r0/0")
        if own:
            node.shell(" && ".join(f"drbdmeta --force --node-id {each} 1000 v09 /dev/sdb1 internal set-gi "
                                   f"{own if each == self.nodes.index(node) else others}" for each in range(32)))
        self.apply(node)

    def remove(self, node):
        node.run("drbdsetup", "down", "r0")
        rest = [each for each in self.hosts if each is not node]
        for self.hosts in (self.hosts, rest):
            for each in rest:
                each.run("drbdsetup", "del-peer", "r0", str(self.nodes.index(node)))
                each.run("drbdsetup", "forget-peer", "r0", str(self.nodes.index(node)))
                self.apply(each)
