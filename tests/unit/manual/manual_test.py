"""The manual is true: every example in README.md, doc/*.md and the manual pages is tried, whatever is
installed has a page, links lead somewhere, and what stands in two places is the same.

    manual_test.py TREE BUILD     prints TAP; BUILD has a stage, which is `prepare_stage`
"""

import glob
import os
import re
import subprocess
import sys

from harness import pages
from harness.tap import Tap

import commands
from configurations import reader_of
from room import Programs, enter

# No example: a line that a program prints, which begins with a word and a colon, or a table; or what status,
# setup or drbdmon shows.
SAID = re.compile(r"\AThis is |\A\w+ role:|\A\w+  [a-z ]+: \d|\A\w+ [A-Z]+: |\A\w+: |\A(\w[\w .]*   +\w[^#\n]*\n)+\Z")


def every_example_works(programs: Programs, stage: str) -> list[str]:
    examples = pages.all_examples(programs.tree, stage)
    found = [] if len(examples) > 100 else [f"only {len(examples)} examples were found"]
    for each in examples:
        if each.kind == "text" or SAID.match(each.text):
            continue
        reader = reader_of(each.text)
        why = reader(programs, each.text) if reader else commands.wrong(programs, each.text)
        found += [f"{each.place}: {why}"] if why else []
    return found


def what_is_shown_of_a_file_is_in_it(programs: Programs, stage: str) -> list[str]:
    shown = [each for each in pages.all_examples(programs.tree, stage) if each.source]
    return [f"{each.place}: {each.source} has something else" for each in shown
            if each.text not in pages.content(f"{programs.tree}/{each.source}")] or (
                [] if shown else ["no page shows a file"])


def installed_names(stage: str) -> list[str]:
    """Programs, units, handlers, scripts, agents and configuration, as somebody would ask `man` for them."""
    names = []
    for pattern in ("usr/sbin/*", "usr/lib/lockstep/*", "usr/lib/drbd/*", "usr/lib/drbd/scripts/*",
                    "usr/lib/systemd/system/*", "etc/*.conf", "etc/ha.d/resource.d/*", "usr/share/cluster/*"):
        found = [each for each in glob.glob(f"{stage}/{pattern}") if not os.path.isdir(each)]
        names += map(os.path.basename, found)
    for path in glob.glob(f"{stage}/usr/lib/ocf/resource.d/*/*"):
        if os.access(path, os.X_OK):
            names.append("_".join(["ocf", *path.split("/")[-2:]]))
    return names


def whatever_is_installed_has_a_page(_: Programs, stage: str) -> list[str]:
    manual = {os.path.basename(each).rpartition(".")[0] for each in glob.glob(f"{stage}/usr/share/man/man*/*")}
    names = installed_names(stage)
    return [f"no page: {name}" for name in names if name not in manual] or (
        [] if len(names) > 40 else [f"only {len(names)} files are installed"])


def a_page_of_another_name_is_there(_: Programs, stage: str) -> list[str]:
    """And tells of the name that led to it."""
    found = []
    for path in glob.glob(f"{stage}/usr/share/man/man*/*"):
        other = re.match(r"\.so (\S+)", pages.content(path))
        if not other:
            continue
        target = f"{stage}/usr/share/man/{other.group(1)}"
        name = os.path.basename(path).rpartition(".")[0]
        if not os.path.exists(target):
            found.append(f"{path} leads to {other.group(1)}, which does not exist")
        elif name.partition("@")[0] not in pages.plain(pages.content(target)) and not name.startswith("ocf_"):
            found.append(f"{other.group(1)} does not tell of {name}")
    return found


def anchors_of(path: str) -> set[str]:
    titles = re.findall(r"^#+ (.*)$", pages.content(path), re.M)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def links_lead_somewhere(programs: Programs, _: str) -> list[str]:
    found = []
    for page in pages.markdown_pages(programs.tree):
        for link in re.findall(r"\]\(([^)]+)\)", pages.content(page)):
            file, _, anchor = link.partition("#")
            path = os.path.join(os.path.dirname(page), file) if file else page
            if not os.path.exists(path) or (anchor and anchor not in anchors_of(path)):
                found.append(f"{page}: {link}")
    return found


def every_page_is_in_the_table_of_readme(programs: Programs, _: str) -> list[str]:
    readme = pages.content(f"{programs.tree}/README.md")
    rows = set(re.findall(r"\]\(doc/([\w-]+)\.md\)", readme.partition("## The manual")[2]))
    there = {os.path.basename(each)[:-3] for each in glob.glob(f"{programs.tree}/doc/*.md")}
    return [f"only in one place: {each}" for each in sorted(rows ^ there)]


def files_that_are_named_exist(programs: Programs, _: str) -> list[str]:
    """Those of the tree, and the manual pages."""
    found = []
    for page in pages.markdown_pages(programs.tree):
        for name in re.findall(r"`((?:agent|conf|daemon|doc|kernel|ocf|tests)/[\w./-]+)`", pages.content(page)):
            if not os.path.exists(f"{programs.tree}/{name}"):
                found.append(f"{page}: {name} does not exist")
    return found


def manual_pages_that_are_named_exist(programs: Programs, stage: str) -> list[str]:
    manual = {os.path.basename(each) for each in glob.glob(f"{stage}/usr/share/man/man*/*")}
    found = []
    for page in pages.markdown_pages(programs.tree):
        for name, section in re.findall(r"(?<![\w.])([\w.@-]*(?:drbd|lockstep)[\w.@-]*)\((\d)\)", pages.content(page)):
            if f"{name}.{section}" not in manual:
                found.append(f"{page}: {name}({section})")
    return found


def figures_stand_once(programs: Programs, _: str) -> list[str]:
    """README takes its own from the page."""
    done = programs.run(sys.executable, "-B", "tests/bench/headlines.py")
    return [] if done.returncode == 0 else [done.stdout]


def readme_is_a_screen_and_a_half(programs: Programs, _: str) -> list[str]:
    lines = len(pages.content(f"{programs.tree}/README.md").splitlines())
    return [] if lines <= 90 else [f"README.md has {lines} lines"]


TESTS = [every_example_works, what_is_shown_of_a_file_is_in_it, whatever_is_installed_has_a_page,
         a_page_of_another_name_is_there, links_lead_somewhere, every_page_is_in_the_table_of_readme,
         files_that_are_named_exist, manual_pages_that_are_named_exist, figures_stand_once,
         readme_is_a_screen_and_a_half]


def main() -> int:
    tree, build = map(os.path.abspath, sys.argv[1:3])
    stage = f"{build}/stage"
    if not os.path.isdir(stage):
        print("Bail out! nothing is installed there: prepare_stage of tests/support/prepare.sh")
        return 1
    enter(stage)
    programs = Programs(tree, stage, build)
    tap = Tap(len(TESTS))
    for test in TESTS:
        try:
            found = test(programs, stage)
        except (OSError, subprocess.SubprocessError) as why:
            found = [str(why)]
        tap.result(test.__name__, not found, "\n".join(found))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
