"""pgbench on ext4 on a pair, against the unreplicated disk and PostgreSQL's own synchronous replication."""

import contextlib
import glob
import math
import os
import shutil
import statistics
import sys
from functools import partial
from pathlib import Path

from large_volumes import in_sync, in_turns
from servers import run, wait_until


def postgres(program, *words):
    found = sorted(glob.glob(f"/usr/lib/postgresql/*/bin/{program}"))
    if not found:
        sys.exit(f"{program} is not there: install postgresql, or name the other groups")
    return run("runuser", "-u", "postgres", "--", found[-1], *words, cwd="/")


class Server:
    """A server with default settings on the loopback, or a standby of another one."""

    def __init__(self, cleanup, directory, port, primary=None):
        self.directory = Path(directory)
        self.address = ("--host", directory, "--port", port)
        self.port = port
        data = self.directory / "data"
        self.directory.mkdir(mode=0o700)
        shutil.chown(directory, "postgres")
        if primary:
            postgres("pg_basebackup", "--host=127.0.0.1", "--port", primary.port, "--write-recovery-conf", "--checkpoint=fast",
                     "--pgdata", data)
        else:
            postgres("initdb", "--auth=trust", data)
        postgres("pg_ctl", "start", "--pgdata", data, "--log", data / "log", "--options", f"-h 127.0.0.1 -p {port} -k {directory}")
        cleanup.callback(postgres, "pg_ctl", "stop", "--pgdata", data)
        if primary:
            primary.ask("alter system set synchronous_standby_names = '*'")
            primary.ask("select pg_reload_conf()")
            wait_until(lambda: primary.ask("select sync_state from pg_stat_replication") == "sync", "the standby")
        else:
            postgres("pgbench", *self.address, "--initialize", "--scale=10")
            self.ask("checkpoint")

    def ask(self, query):
        return postgres("psql", *self.address, "--no-align", "--tuples-only", "--command", query).strip()

    def measure(self, logs, clients, seconds):
        """Transactions per second, and the median and 99th percentile of their latency in us."""
        postgres("pgbench", *self.address, "--no-vacuum", "--protocol=prepared", f"--client={clients}", f"--time={seconds}",
                 "--log", f"--log-prefix={logs}/latency")
        log, = logs.glob("latency*")
        latencies = [int(line.split()[2]) for line in log.read_text().splitlines()]
        log.unlink()
        return len(latencies) / seconds, statistics.median(latencies), statistics.quantiles(latencies, n=100)[98]


def mounted(bench, cleanup, host, name):
    """A new file system on the host's device."""
    directory = f"{bench.directory}/{name}"
    os.chmod(bench.directory, 0o711)
    run("mkfs.ext4", "-q", "-E", "nodiscard", host.node)
    run("mount", "--mkdir", "-o", "noinit_itable", host.node, directory)
    cleanup.callback(run, "umount", directory)
    return directory


def pgbench(bench):
    postgres("pgbench", "--version")
    pair = in_sync(bench, "database", 2)
    with contextlib.ExitStack() as cleanup:
        replicated = mounted(bench, cleanup, pair[0], "mounted")
        servers = {"ours": Server(cleanup, f"{replicated}/server", 7801), "alone": Server(cleanup, f"{bench.directory}/alone", 7802),
                   "standby": Server(cleanup, f"{bench.directory}/primary", 7803)}
        Server(cleanup, f"{bench.directory}/standby", 7804, servers["standby"])
        os.sync()
        for clients, what in ((1, "pgbench, 1 client"), (8, "pgbench, 8 clients")):
            seen = in_turns(bench, **{name: partial(each.measure, servers["alone"].directory, clients, math.ceil(bench.seconds))
                                      for name, each in servers.items()})
            bench.row(what, seen["ours"][0], "tps", "the unreplicated disk", seen["alone"][0], None)
            bench.row(what, seen["ours"][0], "tps", "a synchronous standby", seen["standby"][0], None)
        for name, column in (("median latency", 1), ("p99", 2)):
            bench.row(f"{what}, {name}", seen["ours"][column], "us", "a synchronous standby", seen["standby"][column], None)
    for each in pair:
        each.stop()
