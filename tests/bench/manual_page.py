"""doc/performance.md: the figures that an administrator asks for, each beside its reference. One run measures
the host, and two the virtual machines that have the in-kernel DRBD."""

import sys
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

import commit_waits
import large_volumes
import outages
from large_volumes import allocated, depth, fio, in_turns, median_latencies, spread, warm_up
from report import number
from whole_machines import KERNEL, LOOP, UBLK

# The words of the page; then the row of a group, by its name and its reference.
TABLES = {
    "the device": {
        "a write of 4 KiB, median latency": ("pair, latency", "the backing file"),
        "the same with three replicas": ("three replicas, latency", "the backing file"),
        "the same on a small volume with TLS": ("TLS, median latency of a write", "clear text"),
        "writes of 4 KiB, each with fdatasync": ("pair, synced writes", "the backing file"),
        "writes of 4 KiB, 32 at a time": ("pair, writes", "the backing file"),
        "these with three replicas": ("three replicas, writes", "the backing file"),
        "reads of 4 KiB, 32 at a time": ("pair, reads", "the backing file"),
        "writes of 1 MiB, 8 at a time": ("pair, large writes", "the backing file"),
        "these on a small volume with TLS": ("TLS, write 1M depth 8", "clear text"),
        "memory of an engine": ("pair, memory of an engine", "its bitmap"),
    },
    "PostgreSQL": {
        "pgbench, 1 client": ("pgbench, 1 client", "the unreplicated disk"),
        "pgbench, 8 clients": ("pgbench, 8 clients", "the unreplicated disk"),
        "the same against PostgreSQL's replication": ("pgbench, 8 clients", "a synchronous standby"),
    },
    "resync": {
        "the first sync": ("first sync over loopback", "dd with O_DIRECT at 4 MiB"),
        "a resync beside a saturating writer": ("resync beside a saturating writer", "one beside rare writes"),
        "that writer": ("a saturating writer beside a resync", "itself alone"),
    },
    "a client's outage": {name: (f"outage: {name}", against) for name, (_, _, against) in outages.USUAL.items()},
}
# The words of the page; then the row of the group `machine-processor`.
GUEST_ROWS = {
    "adjacent writes of 4 KiB, one at a time": "adjacent writes, depth 1",
    "these, 32 at a time": "adjacent writes, depth 32",
    "writes of 4 KiB spread over 200 GiB, one at a time": "spread writes, depth 1",
    "those, 32 at a time": "spread writes, depth 32",
    "writes of 1 MiB, 4 at a time": "writes of 1 MiB, depth 4",
    "a resync beside 20 fsyncs a second": "resync beside 20 fsyncs a second",
}


def device_rows(bench, hosts):
    """A pair or three replicas of 200 GiB, against the file that backs their Primary."""
    small = (*spread(), *depth(32))
    large = ("--bs=1M", f"--size={large_volumes.BLOCKS * 4096}", *depth(8))
    loads = {"writes": ("randwrite", *small), "reads": ("randread", *small),
             "synced writes": ("randwrite", *spread(), "--fdatasync=1"), "large writes": ("write", *large)}
    name, kinds = ("pair", loads) if len(hosts) == 2 else ("three replicas", ["writes"])
    paths = {"ours": hosts[0].node, "disk": hosts[0].image}
    warm_up(bench, paths["ours"])
    seen = median_latencies(bench, **paths)
    bench.row(f"{name}, latency", seen["ours"], "us", "the backing file", seen["disk"], None)
    for kind in kinds:
        seen = in_turns(bench, **{key: partial(fio, bench, path, *loads[kind]) for key, path in paths.items()})
        bench.row(f"{name}, {kind}", seen["ours"][0], "MiB/s" if kind == "large writes" else "iops", "the backing file",
                  seen["disk"][0], None)
    bench.row(f"{name}, memory of an engine", max(each.memory_mib() for each in hosts), "MiB", "its bitmap",
              (len(hosts) - 1) * large_volumes.VOLUME / 4096 / 8 / (1 << 20), None)


def overview(bench):
    for count in 2, 3:
        hosts = allocated(bench, f"overview-{count}", count)
        device_rows(bench, hosts)
        for each in hosts:
            each.stop()


def host_tables(report):
    lines = []
    for title, rows in TABLES.items():
        lines += [f"| {title} | measured | reference | its value |", "|---|---:|---|---:|"]
        for what, (name, against) in rows.items():
            value, other, unit = report.values[name, against]
            lines.append(f"| {what} | {number(value)} {unit} | {against} | {number(other)} {unit} |")
        lines.append("")
    return [*lines, report.setup() + "."]


def guest_table(report):
    lines = [f"| a pair of virtual machines | Lockstep, ublk | Lockstep, loop | {KERNEL} |", "|---|---:|---:|---:|"]
    for what, name in GUEST_ROWS.items():
        ublk, kernel, unit = report.values[f"guests, {UBLK}: {name}", KERNEL]
        loop = report.values[f"guests, {LOOP}: {name}", KERNEL][0]
        lines.append(f"| {what} | " + " | ".join(f"{number(each)} {unit}" for each in (ublk, loop, kernel)) + " |")
    return [*lines, "", f"Their host: {report.host()}."]


def commit_tables(report):
    def row(disks, name, stack, against):
        return report.values[commit_waits.row_name(disks, name, stack), against]

    lines = []
    for disks in commit_waits.HARDWARE:
        lines += [f"| on {disks}, in round trips | Lockstep, ublk | loop | ublk, `write-back` | {KERNEL} | md-raid1 | floor |",
                  "|---" + "|---:" * 6 + "|"]
        for load in commit_waits.LOADS:
            rows = [row(disks, load, each, commit_waits.FLOOR) for each in commit_waits.STACKS]
            lines.append(f"| {load} | " + " | ".join(f"{each:.1f}" for each in (*(value for value, _, _ in rows), rows[0][1])) + " |")
        for rival in KERNEL, commit_waits.BETTER:
            means = (row(disks, "mean speed", each, rival)[0] for each in commit_waits.STACKS[:3])
            lines.append(f"| **mean speed against {rival}** | " + " | ".join(f"**{each:.2f}**" for each in means) + " | | | |")
        lines.append("")
    median, most = (report.values[f"processor time in a row, {each}", "a tenth"][0] for each in ("median", "at most"))
    return [*lines, f"Their host: {report.host()}. Processor time is {median:.0f} % of the median figure, and at most {most:.0f} %."]


class Block(NamedTuple):
    """The part of the page that one run writes."""
    begin: str
    end: str
    groups: tuple[str, ...]
    tables: Callable


HOST = Block("<!-- results of tests/bench/run -->", "<!-- end of results -->",
             ("overview", "tls", "pgbench", "resync", "yielding", "usual-outages"), host_tables)
GUESTS = {group: Block(f"<!-- results of tests/bench/run {group} -->", f"<!-- end of the results of {group} -->", (group,), tables)
          for group, tables in (("machine", commit_tables), ("machine-processor", guest_table))}


def block_for(groups):
    return next((GUESTS[each] for each in groups if each in GUESTS), HOST)


def parts_of(path, block):
    """What is before and behind the results."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    if text.count(block.begin) != 1 or text.count(block.end) != 1 or text.index(block.begin) > text.index(block.end):
        sys.exit(f"{path}: the table goes between two lines, each there once and in this order; "
                 f"add them where it belongs:\n{block.begin}\n{block.end}")
    return text[:text.index(block.begin)], text[text.index(block.end) + len(block.end):]


def write(path, block, report):
    before, after = parts_of(path, block)
    text = "\n".join([before + block.begin, *block.tables(report), block.end + after])
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
