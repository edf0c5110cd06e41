"""What TLS, compression and digests cost the main thread of the Primary's engine, and what its worker threads take over."""

import functools
import time

from encryption import CertifiedEngine, make_certificates
from large_volumes import in_turns, median_latencies
from request_cost import load, timed
from servers import Engine, cpu_us, main_thread_us, synced

# The class of the engines, and their net options.
LINKS = {"clear text": (Engine, []), "TLS": (CertifiedEngine, []), "compression": (Engine, ["--compress=yes"]),
         "crc32c": (Engine, ["--data-integrity-alg=crc32c"]), "sha256": (Engine, ["--data-integrity-alg=sha256"])}


def large_writes(bench, primary):
    """The main thread's and the engine's us for each, and MiB/s."""
    engine = primary.pid()
    main, whole, began = main_thread_us(engine), cpu_us(engine), time.monotonic()
    count, _ = load(primary.node, "randwrite", "1M", *timed(bench), "--buffer_compress_percentage=50", "--buffer_compress_chunk=256")
    return (main_thread_us(engine) - main) / count, (cpu_us(engine) - whole) / count, count / (time.monotonic() - began)


def workers(bench):
    make_certificates(bench)
    builds = {"now": bench}
    if bench.released_stage:
        builds["then"] = bench.released()
    for number, (link, (kind, options)) in enumerate(LINKS.items()):
        pairs = {}
        for name, build in builds.items():
            port = 7940 + 4 * number + 2 * len(pairs)
            pairs[name] = (kind(build, f"worker-{port}", port, port + 1, size=136 << 20, device_nodes=True),
                           kind(build, f"worker-{port + 1}", port + 1, port, size=136 << 20))
            synced(*pairs[name], "C", *options)
        seen = in_turns(bench, **{name: functools.partial(large_writes, bench, pair[0]) for name, pair in pairs.items()})
        bench.row(f"{link}, write of 1 MiB, main thread", seen["now"][0], "us", "the whole engine", seen["now"][1], None, below=True)
        if "then" in pairs:
            bench.row(f"{link}, write of 1 MiB, main thread", seen["now"][0], "us", "the other build", seen["then"][0], None, below=True)
            bench.row(f"{link}, writes of 1 MiB", seen["now"][2], "MiB/s", "the other build", seen["then"][2], 0.95)
            single = median_latencies(bench, **{name: pair[0].node for name, pair in pairs.items()})
            bench.row(f"{link}, median latency of a write", single["now"], "us", "the other build", single["then"], 1.05, below=True)
        for each in sum(pairs.values(), ()):
            each.stop()
