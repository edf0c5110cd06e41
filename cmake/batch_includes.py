"""Writes a header with all that some tests include, so that cmake/test_batches.cmake can put each test into a namespace.

    batch_includes.py HEADER SOURCE...

Beside HEADER it writes a depfile, which names the files that it has read.
"""

import re
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent / "tests"
INCLUDE = re.compile(r'^#include ([<"](.+?)[>"])', re.M)


def collect(file: Path, foreign: dict[str, None], own: dict[Path, None]) -> None:
    """Adds the headers of the tests to `own`, and all others to `foreign`, in the order of their first use."""
    for spelling, name in INCLUDE.findall(file.read_text(encoding="utf-8")):
        found = [each.resolve() for each in (file.parent / name, TESTS / name) if each.is_file()]
        if not found and name != "cmocka.h":
            foreign[spelling] = None
        elif found and found[0] not in own:
            own[found[0]] = None
            collect(found[0], foreign, own)


def main(header: Path, sources: list[str]) -> None:
    foreign: dict[str, None] = {}
    own: dict[Path, None] = {}
    for source in sources:
        collect(Path(source), foreign, own)
    # CMocka makes a macro of the name fail, which the product's headers use. Only the tests' headers include CMocka.
    spellings = [*foreign, *(f'"{each}"' for each in own)]
    header.write_text("".join(f"#include {each}\n" for each in spellings), encoding="utf-8")
    target, *read = (str(each).replace(" ", "\\ ") for each in (header, *own))
    header.with_suffix(".d").write_text(f"{target}: {' '.join(read)}\n", encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
