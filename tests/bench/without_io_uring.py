"""The rows of the manual's tables with engines that are refused io_uring. The control is the engine with it."""

import contextlib
import copy
import io
import os
import shutil
import statistics
from functools import partial

import manual_page
from large_volumes import allocated
from report import Report
from servers import wait_until

ROUNDS = 3


def values_of(bench, group, refuses_io_uring):
    own = copy.copy(bench)
    own.refuses_io_uring = refuses_io_uring
    own.runs = -(-bench.runs // ROUNDS)
    own.directory = f"{bench.directory}/turn"
    own.report = Report("")
    own.row = own.report.row
    os.mkdir(own.directory)
    os.chmod(bench.directory, 0o755)  # for PostgreSQL's user
    with contextlib.ExitStack() as own.cleanup, contextlib.redirect_stdout(io.StringIO()):
        group(own)
    shutil.rmtree(own.directory, ignore_errors=True)
    return own.report.values


def compare(bench, group):
    rows = {key for table in manual_page.TABLES.values() for key in table.values()} - {("pgbench, 8 clients", "a synchronous standby")}
    turns = [[values_of(bench, group, refuses) for refuses in (True, False)] for _ in range(ROUNDS)]
    for key in filter(rows.__contains__, turns[0][0]):
        ours, control = (statistics.median(each[key][0] for each in kind) for kind in zip(*turns))
        unit = turns[0][0][key][2]
        is_cost = unit in ("us", "MiB")
        bench.row(f"epoll: {key[0]}", ours, unit, "io_uring", control, 1.25 if is_cost else 0.8, below=is_cost)


def restarted_device_rows(hosts, bench):
    """Both kinds of engine use the same files, whose allocation takes long."""
    for each in hosts:
        each.stop()
    for each in hosts:
        each.bench = bench
        each.bring_up(is_new=False)
    wait_until(lambda: hosts[0].all_disks_are("UpToDate"), "the hosts to connect")
    hosts[0].primary()
    assert ("io-uring:no" in hosts[0].setup("status", "r0", "--verbose")) == bench.refuses_io_uring
    manual_page.device_rows(bench, hosts)


def epoll(groups, bench):
    """$ONLY names some of the parts."""
    for name in os.environ.get("ONLY", "2 3 tls pgbench resync yielding").split():
        hosts = allocated(bench, f"epoll-{name}", int(name)) if name.isdigit() else []
        compare(bench, partial(restarted_device_rows, hosts) if hosts else groups[name])
        for each in hosts:
            each.stop()
