"""Whole Debian machines as QEMU guests, side by side on a network of their own: systemd, udev and LVM
as administrators have them. They use KVM where it works, and else emulation.

    with Room(directory, "trixie", ["libfmt10"]) as room:        # a Debian 13, and what it has more
        alpha = room.boot("alpha", disks=["256M", "1G:4096", "1G:512:nvme"])
        alpha.run("drbdadm status")     # its output; Failed unless it succeeds
        alpha.crash()                   # the plug is pulled; beta hears nothing
        alpha.turn_on()                 # a real boot, from the same disks

Everything ends with the `with`, or with this program, however it ends; images stay in `directory`.
"""

import contextlib
import json
import shutil
import subprocess
import tempfile
import time
import uuid
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import SLOWNESS, Failed, until
from harness.machine.channel import Channel, Silent, connect
from harness.machine.disks import Disk
from harness.machine.images import KERNEL_OPTIONS, MEMORY_MIB, PROCESSOR, accelerator, call, image

NETWORK = "10.76.0"
BOOTED = "booted"  # the name of the state from which new machines wake up
# It dies with the thread that started it: machines are turned on by the main one.
TIED = ["setpriv", "--pdeathsig", "KILL"]


class Machine:
    """One guest. Its folder has its disks and the sockets to it."""

    def __init__(self, room: "Room", name: str, number: int, disks: list[str]) -> None:
        self.room, self.name, self.number = room, name, number
        self.address = f"{NETWORK}.{10 + number}"
        self.folder = room.folder / name
        self.folder.mkdir()
        self.channel = Channel(self.folder / "cmd0.sock")
        self.process: subprocess.Popen[bytes] | None = None
        self.disks: list[Disk] = []
        for position, disk in enumerate(disks, 1):
            size, block, kind = (disk + "::").split(":")[:3]
            self.disks.append(Disk(self.folder / f"disk{position}", f"disk{position}", block or "512", kind))
            call("truncate", "-s", size, self.disks[-1].file)

    # --- life ---

    def wake(self) -> None:
        """The first start: from the memory of a machine that had booted."""
        root = self.folder / "root.qcow2"
        shutil.copy(self.room.image / "booted.qcow2", root)
        call("qemu-img", "rebase", "-u", "-b", self.room.image / "root.img", "-F", "raw", root)
        self._start(["-loadvm", BOOTED])
        for disk in self.disks:
            self._plug(disk)
        self.run(INTRODUCE.format(name=self.name, address=self.address, number=self.number,
                                  id=uuid.uuid4().hex, now=time.time()))
        if self.disks:
            self._wait_for_udev(" ".join(disk.path for disk in self.disks))

    def turn_on(self, without: Disk | None = None, failed: str = "") -> None:
        """After crash() or power_off(). Without a disk some unit fails."""
        more: list[str] = []
        for disk in self.disks:
            if disk != without:
                drive, device = disk.options()
                more += ["-drive", drive, "-device", device]
        self._start(more)
        self.wait_until_up(failed)

    def plug(self, disk: Disk) -> None:
        """Into a machine that runs."""
        self._plug(disk)
        self._wait_for_udev(disk.path)

    def unplug(self, disk: Disk) -> None:
        self.monitor(f"device_del {disk.serial}-device")
        self._wait_for_udev(f"--removed {disk.path}")

    def _wait_for_udev(self, words: str) -> None:
        self.run(f"udevadm wait --timeout={60 * SLOWNESS:.0f} {words}")

    def _plug(self, disk: Disk) -> None:
        drive, device = disk.options()
        self.monitor(f"drive_add 0 {drive}", f"device_add {device}")

    def wait_until_up(self, failed: str = "") -> None:
        """Asked again and again: systemd may end its start before it knows of one who waits for that."""
        state = ""

        def is_up() -> bool:
            nonlocal state
            with contextlib.suppress(Silent, OSError):
                state = self.channel.call("systemctl is-system-running", 10)[1].strip()
            return self._ended() or state in ("running", "degraded")

        until(is_up, f"{self.name} boots", 400)
        found = self.run("systemctl list-units --failed --plain --no-legend | cut -d' ' -f1").strip()
        if found != failed:
            raise Failed(f"{self.name} is {state}: {found or 'nothing'} has failed")

    def crash(self) -> None:
        """What was written is on its disks, flushed or not: a real plug is less kind."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def power_off(self) -> None:
        assert self.process is not None
        self.try_run("systemctl --no-block poweroff")
        try:
            self.process.wait(180 * SLOWNESS)
        except subprocess.TimeoutExpired as error:
            raise Failed(f"{self.name} does not power off\n{self.console()[-2000:]}") from error
        self.process = None

    def _start(self, more: list[str]) -> None:
        self.channel.close()
        for old in self.folder.glob("*.sock"):
            old.unlink()
        image_folder = self.room.image
        command = [
            *TIED, *self.room.inside(), "qemu-system-x86_64", "-nodefaults", "-display", "none",
            "-no-reboot", "-qmp", "unix:monitor.sock,server=on,wait=off", "-serial",
            "file:console.log", *accelerator(),
            "-cpu", PROCESSOR, "-m", str(self.room.memory_mib),
            "-kernel", str(image_folder / "vmlinux"), "-initrd", str(image_folder / "initramfs"),
            "-append", f"{KERNEL_OPTIONS} module_blacklist=ata_piix,ata_generic",
            "-drive", "file=root.qcow2,if=none,id=root,discard=unmap",
            "-device", "virtio-blk-pci,drive=root,serial=root",
            "-netdev", f"tap,id=net,ifname={self.room.tap(self.name)},script=no,downscript=no",
            "-device", f"virtio-net-pci,netdev=net,mac=52:54:00:76:00:{self.number:02x}",
            # Linux 6.12 deadlocks if its link is set down while it announces itself after a restore.
            "-global", "migration.announce-rounds=0",
            "-device", "virtio-serial-pci", "-chardev",
            "socket,id=cmd0,path=cmd0.sock,server=on,wait=off",
            "-device", "virtserialport,chardev=cmd0,name=cmd0", "-chardev",
            "socket,id=data,path=data.sock,server=on,wait=off",
            "-device", "virtserialport,chardev=data,name=data", *more]
        with open(self.folder / "qemu.log", "wb") as log:
            self.process = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)
        until(lambda: (self.folder / "data.sock").exists() or self._ended(), "QEMU starts", 60)

    def _ended(self) -> bool:
        if self.process is not None and self.process.poll() is not None:
            said = (self.folder / "qemu.log").read_text(errors="replace")
            raise Failed(f"{self.name}: QEMU has ended: {said}")
        return False

    def monitor(self, *commands: str) -> None:
        """Commands for QEMU."""
        with connect(self.folder / "monitor.sock") as port, port.makefile("rw") as stream:
            stream.readline()
            lines = [{"execute": "human-monitor-command", "arguments": {"command-line": each}}
                     for each in commands]
            for line in [{"execute": "qmp_capabilities"}, *lines]:
                print(json.dumps(line), file=stream, flush=True)
                answer: dict[str, object] = {}
                while not answer.keys() & {"return", "error"}:
                    answer = json.loads(stream.readline())
                if "error" in answer or str(answer["return"]).startswith("Error"):
                    raise Failed(f"{self.name}: QEMU refuses {line}: {answer}")

    # --- commands ---

    def try_run(self, script: str, seconds: float = 120) -> tuple[int, str]:
        """Exit status and output."""
        self._ended()
        try:
            return self.channel.call(script, seconds)
        except (Silent, OSError) as error:
            raise Failed(f"{self.name}: {error}\n{self.console()[-2000:]}") from error

    def run(self, script: str, seconds: float = 120) -> str:
        status, output = self.try_run(f"set -e -o pipefail\n{script}", seconds)
        if status != 0:
            raise Failed(f"{self.name}: {script}: exit {status}\n{output}")
        return output

    def put(self, file: Path, to: str) -> None:
        with connect(self.folder / "data.sock") as port, open(file, "rb") as source, \
                ThreadPoolExecutor(1) as beside:
            size = file.stat().st_size
            done = beside.submit(self.run, f"head -c {size} </dev/virtio-ports/data >'{to}'")
            port.sendfile(source)
            done.result()

    def console(self) -> str:
        return (self.folder / "console.log").read_text(errors="replace")


# Who it is, and the time: the memory that it woke up with knows neither.
INTRODUCE = """
    echo {name} | tee /etc/hostname >/proc/sys/kernel/hostname
    echo {id} >/etc/machine-id
    echo ADDRESS={address}/24 >/etc/machine
    printf '127.0.0.1 localhost\\n' >/etc/hosts
    ip link set eth0 down
    ip link set eth0 address 52:54:00:76:00:$(printf %02x {number}) up
    ip address add {address}/24 dev eth0
    date -s @{now} >/dev/null
    echo {id} >/dev/urandom
    sync
"""


class Room:
    """The machines of a test, and the network between them."""

    def __init__(self, directory: Path, suite: str, needs: list[str], idle: Sequence[str] = (),
                 memory_mib: int = MEMORY_MIB) -> None:
        self.suite, self.memory_mib = suite, memory_mib
        self.libraries: list[Path] = []  # packages to install before Lockstep's
        self.folder = Path(tempfile.mkdtemp(prefix="lockstep-machines-", dir="/var/tmp"))
        self.machines: list[Machine] = []
        # It holds the network, which is gone with its last process.
        self.holder = subprocess.Popen([*TIED, "unshare", "--net", "sh", "-c", "echo; exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout is not None
        self.holder.stdout.readline()
        self.ip("link", "add", "br0", "type", "bridge", "stp_state", "0", "forward_delay", "0")
        self.ip("link", "set", "br0", "up")
        self.image = Path()
        try:
            self.image = image(suite, needs, idle, memory_mib, directory, self._boot_once)
        except BaseException:
            self.end()
            raise

    def __enter__(self) -> "Room":
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def end(self) -> None:
        for machine in self.machines:
            machine.crash()
        self.holder.kill()
        self.holder.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def inside(self) -> list[str]:
        """The words before a command that runs on the machines' network."""
        return ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", "--"]

    def ip(self, *words: str) -> None:
        call(*self.inside(), "ip", *words)

    def tap(self, name: str) -> str:
        tap = f"tap-{name}"
        if not self._has(tap):
            self.ip("tuntap", "add", tap, "mode", "tap")
        self.ip("link", "set", tap, "master", "br0", "up")
        return tap

    def _has(self, link: str) -> bool:
        return subprocess.run([*self.inside(), "ip", "link", "show", link], check=False,
                              capture_output=True).returncode == 0

    def boot(self, name: str, disks: list[str]) -> Machine:
        machine = Machine(self, name, len(self.machines) + 1, disks)
        self.machines.append(machine)
        machine.wake()
        return machine

    def _boot_once(self, new: Path) -> None:
        self.image = new
        first = Machine(self, "template", 0, [])
        self.machines.append(first)
        call("qemu-img", "create", "-q", "-f", "qcow2", "-b", new / "root.img", "-F", "raw",
             first.folder / "root.qcow2")
        first.turn_on()
        first.run("sync")
        first.monitor("stop", f"savevm {BOOTED}")
        first.crash()
        shutil.move(first.folder / "root.qcow2", new / "booted.qcow2")
        self.machines.remove(first)
