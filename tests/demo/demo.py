"""Shows the main job on an embedded cluster, step by step; with `pacemaker`, as that does it; with `pair`,
the device alone; with `three`, on three nodes; with `cluster`, several related services; with `rehearsal`,
a standby that finds out that it is broken."""

import argparse
import os
import signal
import subprocess

from harness.checks import Failed, until
from harness.runner import main
from harness.tap import Tap

from demo_cluster import ClusterStory
from demo_failover import FailoverStory
from demo_pacemaker import PacemakerStory
from demo_pair import PairStory
from demo_rehearsal import RehearsalStory
from demo_steps import Steps
from demo_three import ThreeStory

STORIES = {"failover": FailoverStory, "cluster": ClusterStory, "pacemaker": PacemakerStory, "pair": PairStory,
           "three": ThreeStory}


def keep(story):
    """Leaves the nodes running in the care of a process in the background, until it is ended."""
    story.leave()
    nodes = story.cluster.nodes
    print("\nThe nodes keep running. To type into them:")
    for node in nodes:
        print(f"{node.name}:\n  nsenter --target $(cat {node.pid_file}) "
              "--mount --uts --ipc --net --pid -- bash")
    print(f"{story.hints}\nTo take them away:\n  ./demo --end", flush=True)
    if os.fork() > 0:
        os._exit(0)
    os.setsid()
    with open(care_file(story.cluster.directory), "w", encoding="ascii") as file:
        file.write(str(os.getpid()))
    nothing = os.open(os.devnull, os.O_RDWR)
    complaints = os.open(f"{story.cluster.directory}/in-care.log", os.O_WRONLY | os.O_CREAT, 0o644)
    for stream, to in enumerate((nothing, nothing, complaints)):
        os.dup2(to, stream)
    story.stay()
    # Until SIGTERM, which main() has made an exit. It is not blocked: nodes that are switched on again
    # would start with that, and their programs could not be ended in good order.
    while True:
        signal.pause()


def care_file(directory):
    return f"{directory}/in-care-of"


def end_kept(directory):
    """Ends what --keep left; False if there is nothing."""
    try:
        with open(care_file(directory), encoding="ascii") as file:
            pid = int(file.read())
        os.kill(pid, signal.SIGTERM)
    except (FileNotFoundError, ProcessLookupError, ValueError):
        return False
    until(lambda: not os.path.exists(directory), "the nodes to be taken away", 60)
    return True


def report(steps, tap):
    print("\nProven:")
    results = Tap()
    for each in steps.proven:
        if tap:
            results.result(each, True)
        else:
            print(f"  - {each}")
    print("ok", flush=True)


def tell(story, steps, tap):
    try:
        story.tell(steps)
    except (Failed, subprocess.TimeoutExpired) as failure:
        story.tell_what_is_known()
        raise Failed(str(failure)) from failure
    report(steps, tap)


def demo():
    parser = argparse.ArgumentParser(prog="demo", description=__doc__)
    parser.add_argument("stage", help="a tree as `cmake --install` with DESTDIR makes it")
    parser.add_argument("what", nargs="?", choices=[*STORIES, "rehearsal"], default="failover")
    parser.add_argument("--keep", action="store_true", help="leave the nodes running")
    parser.add_argument("--end", action="store_true", help="take away what --keep left running")
    parser.add_argument("--tap", action="store_true", help="name what was proven as TAP does")
    parser.add_argument("--name", default="demo", help="of the cluster; those with different names can run at once")
    options = parser.parse_intermixed_args()
    steps = Steps()
    if options.what == "rehearsal":
        with RehearsalStory(options.name, options.stage) as story:
            tell(story, steps, options.tap)
        return 0
    story = STORIES[options.what](options.name, options.stage)
    kept = end_kept(story.cluster.directory)
    if options.end:
        print("the nodes are gone" if kept else "no nodes were kept")
        return 0
    with story:
        tell(story, steps, options.tap)
        if options.keep:
            keep(story)
    return 0


if __name__ == "__main__":
    main(demo)
