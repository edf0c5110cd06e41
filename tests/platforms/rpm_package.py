"""Builds the RPM from a build of this tree, and asks rpmlint.

    rpm_package.py BUILD     prints TAP
"""

import re
import sys
import tempfile
from pathlib import Path

from harness import TREE
from harness.checks import expect, has
from harness.commands import run
from harness.runner import main, run_scenarios

SPEC = Path(TREE, "rpm/lockstep.spec")


def package_in(top):
    return next(Path(top).glob("RPMS/*/lockstep-[0-9]*.rpm"))


def it_builds(top):
    version = re.search(r"project\(lockstep VERSION (\S+)", Path(TREE, "CMakeLists.txt").read_text(encoding="utf-8"))[1]
    Path(top, "SOURCES").mkdir()
    run("git", "-C", TREE, "archive", f"--prefix=lockstep-{version}/", "-o", f"{top}/SOURCES/lockstep-{version}.tar.gz", "HEAD")
    run("rpmbuild", "-bb", "--nodeps", "--define", f"_topdir {top}", "--define", f"prebuilt {Path(sys.argv[1]).resolve()}",
        "--define", "_binary_payload w1.gzdio", SPEC)


def it_has_the_paths_of_rhel(top):
    has(listed := run("rpm", "--query", "--list", package_in(top)).stdout, "/usr/sbin/drbdadm\n", "/usr/lib/firewalld/services/lockstep.xml\n",
        "/usr/lib/drbd/scripts/drbd\n")
    expect("/etc/init.d" not in listed, listed)
    units = run("sh", "-c", f"rpm2cpio {package_in(top)} | cpio -i --to-stdout '*/drbd.service' '*/lockstep-exporter.service'").stdout
    has(units, "ExecStart=/usr/lib/drbd/scripts/drbd start", "EnvironmentFile=-/etc/sysconfig/lockstep-exporter")


def each_program_has_a_manual_page(top):
    files = run("rpm", "--query", "--list", package_in(top)).stdout.splitlines()
    programs = [Path(each).name for each in files if each.startswith("/usr/sbin/")]
    lacking = [each for each in programs if f"/usr/share/man/man8/{each}.8.gz" not in files]
    expect(programs and not lacking, f"of {programs}, these have no page: {lacking}")


def rpmlint_finds_nothing(top):
    has(run("rpmlint", "--config", SPEC.with_name("rpmlint.toml"), SPEC, package_in(top), check=False).stdout, " 0 errors, 0 warnings")


def run_all():
    with tempfile.TemporaryDirectory() as top:
        scenarios = [it_builds, it_has_the_paths_of_rhel, each_program_has_a_manual_page, rpmlint_finds_nothing]
        return 1 if run_scenarios(scenarios, top, is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
