"""What happened in a scenario, in order: what the test did to its cluster, and what came of it. A
scenario says what it expects, and what it forbids.
"""

import re
import time

from harness.checks import expect, until
from harness.device_history import History, clock


class Timeline:
    def __init__(self):
        self.events = []  # (when, who, text) of this scenario; threads add to it
        self.fault = 0  # when the last thing was done to the cluster; nanoseconds
        self.forbidden = []  # (what, since when)

    def tell(self, when, who, text):
        self.events.append((when, who, text))

    def begin(self, name):
        """Another scenario."""
        self.events = []
        self.step(name)

    def step(self, name):
        """What was forbidden before may come from here on."""
        self.forbidden = []
        self.fault = time.monotonic_ns()
        self.tell(self.fault, "---", name)

    def does(self, text):
        """What the test does to the cluster: expected is what comes after it."""
        self.fault = time.monotonic_ns()
        self.tell(self.fault, "***", text)

    def forbid(self, *events):
        """From now on, in this step."""
        self.forbidden += [(each, time.monotonic_ns()) for each in events]

    def look(self):
        """What must hold at any time."""
        for text, since in self.forbidden:
            seen = self._find(text, since)
            expect(seen is None, f"forbidden, and it came: {seen and seen[1]}")

    def _find(self, text, since):
        """The first such event after that; a pattern, or a part of its text."""
        wanted = text if isinstance(text, re.Pattern) else re.compile(re.escape(text))
        for when, who, what in self.events:
            if when > since and wanted.search(f"{who} {what}"):
                return when, f"{who} {what}"
        return None

    def expect(self, *wanted, seconds=20):
        """Waits for these events after the last fault, in whatever order."""
        since = self.fault

        def missing():
            self.look()
            return [each for each in wanted if self._find(each, since) is None]
        until(lambda: not missing(), lambda: f"the events {missing()}", seconds, interval=0.02)

    def lasts(self, seconds):
        """Nothing forbidden comes for so long."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.look()
            time.sleep(0.05)

    def after_fault(self, **events):
        """Milliseconds from the last fault to each of these, which have come."""
        return {name: (self._find(text, self.fault)[0] - self.fault) // 1_000_000
                for name, text in events.items()}

    def account(self):
        return "\n".join(f"{clock(when)} {who}: {text}" for when, who, text in sorted(self.events))


class UseOfDevice(Timeline):
    """With the applications that use a device or a file on it (device_user.py): where they write is an
    event, and two nodes that do at the same time are an error."""

    def __init__(self, blocks):
        super().__init__()
        self.history = History(blocks, self.tell)

    def look(self):
        self.history.check_turns()
        super().look()

    def goes_on(self, count=10, seconds=20):
        """So many writes more are acknowledged."""
        self.history.read_on()
        goal = self.history.acknowledged + count
        until(lambda: self.look() or self.history.acknowledged >= goal, "writes go on", seconds)
