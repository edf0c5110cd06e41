"""The handlers that keep a logical volume's data over a resync, on a real kernel's device-mapper.

    lvm_snapshots.py STAGE LAB-DIRECTORY     prints TAP
"""

import os
import sys

from harness.checks import expect
from harness.nodes import Cluster
from harness.runner import main, run_scenarios

from guest import Guest, Lab

HANDLER = f"{os.path.dirname(os.path.abspath(__file__))}/../../conf/handlers/snapshot-resync-target-lvm.sh"
SNAPSHOT = "vg/data-before-resync"


class Volume:
    """A logical volume of 64 MiB in a guest, and the handlers for it."""

    def __init__(self, guest):
        self.guest = guest
        for name in ("pvcreate", "vgcreate", "lvcreate", "lvremove", "lvs"):
            guest.run(f"ln -sf /usr/bin/lvm /bb/{name}")
        # What udev does elsewhere.
        guest.run("ln -sfn /proc/self/fd /dev/fd; mkdir -p /run/lock/lvm")
        guest.write("/etc/lvm/lvm.conf", "activation {\n udev_sync = 0\n udev_rules = 0\n}\n")
        with open(HANDLER, encoding="utf-8") as file:
            guest.write("/tmp/snapshot-resync-target-lvm.sh", file.read())
        guest.run("chmod +x /tmp/*.sh; ln -s snapshot-resync-target-lvm.sh "
                  "/tmp/unsnapshot-resync-target-lvm.sh")
        guest.run("pvcreate /dev/vda; vgcreate vg /dev/vda; lvcreate -y -n data -L 64M vg")

    def call(self, name, *words, disk="/dev/vg/data"):
        """Its exit code: as the engine's drbdadm calls it."""
        code, said = self.guest.try_run(
            f"DRBD_RESOURCE=r0 DRBD_VOLUME=0 DRBD_MINOR=0 DRBD_LL_DISK={disk} "
            f"PATH=/usr/bin:/usr/sbin:/bb bash /tmp/{name}-resync-target-lvm.sh {' '.join(words)}")
        return code, said

    def write(self, word, count_mib=1):
        self.guest.run(f"yes {word} | dd of=/dev/vg/data bs=1M count={count_mib} iflag=fullblock "
                       "conv=fsync 2>/dev/null")

    def kept(self):
        """The first word in the snapshot; none: there is none."""
        code, text = self.guest.try_run(f"head -c 3 /dev/{SNAPSHOT}")
        return text if code == 0 else ""

    def size_mib(self):
        return float(self.guest.run("lvs --noheadings --nosuffix --units m -o lv_size "
                                    f"{SNAPSHOT}").split()[-1])


def a_snapshot_keeps_what_was_there_before(volume):
    volume.write("old")
    expect(volume.call("snapshot")[0] == 0, "no snapshot")
    volume.write("new")
    expect(volume.kept() == "old", f"it keeps {volume.kept()}")
    # A tenth of 64 MiB and 10 MiB, in extents of 4 MiB.
    expect(volume.size_mib() == 20, f"it has {volume.size_mib()} MiB")


def an_interrupted_resync_finds_its_snapshot_again(volume):
    expect(volume.call("snapshot", "-n")[0] == 0, "a snapshot that is there is no error")
    expect(volume.kept() == "old", "the only usable data is lost")
    expect(volume.call("unsnapshot")[0] == 0 and volume.kept() == "", "it is still there")
    expect(volume.call("unsnapshot")[0] == 0, "without a snapshot there is nothing to do")


def a_resync_without_room_goes_on_unless_it_must_not(volume):
    volume.guest.run("lvcreate -y -n others -l 100%FREE vg")
    expect(volume.call("snapshot")[0] == 0, "the resync is refused")
    expect(volume.call("snapshot", "--disconnect-on-error")[0] == 1, "it is allowed")
    volume.guest.run("lvremove -f vg/others")
    expect(volume.call("snapshot", "-n", disk="/dev/vda")[0] == 0, "a disk is no volume")
    expect(volume.kept() == "", "there is one all the same")


def one_that_has_run_full_is_made_anew(volume):
    volume.write("old")
    expect(volume.call("snapshot", "-p", "0", "-a", "4096", "--", "-c", "4k")[0] == 0, "no snapshot")
    volume.write("new", 16)
    expect(volume.kept() == "", "it has more room than it was given")
    expect(volume.call("snapshot")[0] == 0 and volume.kept() == "new", "it stays as it was")


def run_guest():
    stage, directory = sys.argv[1:3]
    lab = Lab(directory)
    lab.prepare()
    with Cluster("lvmsnap", stage) as cluster:
        guest = Guest(lab, cluster, "karl", 21, 256 << 20)
        guest.boot()
        try:
            return 1 if run_scenarios(
                [a_snapshot_keeps_what_was_there_before, an_interrupted_resync_finds_its_snapshot_again,
                 a_resync_without_room_goes_on_unless_it_must_not, one_that_has_run_full_is_made_anew],
                Volume(guest), is_story=True) else 0
        finally:
            guest.crash()


if __name__ == "__main__":
    main(run_guest)
