"""The wall clocks of a cluster's nodes, which a test sets while everything runs: libfaketime is loaded
into whatever is started there from now on. It leaves monotonic clocks alone, and the test's own programs.

    with wall_clocks(cluster):
        alpha.start()
        set_wall_clock(alpha, -7)     # hours from the machine's
"""

import contextlib

LIBRARY = "/usr/$LIB/faketime/libfaketimeMT.so.1"  # the loader knows what $LIB is
AHEAD = "/run/wall-clock"
ENVIRONMENT = [f"LD_PRELOAD={LIBRARY}", f"FAKETIME_TIMESTAMP_FILE={AHEAD}", "FAKETIME_NO_CACHE=1",
               "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_SKIP_CMDS=python3"]


@contextlib.contextmanager
def wall_clocks(cluster):
    before = cluster.environment
    cluster.environment = [*before, *ENVIRONMENT]
    try:
        yield
    finally:
        cluster.environment = before


def set_wall_clock(node, hours):
    # Renamed: a program that read half of it would end.
    node.shell(f"echo {hours:+}h >{AHEAD}.new && mv {AHEAD}.new {AHEAD}")


def has_settable_clock(node, program):
    """Whether this running program looks at that one."""
    return "libfaketime" in node.shell(f"cat /proc/$(pgrep -o -x {program})/maps")
