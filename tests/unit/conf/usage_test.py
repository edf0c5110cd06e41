"""What lockstep says to somebody who asks for help, or mistypes.

    usage_test.py LOCKSTEP LOCKSTEP-SETUP     prints TAP
"""

import re
import subprocess
import sys

from harness.tap import Tap


def run(*words):
    return subprocess.run(words, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


def commands_in(usage):
    return set(re.findall(r"^  ([a-z][a-z-]+) ", usage, re.M))


def main():
    lockstep, setup = sys.argv[1:3]
    mistakes = [((lockstep, "staus"), 106, "did you mean 'lockstep status'?"),
                ((lockstep, "--wait", "5", "evcit", "r0"), 106, "did you mean 'lockstep evict'?"),
                ((lockstep, "xyzzy"), 106, "lockstep --help lists the commands"),
                ((lockstep, "evict", "r0", "--json"), 107, "--json requires --dry-run"),
                ((setup, "apply", "/etc/lockstep.conf"), 105, "'/etc/lockstep.conf' is not the number of a version"),
                ((setup, "versions", "0"), 105, "'0' is not the number of a version")]
    tap = Tap(2)
    tap.judge("a_mistake_gets_its_remedy", "\n".join(
        f"{words[1:]}: {done.returncode}, {done.stdout}" for words, code, part in mistakes
        if (done := run(*words)).returncode != code or part not in done.stdout))
    usage = run(lockstep, "--help").stdout
    hidden = commands_in(run(lockstep, "--help-all").stdout) - commands_in(usage)
    is_right = ({"may-force", "rejoin", "fence-peer"} <= hidden and "Maintain a node:" in usage and
                {"status", "versions"} <= commands_in(usage))
    tap.judge("the_help_is_grouped_and_hides_internal_commands", "" if is_right else usage)
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
