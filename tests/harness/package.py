"""Builds the Debian package from a build, and a minimal Debian that can install it."""

import fcntl
import glob
import hashlib
import os
import platform
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness import TREE
from harness.checks import expect
from harness.commands import run
from harness.kept import kept

SOURCES = ("/etc/apt/sources.list.d/debian.sources", "/etc/apt/sources.list")


def packaging_files():
    return run("git", "-C", TREE, "ls-files", "--cached", "--others", "--exclude-standard", "debian").stdout.split()


def ingredients(build: str | Path) -> str:
    """A digest of what is installed, of how it is packed, and of the libraries that it may depend on."""
    with tempfile.TemporaryDirectory() as place:
        run("cmake", "--install", build, "--prefix", "/usr", env={**os.environ, "DESTDIR": place})
        packed = subprocess.run(["tar", "--create", "--absolute-names", "--sort=name", "--mtime=@0", ".",
                                 *(f"{TREE}/{each}" for each in packaging_files()), "/var/lib/dpkg/status"],
                                cwd=place, stdout=subprocess.PIPE, check=True)
    return hashlib.sha256(packed.stdout).hexdigest()


def make_package(build):
    """Once for all tests, and again when what goes into it has changed. One at a time: cmake writes
    into the build."""
    directory = os.path.abspath(f"{build}/package")
    with open(f"{build}/package.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stamp = Path(directory, ingredients(build))
        if not stamp.exists():
            shutil.rmtree(directory, ignore_errors=True)
            os.makedirs(f"{directory}/source")
            run("cp", "--parents", *packaging_files(), f"{directory}/source", cwd=TREE)
            run("debian/rules", "binary", cwd=f"{directory}/source", env={
                **os.environ, "PREBUILT": os.path.abspath(build), "DEB_BUILD_OPTIONS": "noautodbgsym",
                "DPKG_DEB_COMPRESSOR_TYPE": "gzip"})  # emulated machines unpack xz slowly
            stamp.touch()
    made = glob.glob(f"{directory}/*.deb")
    expect(len(made) == 1, f"the build made {made}")
    return os.path.abspath(made[0])


def debian():
    """The name of this machine's release: programs made here need its libraries."""
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def needs_of(package):
    """The names of the packages that it depends on."""
    needs = run("dpkg-deb", "--field", package, "Depends").stdout.strip()
    return {each.split()[0] for each in needs.split(",") if each.strip()}


def make_root(root, package):
    """A minimal Debian with what the package says it needs, mkfs, and what nodes run beside it. Made
    again if that changes."""
    names = sorted({"e2fsprogs", "mount", "systemd", "corosync", "postgresql", "resource-agents", "iproute2"} | needs_of(package))
    mark = hashlib.sha256(" ".join([debian(), *names]).encode()).hexdigest()[:12]
    source = [each for each in SOURCES if os.path.exists(each)][:1]
    return str(kept(Path(f"{root}-{mark}").absolute(),
                    lambda new: run("mmdebstrap", "--quiet", "--mode=root", "--variant=apt",
                                    f"--include={','.join(names)}", debian(), new, *source)))
