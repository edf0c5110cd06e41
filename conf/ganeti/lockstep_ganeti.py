"""Lets Ganeti use Lockstep, which has neither /proc/drbd nor /sys/module/drbd.

Every Python process loads this file through lockstep_ganeti.pth, because Ganeti also starts its programs from cron and
by SSH. Nothing changes in a process that does not import Ganeti's DRBD module.
"""

import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

# Ganeti's resources are in no drbd.conf, so drbdadm would fail as their helper, and stop each resync.
HELPER = "/bin/true"


def adapt(drbd: ModuleType) -> None:
    def proc_info() -> object:
        result = drbd.utils.RunCmd(["drbdsetup", "proc"])
        if result.failed:
            drbd.base.ThrowError("drbdsetup proc failed (%s): %s", result.fail_reason, result.output)
        return drbd.DRBD8Info.CreateFromLines(result.stdout.splitlines())

    drbd.DRBD8.GetProcInfo = staticmethod(proc_info)
    drbd.DRBD8.GetUsermodeHelper = staticmethod(lambda: HELPER)
    os.environ["LOCKSTEP_ENGINE_OPTIONS"] = f"{os.environ.get('LOCKSTEP_ENGINE_OPTIONS', '')} --helper={HELPER}"


class AdaptingLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        adapt(module)


class DrbdFinder:
    def find_spec(self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(fullname, path, target) if fullname == "ganeti.storage.drbd" else None
        if spec is not None and spec.origin is not None:
            spec.loader = AdaptingLoader(fullname, spec.origin)
        return spec


def install() -> None:
    sys.meta_path.insert(0, DrbdFinder())
