#!/usr/bin/env python3
"""Checks the model of the arbitration with spin.

usage: arbitration.py                   what the test does: replays the trails, tries all histories
       arbitration.py try NAME=VALUE... all histories of your own choice, see arbitration.pml; also
                                        ENDS=yes: none goes on for ever; MEGABYTES=12000
       arbitration.py renew [RULE...]   searches trails again, after a change of the model
       arbitration.py tell RULE         what happens when that rule is left out

Prints TAP. A trail is a short history that breaks a promise when one rule is left out. spin replays
it without a search; if it does not end in what is named here for it, the test fails."""

import concurrent.futures
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from harness.tap import Tap

HERE = os.path.dirname(os.path.abspath(__file__))
MODEL = os.path.join(HERE, "arbitration.pml")

STALE = "a node serves without a write that was acknowledged"
OUTRUN = "a node serves users who know old data"
UNSEATED = "a survivor has lost its majority"
STUCK = "the service does not return"
# (rule, how it ends without it, the failures that it takes, steps at most; None: it is searched for each time)
RULES = [
    ("MAJORITY", STALE, "FAULTS=2 KINDS=GROUP+LINK", 60),
    ("VIEW_FIRST", STALE, "FAULTS=2 KINDS=GROUP+LINK", 60),
    ("PROMISE", STALE, "FAULTS=2 KINDS=GROUP+NODE+LINK", 90),
    ("LINK_DROP", STALE, "FAULTS=2 KINDS=GROUP+LINK AT=1", 60),
    ("LEASE_START", STALE, "FAULTS=2 KINDS=GROUP+LINK", 60),
    ("LEASE_WAIT", STALE, "FAULTS=2 KINDS=GROUP+LINK", 60),
    ("OWN_LOOK", STALE, "FAULTS=3 KINDS=LINK+NODE AT=1", 58),
    ("FRESH_ANSWER", STALE, "FAULTS=3 KINDS=LINK+NODE", 60),
    ("ONE_LOSS", STALE, "FAULTS=3 KINDS=LINK+NODE AT=1", 62),
    ("LOST_DISK", STALE, "FAULTS=2 KINDS=DISK+NODE LEAST=CONSISTENT", 60),
    ("AMNESIA", STALE, "FAULTS=3 KINDS=NODE+STATE", 70),
    ("SYNC_TARGET", OUTRUN, "FAULTS=3 KINDS=GROUP+LINK+BY_HAND AT=3", 66),
    ("PATIENCE", STUCK, "FAULTS=2 KINDS=GROUP+NO_LINK", 60),
    ("ONE_ORDER", STALE, "FAULTS=3 KINDS=GROUP+LINK+BY_HAND AT=3", 60),
    ("NO_GAP", STALE, "FAULTS=2 NODES=2 DEVICE=1 KINDS=GROUP+LINK", None),
    ("ONE_METHOD", STALE, "FAULTS=2 NODES=2 DEVICE=1 KINDS=GROUP+LINK", None),
    ("STORED_RIGHT", UNSEATED, "FAULTS=2 NODES=2 DEVICE=1 KINDS=NODE", None),
    ("RIGHT_ENDS", STALE, "FAULTS=3 NODES=2 DEVICE=1 KINDS=GROUP+LINK", None),
    ("IN_TIME", STALE, "FAULTS=2 NODES=2 DEVICE=2 KINDS=GROUP+LINK", None),
    ("VOTE_WAITS", STALE, "FAULTS=2 NODES=2 DEVICE=2 KINDS=GROUP+LINK", None),
]
# (what, settings, the least number of states: with less the model would not do what it is to do)
RUNS = [
    ("three nodes, any two faults", {"FAULTS": 2}, 4_000_000),
    ("two nodes and a fencing device, any two faults", {"FAULTS": 2, "NODES": 2}, 200_000),
    ("two nodes with a quorum device, any two faults", {"FAULTS": 2, "NODES": 2, "DEVICE": 1}, 300_000),
    ("the same if fencing decides beside it", {"FAULTS": 2, "NODES": 2, "DEVICE": 2}, 300_000),
    ("no history goes on for ever", {"FAULTS": 1, "ENDS": "yes"}, 20_000),
]

# Searches for each trail.
SEEDS = 5


def run(words, where, **more):
    """Ends with this program, also when that is killed."""
    return subprocess.run(["setpriv", "--pdeathsig", "KILL", *words], cwd=where, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", **more)


def defines(settings):
    return [f"-D{name}={value}" for name, value in settings.items()
            if name not in ("ENDS", "MEGABYTES")]


def build(settings, options, where):
    """Makes `pan` there, the program that tries all histories. What is wrong."""
    made = run(["spin", *defines(settings), "-a", MODEL], where)
    if made.returncode != 0 or not os.path.exists(os.path.join(where, "pan.c")):
        return "spin does not take the model:\n" + made.stdout
    # Each step uses what all processes share: there is no order that could be left out.
    flags = ["-O2", "-w", "-DNOREDUCE", "-DNOFAIR", "-DNOBOUNDCHECK",
             f"-DMEMLIM={settings.get('MEGABYTES', 2500)}", *options]
    return run(["cc", *flags, "-o", "pan", "pan.c"], where).stdout


def number(text, pattern):
    found = re.search(pattern, text)
    return int(found.group(1)) if found else 0


def try_all(settings):
    """The number of states, and what is wrong."""
    ends = "ENDS" in settings
    with tempfile.TemporaryDirectory() as where:
        problem = build(settings, ["-DNP" if ends else "-DSAFETY"], where)
        if problem:
            return 0, problem
        said = run(["./pan", "-m100000", "-w25", *(["-l"] if ends else [])], where).stdout
        states = number(said, r"(\d+) states, stored")
        if "errors: 0" in said and not re.search("not completed|too small|truncated", said):
            return states, ""
        trail = os.path.join(where, "arbitration.pml.trail")
        return states, replay(settings, trail) if os.path.exists(trail) else said


def replay(settings, trail):
    """The story of a trail, a line for each step, without spin's own remarks."""
    said = run(["spin", *defines(settings), "-B", "-t", "-k", trail, MODEL], HERE).stdout
    return "\n".join(line.strip() for line in said.splitlines() if line.strip())


def trail_of(rule):
    return os.path.join(HERE, "trails", rule)


def settings_of(rule):
    return {"WITHOUT": rule[0], **dict(word.split("=") for word in rule[2].split())}


def story_of(rule):
    return replay(settings_of(rule), trail_of(rule[0])) if rule[3] else try_all(settings_of(rule))[1]


def ends_in(story, violation):
    return f"VIOLATED: {violation}\n" in story and "assertion violated" in story


def shown(rule):
    """Whether its absence breaks the promise, and how. With the rule the same trail does not."""
    name, violation, _, steps = rule
    # spin takes a trail's word for it that nothing else could happen, so STUCK is searched for, too.
    if violation == STUCK or steps is None:
        story = try_all(settings_of(rule))[1]
        return ends_in(story, violation), story
    story = story_of(rule)
    with_it = replay({**settings_of(rule), "WITHOUT": 0}, trail_of(name))
    return ends_in(story, violation) and "VIOLATED" not in with_it, story


def renew(rule):
    """Makes a trail anew. What is wrong. Histories are tried in random orders and not for long:
    one that goes wrong is met soon in some of them."""
    name, violation, _, limit = rule
    steps = 0
    with tempfile.TemporaryDirectory() as where:
        problem = build(settings_of(rule), ["-DSAFETY", "-DT_RAND", "-DP_RAND"], where)
        if problem:
            return problem
        for seed in range(1, SEEDS + 1):
            # Once there is one, only shorter ones are of interest.
            said = run(["timeout", "60", "./pan", f"-RS{seed}", f"-m{steps or limit}", "-w24"],
                       where).stdout
            if "pan:1: assertion violated" in said:
                steps = number(said, r"at depth (\d+)")
                shutil.copy(os.path.join(where, "arbitration.pml.trail"), trail_of(name))
    if not steps:
        return f"{name}: no trail was found"
    story = story_of(rule)
    return "" if ends_in(story, violation) else f"{name}: ends otherwise than named:\n{story}"


def check():
    tap = Tap(len(RULES) + len(RUNS))
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        tried = [pool.submit(try_all, settings) for _, settings, _ in RUNS]
        for rule in RULES:
            good, story = shown(rule)
            tap.result(f"without {rule[0]}: {rule[1]}", good, "" if good else story)
        for (what, _, least), its in zip(RUNS, tried):
            states, problem = its.result()
            if not problem and states < least:
                problem = f"that should be {least} at least: something can't happen any more"
            tap.result(what, not problem, f"{states} states\n{problem}")
    return tap.end()


def clean_up_when_ended(where):
    def end(*_):
        shutil.rmtree(where, ignore_errors=True)
        os._exit(1)
    signal.signal(signal.SIGTERM, end)
    signal.signal(signal.SIGINT, end)


def main():
    with tempfile.TemporaryDirectory(prefix="model-") as tempfile.tempdir:
        clean_up_when_ended(tempfile.tempdir)
        return serve()


def serve():
    what, words = (sys.argv[1], sys.argv[2:]) if len(sys.argv) > 1 else ("check", [])
    rules = [rule for rule in RULES if not words or rule[0] in words]
    if what == "check":
        return check()
    os.nice(19)
    if what == "try":
        states, problem = try_all(dict(word.split("=", 1) for word in words))
        print(f"{states} states: {problem or 'no error'}")
        return 1 if problem else 0
    if what == "renew":
        problems = [problem for rule in rules if rule[3] and (problem := renew(rule))]
        print("\n".join(problems) or "done")
        return 1 if problems else 0
    if what == "tell" and words:
        print("\n".join(story_of(rule) for rule in rules))
        return 0
    print(__doc__)
    return 2


if __name__ == "__main__":
    sys.exit(main())
