"""Which files a change touches, and which tests belong to them.

    changes.py base [COMMIT]    prints the commit that the current change is compared with
    changes.py commit           prints the commit of the tree
    changes.py files COMMIT     prints the files that are new or changed since that commit
"""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# A module's tests are in tests/unit/NAME. These paths have tests in other directories of tests/ too.
MORE_TESTS = {
    "kernel/replica/": ("simulation", "released"),
    "kernel/state/": ("simulation",),
    "kernel/wire/": ("released",),
    "kernel/format/": ("released",),
    "kernel/engine": ("unit/host", "unit/setup"),
    "kernel/control/": ("unit/setup",),
    "agent/drbdsetup/": ("unit/setup",),
    "agent/config/": ("unit/drbdadm",),
    "daemon/cluster/store/": ("released",),
    "daemon/arbiter/": ("released",),
    "daemon/cli/": ("unit/doctor", "unit/manual"),
    "daemon/config/": ("unit/apply", "unit/promoter", "unit/resources", "unit/settings"),
    "daemon/core/": ("unit/resources", "simulation/cluster"),
    "daemon/lockstepd/": ("unit/probes",),
    "daemon/resource/": ("unit/resources", "simulation/cluster"),
    "daemon/services/": ("unit/promoter",),
    "daemon/base/loop/": ("unit/engines",),
    "daemon/base/xml/": ("unit/cib",),
    "doc/": ("unit/manual",),
    "README.md": ("unit/manual",),
    "tests/fixtures/": ("released", "unit/format", "unit/wire"),
    "tests/harness/": ("unit/check", "released"),
    "tests/harness/drbdlinks/": ("unit/drbdlinks",),
    "tests/harness/engines.py": ("unit/setup",),
    "tests/harness/offline_cluster.py": ("unit/cman", "unit/doctor", "unit/forecast"),
    "tests/harness/pages.py": ("unit/manual",),
    "tests/support/": ("unit/check", "unit/wire"),
    "tests/run_tests.py": ("unit/check",),
    "tests/changes.py": ("unit/check",),
    "tests/clang_tidy.py": ("unit/check",),
}


def git(*words: str) -> list[str]:
    return subprocess.run(["git", "-C", ROOT, *words], check=True, stdout=subprocess.PIPE,
                          text=True).stdout.splitlines()


def has_commit(commit: str) -> bool:
    return subprocess.run(["git", "-C", ROOT, "cat-file", "-e", f"{commit}^{{commit}}"], check=False,
                          stderr=subprocess.DEVNULL).returncode == 0


def present_commit() -> str:
    """With "-dirty" if the tree has changes; "unknown" outside of a repository."""
    done = subprocess.run(["git", "-C", ROOT, "describe", "--always", "--dirty", "--abbrev=8", "--exclude=*"],
                          check=False, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    return done.stdout.strip() or "unknown"


def changed_since(commit: str) -> list[str]:
    return [*git("diff", "--name-only", "--diff-filter=d", commit), *git("ls-files", "--others", "--exclude-standard")]


def test_directories(changed: list[str]) -> set[Path]:
    found = set()
    for path in changed:
        found |= {Path("tests", each) for start, more in MORE_TESTS.items() if path.startswith(start) for each in more}
        if path.startswith("tests/"):
            found |= set(Path(path).parents)
        else:
            found |= {Path("tests/unit", name) for name in Path(path).parts[:3]}
    return found


def main(words: list[str]) -> None:
    if len(words) == 2 and not has_commit(words[1]):
        sys.exit(f"{words[1]} is not a commit of this repository")
    match words:
        case ["base"]:
            print("HEAD" if changed_since("HEAD") or not has_commit("HEAD^") else "HEAD^")
        case ["base", commit]:
            print(commit)
        case ["commit"]:
            print(present_commit())
        case ["files", commit]:
            print(*changed_since(commit), sep="\n")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
