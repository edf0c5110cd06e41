"""The verdict is true, whatever ordinary settings and slips of an administrator a seed draws.

Whenever status says "Safe", the Primary loses power, and a client must find each acknowledged record at the service
address. Whenever it says "Not safe", the cause that it names must be true; the administrator then repairs it.

    slips_scenarios.py STAGE [--seed FIRST] [--count N] [--pacemaker]     prints TAP
"""

import argparse
import random

from harness.checks import Failed
from harness.real_services import SERVICES
from harness.runner import main, run_scenarios
from harness.servers import server_cluster

from course import Course


def scenario_of(seed, options):
    service, replicas = SERVICES[seed % 3], 2 + seed // 3 % 2

    def scenario():
        with server_cluster(f"slips-{seed}", options.stage, replicas, options.pacemaker) as site:
            course = Course(site, service(site), random.Random(seed), options.pacemaker)
            try:
                course.add_existing_server()
                course.slip_of_the_service()
                course.slip_on_another_node()
            except Failed:
                site.tell_all()
                raise
    scenario.__name__ = f"seed_{seed}_has_true_verdicts_for_{service.__name__}_on_{replicas}_replicas"
    return scenario


def run_all():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stage")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--count", type=int, default=6)
    parser.add_argument("--pacemaker", action="store_true")
    options = parser.parse_args()
    return 1 if run_scenarios([scenario_of(options.seed + each, options) for each in range(options.count)]) else 0


if __name__ == "__main__":
    main(run_all)
