"""Leaves out each branch and each step of the mesh's sources, and lists those without which the simulations pass.

    mutants.py BUILD [HISTORIES [PART OF FILE:LINE:...]]

sabotage.py undoes rules that somebody has named; this finds the rules that nobody has. One build has all mutants,
switched by the environment. Of those that a run reaches many are tried at once, and a run that fails is repeated with each half of them: a mutant
counts as found only if it fails a run alone. The runs are the stories of the mesh, its histories that once failed,
and the first HISTORIES of each kind that ./check runs. What is left wants a story, or is redundant.
"""

import os
import random
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
from sabotage import commands, compile_command, link_command, with_output

ROOT = Path(__file__).resolve().parents[2]
MESH = "kernel/replica/mesh"
# An invariant that is left out cannot make a run fail.
SOURCES = sorted(each for each in (ROOT / MESH).rglob("*.cpp") if each.name != "invariants.cpp")
KINDS = ["", "--varied", "--dense", "--mixed", "--mixed --varied --dense", "--wide", "--mixed --wide"]
SEEDED_STORIES = "simulation_mesh_reconfiguration"
MOST_AT_ONCE = 40
SECONDS_TAKEN: dict[tuple[str, ...], float] = {}  # by each run without a mutant

SWITCH = """
#include <bitset>
#include <cstdio>
#include <cstdlib>
#include <sstream>
inline struct mutants {
    std::bitset<MUTANTS_MAX> chosen, reached;
    mutants() {
        std::istringstream numbers(std::getenv("MUTANTS"));
        for (std::size_t each = 0; numbers >> each;) chosen.set(each);
    }
    ~mutants() { std::printf("%s", reached.to_string().c_str()); }
    bool operator[](std::size_t number) { reached[number] = true; return chosen[number]; }
} left_out;
"""
# Both lean on clang-format. A step is a call or an assignment that stands by itself.
BRANCH = re.compile(r"\bif \(")
STEP = re.compile(r"[;{}](?:\s*//.*)*\n+ +(?=((?:\+\+|--)\w|[a-z][\w.:>\[\]-]*(?:\(| [|&+-]?=\s)))")
NO_RULE = re.compile(r"[\w.>-]*\b(log|changed|changed_if|look_again|marker)\(|\w+ = \d+,")
DECLARES = re.compile(r"[\w:*& ]+ =\s")


def insertions(text: str) -> Iterator[list[tuple[int, str]]]:
    """For each mutant what is put where; {} is its number."""
    conditions = set()
    for found in BRANCH.finditer(text):
        begin, end, depth = found.end(), found.end(), 1
        while depth := depth + (text[end] in "({") - (text[end] in ")}"):
            end += 1
            begin = end if depth == 1 and text[end - 1] == ";" else begin
        conditions.add(begin)
        if not DECLARES.match(text, begin):
            yield [(begin, "("), (end, ") && !left_out[{}]")]
    for found in STEP.finditer(text):
        if found.start() + 1 in conditions:
            continue
        if not NO_RULE.match(text, found.end()) and re.match(r"[^\n]*[^{]\n", text[found.end():]):
            yield [(found.end(), "if (!left_out[{}]) ")]


def instrument(source: Path, names: list[str]) -> str:
    text = source.read_text(encoding="utf-8")
    changes = []
    for mutant in sorted(insertions(text)):
        changes += [(at, words.format(len(names))) for at, words in mutant]
        line = text.count("\n", 0, mutant[0][0])
        names.append(f"{source.relative_to(ROOT)}:{line + 1}: {text.splitlines()[line].strip()}")
    for at, words in sorted(changes, reverse=True):
        text = text[:at] + words + text[at:]
    return text


def build_programs(build: Path, work: Path, programs: list[str]) -> list[str]:
    """The mutants, by their numbers."""
    subprocess.run(["ninja", *programs], cwd=build, check=True, stdout=sys.stderr)
    names: list[str] = []
    lines = commands(build, "tests/simulation/simulate")
    units = {}
    for source in SOURCES:
        copy = work / source.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(instrument(source, names), encoding="utf-8")
        words, together = compile_command(lines, str(source.relative_to(ROOT)))
        units[together] = words
    if not names:
        sys.exit(f"{MESH} has no mutants: if the sources have moved, correct MESH in {__file__}")
    objects, compilations = [], []
    for number, (together, words) in enumerate(units.items()):
        for path in (each.relative_to(ROOT) for each in SOURCES):
            together = re.sub(f'"[^"]*{re.escape(str(path))}"', f'"{work / path}"', together)
        unit = work / f"unit_{number}.cpp"
        unit.write_text(SWITCH.replace("MUTANTS_MAX", str(len(names))) + together, encoding="utf-8")
        objects.append(f"{unit}.o")
        compilations.append([*with_output(words, str(unit), objects[-1]), "-w", "-g0"])
    (work / "objects").write_text("\n".join(f'"{each}"' for each in objects), encoding="utf-8")
    links = [link_command(commands(build, f"tests/simulation/{each}"), f"@{work}/objects", str(work / each))
             for each in programs]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for stage in compilations, links:
            list(pool.map(lambda words: subprocess.run(words, cwd=build, check=True), stage))
    return names


def reached_by(run: list[str]) -> set[int]:
    began = time.monotonic()
    ended = subprocess.run(run, env={**os.environ, "MUTANTS": ""}, capture_output=True, text=True, check=False)
    SECONDS_TAKEN[tuple(run)] = time.monotonic() - began
    if ended.returncode != 0:
        sys.exit(f"fails without a mutant: {' '.join(run)}")
    return {number for number, bit in enumerate(reversed(ended.stdout.splitlines()[-1])) if bit == "1"}


def passes(run: list[str], mutants: list[int]) -> bool:
    # A mutant may loop for ever.
    limited = ["prlimit", f"--cpu={1 + int(2 * SECONDS_TAKEN[tuple(run)])}", f"--as={1 << 30}", "--core=0"]
    return subprocess.run([*limited, *run], env={**os.environ, "MUTANTS": " ".join(map(str, mutants))},
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False).returncode == 0


def found_by(run: list[str], mutants: list[int]) -> list[int]:
    if passes(run, mutants):
        return []
    if len(mutants) == 1:
        return mutants
    return found_by(run, mutants[::2]) + found_by(run, mutants[1::2])


def runs(stories: list[str], histories: int) -> Iterator[list[str]]:
    for seed in range(1, histories + 1):
        for kind in KINDS:
            yield ["simulate", "--mesh", *kind.split(), "--seed", str(seed)]
        yield [SEEDED_STORIES, "*", str(seed), "1"]
        # Stories take longer, so they come when few are left; and repeatedly, as one mutant may hide another.
        if seed in (min(10, histories), histories // 2, histories):
            yield from ([each] for each in stories if each != SEEDED_STORIES)
            kept = (ROOT / "tests/simulation/once_failed.txt").read_text(encoding="utf-8")
            yield from (["simulate", *words.split()] for words in re.findall(r": (.*--mesh.*)", kept))


def main(words: list[str]) -> None:
    if not words:
        sys.exit(__doc__)
    build = Path(words[0]).resolve()
    work = build / "tests/simulation/mutants"
    work.mkdir(exist_ok=True)
    stories = [f"simulation_{each.name.removesuffix('_test.cpp')}"
               for each in sorted(ROOT.glob("tests/simulation/*/*_test.cpp"))
               if each.name.startswith(("mesh_", "mixed_"))]
    names = build_programs(build, work, ["simulate", *stories])
    os.chdir(work.parent)  # as ctest does: fixtures are found from there
    left = [number for number, name in enumerate(names) if any(part in name.split()[0] for part in words[2:] or [""])]
    if not left:
        sys.exit(f"no mutant is in {' '.join(words[2:])}: name a part of a path below {MESH}")
    total, dice, at_once = len(left), random.Random(1), 1
    ever_reached: set[int] = set()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for program, *options in runs(stories, int(words[1]) if words[1:] else 400):
            run = [str(work / program), *options]
            reached = sorted(reached_by(run).intersection(left))
            ever_reached.update(reached)
            dice.shuffle(reached)
            groups = [reached[at:at + at_once] for at in range(0, len(reached), at_once)]
            found = sum(pool.map(found_by, [run] * len(groups), groups), [])
            at_once = min(MOST_AT_ONCE, at_once + 2)
            if found and not passes(run, []):
                sys.exit(f"takes too long without a mutant, too: {' '.join(run)}")
            for each in found:
                left.remove(each)
                print(f"found by {' '.join([program, *options])}: {names[each]}", flush=True)
    for each in sorted(left):
        print(f"{'not found' if each in ever_reached else 'not reached'}: {names[each]}")
    print(f"{total - len(left)} of {total} are found")


if __name__ == "__main__":
    main(sys.argv[1:])
