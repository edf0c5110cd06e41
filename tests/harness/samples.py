"""Files that people have: they are not part of the tree, and lie beside it where somebody has put some."""
import os

from harness.tap import skip


def samples(places):
    """The files, and those in the directories. Ends the test where there are none."""
    found = []
    for place in places:
        if os.path.isdir(place):
            found += sorted(os.path.join(place, name) for name in os.listdir(place))
        elif os.path.exists(place):
            found.append(place)
    if not found:
        skip(f"no files to try in {' '.join(places)}")
    return found
