#!/usr/bin/env python3
"""That the bench runs and writes what it says, with sizes too small to mean anything. Prints TAP.

usage: smoke_test.py STAGE"""

import json
import os
import subprocess
import sys
import tempfile

from harness.tap import Tap

import manual_page
from report import Report

RUN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "run")
KEYS = ["name", "value", "unit", "against", "ratio", "goal", "holds"]
# The start of a row's name, and what it is compared with.
ROWS = {
    ("pair, spread writes, depth 32", "adjacent writes"): ">= 0.9",
    ("three replicas, adjacent writes, depth 32", "the bare mirror"): ">= 0.85",
    ("bare mirror, write and fdatasync", "the backing file"): None,
    ("first sync over loopback", "dd with O_DIRECT at 4 MiB"): ">= 0.7",
    ("memory under load, 1 TiB attached", "its bitmap plus 24 MiB"): "<= 1.0",
    ("memory, protocol A, peer stalled", "before, plus buffer-size"): "<= 1.15",
    ("random histories of a pair", "a million in 2 h"): ">= 1.0",
}
# Not left to the quiet hour: these do not depend on how busy the machine is.
HOLD = {"memory under load, 1 TiB attached", "memory, protocol A, peer stalled"}


def bench(*arguments):
    return subprocess.run([sys.executable, RUN, *arguments], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)


def every_group_runs(stage, directory, page):
    done = bench("--stage", stage, "--directory", directory, "--json", f"{directory}/rows",
                 "--page", page, "--runs", "1", "--seconds", "0.05", "--size", "64",
                 "large", "memory", "scale", "histories")
    if done.returncode != 0:
        return f"exit {done.returncode}\n{done.stdout}"
    return ""


def rows_are_complete(directory):
    with open(f"{directory}/rows", encoding="ascii") as file:
        rows = json.load(file)
    for row in rows:
        if list(row) != KEYS or row["value"] <= 0 or row["ratio"] <= 0:
            return f"not a row: {row}"
        if (row["goal"] is None) != (row["holds"] is None):
            return f"a goal and what became of it belong together: {row}"
    seen = {(row["name"], row["against"]): row["goal"] for row in rows}
    missing = {each: goal for each, goal in ROWS.items() if seen.get(each, "-") != goal}
    failed = [row for row in rows if row["name"] in HOLD and not row["holds"]]
    return f"missing: {missing}" if missing else f"missed: {failed}" if failed else ""


def page_has_the_table(page):
    with open(page, encoding="utf-8") as file:
        text = file.read()
    before, rest = text.split(manual_page.HOST.begin)
    table, after = rest.split(manual_page.HOST.end)
    if (before, after) != ("# before\n\n", "\n\nbehind\n"):
        return f"what is around the table has changed:\n{text}"
    wanted = (" processors (", *(f"| {each} |" for rows in manual_page.TABLES.values() for each in rows))
    missing = [each for each in wanted if each not in table]
    return f"not in the table: {missing}\n{text}" if missing or "last year" in table or "holds" in table else ""


def a_page_without_a_place_is_refused(directory):
    path = f"{directory}/other.md"
    with open(path, "w", encoding="utf-8") as file:
        file.write("nothing\n")
    done = bench("--directory", directory, "--page", path, "memory")
    with open(path, encoding="utf-8") as file:
        kept = file.read() == "nothing\n"
    good = done.returncode == 1 and manual_page.HOST.begin in done.stdout and kept
    return "" if good else f"exit {done.returncode}\n{done.stdout}"


def the_guests_have_their_own_place(directory):
    path, host, guests = f"{directory}/both.md", manual_page.HOST, manual_page.block_for(["machine-processor"])
    kept = f"{host.begin}\nthe host\n{host.end}\n{guests.begin}\n"
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"{kept}last year\n{guests.end}\n")
    report = Report("")
    for name in manual_page.GUEST_ROWS.values():
        for kind, value in (("ublk", 300), ("loop", 200)):
            report.values[f"guests, {kind}: {name}", "the in-kernel DRBD"] = value, 100, "iops"
    manual_page.write(path, guests, report)
    with open(path, encoding="utf-8") as file:
        text = file.read()
    rows = text.count("| 300 iops | 200 iops | 100 iops |")
    return "" if text.startswith(kept) and "last year" not in text and rows == len(manual_page.GUEST_ROWS) else text


def nothing_is_left(directory):
    left = [each for each in os.listdir(directory) if each.startswith("lockstep-bench-")]
    return f"left behind: {left}" if left else ""


def main():
    stage = sys.argv[1]
    with tempfile.TemporaryDirectory(prefix="lockstep-bench-smoke-", dir="/var/tmp") as directory:
        page = f"{directory}/performance.md"
        with open(page, "w", encoding="utf-8") as file:
            file.write(f"# before\n\n{manual_page.HOST.begin}\nlast year\n{manual_page.HOST.end}\n\nbehind\n")
        tests = {
            "every group runs": lambda: every_group_runs(stage, directory, page),
            "rows are complete, and memory keeps its limits": lambda: rows_are_complete(directory),
            "a page gets the table in its place": lambda: page_has_the_table(page),
            "a page without a place for it is refused":
                lambda: a_page_without_a_place_is_refused(directory),
            "the table of the guests leaves that of the host alone": lambda: the_guests_have_their_own_place(directory),
            "nothing is left behind": lambda: nothing_is_left(directory),
        }
        tap = Tap(len(tests))
        for name, test in tests.items():
            tap.judge(name, test())
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
