"""The code that the Python tests share. doc/testing.md lists its modules.

Programs find it by PYTHONPATH, which ctest and tests/support/prepare.sh set.
"""

from pathlib import Path

TREE = str(Path(__file__).resolve().parents[2])
