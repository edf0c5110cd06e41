"""Leaves out each branch and each step of the mesh's sources, and lists those without which the simulations pass.

    mutants.py BUILD [HISTORIES [PART OF A FILE'S NAME...]]

sabotage.py undoes rules that somebody has named; this finds the rules that nobody has. One build has all mutants,
switched by the environment. Many are tried at once, and a run that fails is repeated with each half of them: a mutant
counts as found only if it fails a run alone. The runs are the stories of the mesh, its histories that once failed,
and the first HISTORIES of each kind that ./check runs. What is left wants a story, or is redundant.
"""

import os
import random
import re
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
from sabotage import commands, compile_command, link_command, with_output

ROOT = Path(__file__).resolve().parents[2]
SOURCES = sorted((ROOT / "kernel/replica/mesh").glob("*.cpp"))
KINDS = ["", "--varied", "--dense", "--mixed", "--mixed --varied --dense"]
MOST_AT_ONCE = 40

SWITCH = """
#include <bitset>
#include <cstdlib>
#include <sstream>
inline const auto left_out = [] {
    std::bitset<4096> all;
    std::istringstream numbers(std::getenv("MUTANTS"));
    for (std::size_t each = 0; numbers >> each;) all.set(each);
    return all;
}();
"""
# Both lean on clang-format. A step is a call or an assignment that stands by itself.
BRANCH = re.compile(r"\bif \(")
STEP = re.compile(r"[;{}](?:\s*//.*)*\n+ +(?=((?:\+\+|--)\w|[a-z][\w.:>\[\]-]*(?:\(| [|&+-]?=\s)))")
NO_RULE = re.compile(r"[\w.>-]*\b(log|changed|look_again)\(|\w+ = \d+,")
DECLARES = re.compile(r"[\w:*& ]+ =\s")


def insertions(text: str) -> Iterator[list[tuple[int, str]]]:
    """For each mutant what is put where; {} is its number."""
    for found in BRANCH.finditer(text):
        begin, end, depth = found.end(), found.end(), 1
        while depth := depth + (text[end] in "({") - (text[end] in ")}"):
            end += 1
            begin = end if depth == 1 and text[end - 1] == ";" else begin
        if not DECLARES.match(text, begin):
            yield [(begin, "("), (end, ") && !left_out[{}]")]
    for found in STEP.finditer(text):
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
    names: list[str] = []
    lines = commands(build, "tests/simulation/simulate")
    units = {}
    for source in SOURCES:
        (work / source.name).write_text(instrument(source, names), encoding="utf-8")
        words, together = compile_command(lines, str(source.relative_to(ROOT)))
        units[re.sub(r'"[^"]*kernel/replica/mesh/', f'"{work}/', together)] = words
    objects, compilations = [], []
    for number, (together, words) in enumerate(units.items()):
        unit = work / f"unit_{number}.cpp"
        unit.write_text(SWITCH + together, encoding="utf-8")
        objects.append(f"{unit}.o")
        compilations.append([*with_output(words, str(unit), objects[-1]), "-w", "-g0"])
    (work / "objects").write_text("\n".join(f'"{each}"' for each in objects), encoding="utf-8")
    links = [link_command(commands(build, f"tests/simulation/{each}"), f"@{work}/objects", str(work / each))
             for each in programs]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for stage in compilations, links:
            list(pool.map(lambda words: subprocess.run(words, cwd=build, check=True), stage))
    return names


def passes(run: list[str], mutants: list[int]) -> bool:
    # A mutant may loop for ever.
    limited = ["prlimit", f"--cpu={1 if '--seed' in run else 4}", f"--as={1 << 30}", "--core=0"]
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
        # Stories take longer, so they come when few are left; and repeatedly, as one mutant may hide another.
        if seed in (min(10, histories), histories // 2, histories):
            yield from ([each] for each in stories)
            kept = (ROOT / "tests/simulation/once_failed.txt").read_text(encoding="utf-8")
            yield from (["simulate", *words.split()] for words in re.findall(r": (.*--mesh.*)", kept))


def main(words: list[str]) -> None:
    if not words:
        sys.exit(__doc__)
    build = Path(words[0]).resolve()
    work = build / "tests/simulation/mutants"
    work.mkdir(exist_ok=True)
    stories = [f"simulation_{each.name.removesuffix('_test.cpp')}"
               for each in sorted(ROOT.glob("tests/simulation/mesh_*_test.cpp"))]
    names = build_programs(build, work, ["simulate", *stories])
    left = [number for number, name in enumerate(names) if any(part in name.split(":")[0] for part in words[2:] or [""])]
    total, dice, at_once = len(left), random.Random(1), 1
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for program, *options in runs(stories, int(words[1]) if words[1:] else 400):
            run = [str(work / program), *options]
            dice.shuffle(left)
            groups = [left[at:at + at_once] for at in range(0, len(left), at_once)]
            found = sum(pool.map(found_by, [run] * len(groups), groups), [])
            at_once = min(MOST_AT_ONCE, at_once + 2)
            if found and not passes(run, []):
                sys.exit(f"fails without a mutant, too: {' '.join(run)}")
            for each in found:
                left.remove(each)
                print(f"found by {' '.join([program, *options])}: {names[each]}", flush=True)
    for each in sorted(left):
        print(f"not found: {names[each]}")
    print(f"{total - len(left)} of {total} are found")


if __name__ == "__main__":
    main(sys.argv[1:])
