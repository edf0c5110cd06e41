"""From three fresh machines to the service of a recipe, and what a real client then sees. alpha and beta have
the disks; gamma votes, and runs the client. One story. An emulated processor cannot monitor more than one service.

MachineSite runs it in virtual machines, and tests/cluster/services/client_scenarios.py in booted namespaces.
"""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import expect, same, until
from harness.corosync import FEWER_TOKENS
from harness.machine.images import download
from harness.machine.machine_pair import UNIT_FILES, guest_suite, install, room_for
from harness.machine.machines import Machine, Room
from harness.machine.service_clients import CLIENTS, Client
from harness.package import debian, make_package

PACKAGES = """corosync resource-agents pacemaker crmsh nfs-kernel-server samba smbclient mariadb-server postgresql tgt
              libiscsi-bin open-iscsi cifs-utils""".split()
# The unit that Debian enables, and the packages of an upgrade.
RECIPES = {"nfs": ("nfs-server", "nfs-common nfs-kernel-server"), "iscsi": ("tgt", "tgt"), "samba": ("smbd", "samba"),
           "mariadb": ("mariadb", "mariadb-server"), "postgresql": ("postgresql", "postgresql-common")}
UNITS = "nfs-server tgt smbd nmbd mariadb postgresql"
ADDRESS = "10.76.0.100"
IDLE = [*UNITS.split(), "samba-ad-dc", "corosync", "pacemaker", "open-iscsi", "iscsid"]
# An emulated machine on a busy one may be silent for seconds.
TOKEN_S = 15
PATIENCE = "common { net { ping-timeout 100; socket-check-timeout 10; } disk { c-min-rate 0; } }"
# The test switches a machine off before Pacemaker asks for that.
FENCE_AGENT = """#!/bin/sh
grep -q metadata && echo '<resource-agent name="fence_done"><parameters/><actions/></resource-agent>'
exit 0
"""


def disks_of(recipe: str, is_pacemakers: bool) -> dict[str, int]:
    """MiB by resource. The journal of an ext4 below 32 MiB is too small for an online growth."""
    size = 256 if recipe in ("mariadb", "postgresql") else 48
    return {"r1": size, "r0": 8} if is_pacemakers else {"r0": size}


class Site(ABC):
    """Under Pacemaker `add` creates a second resource; otherwise it takes the one of `setup`."""

    disk_directory: str
    token_ms: int

    def __init__(self, machines: list[Machine], recipe: str, is_pacemakers: bool, clients: list[Client]) -> None:
        self.alpha, self.beta, self.gamma = self.all = machines
        self.servers = self.all[:2]
        self.recipe, self.is_pacemakers, self.clients = recipe, is_pacemakers, clients
        self.resource = "r1" if is_pacemakers else "r0"
        self.outages: dict[tuple[str, str], float] = {}  # seconds, by client and event
        self.on(self.all, self.prepare)

    @abstractmethod
    def install(self, machine: Machine) -> None:
        """Provides Lockstep and the disks."""

    @abstractmethod
    def download(self, packages: list[str]) -> list[Path]:
        """From the Debian release of the machines."""

    @abstractmethod
    def check_client_kernel(self) -> None:
        """Fails if gamma's kernel has lost locks or seen I/O errors."""

    def on(self, machines: list[Machine], work: Callable[[Machine], object]) -> list:
        with ThreadPoolExecutor(len(machines)) as beside:
            return list(beside.map(work, machines))

    def prepare(self, machine: Machine) -> None:
        """As Debian leaves it: corosync runs with its sample file, and so does the server."""
        machine.run(f"{UNIT_FILES} enable -q --now corosync {'' if machine is self.gamma else RECIPES[self.recipe][0]}", 600)
        self.install(machine)
        machine.run("printf '10.76.0.1%s\\n' '1 alpha' '2 beta' '3 gamma' >>/etc/hosts; useradd client\n"
                    f"sed -i '/^common/,$d' /etc/drbd.d/global_common.conf; echo '{PATIENCE}' >>/etc/drbd.d/global_common.conf")

    def add(self) -> str:
        return self.alpha.run(f"lockstep add {self.resource} --recipe {self.recipe} --address {ADDRESS}/24 --directory /srv/data "
                              f"--yes {f'--disk {self.disk_directory}/r1' if self.is_pacemakers else ''}", 1200)

    def server(self, *among: Machine) -> Machine:
        """Waits until the service runs on one of these."""
        return until(lambda: next((each for each in among if each.try_run(f"test -e /run/lockstep-tickle-{ADDRESS}")[0] == 0), None),
                     f"the service runs on {[each.name for each in among]}", 600)

    def in_sync(self) -> None:
        for machine in self.servers:
            until(lambda here=machine: here.try_run(f"drbdadm dstate {self.resource}")[1] == "UpToDate/UpToDate\n",
                  f"both disks are in sync on {machine.name}", 600)

    def is_redundant_for(self, machine: Machine) -> bool:
        if not self.is_pacemakers:
            return "in sync: alpha beta" in machine.try_run("lockstep status")[1]
        code, constraints = machine.try_run("cibadmin --query --scope constraints")
        return (code == 0 and "drbd-fence-by-handler" not in constraints
                and "Online: [ alpha beta gamma ]" in machine.try_run("crm_mon -1")[1])

    def until_redundant(self) -> None:
        """After a boot, a disk can be in sync before its node has joined the cluster. Until then the fencing
        constraint, or lockstepd's record, rightly forbids its promotion."""
        self.in_sync()
        for machine in self.servers:
            until(lambda here=machine: self.is_redundant_for(here), f"{machine.name} knows that both may be promoted", 600)

    def move_to(self, machine: Machine) -> None:
        machine.run(f"crm_resource --resource ms_r1 --move --promoted --node {machine.name}" if self.is_pacemakers else
                    f"lockstep --wait 600 evict {self.resource} --to {machine.name}", 600)
        self.server(machine)
        if self.is_pacemakers:
            machine.run("crm_resource --resource ms_r1 --clear")

    def clients_survive(self, event: str, cause: Callable[[], object], *then_on: Machine) -> None:
        self.until_redundant()
        since = float(self.gamma.run("echo $EPOCHREALTIME"))
        cause()
        server = self.server(*then_on)
        for each in self.clients:
            self.outages[each.name, event] = each.check(server, self.gamma, since)
            print(f"# outage of {each.name}, {event}: {self.outages[each.name, event]:.0f} s", flush=True)
        self.check_client_kernel()


class MachineSite(Site):
    disk_directory = "/dev/vg"
    token_ms = 1000 * TOKEN_S

    def __init__(self, room: Room, package: Path, recipe: str, is_pacemakers: bool) -> None:
        self.room, self.package = room, package
        super().__init__([room.boot(name, ["512M"]) for name in ("alpha", "beta", "gamma")], recipe, is_pacemakers,
                         CLIENTS[recipe])

    def install(self, machine: Machine) -> None:
        install(machine, self.package, machine.disks[0].path)
        if machine is not self.gamma:
            for name, size in disks_of(self.recipe, self.is_pacemakers).items():
                machine.run(f"lvcreate -qy -L {size}M -n {name} vg", 300)

    def download(self, packages: list[str]) -> list[Path]:
        return download(self.room.suite, packages, self.room.folder / "upgrade")

    def check_client_kernel(self) -> None:
        same(self.gamma.run("dmesg | grep -E 'lost [0-9]+ locks|I/O error|failed to reclaim' || true"), "")


def setup_makes_a_cluster_although_a_step_fails(site: Site) -> None:
    alpha = site.alpha
    setup = (f"lockstep setup --yes --secure yes --token {site.token_ms} --first alpha --first-disk {site.disk_directory}/r0 "
             f"--second beta --second-disk {site.disk_directory}/r0 --third gamma")
    alpha.run("printf '#!/bin/sh\\nexit 1\\n' >/usr/local/sbin/drbdadm; chmod +x /usr/local/sbin/drbdadm\n"
              f"! PATH=/usr/local/sbin:$PATH {setup}; rm /usr/local/sbin/drbdadm", 600)
    alpha.run(f"systemd-run -q -u setup -p RemainAfterExit=yes -p StandardOutput=file:/run/setup.log {setup}")
    invitations = {each: until(lambda name=each.name: alpha.run(f"cat /run/lockstep-invitations/{name} 2>/dev/null || true"),
                               f"the invitation of {each.name}", 600) for each in (site.beta, site.gamma)}
    site.on([site.beta, site.gamma], lambda each: each.run(f"lockstep join {invitations[each]}", 900))
    until(lambda: "Both nodes are UpToDate" in alpha.run("cat /run/setup.log"), "setup ends on alpha", 300)
    same(alpha.run("corosync-cmapctl -g totem.token"), f"totem.token (u32) = {site.token_ms}\n")
    site.on(site.all, lambda each: each.run(FEWER_TOKENS))


def pacemaker_starts(site: Site) -> None:
    site.on(site.all, lambda each: each.run(f"cat >/usr/sbin/fence_done <<'E'\n{FENCE_AGENT}E\nchmod +x /usr/sbin/fence_done\n"
                                            f"{UNIT_FILES} enable -q --now pacemaker", 300))
    until(lambda: "Online: [ alpha beta gamma ]" in site.alpha.try_run("crm_mon -1")[1], "Pacemaker has all nodes", 600)
    site.alpha.run("cibadmin --create --scope resources --xml-text '<primitive id=\"fence\" class=\"stonith\" type=\"fence_done\">"
                   "<instance_attributes id=\"a\"><nvpair id=\"b\" name=\"pcmk_host_list\" value=\"alpha beta gamma\"/>"
                   "</instance_attributes></primitive>'")


def one_command_adds_the_service(site: Site) -> None:
    said = site.add()
    expect(f"{site.resource} runs on alpha" in said, said)
    for each in site.clients:
        each.start(site.alpha, site.gamma)


def notification_ends_the_grace_period(server: Machine) -> None:
    """Otherwise clients wait for the kernel's limit, which is much later."""
    until(lambda: server.run("systemctl show -P SubState nfs-notify-clients") == "exited\n", "the clients are notified", 300)
    same(server.run("head -n 1 /proc/fs/lockd/nlm_end_grace"), "Y\n")


def a_planned_move(site: Site) -> None:
    def move() -> None:
        site.move_to(site.beta)
        if site.recipe == "nfs":
            notification_ends_the_grace_period(site.beta)
    site.clients_survive("planned move", move, site.beta)


def primaries_known_to(machine: Machine, resource: str) -> list[str]:
    resources = json.loads(machine.try_run("lockstep status --json")[1])["resources"]
    return [node["name"] for each in resources if each["name"] == resource for node in each["nodes"] if node["primary"]]


def the_voter_knows_the_new_primary(site: Site) -> None:
    """Under Pacemaker this resource has no record, because the cluster was set up for lockstepd."""
    until(lambda: primaries_known_to(site.gamma, site.resource) == ["beta"], "the status on gamma has beta as the Primary", 60)


def one_command_grows_the_volumes_and_the_file_system(site: Site) -> None:
    def grow() -> None:
        site.gamma.run(f"lockstep grow {site.resource} 96M --yes", 900)
    site.clients_survive("growth", grow, site.beta)
    mebibytes = int(site.beta.run("df -BM --output=size /srv/data | tr -dc 0-9"))
    expect(mebibytes > 64, f"the file system has {mebibytes} MiB")


def a_reboot_of_the_primary(site: Site) -> None:
    before = site.gamma.run("lockstep log").count("primary none")
    # The journal is volatile, so only the console can explain a failed shutdown.
    site.beta.run("systemd-run -q -p DefaultDependencies=no -p StandardOutput=file:/dev/console "
                  "journalctl --follow --lines=0 --unit=lockstepd --unit=lockstep-leave")
    site.clients_survive("reboot", site.beta.power_off, site.alpha)
    said = site.gamma.run("lockstep log")
    expect(site.is_pacemakers or said.count("primary none") > before,
           f"beta did not give up its role in good order:\n{said}\n{site.beta.console()[-12000:]}")
    site.beta.turn_on()


def a_power_loss_of_the_primary(site: Site) -> None:
    site.clients_survive("power loss", site.alpha.crash, site.beta)
    site.alpha.turn_on()


def an_outage_of_all_nodes(site: Site) -> None:
    """gamma keeps its client, so only its cluster programs die."""
    def outage() -> None:
        site.gamma.run("systemctl --no-block stop lockstepd corosync\n"
                       "systemctl kill --kill-whom=main --signal=KILL corosync lockstepd || true")
        for machine in site.servers:
            machine.crash()
        for machine in site.servers:
            machine.turn_on()
        site.gamma.run("systemctl start corosync lockstepd", 300)
    site.clients_survive("all nodes", outage, *site.servers)


def an_upgrade_of_the_packages_breaks_neither_the_links_nor_the_next_move(site: Site) -> None:
    primary = site.server(*site.servers)
    secondary, = set(site.servers) - {primary}
    for number, each in enumerate(site.download(RECIPES[site.recipe][1].split())):
        for machine in site.servers:
            machine.put(each, f"/root/upgrade-{number}.deb")
    primary.run("lockstep maintenance r0")

    def upgrade() -> None:
        for machine in secondary, primary:
            machine.run("DEBIAN_FRONTEND=noninteractive dpkg --force-depends-version -i /root/upgrade-*", 1800)
        primary.run("drbdlinks -c /etc/drbdlinks-r0.conf status; lockstep release r0")
    if site.recipe == "nfs":  # its clients must get their locks back from the restarted server
        site.clients_survive("upgrade", upgrade, primary)
    else:
        upgrade()
    same(secondary.try_run(f"systemctl is-active {RECIPES[site.recipe][0]}")[1], "inactive\n")
    site.clients_survive("move after an upgrade", lambda: site.move_to(secondary), secondary)


def room_and_package(build: Path, images: Path) -> tuple[Room, Path]:
    package = Path(make_package(build.resolve()))
    return room_for(images.resolve(), package, guest_suite(debian()), *PACKAGES, idle=IDLE, memory_mib=1024), package


def story(is_pacemakers: bool, has_lvm: bool = False) -> list[Callable[[Site], None]]:
    return [setup_makes_a_cluster_although_a_step_fails,
            *([pacemaker_starts] if is_pacemakers else []),
            one_command_adds_the_service,
            a_planned_move,
            the_voter_knows_the_new_primary,
            *([one_command_grows_the_volumes_and_the_file_system] if has_lvm else []),
            a_reboot_of_the_primary,
            a_power_loss_of_the_primary,
            *([] if is_pacemakers else [an_outage_of_all_nodes,
                                        an_upgrade_of_the_packages_breaks_neither_the_links_nor_the_next_move])]
