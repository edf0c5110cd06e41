"""What the applications of all nodes (device_user.py) did with a replicated device, and whether a
single disk could have answered them so: nothing acknowledged is lost, nothing stale is read, and
one node writes at a time.

Each block is a register whose written values are all different. Then this holds (Gibbons and
Korach, "Testing shared memories", 1997): for each value look at the operations that wrote or
returned it, and at the time between the first end and the last start among them. If the first end
comes first, the value was there all that time; else it was there for a moment in between. There is
a course of a single disk if and only if no two of the former overlap, and none of the latter lies
within one of the former.

The same holds for turns, that is what happens between a node's opening the device and its losing it:
writes of two turns may not alternate.
"""

import bisect
import math

from harness.checks import Failed


def clock(instant):
    """Seconds of CLOCK_MONOTONIC, as in every account of a test."""
    return f"{instant / 1e9:.3f}"


class Span:
    """Of a value in a block, or of a turn."""

    def __init__(self, name):
        self.name = name
        self.first_end = math.inf
        self.last_start = -math.inf
        self.first = self.last = None  # what made it as long as it is

    def add(self, start, end, what):
        if self.first is None or end < self.first_end:
            self.first_end, self.first = end, what
        if self.last is None or start > self.last_start:
            self.last_start, self.last = start, what

    @property
    def lasts(self):
        return self.first_end < self.last_start


def conflict(spans):
    """Two that no single disk explains, or None."""
    lasting = sorted((each for each in spans if each.lasts), key=lambda each: each.first_end)
    for one, other in zip(lasting, lasting[1:]):
        if other.first_end < one.last_start:
            return one, other
    begins = [each.first_end for each in lasting]
    for each in spans:
        at = bisect.bisect_left(begins, each.last_start) - 1
        if not each.lasts and at >= 0 and each.first_end < lasting[at].last_start:
            return lasting[at], each
    return None


class Log:
    """Of one node's application, over all its runs."""

    def __init__(self, node, path):
        self.node = node
        self.path = path
        self.offset = 0
        self.turn = 0
        self.state = "new"
        self.tried = {}  # writes on their way: number -> (block, when)
        with open(path, "ab"):
            pass

    def lines(self):
        with open(self.path, "rb") as log:
            log.seek(self.offset)
            text = log.read()
        whole = text.rfind(b"\n") + 1
        self.offset += whole
        return text[:whole].decode().splitlines()


class History:
    """`tell(when, node, text)` hears of each turn's begin and end, instants in nanoseconds."""

    def __init__(self, blocks, tell):
        self.tell = tell
        self.logs = {}
        self.values = [{0: self._empty()} for _ in range(blocks)]
        self.written = set()  # (block, number of a write)
        self.decided = {}  # the same, without an answer -> its start, the next turn's
        self.turns = {}
        self.acknowledged = 0
        self.damage = None

    @staticmethod
    def _empty():
        """As every block was at the beginning."""
        span = Span("nothing")
        span.add(-math.inf, -math.inf, "the new disk")
        return span

    def follow(self, node, path):
        self.logs[node] = Log(node, path)

    def starts(self, node):
        """Its application does, maybe again."""
        self.read_on()
        self.logs[node].state = "new"

    def state_of(self, node):
        """`new`, `open`, `reading`, `writing`, `error` or `closed`, as its log says."""
        return self.logs[node].state

    # --- what is read ---

    def read_on(self):
        for log in self.logs.values():
            for line in log.lines():
                word, *rest = line.split(" ")
                getattr(self, f"_{word}")(log, *rest)

    def _open(self, log, when):
        log.turn += 1
        log.state = "open"
        self.turns[log.node, log.turn] = Span(f"{log.node}'s turn {log.turn}")
        self.tell(int(when), log.node, "opens the device")

    def _try(self, log, number, at, when):
        log.tried[int(number)] = int(at), int(when)
        self.written.add((int(at), int(number)))

    def _ok(self, log, number, when):
        at, began = log.tried.pop(int(number))
        what = f"write {number} of block {at} on {log.node}"
        self._value(at, int(number)).add(began, int(when), what)
        self.turns[log.node, log.turn].add(began, int(when), what)
        self.acknowledged += 1
        if log.state != "writing":
            log.state = "writing"
            self.tell(int(when), log.node, "writes")

    def _decide(self, log, when):
        """What another node has not finished when this one begins is there by then, or never."""
        for other in self.logs.values():
            for number, (at, began) in other.tried.items():
                if other is not log and began < when:
                    self.decided.setdefault((at, number), (began, when))

    def _read(self, log, first, began, ended, *numbers):
        if log.state == "open":
            log.state = "reading"
            self._decide(log, int(ended))
        for at, number in enumerate(map(int, numbers), int(first)):
            if number < 0:
                self.damage = f"block {at} is damaged on {log.node} at {clock(int(ended))}"
            self._value(at, number).add(int(began), int(ended), f"a read on {log.node}")
            if (at, number) in self.decided:
                self._value(at, number).add(*self.decided[at, number], "never acknowledged")

    def _error(self, log, when, *text):
        log.state = "error"
        self.tell(int(when), log.node, f"has an error of the device: {' '.join(text)}")

    def _closed(self, log, when):
        log.state = "closed"
        self.tell(int(when), log.node, "closes the device")

    def _value(self, at, number):
        return self.values[at].setdefault(number, Span(f"write {number}"))

    # --- what must hold ---

    def check_turns(self):
        """At any time."""
        self.read_on()
        both = conflict(self.turns.values())
        if both:
            raise Failed(f"two nodes write at the same time:\n{explain(both)}")

    def check(self):
        """With all applications at rest."""
        self.check_turns()
        if self.damage:
            raise Failed(self.damage)
        for at, values in enumerate(self.values):
            for number in values:
                if number and (at, number) not in self.written:
                    raise Failed(f"block {at} had write {number}, which nobody made")
            both = conflict(values.values())
            if both:
                raise Failed(f"no single disk would answer so, block {at}:\n{explain(both)}")


def explain(spans):
    return "\n".join(f"{each.name}: {each.first}, done at {clock(each.first_end)}; {each.last}, "
                     f"begun at {clock(each.last_start)}" for each in spans)
