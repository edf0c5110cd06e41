"""auto-promote with the kernel's page cache and file systems.

    auto_promote_scenarios.py STAGE HOSTS [SEED]     prints TAP
"""

import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager

from harness.checks import ended, expect, same, until
from harness.daemons import LOG
from harness.inline_programs import Opener
from harness.nodes import Cluster
from harness.resources import NAMES, QUORUM, Resource, status
from harness.runner import main, run_scenarios

from device_file import number, write

# With auto-promote, each command makes the engine probe the device.
FROZEN_IMAGE = """
set -e
mkfs.ext4 -qF -m0 -E nodiscard /dev/drbd0
mount /dev/drbd0 /srv
trap "umount /srv" EXIT
touch /srv/file
sync -f /srv
drbdsetup status r0 >/dev/null
yes "$0" >/srv/file 2>/dev/null || true
fsfreeze -f /srv
cksum </srv/file
debugfs -R 'cat file' /dev/drbd0 2>/dev/null | cksum
fsfreeze -u /srv
"""


class AutoPromoted(Resource):
    def text(self, options="auto-promote yes;", net="", more=""):
        return super().text(options + (QUORUM if self.count > 2 else ""), net, more)


def role(node):
    return status(node)["role"]


def at_rest(it):
    for node in it.hosts:
        until(lambda: role(node) == "Secondary" and "have closed" not in node.run("drbdsetup", "status", "--verbose"),
              f"{node.name} is unused")


@contextmanager
def held(node, script):
    """A shell runs the script, and keeps what it has opened or mounted."""
    with subprocess.Popen(node.command("unshare", "--mount", "sh", "-ec", f"{script}; echo held; read end || true"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        same(holder.stdout.readline(), "held\n")
        yield


def the_option_is_switched_online(it):
    it.take_down(clients=[it.gamma], options="")
    it.create()
    it.alpha.run("drbdadm", "secondary", "r0")
    for options, code in (("auto-promote yes;", 0), ("auto-promote no;", 1), ("auto-promote yes; auto-promote-timeout 5;", 0)):
        it.adjust(options=options)
        ended(it.beta.try_run("dd", "if=/dev/zero", "of=/dev/drbd0", "bs=4k", "count=1", "oflag=direct"), code)


def mount_promotes_and_umount_demotes(it):
    numbers = [number(each) for each in it.hosts]
    for make in ("mkfs.xfs -qf /dev/drbd0", "mkfs.ext4 -qF /dev/drbd0 32M"):
        it.alpha.shell(f"{make} && mount /dev/drbd0 /srv && echo 0 >/srv/count && umount /srv")
        for turn, node in enumerate(it.hosts[::-1] * 2):
            same(node.shell(f"mount /dev/drbd0 /srv && cat /srv/count && echo {turn + 1} >/srv/count"), f"{turn}\n")
            other = next(each for each in it.hosts if each is not node)
            ended(other.try_run("mount", "/dev/drbd0", "/srv"), 32)
            same(role(node), "Primary")
            node.run("umount", "/srv")
    at_rest(it)
    same([number(each) for each in it.hosts], numbers)


def the_image_of_a_frozen_file_system_has_no_stale_page(it):
    for word, wrapper in (("one", ()), ("other", ("unshare", "--mount"))):
        written, in_image = it.alpha.run(*wrapper, "sh", "-c", FROZEN_IMAGE, word).splitlines()
        at_rest(it)
        same(in_image, written)


def mount_waits_for_a_scanner_on_the_old_primary_but_not_for_a_writer(it):
    def scan_fails_at_once():
        same(role(it.alpha), "Primary")
        start = time.monotonic()
        ended(it.beta.try_run("dd", "if=/dev/drbd0", "of=/dev/null", "count=1"), 1, "Input/output error")
        expect(time.monotonic() - start < 15, "the scanner has waited")

    it.adjust(options="auto-promote yes; auto-promote-timeout 300;")
    for writer in ("mount /dev/drbd0 /srv", "exec 3<>/dev/drbd0; mount /dev/drbd0 /srv; umount /srv"):
        with held(it.alpha, writer):
            scan_fails_at_once()
    with ThreadPoolExecutor() as pool:
        with held(it.alpha, "exec 3</dev/drbd0"):
            it.alpha.run("mount", "/dev/drbd0", "/srv")
            scan_fails_at_once()
            it.alpha.run("umount", "/srv")
            mount = pool.submit(it.beta.try_run, "mount", "-t", "ext4", "/dev/drbd0", "/srv")
            expect(not wait([mount], timeout=2).done, "the mount has not waited")
        ended(mount.result(), 0)
    it.beta.run("umount", "/srv")
    at_rest(it)
    it.adjust(options="auto-promote yes; auto-promote-timeout 5;")


def a_reader_outlasts_a_resize_and_a_detach(it):
    def reads():
        for node in it.hosts:
            node.run("dd", "if=/dev/drbd0", "of=/dev/null", "bs=4k", "count=1", "iflag=direct")

    with held(it.alpha, "exec 3</dev/drbd0"), held(it.beta, "exec 3</dev/drbd0"), held(it.hosts[-1], "exec 3</dev/drbd0"):
        reads()
        for size in ("300M", "310M") if it.count > 2 else ():  # a pair needs a Primary for that
            it.alpha.run("drbdadm", "resize", f"--size={size}", "r0")
            it.in_sync()
            reads()
        it.beta.run("drbdadm", "detach", "r0")
        reads()
        it.beta.run("drbdadm", "attach", "r0")
        it.in_sync()
        reads()


def of_the_nodes_that_mount_at_once_at_most_one_succeeds(it):
    winners = 0
    for _ in range(8):
        with ThreadPoolExecutor() as pool:
            codes = list(pool.map(lambda node: node.try_run("mount", "-w", "/dev/drbd0", "/srv").returncode, it.hosts))
        expect(codes.count(0) <= 1, f"the exit codes are {codes}")
        if 0 in codes:
            winners += 1
            it.hosts[codes.index(0)].run("umount", "/srv")
        at_rest(it)
    expect(winners > 0, "no mount has succeeded")
    it.alpha.run("fsck.ext4", "-fn", "/dev/drbd0")


def a_reader_refuses_a_promotion_and_loses_its_cache_by_a_forced_one(it):
    reader = Opener(it.beta)
    expect(reader.ask("read") >= 0, "a Secondary is not readable")
    ended(it.alpha.try_run("drbdadm", "primary", "r0"), 11, "open for reading")
    it.alpha.shell("drbdadm primary --force r0 && drbdadm secondary r0")
    until(lambda: reader.ask("read") == -1, "the cached page is dropped")
    ended(it.beta.try_run("drbdsetup", "status", "--verbose"), 0, "until all users have closed")
    it.beta.run("drbdadm", "primary", "r0")
    write(it.beta, "new")
    same(reader.ask("add"), -1)
    reader.close()
    it.beta.run("drbdadm", "secondary", "r0")


def a_forced_demotion_keeps_the_device_and_its_holder_cannot_promote_again(it):
    before, writer = number(it.alpha), Opener(it.alpha)
    expect(writer.ask("add") >= 0, "the write failed")
    ended(it.alpha.try_run("drbdadm", "secondary", "r0"), 11, "python3 (pid")
    it.alpha.run("drbdadm", "secondary", "--force", "r0")
    same((writer.ask("add"), role(it.alpha)), (-1, "Secondary"))
    writer.close()
    at_rest(it)
    write(it.alpha, "new")
    same(number(it.alpha), before)


def a_new_engine_still_demotes_after_the_last_close(it):
    it.alpha.shell("mount /dev/drbd0 /srv && drbdsetup restart-engine r0 && date >/srv/date && sync /srv/date")
    it.in_sync()
    same(role(it.alpha), "Primary")
    it.alpha.run("umount", "/srv")
    at_rest(it)


class RandomUse:
    """Two counters grow, one on the raw device and one in a file. No node may see an old value of either."""

    def __init__(self, it):
        self.it, self.openers, self.isolated = it, {}, None
        self.least = {"raw": 0, "file": 0}
        self.additions = 0

    def check(self, node, counter, value, adds):
        expect(value < 0 or value >= self.least[counter], f"{node.name} has read {value} of {counter}, after {self.least}")
        if value >= 0 and adds:
            self.least[counter] = value + 1
            self.additions += 1

    def add(self, node, what="add"):
        if node not in self.openers:
            self.openers[node] = Opener(node)
        # As without auto-promote, a Primary keeps its page cache until it is demoted.
        if what == "add" or role(node) == "Secondary":
            self.check(node, "raw", self.openers[node].ask(what), what == "add")

    def read(self, node):
        self.add(node, "read")

    def close(self, _node):
        while self.openers:
            self.openers.popitem()[1].close()

    def mount(self, node):
        done = node.try_run("sh", "-c", "mount -t ext4 -w /dev/drbd0 /srv || exit; read n </srv/count && echo $n && "
                            "echo $((n + 1)) 1<>/srv/count && sync /srv/count; code=$?; umount /srv; exit $code")
        self.check(node, "file", int(done.stdout) if done.returncode == 0 else -1, True)

    def change_role(self, node):
        node.shell("drbdadm primary r0; drbdadm secondary --force r0")

    def partition(self, node):
        if self.isolated:
            self.heal()
        elif self.it.count > 2:  # a pair without fencing would have a split brain
            self.isolated = node
            node.link(False)

    def heal(self):
        self.isolated.link(True)
        self.isolated.shell("drbdadm secondary --force r0 && drbdadm adjust r0")
        self.isolated = None
        self.it.in_sync()


def random_users_never_see_or_write_back_old_data(it):
    chance, use = random.Random(sys.argv[3] if len(sys.argv) > 3 else "1"), RandomUse(it)
    steps = [use.add, use.read, use.close, use.mount, use.change_role, use.partition]
    for step in chance.choices(steps, [4, 3, 5, 3, 1, 2], k=60):
        step(chance.choice(it.hosts))
    use.close(None)
    if use.isolated:
        use.heal()
    at_rest(it)
    before = use.additions
    for node in it.hosts:
        for step in (use.mount, use.add, use.close):
            step(node)
    expect(before > 0 and use.additions == before + 2 * it.count, f"{before} additions, and {use.additions} at the end")
    it.all_equal()


def down_removes_the_device_unless_it_is_open(it):
    reader = Opener(it.beta)
    ended(it.beta.try_run("drbdadm", "down", "r0"), 11, "python3 (pid")
    reader.close()
    it.beta.shell("drbdadm detach r0 && drbdsetup del-minor 0 && ! ls /dev/drbd0")
    it.each("sh", "-c", "drbdadm down r0 && ! ls /dev/drbd0")


def program():
    with Cluster(f"auto-{sys.argv[2]}", sys.argv[1], environment=[f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]) as cluster:
        for name in NAMES:
            node = cluster.node(name)
            node.add_disk("sdb1", 320 << 20)  # XFS needs 300 MiB
            node.start()
        it = AutoPromoted(cluster, int(sys.argv[2]))
        failed = run_scenarios([
            the_option_is_switched_online, mount_promotes_and_umount_demotes, of_the_nodes_that_mount_at_once_at_most_one_succeeds,
            mount_waits_for_a_scanner_on_the_old_primary_but_not_for_a_writer,
            a_reader_refuses_a_promotion_and_loses_its_cache_by_a_forced_one,
            a_forced_demotion_keeps_the_device_and_its_holder_cannot_promote_again, a_new_engine_still_demotes_after_the_last_close,
            random_users_never_see_or_write_back_old_data, the_image_of_a_frozen_file_system_has_no_stale_page,
            a_reader_outlasts_a_resize_and_a_detach, down_removes_the_device_unless_it_is_open], it, is_story=True)
        for node in it.hosts if failed else ():
            print(f"# {node.name}:\n{node.try_run('tail', '-n25', LOG).stdout}")
        return 1 if failed else 0


if __name__ == "__main__":
    main(program)
