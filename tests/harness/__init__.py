"""The code that the Python tests share. doc/testing.md lists its modules.

Python searches the directory of the running program for modules, so each directory with test programs has a symbolic
link `harness` to this package. A program therefore needs neither PYTHONPATH nor a change of sys.path.
"""

from pathlib import Path

TREE = str(Path(__file__).resolve().parents[2])
