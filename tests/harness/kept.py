"""What tests make once and keep for every clone of the tree: images, roots of other systems."""

import fcntl
import os
import shutil
import time
from collections.abc import Callable
from pathlib import Path

KEPT_DAYS = 30


def kept(made: Path, make: Callable[[Path], None]) -> Path:
    """A folder, made if it is not there; its name ends with a dash and a word for all that went into it.
    Others of the same kind stay as long as somebody uses them: another clone may do so now."""
    kind = made.name.rpartition("-")[0]
    made.parent.mkdir(parents=True, exist_ok=True)
    with open(made.parent / f"{kind}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not made.exists():
            new = made.with_name(f"{made.name}.new")
            shutil.rmtree(new, ignore_errors=True)
            make(new)
            new.rename(made)
        os.utime(made)
        for old in made.parent.glob(f"{kind}-*"):
            if time.time() - old.stat().st_mtime > KEPT_DAYS * 86400:
                shutil.rmtree(old)
    return made
