"""The cells of the fault matrix: which fault occurs where, and what it may cost."""

import functools
import signal
from dataclasses import dataclass, replace
from typing import Callable

from harness.checks import SLOWNESS
from harness.corosync import TOKEN
from harness.matrix import faults
from harness.matrix.cluster import TOPOLOGIES
from harness.matrix.faults import CLIENT, REPLICATION, briefly, dropped, flapping, killed, slow, stopped, unplugged
from harness.matrix.pacemaker import AGENT

DETECTION = 2.2 * TOKEN / 1000 / SLOWNESS
NODE_LOST = DETECTION + 2
DEVICE = 2  # until the quorum device has voted


@dataclass(frozen=True)
class Row:
    part: str
    fault: str
    inject: Callable
    on_primary: float | None  # the longest outage in seconds; None: the fault does not occur there
    elsewhere: float | None
    named: tuple = ()  # the monitors must name one of these parts
    undisturbed: bool = False  # on the Primary too, the service is neither restarted nor moved
    warned: tuple = ()  # as `named`, but the part is only slow or is repaired meanwhile, so a warning will do
    cause: str = ""  # the verdict must give it


def process_rows(part, name, ends):
    """Of a daemon that the data path does not need."""
    row = functools.partial(Row, part, on_primary=0, elsewhere=0, undisturbed=True)
    seen_as = (part,) if part == "lockstepd" else ABSENT + ("lockstepd",)
    return [row("dies", ends(name), named=(part,)),
            row("hangs", stopped(name), named=(part,)),
            row("slow", slow(stopped(name)), warned=(part,)),
            row("restarts", briefly(ends(name, signal.SIGTERM)), warned=seen_as),
            row("flaps", flapping(ends(name)), warned=seen_as)]


ABSENT = ("node", "corosync")
WITHOUT_RECOVERY = "dies-without-recovery"  # as before Linux 6.9
ROWS = [
    Row("node", "dies", faults.power_loss, NODE_LOST, DETECTION, ABSENT),
    Row("node", "hangs", stopped(), NODE_LOST, DETECTION, ABSENT),
    Row("node", "partitioned", unplugged(CLIENT, REPLICATION), NODE_LOST, DETECTION, ABSENT),
    Row("node", "slow", slow(stopped()), 1, 1, undisturbed=True, warned=("lockstepd",)),
    Row("node", "brief", briefly(stopped()), 10, DETECTION, warned=ABSENT + ("lockstepd",)),
    Row("client-network", "dies", unplugged(CLIENT), 10, DETECTION, ABSENT),
    Row("client-network", "dies-alone", unplugged(CLIENT), 10, 0, ("client-network",)),  # corosync is on eth1
    Row("client-network", "hangs", dropped(CLIENT), 10, DETECTION, ABSENT),
    Row("client-network", "sends-only", dropped(CLIENT, sent=False), 10, DETECTION, ABSENT),
    Row("client-network", "receives-only", dropped(CLIENT, received=False), 10, DETECTION, ABSENT),
    Row("client-network", "lossy", dropped(CLIENT, percent=5), 2, 0, undisturbed=True, warned=("cluster-network",)),
    Row("client-network", "slow", faults.throttled(CLIENT), 1, 0, undisturbed=True, warned=("cluster-network",)),
    Row("client-network", "brief", briefly(dropped(CLIENT)), 3, 0, undisturbed=True,
        warned=ABSENT + ("cluster-network",)),
    Row("client-network", "flaps", flapping(unplugged(CLIENT)), 10, DETECTION, warned=ABSENT),
    Row("replication", "dies", unplugged(REPLICATION), 10, 2, ("replication",)),
    Row("replication", "sends-only", dropped(REPLICATION, sent=False), 10, 2, ("replication",)),
    Row("replication", "receives-only", dropped(REPLICATION, received=False), 10, 2, ("replication",)),
    Row("replication", "lossy", dropped(REPLICATION, percent=5), 10, 3, warned=("replication",)),
    Row("replication", "slow", faults.throttled(REPLICATION), 1, 1, undisturbed=True, warned=("replication",)),
    Row("replication", "brief", briefly(dropped(REPLICATION)), 4, 2, undisturbed=True, warned=("replication",)),
    Row("replication", "brief-everywhere", briefly(dropped(REPLICATION, everywhere=True)), 4, None, undisturbed=True,
        warned=("replication",)),
    Row("replication", "reset-everywhere", briefly(unplugged(REPLICATION, everywhere=True)), 4, None, undisturbed=True,
        warned=("replication",)),
    Row("replication", "flaps", flapping(unplugged(REPLICATION)), 10, 2, warned=("replication",)),
    Row("disk", "dies", faults.disk_errors("sdb1", "read", "write"), 0, 0, ("disk",), undisturbed=True),
    Row("disk", "full", faults.disk_errors("sdb1", "write"), 0, 0, ("disk",), undisturbed=True),
    Row("disk", "hangs", faults.disk_hung("sdb1"), 32, 32, ("disk",), undisturbed=True),
    Row("disk", "slow", slow(faults.disk_hung("sdb1"), 0.7), 2, 2, undisturbed=True, warned=("disk",)),
    Row("disk", "brief", briefly(faults.disk_errors("sdb1", "read", "write")), 0, 0, undisturbed=True, warned=("disk",)),
    Row("disk", "flaps", flapping(faults.disk_hung("sdb1")), 4, 4, undisturbed=True, warned=("disk",)),
    Row("system-disk", "dies", faults.system_disk_dead, 0, 0, ("system-disk",), undisturbed=True),
    Row("system-disk", "full", faults.system_disk_full, 0, 0, ("system-disk",), undisturbed=True),
    Row("system-disk", "hangs", faults.disk_hung("sda1"), 0, 0, ("system-disk",), undisturbed=True),
    Row("system-disk", "slow", slow(faults.disk_hung("sda1"), 3.5), 0, 0, undisturbed=True, warned=("system-disk",)),
    Row("engine", "dies", killed("lockstep-engine"), 2, 1, undisturbed=True, warned=("engine",)),
    Row("engine", WITHOUT_RECOVERY, killed("lockstep-engine"), 2, None, warned=("engine",)),
    Row("engine", "hangs", stopped("lockstep-engine"), 12, 3, ("engine",)),
    Row("engine", "hangs-with-keeper", stopped("lockstep-engine", "lockstep-keeper"), 22, None, ("engine",)),
    Row("engine", "slow", slow(stopped("lockstep-engine")), 1, 1, undisturbed=True, warned=("engine",)),
    Row("engine", "brief", briefly(stopped("lockstep-engine")), 4, 3, undisturbed=True, warned=("engine",)),
    Row("engine", "flaps", flapping(stopped("lockstep-engine")), 12, 3, warned=("engine",)),
    Row("keeper", "dies", killed("lockstep-keeper"), 3, 1, warned=("keeper",)),
    Row("keeper", "hangs", stopped("lockstep-keeper"), 3, 1, warned=("keeper",)),
    Row("keeper", "brief", briefly(stopped("lockstep-keeper")), 0, 0, undisturbed=True, warned=("keeper",)),
    Row("fence-handler", "dies", faults.handler_fails_once("kill -KILL $$"), None, DETECTION + 1,
        warned=("fence-handler",)),
    Row("fence-handler", "hangs", faults.handler_fails_once("sleep 1000"), None, DETECTION + 7, warned=("fence-handler",)),
    *process_rows("lockstepd", "lockstepd", faults.daemon_ended),
    *process_rows("corosync", "corosync", faults.daemon_ended),
    Row("address-lease", "dies", killed("lockstep-address"), 0, None, undisturbed=True, warned=("address-lease",)),
    Row("address-lease", "hangs", stopped("lockstep-address"), 2, None, undisturbed=True, warned=("address-lease",)),
    Row("service", "dies", killed("commit_log"), 10, None, warned=("service",)),
    Row("service", "hangs", stopped("commit_log"), 14, None, warned=("service",)),
    Row("service", "brief", briefly(stopped("commit_log")), 2.5, None, undisturbed=True, warned=("service",)),
    Row("service", "broken", faults.service_broken, 11, None, ("service",)),
    Row("file-system", "dies", faults.file_system_shut_down, 14, None, warned=("service",)),
    Row("program", "missing", faults.file_missing("/usr/bin/commit_log"), None, 0, ("takeover",),
        cause="there is no program commit_log"),
    Row("quorum-device", "dies", faults.quorum_device_dead, 0, None, undisturbed=True, warned=("quorum-device",),
        cause="quorum device"),
    Row("fencing-device", "dies", faults.switch_fails("broken"), 0, None, ("fencing-device",), undisturbed=True),
    Row("fencing-device", "hangs", faults.switch_fails("hung"), 0, None, ("fencing-device",), undisturbed=True),
]
# Pacemaker fences a lost node, and runs one agent after the other.
TRANSITION = 6
MONITOR = 10  # the interval of the examples
FENCED = NODE_LOST + TRANSITION
PACEMAKER_ROWS = [
    Row("node", "dies", faults.power_loss, FENCED, FENCED, ABSENT),
    Row("node", "hangs", stopped(), FENCED, FENCED, ABSENT),
    Row("node", "partitioned", unplugged(CLIENT, REPLICATION), FENCED, FENCED, ABSENT),
    Row("client-network", "dies", unplugged(CLIENT), FENCED, FENCED, ABSENT),
    Row("replication", "dies", unplugged(REPLICATION), MONITOR + TRANSITION, 5, ("replication",)),
    Row("replication", "brief", briefly(dropped(REPLICATION)), 5, 5, undisturbed=True, warned=("replication",)),
    Row("disk", "dies", faults.disk_errors("sdb1", "read", "write"), TRANSITION, 0, ("disk",)),
    Row("system-disk", "dies", faults.system_disk_dead, 0, 0, ("system-disk",), undisturbed=True),
    Row("engine", "dies", killed("lockstep-engine"), 2 + TRANSITION, 5, warned=("engine",)),
    Row("engine", WITHOUT_RECOVERY, killed("lockstep-engine"), 2 + TRANSITION, None, warned=("engine",)),
    Row("engine", "hangs", stopped("lockstep-engine"), 9 + TRANSITION, 5, ("engine",)),
    Row("engine", "brief", briefly(stopped("lockstep-engine")), 5, 5, undisturbed=True, warned=("engine",)),
    Row("keeper", "dies", killed("lockstep-keeper"), 2 + TRANSITION, 5, warned=("keeper",)),
    Row("lockstepd", "dies", faults.daemon_ended("lockstepd"), 0, 0, ("lockstepd",), undisturbed=True),
    Row("lockstepd", "hangs", stopped("lockstepd"), 0, 0, ("lockstepd",), undisturbed=True),
    Row("corosync", "dies", faults.daemon_ended("corosync"), FENCED, FENCED, ABSENT),
    Row("service", "dies", killed("commit_log"), MONITOR + TRANSITION, None),
    Row("service", "broken", faults.then_cleaned_up(faults.service_broken), MONITOR + TRANSITION, None),
    Row("file-system", "dies", faults.then_cleaned_up(faults.file_system_shut_down), MONITOR + TRANSITION, None),
    Row("program", "missing", faults.file_missing(AGENT), None, 0, ("takeover",), cause=f"there is no agent {AGENT}"),
    Row("fencing-device", "dies", faults.then_cleaned_up(faults.switch_fails("broken")), 0, None, undisturbed=True,
        cause="fencing device"),
    Row("pacemaker", "maintenance", faults.by_commands("crm maintenance on", "crm maintenance off"), 0, None,
        undisturbed=True, cause="the cluster is in maintenance mode"),
    Row("pacemaker", "unmanaged", faults.by_commands("crm resource unmanage log", "crm resource manage log"), 0, None,
        undisturbed=True, cause="log is unmanaged"),
    Row("pacemaker", "ban", faults.by_commands("crm resource ban service beta", "crm resource clear service"), None, 0,
        cause="bans service from beta"),
    Row("pacemaker", "standby", faults.by_commands("crm node standby", "crm node online"), TRANSITION, 2,
        cause="Not safe"),
    Row("pacemaker", "hangs", stopped("pacemakerd", "pacemaker-based"), None, 0, cause="Unknown whether it is safe"),
]
ROLES = {"primary": "alpha", "secondary": "beta", "voter": "gamma"}


def is_meaningful_under_pacemaker(topology, role, row):
    if role == "voter":
        return topology.name == "pacemaker_pair" and (row.part, row.fault) == ("node", "dies")
    if topology.name == "pacemaker_pair":
        return True
    if topology.name == "pacemaker_alone":  # without a daemon, no monitor says Safe
        return not row.cause and row.part not in ("lockstepd", "system-disk")
    if topology.name == "pacemaker_three":
        return row.part in ("node", "replication", "disk", "engine") and row.fault in ("dies", "hangs")
    return row.part in ("node", "fencing-device") and row.fault != "hangs"


def is_meaningful(topology, role, row):
    if (row.on_primary if role == "primary" else row.elsewhere) is None:
        return False
    if topology.has_pacemaker:
        return is_meaningful_under_pacemaker(topology, role, row)
    if topology.has_device or row.part == "quorum-device":
        return topology.has_device and role != "voter" and row.fault in ("dies", "hangs", "partitioned") and (
            row.part in ("node", "client-network", "replication", "corosync", "quorum-device"))
    if row.part in ("file-system", "program"):
        return topology.name in ("pair", "three") and role != "voter"
    if role == "voter" and (topology.nodes == topology.disks or row.part in ("disk", "fence-handler") or
                            row.fault == "dies-alone" or (
            topology.hosts == 2 and row.part in ("replication", "engine", "keeper"))):
        return False
    if row.part in ("fence-handler", "fencing-device"):
        return topology.hosts == 2 if row.part == "fence-handler" else topology.fenced
    if row.fault in ("slow", "lossy", "flaps", "full", "dies-alone") or row.part in ("keeper", "address-lease", "service"):
        return topology.name in (("tiebreaker",) if role == "voter" else ("pair", "three"))  # one for each arbiter
    # Beside a majority, a fencing device matters only where a replica or its daemon is lost.
    return not topology.name.startswith("fenced") or (
        (role == "primary" or (role, row.fault) == ("secondary", "dies")) and not row.fault.endswith("only") and
        row.part in ("node", "client-network", "replication", "engine", "lockstepd", "corosync"))


def adapted(topology, row):
    """Without lockstepd, the agent's monitor is the first to notice a fault of the engine or its disk. It waits
    for half its timeout, and nobody attaches a disk again."""
    if not topology.has_daemon:
        later = {"engine": 2 * MONITOR, "keeper": MONITOR, "disk": MONITOR}.get(row.part, 0) * (not row.undisturbed)
        inject = faults.then_attached(row.inject) if row.part == "disk" else row.inject
        return replace(row, inject=inject, on_primary=row.on_primary + later, named=(), warned=())
    if topology.has_device and row.part in ("node", "client-network", "corosync") and not row.undisturbed:
        return replace(row, on_primary=row.on_primary + DEVICE, elsewhere=row.elsewhere + DEVICE)
    return row


CELLS = {f"{topology.name}/{role}/{row.part}/{row.fault}": (topology, role, adapted(topology, row))
         for rows in (ROWS, PACEMAKER_ROWS) for row in rows for role in ROLES for topology in TOPOLOGIES.values()
         if topology.has_pacemaker == (rows is PACEMAKER_ROWS) and is_meaningful(topology, role, row)}
