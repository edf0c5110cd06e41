"""What a crash under scattered writes costs on 2 TiB, with default options, and what the writes pay for that."""

import os
import signal
import subprocess

from harness.checks import until

from large_volumes import allocated, depth, median_latencies, spread, stride_of, warm_up
from servers import BareMirror, wait_until

VOLUME = 2 << 40


def crash_under_load(bench, primary, victim):
    warm_up(bench, primary.node, VOLUME)
    pid, before = victim.pid(), primary.status()["devices"][0]["written"]
    with subprocess.Popen(["fio", "--name=x", "--thread", f"--filename={primary.node}", "--direct=1", "--rw=randwrite", "--time_based",
                           "--runtime=600", "--norandommap", "--randrepeat=0", *spread(VOLUME), *depth(32)],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as load:
        until(lambda: primary.status()["devices"][0]["written"] > before + 4 * 60_000, "60,000 more writes", 60, 0.1)
        os.kill(pid, signal.SIGKILL)
        load.kill()


def read_mib(hosts):
    return [each.status()["devices"][0]["read"] / 1024 for each in hosts]


def allocated_mib(host):
    return os.stat(host.image).st_blocks / 2048


def report(bench, what, hosts, read_before):
    wait_until(lambda: all(each.all_disks_are("UpToDate") for each in hosts), "the resync after the crash", 3600)
    bench.row(f"{what}, read by a node", max(now - before for now, before in zip(read_mib(hosts), read_before)), "MiB",
              "a tenth of DRBD's log", 480, 1.0, below=True)


def power_loss(bench, what, hosts, victim):
    """The first host is Primary. Another one takes over if that is the victim."""
    crash_under_load(bench, hosts[0], victim)
    others = [each for each in hosts if each is not victim]
    wait_until(lambda: not any(each.all_disks_are("UpToDate") for each in others), "the peers to notice")
    victim.stop()
    wait_until(lambda: others[0].setup("primary", "0", check=False) == "", "the promotion")
    before = dict(zip(others, read_mib(others)))
    thin = allocated_mib(victim)
    victim.bring_up(is_new=False)
    report(bench, what, hosts, [before.get(each, 0) for each in hosts])
    bench.row(f"{what}, allocated on its thin disk", allocated_mib(victim), "MiB", "before the resync", thin, 1.02, below=True)


def killed_engine(bench, what, hosts):
    pid, before = hosts[0].pid(), read_mib(hosts)
    crash_under_load(bench, hosts[0], hosts[0])
    wait_until(lambda: not os.path.exists(f"/proc/{pid}/fd/0") and "role:Primary" in hosts[0].setup("status", check=False),
               "the new engine")
    report(bench, what, hosts, [0, *before[1:]])


def latency(bench, name, hosts):
    released = bench.released()
    earlier = allocated(released, f"released-{len(hosts)}", len(hosts), VOLUME, port=7930)
    for each in (hosts, earlier):
        warm_up(bench, each[0].node, VOLUME)
    images = [each.image for each in earlier]
    bare = BareMirror(bench, f"bare-{len(hosts)}", *images, port=7950)
    waiting = BareMirror(bench, f"waiting-{len(hosts)}", *images, port=7960, options=["--receipts"])
    seen = median_latencies(bench, stride_of(VOLUME), ours=hosts[0].node, released=earlier[0].node, bare=bare.node, waiting=waiting.node)
    bench.row(f"{name}, spread writes, median latency", seen["ours"], "us", "the earlier release", seen["released"], 1.1, below=True)
    bench.row(f"{name}, the bare mirror with receipts, median latency", seen["waiting"], "us", "without them", seen["bare"], None)
    bare.stop()
    waiting.stop()
    for each in earlier:
        each.stop()
        os.unlink(each.image)


def crashes(bench):
    for name, count in (("pair", 2), ("three replicas", 3)):
        for recovery in ("no", "yes"):
            hosts = allocated(bench, f"crashed-{count}-{recovery}", count, VOLUME, options=f"--recovery={recovery}")
            if recovery == "no":
                power_loss(bench, f"{name}, crashed Secondary", hosts, hosts[1])
                power_loss(bench, f"{name}, crashed Primary", hosts, hosts[0])
            else:
                if bench.released_stage:
                    latency(bench, name, hosts)
                killed_engine(bench, f"{name}, killed engine", hosts)
            for each in hosts:
                each.stop()
                os.unlink(each.image)
