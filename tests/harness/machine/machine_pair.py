"""Two machines with Lockstep from its package, and resources between them."""

import os
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import until
from harness.machine.images import download
from harness.machine.machines import Machine, Room
from harness.package import debian, make_package, needs_of
from harness.runner import first_of, run_scenarios

MIB = 1 << 20
# A package of Debian 12 needs them, and Debian 13 has only later versions.
OLD_LIBRARIES = {"libfmt9", "libfuse3-3"}
# An emulated machine on a busy one may be silent for seconds.
HOSTS = """
    net {{ ping-timeout 50; socket-check-timeout 5; }}
    on alpha {{ address 10.76.0.11:{port}; }}
    on beta {{ address 10.76.0.12:{port}; }}
"""
# For the next boot only: each reload takes seconds here, and the links of the init script bring two more.
UNIT_FILES = "SYSTEMCTL_SKIP_SYSV=1 systemctl --no-reload"
DISKS = ["64M", "512M", "64M:4096", "64M:512:ssd", "64M:512:nvme", "64M:512:plain"]


def guest_suite(default: str) -> str:
    """$LOCKSTEP_GUESTS chooses another Debian for the machines, such as trixie-backports."""
    return os.environ.get("LOCKSTEP_GUESTS") or default


def room_for(images: Path, package: Path, suite: str, *more_packages: str, **options) -> Room:
    """Its machines can install the package, also if their Debian is a later one than that which built it."""
    old = sorted(needs_of(package) & OLD_LIBRARIES) if debian() == "bookworm" and not suite.startswith(debian()) else []
    room = Room(images, suite, sorted(needs_of(package) - set(old) | set(more_packages)), **options)
    if old:
        room.libraries = download(debian(), old, room.folder / "libraries")
    return room


def room_with_ublk(images: Path, package: Path, *more_packages: str, **options) -> Room:
    """Debian 12's own kernel has none."""
    return room_for(images, package, guest_suite("bookworm-backports" if debian() == "bookworm" else debian()),
                    "fio", *more_packages, **options)


def install(machine: Machine, package: Path, for_volumes: str) -> None:
    for each in machine.room.libraries:
        machine.put(each, "/root/library.deb")
        machine.run("dpkg --install /root/library.deb", 300)
    machine.put(package, "/root/lockstep.deb")
    machine.run("dpkg --install /root/lockstep.deb", 300)
    # A program's first start takes seconds on an emulated processor that is shared.
    machine.run("sed -i 's/usage-count no;/& cmd-timeout-short 60;/' /etc/drbd.d/global_common.conf")
    machine.run(f"vgcreate -q vg {for_volumes}")


class MachinePair:
    """Disk 0 is for r0, volumes lie on disk 1."""

    def __init__(self, room: Room, package: Path, disks: list[str] | None = None) -> None:
        self.alpha, self.beta = [room.boot(name, disks or DISKS) for name in ("alpha", "beta")]
        self.disks = [disk.path for disk in self.alpha.disks]
        with ThreadPoolExecutor(2) as beside:
            list(beside.map(lambda each: install(each, package, self.disks[1]), self.both))

    @property
    def both(self) -> tuple[Machine, Machine]:
        return self.alpha, self.beta

    def configure(self, name: str, minor: int, disks: str | list[str], disk_options: str = "") -> None:
        """Volumes if it is given a list."""
        if isinstance(disks, str):
            volumes = f"device minor {minor}; disk {disks}; meta-disk internal;"
        else:
            volumes = "\n".join(f"volume {at} {{ device minor {minor + at}; disk {disk}; meta-disk internal; }}"
                                for at, disk in enumerate(disks))
        text = (f"resource {name} {{\ndisk {{ resync-rate 100M; {disk_options} }}\n{volumes}\n"
                f"{HOSTS.format(port=7789 + minor)}}}")
        for machine in self.both:
            machine.run(f"cat >/etc/drbd.d/{name}.res <<'E'\n{text}\nE\n")

    def create(self, name: str, minor: int, disks: str | list[str], disk_options: str = "", create: str = "") -> None:
        """Primary on alpha, and in sync."""
        self.configure(name, minor, disks, disk_options)
        for machine in self.both:
            machine.run(f"{create or f'drbdadm create-md {name}'} && drbdadm up {name} && sync")
        self.alpha.run(f"drbdadm primary --force {name}")
        self.in_sync(name)

    def in_sync(self, name: str) -> None:
        for machine in self.both:
            until(lambda here=machine: set(here.try_run(f"drbdadm dstate {name}")[1].split()) ==
                  {"UpToDate/UpToDate"}, f"{name} is in sync on {machine.name}", 400)


def run_groups(groups: list[list[Callable[[MachinePair], None]]]) -> int:
    """Those that the command line names, on one pair. The first of each group makes what the others use."""
    build, images, *part = sys.argv[1:]
    wanted = []
    for group in groups:
        named = [each for each in first_of(group) if "".join(part) in each.__name__]
        wanted += named if named[:1] in ([], group[:1]) else [group[0], *named]
    package = Path(make_package(Path(build).resolve()))
    with Room(Path(images).resolve(), debian(), sorted(needs_of(package))) as room:
        return 1 if run_scenarios(wanted, MachinePair(room, package)) else 0
