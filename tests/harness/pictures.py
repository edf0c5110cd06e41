"""What the manual shows of a screen is what a test has seen: with LOCKSTEP_PICTURES=1 they put it there."""

import os
import re
from pathlib import Path

from harness import TREE

MANUAL = Path(TREE, "doc")
WANTED = bool(os.environ.get("LOCKSTEP_PICTURES"))


def keep_text(page: str, name: str, text: str) -> None:
    if WANTED:
        shown = re.sub(r"\n{3,}", "\n\n", "\n".join(line.rstrip() for line in text.strip().splitlines()))
        before, mark, rest = (MANUAL / page).read_text().partition(f"<!-- picture of {name} -->\n```\n")
        (MANUAL / page).write_text(f"{before}{mark}{shown}\n{rest[rest.index('```'):]}")


def keep_image(name: str, image: bytes) -> None:
    if WANTED:
        (MANUAL / name).write_bytes(image)
