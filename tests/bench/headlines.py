"""The figures on the first screen of README.md. They are measured and kept in doc/performance.md,
and taken from there.

    headlines.py             fails unless README.md shows them
    headlines.py --write     writes them
"""

import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
README = f"{ROOT}/README.md"
PAGE = f"{ROOT}/doc/performance.md"
BEGIN = "<!-- from doc/performance.md, by tests/bench/headlines.py -->"
END = "<!-- end of figures -->"
# As README says it, and the row that has it.
HEADLINES = {
    "a write of 4 KiB, until it is on both disks": "a write of 4 KiB, median latency",
    "such writes in a second, 32 at a time": "writes of 4 KiB, 32 at a time",
    "the first sync": "the first sync",
    "a client's outage when the Primary loses power": "the Primary loses power",
    "the same with `--token 200`": "that with a token of 200 ms",
}


def figure(page: str, row: str) -> str:
    found = re.search(rf"^\| {re.escape(row)} \| ([^|]+) \|", page, re.M)
    if found is None:
        sys.exit(f"{PAGE} has no row '{row}'")
    return found.group(1).strip()


def table(page: str) -> str:
    rows = [f"| {what} | {figure(page, row)} |" for what, row in HEADLINES.items()]
    return "\n".join(["| what | measured |", "|---|---:|", *rows])


def content(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def wanted() -> str:
    """README.md with the figures of today."""
    head, begin, rest = content(README).partition(BEGIN)
    _, end, tail = rest.partition(END)
    if not begin or not end:
        sys.exit(f"{README}: no place for the figures ({BEGIN} ... {END})")
    return f"{head}{BEGIN}\n{table(content(PAGE))}\n{END}{tail}"


def write() -> None:
    text = wanted()
    with open(README, "w", encoding="utf-8") as file:
        file.write(text)


def main() -> int:
    if sys.argv[1:] == ["--write"]:
        write()
    elif sys.argv[1:]:
        sys.exit(__doc__)
    elif content(README) != wanted():
        print("README.md has other figures than doc/performance.md: tests/bench/headlines.py --write")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
