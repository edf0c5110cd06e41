"""fio on a file system on /dev/drbd0: it writes, reads back and compares until it is told to end. For whoever can
run a script of bash on a node."""

import os
from collections.abc import Callable

from harness.commands import run

BEGIN = """
set -e
mkfs.ext4 -qF /dev/drbd0 && mount -o errors=remount-ro /dev/drbd0 /mnt
rm -f /run/load.*
cat >/run/load.fio <<E
[global]
directory=/mnt
size=4M
rw=randwrite
bsrange=4k-64k
verify=crc32c
verify_fatal=1
verify_state_save=0
randrepeat=0
loops={loops}
[direct]
ioengine=libaio
iodepth=16
direct=1
[journaled]
fsync=8
E
setsid flock /run/load.lock sh -c 'until [ -e /run/load.end ]; do fio /run/load.fio || exit; done
                                   touch /run/load.good' </dev/null >/run/load.log 2>&1 &
"""
WRITES = """
written() { drbdsetup status --statistics | grep -o 'written:[0-9]*'; }
before=$(written)
until [ "$(written)" != "$before" ]; do
    ! grep -s 'error\\|bad' /run/load.log || exit
    sleep 0.02
done
"""
END = """
touch /run/load.end && flock /run/load.lock umount /mnt
[ -e /run/load.good ] || { grep -iE 'error|bad|verify|err= *[1-9]' /run/load.log; tail -n 20 /run/load.log; exit 1; }
e2fsck -nf /dev/drbd0
"""
# Ends when there is another one, which need not be ready.
KILL_ENGINE = """
dead=$(pgrep -nx lockstep-engine) && kill -KILL $dead
while [ "$(pgrep -nx lockstep-engine || echo $dead)" = $dead ]; do sleep 0.01; done
"""


class VerifiedLoad:
    def __init__(self, shell: Callable[[str], str], loops: int = 1) -> None:
        self.shell, self.loops = shell, loops

    def __enter__(self) -> "VerifiedLoad":
        self.shell(BEGIN.format(loops=self.loops))
        self.goes_on()
        return self

    def __exit__(self, *_: object) -> None:
        self.shell(END)

    def goes_on(self) -> None:
        self.shell(WRITES)


def kernel_resends() -> bool:
    return run("dpkg", "--compare-versions", os.uname().release, "ge", "6.9", check=False).returncode == 0
