"""A client's outage when the Primary loses power while the standby rehearses. The control is the same loss without a rehearsal."""

import statistics

from harness.checks import until
from harness.corosync import Lines
from harness.life_cycle import ADD, new_site


def one_loss(stage: str, is_rehearsing: bool) -> float:
    with new_site("rehearsal-outage", stage) as site:
        site.set_up()
        site.start_server()
        site.alpha.run(*ADD, seconds=240)
        site.until_safe("db")
        if is_rehearsing:
            Lines(site.gamma.command("lockstep", "rehearse", "db", "--check", "exec sha256sum /dev/zero"))
            until(lambda: site.beta.try_run("pgrep", "-x", "sha256sum").returncode == 0, "the check runs", 60)
        since = len(site.acknowledged()) - 1
        site.alpha.power_off()
        site.check_records()
        return site.longest_pause(since)


def rehearsal_outage(bench) -> None:
    beside, without = zip(*((one_loss(bench.stage, True), one_loss(bench.stage, False)) for _ in range(min(bench.runs, 3))))
    bench.row("power loss during a rehearsal", statistics.median(beside), "s", "without one", statistics.median(without), 1.1, below=True)
