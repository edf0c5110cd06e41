"""Images of whole Debian machines: made once for all clones of the tree, and again when what goes into them
changes.

An image is a folder with the kernel (unpacked, which takes an emulated processor seconds), an initramfs,
a root file system, and the disk of a machine that had booted, with its memory: new machines wake up
from there.
"""

import functools
import hashlib
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

from harness.kept import kept

GUEST = Path(__file__).resolve().parent / "guest"
# Without cx16: QEMU 7.2 has wrong flags behind cmpxchg16b, and Linux 6.12 panics at an interrupt there.
PROCESSOR = "qemu64,-svm,-cx16,+ssse3,+sse4.1,+sse4.2,+popcnt,+rdrand"
MEMORY_MIB = 512
# norandmaps: the emulator translates a program anew each time that it lies at another address.
# no_timer_check: a busy host may be too late for that check, which ends the boot.
KERNEL_OPTIONS = ("console=ttyS0 loglevel=5 net.ifnames=0 mitigations=off tsc=reliable random.trust_cpu=on "
                  "audit=0 lsm= cryptomgr.notests init_on_alloc=0 norandmaps no_timer_check")

PACKAGES = """
    systemd-sysv udev dbus lvm2 thin-provisioning-tools xfsprogs e2fsprogs iproute2 kmod procps fdisk
    psmisc iputils-ping busybox-static xz-utils nbd-client
""".split()


def call(*command: str | Path, **options) -> str:
    """A program of this machine; it succeeds, or everything ends."""
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=not isinstance(options.get("input"), bytes),
                          check=False, **options)
    if done.returncode != 0:
        words = " ".join(str(word) for word in command)
        raise SystemExit(f"{words[:300]}: exit {done.returncode}\n{done.stdout}\n{done.stderr}")
    return done.stdout


@functools.cache
def has_kvm() -> bool:
    """/dev/kvm may exist on a host that cannot run a guest, so the processor and QEMU are asked."""
    if not {"vmx", "svm"} & set(Path("/proc/cpuinfo").read_text(encoding="utf-8").split()):
        return False
    probe = ["qemu-system-x86_64", "-accel", "kvm", "-cpu", PROCESSOR, "-nodefaults", "-display", "none", "-S",
             "-monitor", "stdio"]
    return subprocess.run(probe, input=b"quit\n", capture_output=True, check=False).returncode == 0


def accelerator() -> list[str]:
    """QEMU's options for KVM where it works, and else for emulation."""
    return ["-accel", "kvm" if has_kvm() else "tcg,thread=single,tb-size=256"]


def mirror() -> str:
    """Where this machine's packages come from."""
    found = call("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages")
    return next(uri for uri in found.split() if "security" not in uri)


def download(suite: str, packages: Sequence[str], to: Path) -> list[Path]:
    """The present version of each, also from another release than this machine's."""
    with tempfile.TemporaryDirectory() as state:
        Path(state, "lists/partial").mkdir(parents=True)
        Path(state, "sources.list").write_text(f"deb {mirror()} {suite.removesuffix('-backports')} main\n", encoding="utf-8")
        apt = ["apt-get", f"-oDir::Etc::SourceList={state}/sources.list", "-oDir::Etc::SourceParts=/dev/null", f"-oDir::Cache={state}",
               f"-oDir::State::Lists={state}/lists", "-oDir::State::status=/dev/null", "-oAPT::Sandbox::User=root"]
        call(*apt, "update")
        to.mkdir()
        call(*apt, "download", *packages, cwd=to)
    return sorted(to.iterdir())


def name_of(suite: str, needs: list[str], idle: Sequence[str], memory_mib: int) -> str:
    """Says what is in it. Another emulator or accelerator could not read the memory."""
    recipe = repr([PACKAGES, [*needs, *idle], memory_mib, PROCESSOR, KERNEL_OPTIONS,
                   call("qemu-system-x86_64", "--version")]).encode()
    if has_kvm():
        recipe += b"kvm"
    for part in sorted(GUEST.iterdir()):
        recipe += part.read_bytes()
    return f"{suite}-{hashlib.sha256(recipe).hexdigest()[:12]}"


def image(suite: str, needs: list[str], idle: Sequence[str], memory_mib: int, directory: Path,
          boot_once: Callable[[Path], None]) -> Path:
    """The image of a suite with the packages that Lockstep's needs, which is then installed without a
    mirror: found or made. The units `idle` are disabled, because the first boot has no network. `boot_once`
    boots it, and leaves BOOTED there."""
    def make(new: Path) -> None:
        print(f"# preparing an image of Debian {suite}, once: {new} (some minutes)", flush=True)
        build(suite, needs, idle, new)
        boot_once(new)
    return kept(directory / name_of(suite, needs, idle, memory_mib), make)


def build(suite: str, needs: list[str], idle: Sequence[str], folder: Path) -> None:
    """The root file system, the kernel and its initramfs. Of SUITE-backports only the kernel is taken."""
    release = suite.removesuffix("-backports")
    root = folder / "root"
    root.mkdir(parents=True)
    unread = [f"--dpkgopt=path-exclude=/usr/share/{each}/*" for each in ("man", "locale", "doc")]
    # In a process space of its own, so that its mounts end with it.
    call("unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "mmdebstrap", "--mode=root",
         "--variant=minbase", "--hook-dir=/usr/share/mmdebstrap/hooks/maybe-merged-usr",
         f"--include={','.join(PACKAGES + needs)}", "--dpkgopt=force-unsafe-io", *unread,
         '--customize-hook=mkdir "$1/usr/lib/machine"',
         f"--customize-hook=sync-in {GUEST} /usr/lib/machine",
         f'--customize-hook=chroot "$1" bash /usr/lib/machine/finish {suite}', release, root, "-",
         input="".join(f"deb {mirror()} {each} main\n" for each in sorted({release, suite})))
    for unit in idle:
        call("env", "SYSTEMCTL_SKIP_SYSV=1", "systemctl", f"--root={root}", "disable", unit)
    unpack_kernel(root / "boot/vmlinuz", folder / "vmlinux")
    shutil.move(root / "boot/initramfs", folder / "initramfs")
    call("mke2fs", "-q", "-t", "ext4", "-m", "0", "-d", root, folder / "root.img", "4G")
    shutil.rmtree(root)


def unpack_kernel(packed: Path, to: Path) -> None:
    """The ELF file inside a bzImage; its header says where (Documentation/arch/x86/boot.rst)."""
    whole = packed.read_bytes()
    start = (whole[0x1F1] + 1) * 512 + int.from_bytes(whole[0x248:0x24C], "little")
    payload = whole[start:start + int.from_bytes(whole[0x24C:0x250], "little") - 4]
    tool = {b"\x02\x21": "lz4", b"\x28\xb5": "zstd"}.get(payload[:2], "xz")
    with open(to, "wb") as out:
        subprocess.run([tool, "-dc"], input=payload, stdout=out, check=True)
