"""Runs one scenario alone, by its name or a part of it.

    scenario.py BUILD NAME     BUILD has the programs and their stage

Names are those that the tests print, with spaces or underscores. If several programs have such a
scenario, each runs its own.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

from harness.tap import parse_result

from run_tests import slowness

GROUPS = "^(cluster|device|interop|machine|more_machines|package|released|upgrade)$"
FUNCTION = re.compile(r"^def (\w+)\(", re.M)
TAKEN = re.compile(r"\b(\w+_group)\.SCENARIOS\b")


def functions(program: Path) -> set[str]:
    """Of a program, and of the groups of scenarios that it imports."""
    text = program.read_text(encoding="utf-8")
    found = set(FUNCTION.findall(text))
    for module in TAKEN.findall(text):
        found |= functions(program.with_name(f"{module}.py"))
    return found


def programs(build: Path, name: str) -> dict[str, list[str]]:
    """Command by test, of those that have the scenario."""
    listed = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1", "-L", GROUPS], check=True,
                            stdout=subprocess.PIPE, text=True).stdout
    commands = {each["name"]: each["command"] for each in json.loads(listed)["tests"] if "command" in each}
    scripts = {test: Path(script) for test, words in commands.items() for script in words if script.endswith(".py")}
    return {test: commands[test] for test, script in scripts.items()
            if any(name in each for each in functions(script))}


def main(words: list[str]) -> int:
    if len(words) < 2:
        sys.exit(__doc__)
    build, name = Path(words[0]).resolve(), "_".join(" ".join(words[1:]).split())
    found = programs(build, name)
    if not found:
        sys.exit(f"no scenario has {name!r} in its name")
    # Some bring programs of their own.
    own = {word for command in found.values() for word in command if word.startswith(f"{build}/tests/")}
    if own:
        subprocess.run(["ninja", "-C", build, "--quiet", *(os.path.relpath(each, build) for each in own)], check=True)
    passed = failed = 0
    for test, command in found.items():
        print(f"== {test}", flush=True)
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, errors="replace",
                              env={**os.environ, "LOCKSTEP_SCENARIO": name, "LOCKSTEP_SLOWNESS": str(slowness())}
                              ) as program:
            for line in program.stdout or ():
                print(line, end="", flush=True)
                if result := parse_result(line):
                    passed += result.good
                    failed += not result.good
        failed += program.returncode != 0 and not failed
    print(f"{passed} passed, {failed} failed")
    return 0 if passed and not failed else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
