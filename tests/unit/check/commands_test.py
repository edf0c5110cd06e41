"""A command in a node ends although the node has stopped and continued it."""

import subprocess
import sys
import unittest

from harness.checks import SLOWNESS
from harness.commands import run_entered

# It lets the shell go on once nsenter has stopped too, or was killed at the time limit.
STOP_AND_CONTINUE = """(while grep -qs '^State:.[^T]' /proc/$PPID/status; do sleep 0.01; done; kill -CONT $$) &
kill -STOP $$; cat; exit 3"""
ENTER = ["nsenter", "--pid=/proc/self/ns/pid", "--"]


class Entered(unittest.TestCase):
    def test_a_command_that_was_continued_gives_its_result(self) -> None:
        done = run_entered([*ENTER, "sh", "-c", STOP_AND_CONTINUE], 20 * SLOWNESS, "words")
        self.assertEqual((done.returncode, done.stdout), (3, "words"))

    def test_the_time_limit_holds(self) -> None:
        with self.assertRaises(subprocess.TimeoutExpired):
            run_entered([sys.executable, "-c", "import signal; signal.pause()"], 0.1, "")


if __name__ == "__main__":
    unittest.main()
