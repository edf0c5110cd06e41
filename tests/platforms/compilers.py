"""Compiles all shipped sources, without linking, with the compilers and headers of other systems. micromamba installs these
from conda-forge, below ~/.cache/lockstep. The headers of the other libraries are this machine's.

    compilers.py [NAME...]     prints TAP; $ONLY is a pattern of the paths to compile
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import TREE
from harness.commands import run
from harness.tap import Tap

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "lockstep")
BUILD = Path(TREE, "build/compilers")
TOOLCHAINS = {"el9": "gxx_linux-64=11.4 sysroot_linux-64=2.34 fmt=8.1.1", "newest": "gxx_linux-64 clangxx sysroot_linux-64=2.39 fmt"}
COMPILERS = {"el9": ("el9", "g++"), "gcc": ("newest", "g++"), "clang": ("newest", "clang++")}
# Their headers must come from the toolchain.
OF_THE_SYSTEM = ("libc6-dev", "linux-libc-dev", "libfmt-dev", "libcrypt-dev")


def toolchain(name):
    prefix = CACHE / f"toolchain-{name}"
    if not (prefix / "bin").exists():
        micromamba = shutil.which("micromamba") or shutil.which("micromamba", path="/usr/local/bin")
        run(micromamba or sys.exit("install micromamba, which fetches the compilers"), "create", "--quiet", "--yes", "--prefix", prefix,
            "--channel", "conda-forge", *TOOLCHAINS[name].split())
    return prefix


def library_headers():
    top = BUILD / "include"
    shutil.rmtree(top, ignore_errors=True)
    top.mkdir()
    own = set(run("dpkg-query", "--listfiles", *OF_THE_SYSTEM).stdout.split())
    for directory in Path("/usr/include"), *Path("/usr/include").glob("*-linux-gnu"):
        for each in directory.iterdir():
            if str(each) in own or each.name == "c++":
                continue
            if each.is_dir():
                shutil.copytree(each, top / each.name, copy_function=lambda source, link: os.path.lexists(link) or os.symlink(source, link),
                                dirs_exist_ok=True, ignore_dangling_symlinks=True)
            elif not (top / each.name).exists():
                (top / each.name).symlink_to(each)
    return top


def errors_of(entry, prefix, compiler, headers):
    options = [each for each in shlex.split(entry["command"])[1:] if each != "-c"]
    del options[options.index("-o"):options.index("-o") + 2]
    done = subprocess.run([prefix / f"bin/x86_64-conda-linux-gnu-{compiler}", "-fsyntax-only", "-w", "-isystem", prefix / "include/only-fmt",
                           "-idirafter", headers, *options], cwd=entry["directory"], stderr=subprocess.PIPE, text=True, check=False)
    return [] if done.returncode == 0 else [each for each in done.stderr.splitlines() if "error" in each][:8] or [done.stderr]


def main():
    run("cmake", "-S", TREE, "-B", BUILD, "-G", "Ninja", "-DLOCKSTEP_TESTS=OFF", "-DLOCKSTEP_UNITY=ON")
    entries = json.loads((BUILD / "compile_commands.json").read_text(encoding="utf-8"))
    entries = [each for each in entries if re.search(os.environ.get("ONLY", ""), each["file"])]
    headers = library_headers()
    names = sys.argv[1:] or list(COMPILERS)
    tap = Tap(len(names))
    for name in names:
        prefix, compiler = toolchain(COMPILERS[name][0]), COMPILERS[name][1]
        (prefix / "include/only-fmt").mkdir(exist_ok=True)
        if not (prefix / "include/only-fmt/fmt").exists():
            (prefix / "include/only-fmt/fmt").symlink_to("../fmt")
        with ThreadPoolExecutor(os.cpu_count()) as beside:
            errors = sum(beside.map(lambda each: errors_of(each, prefix, compiler, headers), entries), [])
        version = run(prefix / f"bin/x86_64-conda-linux-gnu-{compiler}", "--version").stdout.splitlines()[0]
        tap.result(f"{name}: {version}", not errors, "\n".join(dict.fromkeys(errors)))
    return 1 if tap.failed else 0


if __name__ == "__main__":
    sys.exit(main())
