"""The manual's pages, and the examples in them: README.md, doc/*.md, and the manual pages as they are
installed."""

import dataclasses
import glob
import os
import re
import textwrap

from harness import TREE
from harness.checks import expect

# Of an indented line, the first word of a command that is typed within a sentence or a table.
TYPED = re.compile(r"`((?:drbdadm|drbdsetup|drbdmeta|drbdlinks|lockstep|crm|systemctl|\./check|\./demo) [^`]+)`")


@dataclasses.dataclass
class Example:
    page: str
    line: int
    text: str
    source: str = ""  # the file of the tree that it is a part of
    kind: str = ""    # what stands behind the fence: sh, text for a diagram, or nothing
    heading: str = ""

    @property
    def place(self) -> str:
        return f"{self.page}:{self.line}"


def content(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def markdown_pages(tree: str) -> list[str]:
    return [f"{tree}/README.md", *sorted(glob.glob(f"{tree}/doc/*.md"))]


def dedented(lines: list[str], margin: int) -> str:
    return "".join(f"{line[margin:]}\n" for line in lines)


def of_markdown(tree: str, path: str) -> list[Example]:
    """Each block between fences; and each command within a text."""
    page = os.path.relpath(path, tree)
    found, block, source, margin, kind, heading = [], None, "", 0, "", ""
    for number, line in enumerate(content(path).split("\n"), 1):
        fence = re.match(r"( *)```(\w*)", line)
        if fence and block is None:
            block, margin, kind, began = [], len(fence.group(1)), fence.group(2), number + 1
        elif fence:
            found.append(Example(page, began, dedented(block, margin), source, kind, heading))
            block, source = None, ""
        elif block is not None:
            block.append(line)
        elif named := re.fullmatch(r" *<!-- (conf/\S+) -->", line):
            source = named.group(1)
        elif line.startswith("#"):
            heading = line.lstrip("# ")
        else:
            found += [Example(page, number, f"{each}\n") for each in TYPED.findall(line)]
    return found


def plain(line: str) -> str:
    """A line of roff as it is read."""
    line = re.sub(r"\\f[BIRP]", "", line).replace("\\&", "").replace("\\-", "-")
    return line.replace("\\(dq", '"').replace("\\e", "\\")


def of_manual_page(path: str) -> list[Example]:
    """Each block that is not filled, but for the SYNOPSIS, which shows forms and no examples."""
    found, block, section = [], None, ""
    for number, line in enumerate(content(path).split("\n"), 1):
        if line.startswith(".SH "):
            section = line[4:]
        elif line == ".nf":
            block = []
        elif line == ".fi" and block is not None:
            if section != "SYNOPSIS":
                text = "".join(f"{plain(each)}\n" for each in block)
                found.append(Example(os.path.basename(path), number - len(block), textwrap.dedent(text)))
            block = None
        elif block is not None:
            block.append(line)
    return found


def manual_pages(stage: str) -> list[str]:
    """Those with a text of their own."""
    return [each for each in sorted(glob.glob(f"{stage}/usr/share/man/man*/*"))
            if not content(each).startswith(".so ")]


def all_examples(tree: str, stage: str) -> list[Example]:
    found = []
    for path in markdown_pages(tree):
        found += of_markdown(tree, path)
    for path in manual_pages(stage):
        found += of_manual_page(path)
    return found


def blocks(page, heading, kind=""):
    """What stands between fences there: `sh`, or a configuration."""
    found = [each.text for each in of_markdown(TREE, f"{TREE}/{page}")
             if each.heading == heading and each.kind == kind]
    expect(found, f"{page}, {heading}: nothing to type")
    return found
