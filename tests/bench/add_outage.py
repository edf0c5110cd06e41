"""A client's outage during `lockstep add`, against the first pass of its copy, which has all 2 GiB to copy."""

import statistics
import time

from harness.corosync import Lines
from harness.life_cycle import ADD, ends_well, new_site

FILL = "cd /var/lib/records; head -c 2G /dev/urandom | split -b {size} -d -a 4 - file; sync -f ."
# The changes come when the server stops, so that no earlier pass can take them.
CHANGE = """[Service]
ExecStop=sh -c 'cd /var/lib/records; for each in $$(ls file* | shuf -n {files}); do \
dd if=/dev/urandom of=$$each bs=1M count={mebibytes} conv=notrunc status=none; done'
"""


def one_addition(stage: str, size: str, files: int) -> tuple[float, float]:
    with new_site("add-outage", stage, data_mebibytes=2560) as site:
        site.set_up()
        site.alpha.shell(FILL.format(size=size), seconds=300)
        site.alpha.write("/etc/systemd/system/records.service.d/change.conf", CHANGE.format(files=files, mebibytes=20 // files))
        site.alpha.run("systemctl", "daemon-reload")
        site.start_server()
        command = Lines(site.alpha.command(*ADD))
        command.wait(lambda line: line.startswith("+ mount"), 300)
        began = time.monotonic()
        command.wait(lambda line: "100 % of" in line, 900)
        copy = time.monotonic() - began
        since = len(site.acknowledged())
        ends_well(command, 900)
        site.check_records()
        return site.longest_pause(since), copy


def add_outage(bench) -> None:
    """A changed file is read whole, so large files cost more."""
    for name, size, files, goal in (("20 of 2,048 files", "1M", 20, 0.2), ("1 % of both of 2 files", "1G", 2, 0.2)):
        outages, copies = zip(*(one_addition(bench.stage, size, files) for _ in range(3)))
        bench.row(f"outage of add, {name} change", statistics.median(outages), "s", "the whole copy",
                  statistics.median(copies), goal, below=True)
