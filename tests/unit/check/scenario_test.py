"""A scenario runs alone by a part of its name, after what it begins with; one that is not there is an error.

    scenario_test.py TREE
"""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TREE = Path(sys.argv.pop(1)).resolve()
PROGRAM = f"""
import sys
sys.path.insert(0, "{TREE}/tests")
from harness.checks import Failed
from harness.runner import after, run_scenarios

def a_pair_is_made():
    print("# made")

def it_is_used():
    print("# used")

@after(a_pair_is_made)
def it_is_lost():
    raise Failed("it is gone")

@after(a_pair_is_made)
def it_is_taken_away():
    print("# taken")

sys.exit(1 if run_scenarios([a_pair_is_made, it_is_used, it_is_lost, it_is_taken_away]) else 0)
"""


class Scenario(unittest.TestCase):
    def setUp(self) -> None:
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        self.build = Path(place.name)
        (self.build / "some_scenarios.py").write_text(PROGRAM, encoding="utf-8")
        (self.build / "CTestTestfile.cmake").write_text(
            f'add_test(some "{sys.executable}" "{self.build}/some_scenarios.py")\n'
            "set_tests_properties(some PROPERTIES LABELS cluster)\n", encoding="utf-8")

    def said(self, *name: str, code: int = 0) -> list[str]:
        done = subprocess.run([sys.executable, "-B", TREE / "tests/scenario.py", self.build, *name], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout.splitlines()

    def test_one_that_needs_nothing_runs_alone(self) -> None:
        self.assertEqual(self.said("it_is_used"), ["== some", "1..1", "# used", "ok 1 - it is used",
                                                  "1 passed, 0 failed"])

    def test_one_that_begins_after_another_goes_through_that(self) -> None:
        said = self.said("it", "is", "taken")
        self.assertEqual([line for line in said if line.startswith("#")], ["# made", "# taken"])

    def test_a_failure_is_one(self) -> None:
        self.assertIn("1 passed, 1 failed", self.said("it_is_lost", code=1))

    def test_a_name_that_nobody_has_is_an_error(self) -> None:
        self.assertIn("no scenario", self.said("it_is_unknown", code=1)[0])


if __name__ == "__main__":
    unittest.main()
