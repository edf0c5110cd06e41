"""In DRBD 9 mode, /dev/drbdN is a block device with one number in every role.

    permanent_device_scenarios.py STAGE     prints TAP
"""

import contextlib
import os
import subprocess
import sys

from harness.checks import ended, expect, same, until
from harness.daemons import LOG
from harness.nodes import Cluster
from harness.resources import QUORUM, Resource, status
from harness.runner import main, run_scenarios

from device_file import number, write


class ManualMesh(Resource):
    def text(self, options=QUORUM, net="", more=""):
        return super().text(options + " auto-promote no;", net, more)


def size(node):
    return int(node.run("blockdev", "--getsize64", "/dev/drbd0"))


def is_closed_to_users(node, path="/dev/drbd0"):
    ended(node.try_run("head", "-c3", path), 1, "Input/output error")
    ended(node.try_run("dd", "if=/dev/zero", f"of={path}", "bs=4k", "count=1"), 1, "not permitted")


@contextlib.contextmanager
def held_open(node):
    with subprocess.Popen(node.command("sh", "-c", "exec 3</dev/drbd0 && echo open && exec cat"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        same(holder.stdout.readline(), "open\n")
        yield


def the_device_exists_from_new_minor_to_del_minor(it):
    it.take_down()
    it.alpha.shell("drbdadm --force create-md r0 && drbdsetup new-resource r0 0 --auto-promote=no && "
                   "drbdsetup new-minor r0 0 0")
    first = number(it.alpha)
    is_closed_to_users(it.alpha)
    for command in ("adjust", "primary --force", "secondary", "detach"):
        it.alpha.shell(f"drbdadm {command} r0")
        same(number(it.alpha), first)
    it.alpha.run("drbdsetup", "del-minor", "0")
    expect(not os.path.exists(f"/sys/dev/block/{first}"), "the device was left behind")


def a_bind_mount_follows_the_role_and_never_shows_old_data(it):
    it.fresh(clients=[it.gamma])
    write(it.alpha, "000")
    it.alpha.run("drbdadm", "secondary", "r0")
    for node in it.nodes:
        node.shell("touch /run/bound && mount --bind /dev/drbd0 /run/bound && blockdev --setrw /run/bound")
        until(lambda: size(node) == status(it.alpha)["devices"][0]["size"] * 1024, "the device has its size")
    for turn, node in enumerate(it.nodes * 2):
        is_closed_to_users(node, "/run/bound")
        node.run("drbdadm", "primary", "r0")
        same(node.run("head", "-c3", "/run/bound"), f"{turn:03}")
        write(node, f"{turn + 1:03}", "/run/bound")
        node.run("drbdadm", "secondary", "r0")
    it.each("umount", "/run/bound")


def an_open_descriptor_blocks_neither_a_promotion_nor_a_forced_demotion(it):
    it.fresh()
    write(it.alpha, "old")
    first = [number(each) for each in it.nodes]
    with held_open(it.alpha), held_open(it.beta):
        ended(it.alpha.try_run("drbdadm", "secondary", "r0"), 11, "cat (pid")
        same(number(it.alpha), first[0])
        it.alpha.run("drbdadm", "secondary", "--force", "r0")
        is_closed_to_users(it.alpha)
        it.beta.run("drbdadm", "primary", "r0")
        write(it.beta, "new")
        until(lambda: "must be opened again: cat (pid" in it.beta.run("cat", LOG), "the log names the holder")
    it.beta.run("drbdadm", "secondary", "r0")
    it.alpha.run("drbdadm", "primary", "r0")
    same(it.alpha.run("head", "-c3", "/dev/drbd0"), "new")
    same([number(each) for each in it.nodes], first)


def the_number_outlasts_a_new_engine_and_losetup(it):
    it.fresh()
    first = number(it.alpha)
    it.alpha.shell("drbdsetup restart-engine r0 && drbdadm secondary r0")
    same(number(it.alpha), first)
    it.alpha.run("losetup", "--detach", "/dev/drbd0")
    until(lambda: "Input/output error" in it.alpha.try_run("head", "-c3", "/dev/drbd0").stdout, "the device is back")
    same(number(it.alpha), first)


def the_discard_granularity_outlasts_a_new_engine(it):
    it.disk_options = "discard-granularity 12k; "
    it.fresh()
    it.disk_options = ""
    it.alpha.run("drbdsetup", "restart-engine", "r0")
    it.in_sync()
    it.alpha.shell("drbdadm secondary r0 && drbdadm primary r0")
    same(it.alpha.run("lsblk", "-bdnro", "DISC-GRAN", "/dev/drbd0"), "12288\n")


def the_device_of_a_dead_engine_is_removed(it):
    it.fresh()
    first = number(it.beta)
    it.beta.shell("kill -KILL $(cut -d: -f4 /sys/dev/block/" + first + "/loop/backing_file)")
    until(lambda: not os.path.exists(f"/sys/dev/block/{first}"), "the keeper has removed the device")


def program():
    environment = ["LOCKSTEP_DRBD_MODE=9", f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]
    with Cluster("permanent", sys.argv[1], environment=environment) as cluster:
        return 1 if run_scenarios([
            the_device_exists_from_new_minor_to_del_minor, a_bind_mount_follows_the_role_and_never_shows_old_data,
            an_open_descriptor_blocks_neither_a_promotion_nor_a_forced_demotion,
            the_number_outlasts_a_new_engine_and_losetup, the_discard_granularity_outlasts_a_new_engine,
            the_device_of_a_dead_engine_is_removed],
            ManualMesh.started(cluster)) else 0


if __name__ == "__main__":
    main(program)
