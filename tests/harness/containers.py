"""Booted nodes with podman, Docker and libvirt, and a cluster of `lockstep setup`.

    with container_site("name", stage, "podman") as site:       # or "docker", "libvirt"
        site.on(site.servers, lambda node: site.import_image(node, "notes", volume="/data"))
        site.compose(site.alpha, "/opt/shop", "up -d")
        site.add(site.alpha, "shop", "compose")
        site.store(site.address, 1)

The engines have their default control groups, storage drivers and networks. These settings differ from a user's, because
the nodes are namespaces: podman runs containers by runc and without a limit of processes, sysctls or a keyring, and QEMU
runs as root, without a security driver or a mount namespace.
"""

import contextlib
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

from harness import TREE
from harness.booted import BootedCluster
from harness.checks import SLOWNESS, Failed, expect, until
from harness.commands import run
from harness.corosync import FEWER_TOKENS, TOKEN, Lines
from harness.life_cycle import NewSite, ends_well, invitation_for
from harness.nodes import NETWORK
from harness.servers import server_root

PACKAGES = """podman podman-compose runc netavark aardvark-dns docker.io docker-compose busybox-static nftables
    libvirt-daemon-system libvirt-clients qemu-system-x86 qemu-utils""".split()
PROGRAMS = Path(TREE, "tests/harness/programs")
NETWORK_6 = "fd00:78:"
PORT = 7000
FILES = {
    "etc/containers/containers.conf": '[containers]\npids_limit = 0\ndefault_ulimits = []\nkeyring = false\ndefault_sysctls = []\n'
                                      '[engine]\nruntime = "runc"\n',
    "etc/libvirt/qemu.conf": 'security_driver = "none"\ncgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n'
                             'user = "root"\ngroup = "root"\n',
    # A node's root is an overlay, which cannot be the upper layer of another one.
    "etc/systemd/system/engine-disk.service": """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'mkdir -p /var/lib/docker /var/lib/containers /dev/net; mount /dev/engines /var/lib/docker; \\
    mkdir -p /var/lib/docker/podman; mount --bind /var/lib/docker/podman /var/lib/containers; mknod /dev/net/tun c 10 200; \\
    mount --bind /proc/sys/net /proc/sys/net; mount -o remount,bind,rw /proc/sys/net; mount --make-rshared /'
""",
    "etc/systemd/system/sysinit.target.d/engine-disk.conf": "[Unit]\nWants=engine-disk.service\n",
}
UNITS = {"podman": ["podman-restart.service"], "docker": [], "libvirt": ["libvirtd.socket", "virtlogd.socket"]}
CLIENT = """import socket, sys
with socket.create_connection((sys.argv[1], int(sys.argv[2])), float(sys.argv[4])) as link:
    link.sendall(sys.argv[3].encode() + b"\\n")
    print(link.makefile().read())
"""
GUEST = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os>
<features><acpi/></features><devices><disk type='file'><driver name='qemu' type='{format}' cache='writethrough'/><source file='{image}'/>
<target dev='hda' bus='ide'/></disk><controller type='usb' model='none'/><controller type='scsi' model='virtio-scsi'/><memballoon model='none'/>
<interface type='bridge'><source bridge='guests'/><model type='virtio'/><driver name='qemu'/><rom enabled='no'/></interface>
<serial type='file'><source path='/var/log/libvirt/qemu/serial.log' append='on'/></serial>{more}</devices></domain>"""


class ContainerSite(NewSite):
    def __init__(self, cluster, engine, has_quorum_device, is_ipv6):
        super().__init__(cluster)
        self.engine, self.has_quorum_device, self.is_ipv6 = engine, has_quorum_device, is_ipv6
        self.servers = [self.alpha, self.beta]
        self.address = f"{NETWORK_6}:100" if is_ipv6 else f"{NETWORK}.100"

    def address_of(self, node):
        return f"{NETWORK_6}:{node.address.rpartition('.')[2]}" if self.is_ipv6 else node.address

    def install(self, node):
        super().install(node)
        for path, text in FILES.items() if node in self.servers else ():
            node.put(path, text)
        for unit in ("nftables.service", *(() if self.engine == "docker" and node in self.servers else
                                           ("docker.service", "docker.socket", "containerd.service"))):
            node.put(f"etc/systemd/system/{unit}", "")  # masked
        if self.is_ipv6:
            node.put("etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{self.address_of(each)} {each.name}\n" for each in self.cluster.nodes))

    def start_node(self, node):
        node.start()
        if self.is_ipv6:
            node.host_run("ip", "address", "add", f"{self.address_of(node)}/64", "dev", "eth0", "nodad", namespaces=["--net"])
        if self.engine == "libvirt":
            node.host_run("ip", "link", "add", "guests", "up", "type", "bridge", namespaces=["--net"])

    def boot(self, *nodes):
        for node in nodes:
            self.start_node(node)
        for node in nodes:
            node.wait_for_boot()

    @contextlib.contextmanager
    def without_power(self, node):
        node.power_off()
        yield
        self.start_node(node)

    def set_up(self):
        """A node has only the engine that the test is about."""
        others = {"podman": "docker docker-compose", "docker": "podman podman-compose", "libvirt": ""}[self.engine]
        self.on(self.servers, lambda node: node.shell(f"cd /usr/bin; rm -f {others}; " + "".join(
            f"systemctl enable --now {each}; " for each in UNITS[self.engine])))
        third = ["--third", "gamma"]
        if self.has_quorum_device:
            third = ["--third", "none", "--failover", "lockstepd", "--quorum-device", self.address_of(self.gamma)]
            self.gamma.run("systemctl", "enable", "--now", "ssh")
            key = self.alpha.shell("mkdir -p /root/.ssh && ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && "
                                   f"ssh-keyscan {third[-1]} >/root/.ssh/known_hosts 2>/dev/null && cat /root/.ssh/id_ed25519.pub")
            self.gamma.write("/root/.ssh/authorized_keys", key)
            self.nodes = self.servers
        setup = Lines(self.alpha.command(*"lockstep setup --first alpha --first-disk /dev/first --second beta --second-disk /dev/first "
                                         f"--secure yes --token {max(TOKEN, 2000)} --yes".split(), *third))
        lines = {node: invitation_for(node, setup) for node in self.nodes[1:]}
        self.on(list(lines), lambda node: node.run(*lines[node], seconds=240))
        ends_well(setup)
        self.on(self.nodes, lambda node: node.shell(FEWER_TOKENS))

    def try_add(self, node, resource, recipe, *options):
        """r0 is the resource of setup, and any other has the disk of its name."""
        address = [] if recipe == "libvirt" or "--address" in options else ["--address", f"{self.address}/{64 if self.is_ipv6 else 24}"]
        return node.try_run("lockstep", "add", resource, "--recipe", recipe, *([] if resource == "r0" else ["--disk", f"/dev/{resource}"]),
                            *address, "--yes", *options, seconds=400)

    def primary_of(self, name):
        asked = next(each for each in reversed(self.nodes) if each.is_up)
        return getattr(self, until(lambda: [each["name"] for each in self.resource(name, asked).get("nodes", ()) if each["primary"]], name)[0])

    def standby_of(self, name):
        return self.beta if self.primary_of(name) is self.alpha else self.alpha

    def tell_all(self):
        super().tell_all()
        for node in (each for each in self.servers if each.is_up):
            said = node.try_run("journalctl", "--lines=60", "--unit=lockstep-compose@*", "--unit=lockstep-guest@*").stdout
            print(f"# {node.name}:", said.replace("\n", "\n#   "))

    # --- containers ---

    def import_image(self, name, volume=None, version=1, node=None):
        """Both servers get the first version of localhost/NAME, and only `node` a later one. See programs/container_notes.sh."""
        node = node or self.alpha
        node.write("/root/image/usr/local/bin/notes", (PROGRAMS / "container_notes.sh").read_text(encoding="utf-8"))
        node.shell(f"""set -e; cd /root/image; mkdir -p bin etc var/cache var/lib/postgresql/data; chmod 755 usr/local/bin/notes
            cp /usr/bin/busybox bin; echo {version} >etc/version
            for each in sh nc tr sync mkdir date cat kill sleep stat chown rm; do ln -sf busybox bin/$each; done
            tar -c . | {self.engine} import --change 'CMD ["/usr/local/bin/notes"]' {f"--change 'VOLUME {volume}'" if volume else ""} - localhost/{name}""")
        if version == 1:
            self.copy_image(name, self.alpha, self.beta)

    def copy_image(self, name, source, target):
        saved = subprocess.run(source.command(self.engine, "save", f"localhost/{name}"), capture_output=True, check=True)
        subprocess.run(target.command(self.engine, "load"), input=saved.stdout, capture_output=True, check=True)

    def compose(self, node, directory, words):
        return node.shell(f"cd {directory} && {self.engine}-compose {words}", seconds=180)

    def containers(self, node, *options):
        ids = node.run(self.engine, "ps", "--quiet", *options).split()
        return json.loads(node.run(self.engine, "inspect", *ids)) if ids else []

    def request(self, address, word, port=PORT):
        """The records of each place; None without a whole answer."""
        lines = self.cluster.in_hub("python3", "-IS", "-c", CLIENT, address, port, word, 5 * SLOWNESS, check=False).stdout.strip().splitlines()
        return {each.split()[0]: set(map(int, each.split()[1:])) for each in lines[:-1]} if lines[-1:] == ["ok"] else None

    def store(self, address, record, port=PORT):
        return self.request(address, record, port) is not None

    def records(self, address, port=PORT):
        """Those that all places have."""
        places = self.request(address, "list", port)
        return set.intersection(*places.values()) if places else None

    def until_records(self, address, port=PORT):
        return until(lambda: (found := self.records(address, port)) is not None and [found], f"an answer at {address}", 120)[0]

    # --- guests ---

    @staticmethod
    def write_guest_image(node, path):
        """Its system is programs/counting_guest.s."""
        with tempfile.TemporaryDirectory() as directory:
            run("as", "-o", f"{directory}/boot.o", PROGRAMS / "counting_guest.s")
            run("ld", "-Ttext", "0x7c00", "-e", "0x7c00", "--oformat", "binary", "-o", f"{directory}/boot", f"{directory}/boot.o")
            node.run("python3", "-c", f"open({path!r}, 'wb').write({Path(directory, 'boot').read_bytes()}.ljust(1 << 20, b'\\0'))")

    def counts(self):
        """Of the guest, on both nodes."""
        logs = [Path(node.directory, "up/var/log/libvirt/qemu/serial.log") for node in self.servers]
        return sorted(int(each, 16) for log in logs if log.exists() for each in re.findall(r"^([0-9A-F]{4})\n", log.read_text(), re.M))

    def guest_has_lost_nothing(self):
        """The guest prints a number after it has written it, so it prints one twice only if that write was lost."""
        before = len(self.counts())
        until(lambda: len(self.counts()) > before + 1, "the guest counts", 120)
        counts = self.counts()
        expect(len(set(counts)) == len(counts), f"the guest has counted {len(counts) - len(set(counts))} numbers again")


@contextlib.contextmanager
def container_site(name, stage, engine, resources=(), has_quorum_device=False, is_ipv6=False):
    with BootedCluster(name, f"{os.path.abspath(stage)}:{server_root(PACKAGES)}", ("alpha", "beta", "gamma")) as cluster:
        site = ContainerSite(cluster, engine, has_quorum_device, is_ipv6)
        if is_ipv6:
            cluster.in_hub("ip", "address", "add", f"{NETWORK_6}:1/64", "dev", "br0", "nodad")
        for node in site.nodes:
            site.install(node)
        for node in site.servers:
            run("mkfs.ext4", "-q", node.add_disk("engines", 400 << 20))
            for each in "first", *resources:
                node.add_disk(each, 32 << 20)
        site.boot(*site.nodes)
        try:
            site.set_up()
            yield site
        except Failed:
            site.tell_all()
            raise
