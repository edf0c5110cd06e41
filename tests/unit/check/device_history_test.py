"""What the judge of all scenarios on clusters finds, and what it lets pass."""

import os
import tempfile
import unittest

from harness.checks import Failed
from harness.device_history import History

BLOCKS = 2


class HistoryTest(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.TemporaryDirectory()
        self.addCleanup(self.directory.cleanup)
        self.told = []
        self.history = History(BLOCKS, lambda *what: self.told.append(what))
        for node in ("alpha", "beta"):
            self.history.follow(node, self.path(node))

    def path(self, node):
        return os.path.join(self.directory.name, node)

    def says(self, node, *lines):
        with open(self.path(node), "a", encoding="ascii") as log:
            log.writelines(line + "\n" for line in lines)

    def wrong(self, text):
        with self.assertRaisesRegex(Failed, text):
            self.history.check()

    def test_a_node_after_the_other_is_fine(self):
        self.says("alpha", "open 1", "read 0 2 3 0 0", "try 1 0 4", "ok 1 5", "try 2 1 6")
        self.says("beta", "open 10", "read 0 11 12 1 0", "try 7 0 13", "ok 7 14")
        self.history.check()
        self.assertEqual([each[1:] for each in self.told],
                         [("alpha", "opens the device"), ("alpha", "writes"),
                          ("beta", "opens the device"), ("beta", "writes")])

    def test_a_write_without_an_answer_may_have_happened_or_not(self):
        self.says("alpha", "open 1", "try 1 0 2")
        self.says("beta", "open 10", "read 0 11 12 1", "read 0 13 14 1")
        self.history.check()

    def test_a_lost_write_is_found(self):
        self.says("alpha", "open 1", "try 1 0 4", "ok 1 5")
        self.says("beta", "open 10", "read 0 11 12 0")
        self.wrong("block 0:\nnothing: .*\nwrite 1: ")

    def test_a_write_that_comes_back_is_found(self):
        self.says("alpha", "open 1", "try 1 0 4", "ok 1 5", "try 2 0 6")
        self.says("beta", "open 10", "read 0 11 12 1", "try 7 0 13", "ok 7 14", "read 0 15 16 2")
        self.wrong("write 2: never acknowledged.*\nwrite 7")

    def test_a_stale_read_is_found(self):
        self.says("alpha", "open 1", "try 1 0 4", "ok 1 5", "read 0 30 31 1")
        self.says("beta", "open 10", "read 0 11 12 1", "try 7 0 13", "ok 7 14")
        self.wrong("write 1.*\n.*write 7")

    def test_two_writers_are_found_also_if_nothing_is_lost(self):
        self.says("alpha", "open 1", "try 1 0 4", "ok 1 5", "try 2 0 20", "ok 2 21")
        self.says("beta", "open 10", "try 7 1 11", "ok 7 12", "try 8 1 30", "ok 8 31")
        self.wrong("two nodes write at the same time:\nalpha's turn 1.*\nbeta's turn 1")

    def test_a_write_that_took_long_is_no_second_writer(self):
        self.says("alpha", "open 1", "try 1 0 4", "ok 1 5", "try 2 0 6", "ok 2 40")
        self.says("beta", "open 10", "try 7 1 11", "ok 7 12", "try 8 1 13", "ok 8 14")
        self.history.check()

    def test_damage_and_strange_data_are_found(self):
        self.says("alpha", "open 1", "read 0 2 3 9 0")
        self.wrong("block 0 had write 9, which nobody made")
        self.says("alpha", "read 1 5 6 -1")
        self.wrong("block 1 is damaged on alpha")

    def test_half_a_line_waits_for_its_end(self):
        with open(self.path("alpha"), "w", encoding="ascii") as log:
            log.write("open 1\ntry 1 0 4\nok 1")
        self.history.check()
        self.assertEqual(self.history.acknowledged, 0)
        self.says("alpha", " 5")
        self.history.check()
        self.assertEqual(self.history.acknowledged, 1)


if __name__ == "__main__":
    unittest.main()
