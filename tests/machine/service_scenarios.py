"""Runs the story of harness/machine/service_story.py for one recipe.

    service_scenarios.py BUILD IMAGES RECIPE [pacemaker]     prints TAP; IMAGES is made if it is not there
"""

import sys
from pathlib import Path

from harness.machine.service_story import MachineSite, room_and_package, story
from harness.runner import main, run_scenarios


def run_all() -> int:
    is_pacemakers = sys.argv[4:] == ["pacemaker"]
    room, package = room_and_package(*map(Path, sys.argv[1:3]))
    with room:
        site = MachineSite(room, package, sys.argv[3], is_pacemakers)
        return 1 if run_scenarios(story(is_pacemakers, has_lvm=True), site, is_story=True) else 0


if __name__ == "__main__":
    main(run_all)
