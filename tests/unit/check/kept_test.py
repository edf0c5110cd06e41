"""What tests make once for all clones is made once, whole, and goes when nobody uses it."""

import os
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Barrier, Event

from harness.kept import KEPT_DAYS, kept


class Kept(unittest.TestCase):
    def setUp(self) -> None:
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        self.place = Path(place.name) / "cache"
        self.made: list[Path] = []
        self.another = Event()

    def make(self, new: Path) -> None:
        if new.exists():
            self.another.set()
        new.mkdir()
        self.another.wait(0.1) # one that does not wait for this one comes at once
        (new / "content").touch()
        self.made.append(new)

    def test_of_many_at_once_one_makes_it(self) -> None:
        all_there = Barrier(8, timeout=10)

        def look(_: int) -> bool:
            all_there.wait()
            return (kept(self.place / "root-1", self.make) / "content").exists()

        with ThreadPoolExecutor(8) as pool:
            found = list(pool.map(look, range(8)))
        self.assertEqual((found, len(self.made)), ([True] * 8, 1))

    def test_what_was_not_finished_is_made_again(self) -> None:
        def stop(new: Path) -> None:
            new.mkdir()
            raise KeyboardInterrupt
        self.assertRaises(KeyboardInterrupt, kept, self.place / "root-1", stop)
        self.assertTrue((kept(self.place / "root-1", self.make) / "content").exists())

    def test_what_nobody_has_used_for_long_goes(self) -> None:
        old, used, other = [kept(self.place / name, self.make) for name in ("root-1", "root-2", "image-1")]
        for each in old, other:
            os.utime(each, (0, time.time() - (KEPT_DAYS + 1) * 86400))
        kept(self.place / "root-3", self.make)
        self.assertEqual((old.exists(), used.exists(), other.exists()), (False, True, True))


if __name__ == "__main__":
    unittest.main()
