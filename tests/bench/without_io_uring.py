"""The rows of the manual's tables with engines that are refused io_uring. The control is the engine with it."""

import contextlib
import copy
import io
import os
import shutil
import statistics

import manual_page
from report import Report

ROUNDS = 3


def values_of(bench, group, refuses_io_uring):
    own = copy.copy(bench)
    own.refuses_io_uring = refuses_io_uring
    own.runs = -(-bench.runs // ROUNDS)
    own.directory = f"{bench.directory}/turn"
    own.report = Report("")
    own.row = own.report.row
    os.mkdir(own.directory)
    with contextlib.ExitStack() as own.cleanup, contextlib.redirect_stdout(io.StringIO()):
        group(own)
    shutil.rmtree(own.directory, ignore_errors=True)
    return own.report.values


def epoll(groups, bench):
    """$ONLY names some of the groups."""
    rows = {key: what for table in manual_page.TABLES.values() for what, key in reversed(table.items())}
    for name in os.environ.get("ONLY", "overview tls pgbench resync yielding").split():
        turns = [[values_of(bench, groups[name], refuses) for refuses in (True, False)] for _ in range(ROUNDS)]
        for key in filter(rows.__contains__, turns[0][0]):
            ours, control = (statistics.median(each[key][0] for each in kind) for kind in zip(*turns))
            unit = turns[0][0][key][2]
            is_cost = unit in ("us", "MiB")
            bench.row(f"epoll: {key[0]}", ours, unit, "io_uring", control, 1.25 if is_cost else 0.8, below=is_cost)
