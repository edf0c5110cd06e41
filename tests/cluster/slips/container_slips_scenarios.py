"""The verdict is true for the compose project or the guest that a seed draws, whatever slip its administrator makes.

At each "Safe" the service is restarted or moved, or either node loses power, and a client must then find each acknowledged
record. Twelve seeds in a row have podman, Docker and libvirt, each in IPv4 and IPv6, with a voter and with a quorum device.

    container_slips_scenarios.py STAGE [--seed FIRST] [--count N]     prints TAP
"""

import argparse
import copy
import json
import random

from harness.checks import SLOWNESS, ended, same, until
from harness.containers import GUEST, container_site
from harness.runner import main, run_scenarios

from course import Course
from projects import IMAGES, PORTS, SHAPES

PROJECT = "/opt/sites/r0"
DISKS = "/var/lib/libvirt/images"


class Project:
    """A slip is a method that makes it, and returns its repair. Both take effect at a restart."""

    def __init__(self, site, shape):
        self.site, self.name = site, shape
        self.places = {}  # by record: those that have acknowledged it
        self.slips = [self.gets_a_volume, self.mounts_a_directory_outside, self.writes_without_a_mount, self.gets_a_newer_image,
                      self.joins_a_network_of_its_node]

    def start(self):
        site = self.site
        self.definition, files = copy.deepcopy(SHAPES[self.name])
        for image, volume in IMAGES.items():
            if f"localhost/{image}" in json.dumps(self.definition):
                site.import_image(image, volume)
        app = self.definition["services"]["app"]
        if site.engine == "podman" and app.pop("network_mode", None):  # podman-compose 1.0.3 cannot create such a container
            app["ports"], app["environment"]["PEERS"] = PORTS, "search:7000"
        if site.is_ipv6 and site.engine == "podman":  # it publishes a port in IPv6 only from such a network
            site.on(site.servers, lambda node: node.run("podman", "network", "create", "--ipv6", "six"))
            self.join(self.definition, "six")
        for name, text in {"docker-compose.yml": json.dumps(self.definition, indent=2), **files}.items():
            site.alpha.write(f"{PROJECT}/{name}", text)
        site.compose(site.alpha, PROJECT, "up -d")
        return "compose", "--set", f"project={PROJECT}"

    @staticmethod
    def join(definition, network):
        for each in definition["services"].values():
            if "network_mode" not in each:
                each["networks"] = [*each.get("networks", ["default"]), network]
        definition["networks"] = {**definition.get("networks", {"default": {}}), network: {"external": True}}

    def store(self, address, record):
        answer = self.site.request(address, record)
        self.places[record] = set(answer or ())
        return answer is not None

    def records(self, address):
        found = self.site.request(address, "list")
        return found and {record for record, places in self.places.items() if all(record in found.get(each, ()) for each in places)}

    @staticmethod
    def override(node, mount=None, **more):
        app = {"environment": {"MORE": "/more"}, **({"volumes": [mount]} if mount else {})}
        node.write(f"{PROJECT}/docker-compose.override.yml", json.dumps({"services": {"app": app}, **more}))

    def app_on(self, node):
        return self.site.containers(node, "--filter", "label=com.docker.compose.service=app")[0]

    def gets_a_volume(self, node):
        self.override(node, "more:/more", volumes={"more": {}})

    def mounts_a_directory_outside(self, node):
        self.override(node, "/opt/far:/more")
        return lambda: (node.run("mv", "/opt/far", f"{PROJECT}/near"), self.override(node, "./near:/more"))

    def writes_without_a_mount(self, node):
        def repair():
            name = self.app_on(node)["Id"]
            node.run(self.site.engine, "cp", f"{name}:/more", f"{PROJECT}/near")
            self.override(node, "./near:/more")
            node.run(self.site.engine, "rm", "--force", name)
        self.override(node)
        return repair

    def gets_a_newer_image(self, node):
        image = self.definition["services"]["app"]["image"].removeprefix("localhost/")
        self.site.import_image(image, IMAGES[image], 2, node)
        return lambda: self.site.copy_image(image, node, self.site.standby_of("r0"))

    def joins_a_network_of_its_node(self, node):
        node.run(self.site.engine, "network", "create", "proxy")
        self.join(self.definition, "proxy")
        node.write(f"{PROJECT}/docker-compose.yml", json.dumps(self.definition))
        return lambda: self.site.standby_of("r0").run(self.site.engine, "network", "create", "proxy")

    def causes(self, primary, standby):
        def image_ids(name):
            return {each.run(self.site.engine, "image", "inspect", "--format={{.Id}}", name) for each in (primary, standby)}

        return {r"keeps (/\S+) in its own layer": lambda path: not any(path.startswith(each["Destination"]) for each in self.app_on(primary)["Mounts"]),
                r"image (\S+) has the id": lambda name: len(image_ids(name)) == 2,
                r"lacks the network (\w+)": lambda name: name not in standby.run(self.site.engine, "network", "ls")}


class Guest:
    """Its records are the numbers that it has printed. Its slips need no restart."""

    def __init__(self, site, name):
        self.site, self.name = site, name
        self.counts = {}
        self.slips = [self.gets_a_snapshot, self.gets_a_snapshot_outside, self.gets_a_disk_outside]

    def start(self):
        alpha = self.site.alpha
        self.site.write_guest_image(alpha, f"{DISKS}/base.img")
        alpha.shell(f"qemu-img create -q -f qcow2 -b {DISKS}/base.img -F raw {DISKS}/r0.qcow2")
        alpha.run("virsh", "define", "/dev/stdin", stdin=GUEST.format(name="r0", format="qcow2", image=f"{DISKS}/r0.qcow2", more=""), seconds=120)
        alpha.run("virsh", "start", "r0", seconds=120)
        return "libvirt", "--set", "stop=20"

    def store(self, _, record):
        self.counts[record] = until(self.site.counts, "the guest counts")[-1]
        return True

    def records(self, _):
        self.site.guest_has_lost_nothing()
        return set(self.counts)

    @staticmethod
    def gets_a_snapshot(node):
        node.run("virsh", "snapshot-create-as", "r0", "daily", "--disk-only", "--no-metadata")

    @staticmethod
    def gets_a_snapshot_outside(node):
        node.run("virsh", "snapshot-create-as", "r0", "daily", "--disk-only", "--no-metadata", "--diskspec", "hda,file=/opt/overlay")
        return lambda: node.shell("virsh blockcommit r0 hda --shallow --active --pivot --wait && rm /opt/overlay")

    @staticmethod
    def gets_a_disk_outside(node):
        node.shell("qemu-img create -q /opt/more.img 1M && virsh attach-disk r0 /opt/more.img sda --targetbus scsi")
        return lambda: node.shell("virsh detach-disk r0 sda && rm /opt/more.img")

    @staticmethod
    def causes(*_):
        return {}


class ContainerCourse(Course):
    settled_s = 12 + 3 * SLOWNESS  # the engine and the standby are asked every ten seconds

    def causes(self):
        return {**self.service.causes(self.primary, *self.standbys()), **super().causes()}

    def order(self, *words):
        self.tell(" ".join(words))
        self.primary.run("lockstep", "--wait", "240", *words, seconds=240)

    def move(self):
        self.order("evict", "r0")
        self.primary, = self.standbys()

    def cut_power_of_standby(self):
        lost, = self.standbys()
        self.tell(f"{lost.name} loses power")
        with self.site.without_power(lost):
            until(lambda: not self.current_standbys(), "the Primary misses it", 120)
            before = len(self.acknowledged)
            until(lambda: self.write() or len(self.acknowledged) > before, "the service takes records", 120)
        lost.wait_for_boot()
        self.until_whole()

    def disturb(self):
        self.disturbances.pop()()
        self.finds_all_records()

    def follow(self):
        site = self.site
        self.disturbances = self.draw.sample([lambda: self.order("restart", "r0"), self.move, self.cut_power, self.cut_power_of_standby], 4)
        recipe = self.service.start()
        first = site.address_of(site.alpha)
        until(lambda: self.service.records(first) is not None, "the service answers", 120)
        self.write(first)
        same(len(self.acknowledged), 3)
        ended(site.try_add(site.alpha, "r0", *recipe), 0)
        self.until_whole()
        self.finds_all_records()
        self.judge(None)
        slip = self.draw.choice(self.service.slips)
        self.tell(f"it {slip.__name__.replace('_', ' ')}")
        repair = slip(self.primary)
        self.apply()
        self.judge(lambda: (repair(), self.apply()))
        while self.disturbances:
            self.judge(None)

    def apply(self):
        if self.site.engine != "libvirt":
            self.order("restart", "r0")
            self.finds_all_records()


def scenario_of(seed, stage):
    engine, has_quorum_device, is_ipv6 = ("podman", "docker", "libvirt")[seed % 3], seed // 3 % 2 == 1, seed // 6 % 2 == 1
    kind, name = (Guest, "a guest") if engine == "libvirt" else (Project, list(SHAPES)[seed % len(SHAPES)])

    def scenario():
        with container_site(f"container-slips-{seed}", stage, engine, (), has_quorum_device, is_ipv6) as site:
            ContainerCourse(site, kind(site, name), random.Random(seed), False, site.address).follow()
    scenario.__name__ = (f"seed {seed} has true verdicts for {name} under {engine} in IPv{6 if is_ipv6 else 4} with a "
                         f"{'quorum device' if has_quorum_device else 'voter'}").replace(" ", "_")
    return scenario


def run_all():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stage")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--count", type=int, default=12)
    options = parser.parse_args()
    return 1 if run_scenarios([scenario_of(options.seed + each, options.stage) for each in range(options.count)]) else 0


if __name__ == "__main__":
    main(run_all)
