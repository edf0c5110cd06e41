"""README's path on nodes that have pcs, but no dpkg, crmsh or io_uring. Under lockstepd, two compose projects and a guest follow.

    platform_scenarios.py STAGE lockstepd|pacemaker     prints TAP
"""

import contextlib
import re
import sys
import tempfile
from pathlib import Path

from harness.booted import BootedCluster
from harness.checks import ended, expect, has, refused, same, until
from harness.commands import run as run_here
from harness.corosync import FEWER_TOKENS, TOKEN, Lines
from harness.life_cycle import SETUP, NewSite, ends_well, invitation_for
from harness.nodes import NETWORK
from harness.pacemaker import CIB, first_cib
from harness.power_switch import PowerSwitch, put_agent
from harness.real_services import PostgreSQL
from harness.runner import main, run_scenarios
from harness.seccomp import refuse_io_uring
from harness.servers import SERVICE_ADDRESS, server_root

PACKAGES = "pcs podman podman-compose crun busybox-static libvirt-daemon-system libvirt-clients qemu-system-x86".split()
FILES = {
    "etc/containers/storage.conf": '[storage]\ndriver = "vfs"\nrunroot = "/run/containers/storage"\ngraphroot = "/var/lib/containers/storage"\n',
    "etc/containers/containers.conf": '[containers]\ncgroups = "disabled"\ndefault_ulimits = []\nkeyring = false\ndefault_sysctls = []\n'
                                      '[engine]\ncgroup_manager = "cgroupfs"\n',
    "etc/libvirt/qemu.conf": 'security_driver = "none"\ncgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n'
                             'user = "root"\ngroup = "root"\n'}
PROJECTS = {"shop": (f"{NETWORK}.101", 7001), "wiki": (f"{NETWORK}.102", 7002)}
COMPOSE = """services:
  notes:
    image: localhost/{name}
    ports: ["{address}:{port}:{port}"]
    stop_grace_period: 1s
    command: ["/busybox", "nc", "-ll", "-p", "{port}", "-e", "/busybox", "sh", "/data/serve"]
    volumes: ["./data:/data"]
"""
SERVE = 'read word; [ "$word" = all ] || { echo "$word" >>/data/notes && /busybox sync /data/notes /data; } && /busybox cat /data/notes\n'
CLIENT = """import socket, sys
with socket.create_connection((sys.argv[1], int(sys.argv[2])), 2) as link:
    link.sendall(sys.argv[3].encode() + b"\\n")
    print(link.makefile().read())
"""
GUEST = """<domain type='qemu'><name>vm</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os>
<devices><disk type='file'><driver name='qemu' type='raw' cache='writethrough'/><source file='/var/lib/libvirt/images/vm.img'/>
<target dev='hda' bus='ide'/></disk><controller type='usb' model='none'/><memballoon model='none'/>
<interface type='bridge'><source bridge='guests'/><model type='virtio'/><driver name='qemu'/><rom enabled='no'/></interface>
<serial type='file'><source path='/var/log/libvirt/qemu/serial.log' append='on'/></serial></devices></domain>"""
# /proc/sys/net belongs to the node's own network namespace, and podman turns forwarding on there.
AFTER_BOOT = ("rm -f /usr/bin/dpkg* /usr/bin/apt* /usr/sbin/crm; mkdir -p /dev/net; mknod /dev/net/tun c 10 200; "
              "mount --bind /proc/sys/net /proc/sys/net; mount -o remount,bind,rw /proc/sys/net; ip link add guests up type bridge")


class PlatformSite(NewSite):
    def boot(self, *nodes):
        super().boot(*nodes)
        for node in nodes:
            node.shell(AFTER_BOOT)

    def primary_of(self, name):
        return getattr(self, until(lambda: [each["name"] for each in self.resource(name).get("nodes", ()) if each["primary"]], name)[0])

    def note(self, project, word):
        """All notes of the project, once it answers."""
        return until(lambda: self.cluster.in_hub("python3", "-IS", "-c", CLIENT, *PROJECTS[project], word, check=False).stdout
                     .partition("Traceback")[0].split(), f"{project} answers", 120)


def setup_builds_the_cluster(site):
    words = [*SETUP, "--failover", site.manager]
    if site.manager == "pacemaker":
        site.on(site.nodes, lambda each: each.shell(f"chown hacluster:haclient {CIB} && chmod 600 {CIB} && systemctl enable --now corosync pacemaker"))
        until(lambda: "Online: [ alpha beta gamma ]" in site.alpha.try_run("pcs", "status").stdout, "Pacemaker has all nodes", 120)
        del words[words.index("--token"):words.index("--token") + 2]
    setup = Lines(site.alpha.command(*words))
    lines = {node: invitation_for(node, setup) for node in (site.beta, site.gamma)}
    site.on(list(lines), lambda node: node.run(*lines[node], seconds=240))
    ends_well(setup)
    site.on(site.nodes, lambda node: node.shell(FEWER_TOKENS))
    until(lambda: "beta (engines without io_uring)" in site.gamma.run("lockstep", "status"), "status names the mode")
    has(site.beta.run("drbdsetup", "status", "--verbose"), "io-uring:no")


def what_is_missing_is_named_with_its_package(site):
    site.beta.run("mv", "/usr/bin/pg_lsclusters", "/root")
    site.database.start(site.alpha)
    has(refused(site.alpha, *site.add_words, saying="on beta: the recipe needs"), "the program pg_lsclusters", "install postgresql-common")
    site.beta.run("mv", "/root/pg_lsclusters", "/usr/bin")
    enforcing = "mount -t tmpfs none /sys/fs && mkdir /sys/fs/selinux && echo 1 >/sys/fs/selinux/enforce && lockstep doctor"
    has(site.beta.try_run("unshare", "--mount", "sh", "-c", enforcing).stdout, "SELinux", "semanage permissive -a drbd_t")
    refused(site.alpha, *site.add_words[:5], "--disk", "/dev/db", saying="this recipe needs --address")
    refused(site.alpha, *site.add_words, "--set", "fs=xfs", saying="its variables are fstype, version, name")


def a_database_on_xfs_survives_a_power_loss(site):
    # The nodes share a kernel, which keeps the mount of a dead one.
    site.alpha.shell("mkdir -p /etc/lockstep/recipes; sed 's/@fstype@;/@fstype@ nouuid;/' /usr/share/lockstep/recipes/postgresql.conf "
                     ">/etc/lockstep/recipes/postgresql.conf")
    site.alpha.run(*site.add_words, "--set", "fstype=xfs", seconds=400)
    site.until_safe("db")
    primary = site.primary_of("db")
    same(primary.run("findmnt", "--noheadings", "--output=FSTYPE", "/srv/db"), "xfs\n")
    expect(all(site.database.store(SERVICE_ADDRESS, each) for each in range(20)), "a record was refused")
    with site.without_power(primary):
        same(until(lambda: site.database.records(SERVICE_ADDRESS), "the database answers", 180), set(range(20)))
    primary.wait_for_boot()
    primary.shell(AFTER_BOOT)
    site.until_safe("db")


def a_script_for_0_3_0_may_still_create_the_records(site):
    """Under Pacemaker, its setup and add created none."""
    for line in "init", "add-node beta", "add-node gamma", "create r0 --in-sync alpha", "create db --in-sync alpha":
        site.alpha.run("lockstep", *line.split())
    refused(site.alpha, "lockstep", "init", "--votes", "2", saying="there is a record already")
    refused(site.alpha, "lockstep", "create", "db", "--in-sync", "gamma", saying="has a record already")
    site.until_safe("db")


def the_database_grows_under_pacemaker(site):
    def mebibytes():
        return int(primary.shell("df -BM --output=size /srv/db | tr -dc 0-9"))

    primary = site.primary_of("db")
    before, started = mebibytes(), primary.shell("head -n 1 /var/run/postgresql/*.pid")
    site.enlarge([site.alpha, site.beta], "db", 40)
    has(site.gamma.run("lockstep", "grow", "db", "--yes", seconds=240), "xfs at /srv/db")
    expect(mebibytes() >= before + 39, f"{mebibytes()} MiB after {before} MiB")
    site.until_safe("db")
    same(primary.shell("head -n 1 /var/run/postgresql/*.pid"), started)
    same(site.database.records(SERVICE_ADDRESS), set(range(20)))


def the_remedies_work_in_pcs_and_without_it(site):
    def follow(finding):
        said = site.alpha.try_run("lockstep", "doctor").stdout
        site.alpha.shell(re.search(rf"{finding}.*\n\s*-> ([^;\n]*)", said)[1])
        expect(finding not in site.alpha.try_run("lockstep", "doctor").stdout, said)

    other = site.beta if site.primary_of("db") is site.alpha else site.alpha
    said = refused(site.gamma, "lockstep", "evict", "db", "--to", other.name, saying=f"run pcs resource move ms_db {other.name}")
    site.gamma.shell(said.partition("run ")[2], seconds=240)
    site.until_verdict("db", f"runs on {other.name}. Safe", site.gamma)
    site.alpha.run("pcs", "property", "set", "maintenance-mode=true")
    for _ in "pcs", "none":
        site.alpha.shell("crm_attribute --name no-quorum-policy --update ignore; crm_resource -r ms_db --meta -p notify -v false; "
                         "cibadmin --delete-all --force --xpath '//rsc_colocation | //rsc_order | //rsc_location[@rsc=\"ms_db\"]'")
        for finding in "it is ignore", "notify is not true", "may run where", "may start before", "may be started on gamma":
            follow(finding)
        site.alpha.run("rm", "-f", "/usr/sbin/pcs")


def import_image(node, name):
    node.shell(f"tar -cC /usr/bin busybox | podman import --quiet - localhost/{name}")


def add_project(site, node, name, *options):
    return node.try_run("lockstep", "add", name, "--recipe", "compose", "--disk", f"/dev/{name}", "--address", f"{PROJECTS[name][0]}/24",
                        "--yes", *options, seconds=400)


def two_compose_projects_run_on_different_nodes(site):
    for node, name in zip((site.alpha, site.beta), PROJECTS):
        site.on([site.alpha, site.beta], lambda each: import_image(each, name))
        text = COMPOSE.format(name=name, address=PROJECTS[name][0], port=PROJECTS[name][1])
        node.write(f"/opt/{name}/data/serve", SERVE)
        for mistake, cause in ("    restart: always\n", "restart policy"), ("volumes:\n  kept:\n", "named volumes"):
            node.write(f"/opt/{name}/compose.yaml", text + mistake)
            ended(add_project(site, node, name), 1, cause)
        node.write(f"/opt/{name}/compose.yaml", text)
        ended(add_project(site, node, name), 0)
        site.until_safe(name)
        if site.primary_of(name) is not node:
            node.run("lockstep", "--wait", "120", "evict", name, "--to", node.name, seconds=120)
        same(site.note(name, "first"), ["first"])


def a_standby_without_the_image_is_not_safe(site):
    site.beta.run("podman", "rmi", "--force", "localhost/shop")
    site.until_verdict("shop", "Not safe: on beta, .*podman lacks the image localhost/shop", site.gamma)
    import_image(site.beta, "shop")
    site.until_safe("shop")


def counts_of(node):
    log = Path(node.directory, "up/var/log/libvirt/qemu/serial.log")
    return [int(each, 16) for each in re.findall(r"^([0-9A-F]{4})\n", log.read_text() if log.exists() else "", re.M)]


def a_guest_is_added_and_needs_its_bridge(site):
    alpha = site.alpha
    with tempfile.TemporaryDirectory() as directory:
        run_here("as", "-o", f"{directory}/boot.o", Path(__file__).with_name("counting_guest.s"))
        run_here("ld", "-Ttext", "0x7c00", "-e", "0x7c00", "--oformat", "binary", "-o", f"{directory}/boot", f"{directory}/boot.o")
        alpha.run("python3", "-c", f"open('/var/lib/libvirt/images/vm.img', 'wb').write({Path(directory, 'boot').read_bytes()}.ljust(1 << 20, b'\\0'))")
    site.on([alpha, site.beta], lambda node: node.run("systemctl", "enable", "--now", "libvirtd.socket", "virtlogd.socket"))
    alpha.run("virsh", "define", "/dev/stdin", stdin=GUEST, seconds=120)
    add = "lockstep add vm --recipe libvirt --disk /dev/vm --set stop=10 --yes".split()
    alpha.run("virsh", "autostart", "vm")
    refused(alpha, *add, saying="would start by itself")
    alpha.run("virsh", "autostart", "--disable", "vm")
    refused(alpha, *add, "--address", f"{NETWORK}.103/24", saying="this recipe has no address")
    alpha.run(*add, seconds=400)
    site.until_safe("vm")
    standby = site.beta if site.primary_of("vm") is alpha else alpha
    standby.run("ip", "link", "del", "guests")
    site.until_verdict("vm", "Not safe: .*there is no bridge guests", site.gamma)
    standby.run("ip", "link", "add", "guests", "up", "type", "bridge")
    site.until_safe("vm")


def a_move_stops_the_guest_and_starts_it(site):
    source = site.primary_of("vm")
    target = site.beta if source is site.alpha else site.alpha
    until(lambda: counts_of(source), "the guest counts", 60)
    before = len(counts_of(target))
    source.run("lockstep", "--wait", "120", "evict", "vm", "--to", target.name, seconds=120)
    expect(source.try_run("pgrep", "qemu-system").returncode != 0, "the guest still runs there")
    expect(until(lambda: counts_of(target)[before:], "the guest counts", 60)[0] > counts_of(source)[-1], "a count is lost")
    site.until_safe("vm")


def both_projects_and_the_guest_survive_a_power_loss(site):
    lost = site.primary_of("vm")
    survivor = site.beta if lost is site.alpha else site.alpha
    expect(site.primary_of("shop") is not site.primary_of("wiki"), "the projects share a node")
    notes = {name: [site.note(name, each) for each in range(10)][-1] for name in PROJECTS}
    before = len(counts_of(survivor))
    lost.power_off()
    for name in PROJECTS:
        same(site.note(name, "all"), notes[name])
    expect(until(lambda: counts_of(survivor)[before:], "the guest counts", 120)[0] > counts_of(lost)[-1], "a count is lost")
    site.boot(lost)
    for name in *PROJECTS, "vm":
        site.until_safe(name)


def the_agent_of_a_cloud_replaces_the_address(site):
    for node in site.alpha, site.beta:
        node.write("/etc/lockstep/recipes/plain.conf", "services {\n    mount @device@ @directory@ ext4;\n    address @address@/@length@;\n"
                   "    ocf lockstep:tickle {\n        address @address@; file @directory@/connections;\n    }\n}\n")
    site.alpha.run("lockstep", "add", "r0", "--recipe", "plain", "--address", "198.51.100.7/32", "--address-agent",
                   "heartbeat:Dummy state=/run/routed-@address@", "--yes", seconds=240)
    site.until_safe("r0")
    site.primary_of("r0").run("test", "-e", "/run/routed-198.51.100.7")
    expect("198.51.100.7" not in site.primary_of("r0").run("ip", "address"), "the node has the address")


def run():
    manager = sys.argv[2]
    refuse_io_uring()
    with contextlib.ExitStack() as stack:
        layers = f"{Path(sys.argv[1]).resolve()}:{server_root(PACKAGES)}"
        cluster = stack.enter_context(BootedCluster(f"platform-{manager}", layers, ("alpha", "beta", "gamma"), token=max(TOKEN, 2000),
                                                    encrypted=True))
        site = PlatformSite(cluster)
        site.manager, site.database = manager, PostgreSQL(site)
        site.add_words = f"lockstep add db --recipe postgresql --disk /dev/db --address {SERVICE_ADDRESS}/24 --yes".split()
        if manager == "pacemaker":
            cluster.switch = stack.enter_context(PowerSwitch(cluster))
        for node in site.nodes:
            if manager == "pacemaker":
                put_agent(node)
                node.put(CIB[1:], first_cib(cluster, {}, {}))
                node.put("etc/hostname", f"{node.name}\n")
                node.put("etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{each.address} {each.name}\n" for each in site.nodes))
            else:
                site.install(node)
            for path, text in FILES.items():
                node.put(path, text)
        for node in site.alpha, site.beta:
            for name, mebibytes in ("first", 16), ("db", 400), ("shop", 32), ("wiki", 32), ("vm", 32):
                node.add_disk(name, mebibytes << 20)
        site.boot(*site.nodes)
        failed = run_scenarios([
            setup_builds_the_cluster, what_is_missing_is_named_with_its_package, a_database_on_xfs_survives_a_power_loss,
            *([a_script_for_0_3_0_may_still_create_the_records, the_database_grows_under_pacemaker,
               the_remedies_work_in_pcs_and_without_it] if manager == "pacemaker" else [
                the_agent_of_a_cloud_replaces_the_address, two_compose_projects_run_on_different_nodes, a_standby_without_the_image_is_not_safe,
                a_guest_is_added_and_needs_its_bridge, a_move_stops_the_guest_and_starts_it, both_projects_and_the_guest_survive_a_power_loss])],
            site, is_story=True)
        if failed:
            site.tell_all()
            for node in site.alpha, site.beta:
                print(node.try_run("journalctl", "--lines=60", "--unit=lockstep-compose@*", "--unit=lockstep-guest@*").stdout, file=sys.stderr)
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
