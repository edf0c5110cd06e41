"""Volumes that come, go and change their minor by `drbdadm adjust`, while an application writes to
another volume of the resource.

    volumes_scenarios.py STAGE [PART-OF-NAME]     prints TAP
"""

import sys

from harness.account import Account, Writer, contents
from harness.checks import ended, expect, until
from harness.nodes import Cluster
from harness.runner import main, run_scenarios

DISK = 32 << 20
SMALL_DISK = 1 << 20
LEFT_BY_MINOR = ("ls -d /dev/drbd{0} /dev/drbd/by-res/*/{1} /run/lockstep/*{0} /run/lockstep/*/*{0} "
                 "/var/run/drbd/*{0} 2>/dev/null; losetup --list --noheadings --output NAME,BACK-FILE "
                 "| grep :drbd{0}:{2}:")  # loop devices are the whole machine's


def resource(nodes, minors):
    """r0 with a volume 0, and a volume 1 if it is given a minor."""
    hosts = "".join(f"    on {each.name} {{ address {each.address}:7789; }}\n" for each in nodes)
    volumes = "".join(
        f"    volume {number} {{ device minor {minor}; disk /dev/sd{'bc'[number]}1; "
        "meta-disk internal; }\n" for number, minor in enumerate(minors))
    return ("global { usage-count no; }\n"
            "common { net { protocol C; } }\n"
            f"resource r0 {{\n{volumes}{hosts}}}\n")


class Volumes:
    def __init__(self, cluster):
        self.primary, self.secondary = cluster.node("alpha"), cluster.node("beta")
        self.account = Account(f"{cluster.directory}/acknowledged")
        self.writer = None
        self.data = None
        for node in self.both:
            node.add_disk("sdb1", DISK)
            node.add_disk("sdc1", DISK)
            for name in ("sdd1", "sde1", "sdf1", "sdg1"):
                node.add_disk(name, SMALL_DISK)
            node.start()
        self.configure(0)
        for node in self.both:
            node.run("drbdadm", "create-md", "r0")
            node.run("drbdadm", "up", "r0")
        self.without_first_sync(0)
        self.primary.run("drbdadm", "primary", "r0")
        self.write_on()

    @property
    def both(self):
        return self.primary, self.secondary

    def configure(self, *minors):
        for node in self.both:
            node.write("/etc/drbd.conf", resource(sorted(self.both, key=lambda each: each.name),
                                                  minors))

    def without_first_sync(self, volume):
        for node in self.both:
            node.wait_for("Connected", "Inconsistent/Inconsistent", f"r0/{volume}")
        self.primary.run("drbdadm", "--", "--clear-bitmap", "new-current-uuid", f"r0/{volume}")
        self.in_sync(volume)

    def in_sync(self, volume):
        for node in self.both:
            node.wait_for("Connected", "UpToDate/UpToDate", f"r0/{volume}")

    def write_on(self):
        self.writer = Writer(self.primary, self.account, 1)
        self.writer.wait_for_more(5)

    def check(self):
        """The application has gone on, and everything of it is there."""
        self.writer.wait_for_more(5)
        for node in self.both:
            expect(node.state("r0/0")[0] == "Connected", f"{node.name}: {node.state('r0/0')}")
        self.writer.end()
        self.account.check(lambda: contents(self.primary))
        self.write_on()

    def take_over(self):
        self.writer.end()
        # By a minor that it has, whatever the configuration says now.
        until(lambda: self.primary.try_run("drbdsetup", "secondary", "0").returncode == 0, "demotion")
        self.primary, self.secondary = self.secondary, self.primary
        self.primary.run("drbdadm", "primary", "r0")
        self.write_on()

    @staticmethod
    def adjust(node):
        node.run("drbdadm", "adjust", "r0")
        expect(node.run("drbdadm", "adjust", "r0") == "", "a second adjust does something")

    @staticmethod
    def nothing_is_left(node, minor):
        left = node.shell(LEFT_BY_MINOR.format(minor, 1, node.pid_namespace) + " || true")
        expect(left == "", f"{node.name}: left behind\n{left}")
        show = node.run("drbdsetup", "show", "r0") + node.run("drbdsetup", "status", "r0")
        expect("sdc1" not in show and f"minor {minor}" not in show, show)


def fill(node, minor, seek=0):
    node.shell(f"dd if=/dev/urandom of=/dev/drbd{minor} bs=64k count=32 seek={seek * 32} "
               "oflag=direct conv=fsync status=none")


def checksum(node, minor):
    return node.shell(f"dd if=/dev/drbd{minor} bs=64k count=64 iflag=direct status=none | sha256sum")


def a_volume_is_added(it):
    it.configure(0, 1)
    for node in it.both:
        node.run("drbdadm", "create-md", "r0/1")
        it.adjust(node)
    it.primary.run("drbdadm", "primary", "--force", "r0/1")
    state = it.primary.run("drbdadm", "dstate", "r0/1")
    expect(state.startswith("UpToDate/"), f"it is {state}")
    it.in_sync(1)
    fill(it.primary, 1)
    it.check()


def a_volume_is_removed_on_one_node_and_then_on_the_other(it):
    it.configure(0)
    it.adjust(it.secondary)
    it.nothing_is_left(it.secondary, 1)
    until(lambda: it.primary.run("drbdsetup", "cstate", "1") == "WFReportParams\n", "it to wait")
    fill(it.primary, 1, seek=1)
    # The Primary keeps what it alone has.
    expect(it.primary.try_run("drbdadm", "adjust", "r0").returncode != 0, "taken from a Primary")
    expect(it.primary.run("drbdsetup", "dstate", "1") == "UpToDate/DUnknown\n", "detached")
    it.check()
    it.data = checksum(it.primary, 1)
    it.take_over()
    it.adjust(it.secondary)
    it.nothing_is_left(it.secondary, 1)
    it.check()


def it_comes_back_with_what_was_written_alone(it):
    it.configure(0, 1)
    for node in (it.secondary, it.primary):  # who wrote last first: the other one is compared with it
        it.adjust(node)
    it.in_sync(1)
    for _ in it.both:
        expect(checksum(it.primary, 1) == it.data, f"{it.primary.name} has other data")
        it.check()
        it.take_over()


def disks_whose_names_were_exchanged_are_not_attached(it):
    exchange = "cd /dev && mv sdb1 other && mv sdc1 sdb1 && mv other sdc1"
    node = it.secondary
    node.shell(f"drbdadm down r0 && {exchange}")
    ended(node.try_run("drbdadm", "up", "r0"), 1,
          "/dev/sdb1 is the disk that minor 1 had last, and not that of minor 0")
    expect("UpToDate" not in node.run("drbdsetup", "dstate", "0").split("/")[0], "it is attached")
    node.run("drbdadm", "down", "r0")
    node.shell(exchange)
    node.run("drbdadm", "up", "r0")
    for volume in (0, 1):
        it.in_sync(volume)
    it.check()


def nor_are_those_that_have_their_metadata_elsewhere(it):
    """Nothing on such a disk says whose it is."""
    node = it.secondary
    hosts = "".join(f"on {each.name} {{ address {each.address}:7790; }} " for each in it.both)
    node.write("/etc/other.conf", f"""global {{ usage-count no; }}
resource r8 {{
    volume 0 {{ device minor 8; disk /dev/sdd1; meta-disk /dev/sde1; }}
    volume 1 {{ device minor 9; disk /dev/sdf1; meta-disk /dev/sdg1; }}
    {hosts}
}}
""")
    command = "drbdadm -c /etc/other.conf"
    node.shell(f"{command} create-md r8 && {command} up r8 && {command} down r8")
    for one, other in (("sdd1", "sdf1"), ("sde1", "sdg1")):
        exchange = f"cd /dev && mv {one} other && mv {other} {one} && mv other {other}"
        node.shell(exchange)
        ended(node.try_run(*command.split(), "up", "r8"), 20,
              f"/dev/{one} is the disk that minor 9 had last, and not that of minor 8")
        state = node.run("drbdsetup", "dstate", "8")
        expect(state == "Unconfigured\n", f"it is {state}")
        node.shell(f"{command} down r8 && {exchange} && {command} up r8 && {command} down r8")
    # Whoever makes new metadata has decided.
    node.shell(f"{exchange} && {command} -- --force create-md r8 && {command} up r8 && {command} down r8")


def the_clone_of_an_attached_disk_is_attached(it):
    it.secondary.shell("""set -e
        sed -i 's,meta-disk [^;]*,meta-disk internal,' /etc/other.conf
        adm() { drbdadm -c /etc/other.conf "$@"; }
        adm -- --force create-md r8; adm up r8; adm detach r8/1
        dd if=/dev/sdd1 of=/dev/sdf1 bs=1M iflag=direct oflag=direct
        adm attach r8/1; adm down r8""")


def its_minor_is_changed(it):
    it.configure(0, 5)
    for _ in it.both:
        it.adjust(it.secondary)
        it.secondary.wait_for("Connected", "UpToDate/UpToDate", "r0/1")
        expect(it.secondary.try_run("ls", "/dev/drbd1").returncode != 0, "/dev/drbd1 is left")
        it.check()
        it.take_over()
        expect(checksum(it.primary, 5) == it.data, "other data")
    fill(it.primary, 5)
    it.check()


def volumes():
    scenarios = [a_volume_is_added, a_volume_is_removed_on_one_node_and_then_on_the_other,
                 it_comes_back_with_what_was_written_alone,
                 disks_whose_names_were_exchanged_are_not_attached,
                 nor_are_those_that_have_their_metadata_elsewhere,
            the_clone_of_an_attached_disk_is_attached, its_minor_is_changed]
    scenarios = [each for each in scenarios if len(sys.argv) < 3 or sys.argv[2] in each.__name__]
    with Cluster("volumes", sys.argv[1]) as cluster:
        it = Volumes(cluster)
        try:
            return 1 if run_scenarios(scenarios, it, is_story=True) else 0
        finally:
            it.writer.end()


if __name__ == "__main__":
    main(volumes)
