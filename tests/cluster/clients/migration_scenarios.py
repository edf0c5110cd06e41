"""A QEMU guest that writes and verifies its disk migrates live, on a resource as LINSTOR's plug-ins set it up.

    migration_scenarios.py STAGE     prints TAP
"""

import json
import subprocess
import sys
from pathlib import Path

from harness.checks import expect, same, until
from harness.daemons import LOG
from harness.nodes import Cluster
from harness.resources import status
from harness.runner import main, run_scenarios

from satellites import DAY0, DEVICE, Satellites

TWO_PRIMARIES = "allow-two-primaries yes;"


class Guest:
    def __init__(self, node, *options):
        self.node = node
        self.process = subprocess.Popen(node.command(
            "qemu-system-x86_64", "-nodefaults", "-display", "none", "-m", "16", "-qmp", "stdio", "-debugcon", "file:/run/guest",
            "-drive", f"file={DEVICE},format=raw,if=virtio,cache=none,werror=report", *options),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.ask("qmp_capabilities")

    def ask(self, command, **arguments):
        print(json.dumps({"execute": command, "arguments": arguments}), file=self.process.stdin, flush=True)
        answer = next((each for each in map(json.loads, self.process.stdout) if {"return", "error"} & set(each)), {})
        expect("return" in answer, f"{command} on {self.node.name}: {answer}")
        return answer["return"]

    def passes(self):
        printed = self.node.run("cat", "/run/guest")
        expect("E" not in printed, f"the guest has found an error on {self.node.name}")
        return len(printed)

    def works(self):
        before = self.passes()
        until(lambda: self.passes() >= before + 2, f"the guest works on {self.node.name}")

    def migrate(self, node):
        address = f"tcp:{node.address}:4444"
        target = Guest(node, "-incoming", address)
        self.works()
        self.ask("migrate", uri=address)
        target.works()
        same([status(each)["role"] for each in (self.node, node)], ["Primary", "Primary"])
        return target

    def quit(self):
        self.passes()
        self.ask("quit")
        self.process.communicate()


def set_net(it, options):
    it.net = options
    it.apply(*it.hosts)


def proxmox_creates_a_disk_and_starts_the_guest(it):
    it.clients, it.net = [it.gamma], TWO_PRIMARIES
    it.new_disk(it.alpha, f"5555666677778888:{DAY0}:::1:1", f":{DAY0}::::")
    it.new_disk(it.beta, f"{DAY0}::::1:1", f"{DAY0}:::::")
    it.apply(it.gamma)
    it.in_sync()
    it.beta.shell("cd /run && as --32 -o guest.o && ld -m elf_i386 -Ttext 0x7c00 -e 0x7c00 --oformat binary -o boot guest.o && "
                  f"dd if=boot of={DEVICE} conv=fsync", stdin=Path(__file__).with_name("migrating_guest.s").read_text())
    it.guest = Guest(it.alpha)
    it.guest.works()


def the_guest_migrates_around_three_nodes_ten_times(it):
    for node in [it.beta, it.gamma, it.alpha] * 10:
        source, it.guest = it.guest, it.guest.migrate(node)
        source.quit()


def kubevirt_allows_two_primaries_only_during_a_migration(it):
    set_net(it, "")
    for node in (it.gamma, it.beta):
        set_net(it, TWO_PRIMARIES)
        source, it.guest = it.guest, it.guest.migrate(node)
        source.quit()
        set_net(it, "")
        it.guest.works()


def the_guest_survives_the_death_of_the_source(it):
    set_net(it, TWO_PRIMARIES)
    it.guest = it.guest.migrate(it.gamma)
    it.beta.power_off()
    it.returns(it.beta)
    it.in_sync()
    it.guest.works()
    it.guest.quit()
    it.all_equal()


def program():
    with Cluster("migration", sys.argv[1], environment=["LOCKSTEP_DRBD_MODE=9", f"LOCKSTEP_ENGINE_OPTIONS=--log={LOG}"]) as cluster:
        failed = run_scenarios([
            proxmox_creates_a_disk_and_starts_the_guest, the_guest_migrates_around_three_nodes_ten_times,
            kubevirt_allows_two_primaries_only_during_a_migration, the_guest_survives_the_death_of_the_source],
            Satellites.started(cluster), is_story=True)
        for node in cluster.nodes if failed else ():
            print(f"# {node.name}:\n{node.try_run('tail', '-n25', LOG).stdout}")
        return 1 if failed else 0


if __name__ == "__main__":
    main(program)
