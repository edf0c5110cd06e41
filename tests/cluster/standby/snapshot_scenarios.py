"""`lockstep snapshot` on a resource of two volumes, without lockstepd.

    snapshot_scenarios.py STAGE HOSTS     prints TAP
"""

import contextlib
import subprocess
import sys

from harness.checks import ended, expect, has, refused, same, until
from harness.nodes import Cluster
from harness.resources import NAMES, Resource
from harness.runner import main, run_scenarios

SNAPSHOT = ("lockstep", "snapshot", "r0")
# Each number reaches volume 0 before volume 1.
COUNTER = """import itertools, mmap, os
devices = [os.open(f"/dev/drbd{each}", os.O_WRONLY | os.O_DIRECT) for each in (0, 1)]
block = mmap.mmap(-1, 4096)
for number in itertools.count(1):
    block[:8] = number.to_bytes(8, "little")
    for each in devices:
        os.pwrite(each, block, 0)
"""
LOAD = ("fio --name=load --filename=/dev/drbd1 --offset=1M --size=30M --rw=randwrite --bssplit=512/10:4k/60:68k/30 --blockalign=512 "
        "--direct=1 --ioengine=libaio --iodepth=16 --time_based --runtime=600 --refill_buffers --rate=20m --output=/dev/null").split()


class TwoVolumes(Resource):
    def text(self, **options):
        volumes = "".join(f"volume {at} {{ device minor {at}; disk /dev/sdb{at + 1}; meta-disk internal; }}\n" for at in (0, 1))
        return super().text(**options).replace("disk /dev/sdb1; }", "}").replace("device minor 0; meta-disk internal;", volumes)

    def in_sync(self):
        until(lambda: all(each.run("drbdsetup", "status", "r0").count("disk:UpToDate") == 2 * self.count for each in self.hosts),
              self.described, 60)


@contextlib.contextmanager
def running(node, *words):
    """It must still run at the end, so it has had no I/O error."""
    process = subprocess.Popen(node.command("sh", "-c", 'echo $$; exec "$@"', "sh", *words), stdout=subprocess.PIPE, text=True)
    pid = process.stdout.readline().strip()
    try:
        yield pid
        expect(process.poll() is None, f"{words[0]} has ended")
    finally:
        node.try_run("kill", pid)
        process.wait()


def leftovers(node):
    return node.shell("grep -h lockstep-image /proc/[0-9]*/mountinfo 2>/dev/null; pgrep -l lockstep-image; "
                      "ls /var/lib/drbd /run/lockstep/claims | grep -E 'snapshot|^undo-[0-9a-f]{16}'; true")


def is_cleared(node):
    until(lambda: not leftovers(node), lambda: f"nothing is left:\n{leftovers(node)}")


def written_kib(node):
    return int(node.shell("drbdsetup status r0 --statistics | grep -o ' written:[0-9]*' | tail -n 1").split(":")[1])


def after_writes(node, mib):
    goal = written_kib(node) + (mib << 10)
    until(lambda: written_kib(node) > goal, "the writer goes on", 60)


def direct_sum(node, path):
    return node.shell(f"set -o pipefail; dd if={path} bs=1M count=32 iflag=direct status=none | cksum")


def an_image_keeps_its_moment_under_writes(r0):
    r0.alpha.shell("dd if=/dev/urandom of=/dev/drbd1 bs=1M count=32 oflag=direct status=none")
    before = direct_sum(r0.alpha, "/dev/drbd1")
    for node in r0.hosts:
        has(node.run(*SNAPSHOT, "--raw", "--keep", "/mnt"), "umount -R /mnt")
    with running(r0.alpha, *LOAD):
        for node in r0.hosts * 2:
            after_writes(node, 4)
            same(direct_sum(node, "/mnt/1.img"), before)
    expect(direct_sum(r0.alpha, "/dev/drbd1") != before, "nothing was written")
    refused(r0.beta, "dd", "if=/dev/zero", "of=/mnt/1.img", "count=1", "conv=notrunc", saying="Read-only")
    for node in r0.hosts:
        node.run("umount", "-R", "/mnt")
        is_cleared(node)


def a_snapshot_that_begins_under_writes_never_changes(r0):
    twice = "for each in 1 2; do dd if=1.img bs=1M count=32 iflag=direct status=none | cksum; done"
    with running(r0.alpha, *LOAD):
        for node in r0.hosts * 3:
            first, second = node.run(*SNAPSHOT, "--raw", "--", "sh", "-c", twice).splitlines()
            same(first, second)


def all_volumes_have_one_moment(r0):
    r0.alpha.shell("for each in 0 1; do dd if=/dev/zero of=/dev/drbd$each bs=4k count=1 oflag=direct status=none; done")
    with running(r0.alpha, "python3", "-c", COUNTER):
        seen = set()
        while len(seen) < 20:
            node = r0.hosts[len(seen) % 2]
            first, second = map(int, node.run(*SNAPSHOT, "--raw", "--", "sh", "-c", "od -An -N8 -tu8 0.img; od -An -N8 -tu8 1.img").split())
            expect(first - second in (0, 1), f"volume 0 has {first}, and volume 1 has {second}")
            seen.add(first)


def the_snapshot_fails_when_its_room_is_used_up(r0):
    with running(r0.alpha, *LOAD):
        ended(r0.beta.try_run(*SNAPSHOT, "--raw", "--room", "1", "--", "sh", "-c",
                              "while dd if=1.img of=/dev/null bs=1M count=32 iflag=direct status=none; do :; done"),
              125, "the command was killed", "its room is used up")
        after_writes(r0.beta, 4)
    r0.in_sync()
    is_cleared(r0.beta)


def a_command_stores_nothing_of_a_failed_snapshot(r0):
    """As a backup program, the end of the pipeline stores whatever it has got."""
    backup = "(while dd if=1.img bs=1M count=32 iflag=direct status=none; do {}; done) | setsid sh -c 'cksum; touch /srv/stored'"
    with running(r0.alpha, *LOAD):
        ended(r0.beta.try_run(*SNAPSHOT, "--raw", "--room", "1", "--", "sh", "-c", backup.format(":")), 125)
    is_cleared(r0.beta)
    ended(r0.beta.try_run(*SNAPSHOT, "--raw", "--", "sh", "-c", backup.format("pkill -KILL -P $PPID -x lockstep-image")), 125)
    is_cleared(r0.beta)
    same(r0.beta.run("ls", "/srv"), "")
    r0.in_sync()


def a_killed_engine_leaves_no_claim(r0):
    r0.beta.run(*SNAPSHOT, "--raw", "--keep", "/mnt")
    r0.beta.shell("pkill -KILL -x lockstep-engine; umount -R /mnt")
    until(lambda: r0.beta.try_run("drbdadm", "adjust", "r0").returncode == 0, "a new engine runs")
    r0.in_sync()
    is_cleared(r0.beta)


def the_snapshot_fails_with_its_engine_or_its_disk(r0):
    for node, command, cause in ((r0.alpha, "drbdsetup restart-engine r0", "the engine was replaced"),
                                 (r0.beta, "drbdadm detach r0", "the disk was detached")):
        r0.in_sync()
        ended(node.try_run(*SNAPSHOT, "--raw", "--", "sh", "-c", f"{command}; head -c 1 1.img; true"), 125, "the command was killed", cause)
    ended(r0.beta.try_run(*SNAPSHOT, "--", "true"), 125, "volume 0 is Diskless")
    r0.beta.run("drbdadm", "attach", "r0")
    r0.in_sync()
    is_cleared(r0.beta)


def a_hung_copy_costs_the_snapshot_and_not_the_application(r0):
    r0.beta.run(*SNAPSHOT, "--raw", "--keep", "/mnt")
    servers = r0.beta.shell("ls -l /proc/[0-9]*/fd/* 2>/dev/null | grep 'l-wx.*[.]snapshot-' | grep -o '/proc/[0-9]*' | cut -c 7-").split()
    r0.beta.run("kill", "-STOP", *servers)
    r0.write(r0.alpha)
    r0.beta.run("kill", "-CONT", *servers)
    refused(r0.beta, "dd", "if=/mnt/1.img", "of=/dev/null", "count=1", saying="Input/output error")
    same(r0.beta.run("drbdadm", "dstate", "r0").count("UpToDate") >= 2, True)
    r0.beta.run("umount", "-R", "/mnt")
    is_cleared(r0.beta)


def a_resync_does_not_change_a_snapshot(r0):
    before = direct_sum(r0.alpha, "/dev/drbd1")
    r0.beta.run(*SNAPSHOT, "--raw", "--keep", "/mnt")
    r0.beta.run("drbdadm", "disconnect", "r0")
    ended(r0.beta.try_run(*SNAPSHOT, "--raw", "--", "true"), 125, "its data may be old", "--allow-stale")
    ended(r0.beta.try_run(*SNAPSHOT, "--raw", "--allow-stale", "--", "true"), *((0, "its data may be old") if r0.count == 2 else (125, "Outdated")))
    r0.alpha.shell("dd if=/dev/urandom of=/dev/drbd1 bs=1M count=16 oflag=direct status=none")
    r0.beta.run("drbdadm", "connect", "r0")
    r0.in_sync()
    same(direct_sum(r0.beta, "/mnt/1.img"), before)
    r0.beta.run("umount", "-R", "/mnt")


def a_node_keeps_four_snapshots(r0):
    nested = [*SNAPSHOT, "--raw", "--"]
    r0.beta.run(*nested * 4, "true")
    ended(r0.beta.try_run(*nested * 5, "true"), 125, "4 snapshots")
    is_cleared(r0.beta)


def the_command_sees_the_files_and_gives_its_exit_code(r0):
    ended(r0.beta.try_run(*SNAPSHOT, "--", "true"), 125, "no file system")
    r0.alpha.shell("mkfs.xfs -qf /dev/drbd0 && mkfs.ext4 -qF /dev/drbd1 && mkdir -p /srv/0 /srv/1 && mount /dev/drbd0 /srv/0 && "
                   "mount /dev/drbd1 /srv/1 && echo x >/srv/0/file && echo e >/srv/1/file && sync /srv/0/file /srv/1/file")
    for node in r0.alpha, r0.beta:
        same(node.run(*SNAPSHOT, "--", "cat", "0/file", "1/file"), "x\ne\n")
    ended(r0.beta.try_run(*SNAPSHOT, "--", "sh", "-c", "touch 1/new; exit 7"), 7, "Read-only")
    ended(r0.beta.try_run(*SNAPSHOT, "--", "no-such-program"), 125, "no-such-program")
    ended(r0.beta.try_run(*SNAPSHOT), 125, "-- COMMAND")
    ended(r0.beta.try_run("lockstep", "snapshot", "r9", "--", "true"), 125, "r9")
    is_cleared(r0.beta)


def a_freeze_brings_what_was_not_flushed(r0):
    r0.alpha.shell("echo cached >/srv/1/late")
    same(r0.alpha.run(*SNAPSHOT, "--freeze", "--", "sh", "-c", "cat 1/late; echo thawed >/srv/1/late"), "cached\n")
    ended(r0.beta.try_run(*SNAPSHOT, "--freeze", "--", "true"), 125, "run this on the Primary")


def the_file_systems_thaw_without_the_process_that_froze_them(r0):
    for signal in "KILL", "STOP":
        said = r0.alpha.shell(f"""coproc {{ exec /usr/lib/lockstep/lockstep-setup freeze r0 2>&1; }}; read -r <&${{COPROC[0]}}
            exec 3<&${{COPROC[0]}}; pkill -{signal} -n -x lockstep-setup; touch /srv/0/thawed /srv/1/thawed; exec {{COPROC[1]}}>&-; cat <&3""")
        has(said, "have thawed before the snapshot was taken")


def suspend_io_freezes_the_file_system_only_for_a_moment(r0):
    r0.alpha.shell("echo clean >/srv/1/late; drbdadm suspend-io --bdev-freeze r0/1")
    same(r0.beta.run(*SNAPSHOT, "--", "cat", "1/late"), "clean\n")
    r0.alpha.shell("drbdadm resume-io r0/1; touch /srv/1/thawed")


def a_kill_leaves_nothing(r0):
    with contextlib.suppress(subprocess.TimeoutExpired):
        r0.beta.try_run(*SNAPSHOT, "--", "sh", "-c", "kill -KILL $PPID; exec sleep 600")
    is_cleared(r0.beta)


def the_node_takes_over_beside_its_snapshot(r0):
    r0.beta.run(*SNAPSHOT, "--keep", "/mnt")
    r0.alpha.run("umount", "/srv/0", "/srv/1")
    r0.alpha.power_off()
    until(lambda: r0.beta.try_run("drbdadm", "primary", "r0").returncode == 0, "the promotion", 60)
    r0.beta.shell("mkdir -p /srv/0 && mount /dev/drbd0 /srv/0 && echo new >/srv/0/file && umount /srv/0")
    same(r0.beta.run("cat", "/mnt/0/file"), "x\n")
    r0.beta.run("umount", "-R", "/mnt")
    is_cleared(r0.beta)


def run():
    hosts = int(sys.argv[2])
    with Cluster(f"snapshot{hosts}", sys.argv[1]) as cluster:
        for name in NAMES[:hosts]:
            node = cluster.node(name)
            node.add_disk("sdb1", 304 << 20)  # the smallest XFS
            node.add_disk("sdb2", 40 << 20)
            node.start()
            node.shell("mount -t tmpfs tmpfs /srv && mount -t tmpfs tmpfs /mnt && mount --make-rshared /")
        r0 = TwoVolumes(cluster, hosts)
        r0.configure()
        r0.create()
        return 1 if run_scenarios([
            an_image_keeps_its_moment_under_writes, a_snapshot_that_begins_under_writes_never_changes, all_volumes_have_one_moment,
            the_snapshot_fails_when_its_room_is_used_up, a_command_stores_nothing_of_a_failed_snapshot,
            a_killed_engine_leaves_no_claim, the_snapshot_fails_with_its_engine_or_its_disk,
            a_hung_copy_costs_the_snapshot_and_not_the_application, a_resync_does_not_change_a_snapshot, a_node_keeps_four_snapshots,
            the_command_sees_the_files_and_gives_its_exit_code, a_freeze_brings_what_was_not_flushed,
            the_file_systems_thaw_without_the_process_that_froze_them, suspend_io_freezes_the_file_system_only_for_a_moment,
            a_kill_leaves_nothing, the_node_takes_over_beside_its_snapshot], r0, is_story=True) else 0


if __name__ == "__main__":
    main(run)
