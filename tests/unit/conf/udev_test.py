"""Each of udev's rules is well formed and can be reached. udev itself skips a wrong line, and tells only its log.

    udev_test.py DIRECTORY     prints TAP
"""

import re
import sys
from pathlib import Path

from harness.tap import Tap

PAIR = r'[A-Z]+(\{[^}]+\})?(==|!=|\+=|:=|=)"[^"]*"'


def problems_in(rules):
    for at, rule in enumerate(rules):
        if not re.fullmatch(f"{PAIR}(, {PAIR})*", rule):
            yield f"this is no rule: {rule}"
        if at > 0 and rules[at - 1].startswith("GOTO=") and not rule.startswith("LABEL="):
            yield f"nothing reaches {rule}"
        for label in re.findall(r'GOTO=("[^"]*")', rule):
            if f"LABEL={label}" not in rules[at:]:
                yield f"no label follows {rule}"


def main():
    files = sorted(Path(sys.argv[1]).glob("*.rules"))
    assert files
    tap = Tap(len(files))
    for each in files:
        rules = [line for line in each.read_text(encoding="utf-8").splitlines() if line and not line.startswith("#")]
        problems = list(problems_in(rules))
        tap.result(each.name, not problems, "\n".join(problems))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
