"""The cost of TLS: two pairs in turns, one with it and one without."""

import os

from large_volumes import median_latencies
from servers import BareMirror, Engine, run, synced, wait_until


class CertifiedEngine(Engine):
    """It sees its certificate in a private overlay of /etc."""

    def connect(self, protocol):
        self.setup("connect", "r0", *self.addresses, f"--protocol={protocol}", "--max-buffers=8192", "--tls=yes")

    def setup(self, *words, check=True):
        if words[0] != "new-resource":
            return super().setup(*words, check=check)
        return run("unshare", "--mount", "sh", "-c", 'mount -t overlay -o "lowerdir=$0:/etc" overlay /etc && exec "$@"',
                   f"{self.bench.directory}/etc", f"{self.bench.stage}/usr/sbin/drbdsetup", *words, env=self.environment)


def cipher_mib_per_second():
    said = run("openssl", "speed", "-mr", "-seconds", "1", "-bytes", "16384", "-evp", "aes-128-gcm")
    return float(next(line for line in said.splitlines() if line.startswith("+F:")).split(":")[-1]) / (1 << 20)


def make_certificates(bench):
    if not os.path.exists(f"{bench.directory}/etc/tlshd.d"):
        run(f"{bench.stage}/usr/sbin/lockstep", "certificates", "--directory", f"{bench.directory}/etc", "127.0.0.1")
        os.rename(f"{bench.directory}/etc/127.0.0.1", f"{bench.directory}/etc/tlshd.d")


def tls(bench):
    make_certificates(bench)
    clear = Engine(bench, "left-plain", 7895, 7896, device_nodes=True), Engine(bench, "right-plain", 7896, 7895)
    secured = CertifiedEngine(bench, "left-tls", 7891, 7892, device_nodes=True), CertifiedEngine(bench, "right-tls", 7892, 7891)
    for pair in (clear, secured):
        synced(*pair, "C")
    wait_until(lambda: "tls:yes" in secured[0].setup("status"), "a link with TLS")
    targets = {"no": clear[0].node, "yes": secured[0].node}
    bare = {name: BareMirror(bench, name, *(each.image for each in pair), port=port, options=options)
            for name, pair, port, options in (("bare-no", clear, 7897, []), ("bare-yes", secured, 7898, ["--tls"]))}
    single = median_latencies(bench, **targets, **{name: each.node for name, each in bare.items()})
    bench.row("TLS, median latency of a write", single["yes"], "us", "clear text", single["no"], 1.2, below=True)
    bench.row("bare mirror, TLS, median latency of a write", single["bare-yes"], "us", "clear text", single["bare-no"], None)
    large = bench.compare(targets, "write", "1M", 8)
    bench.row("TLS, write 1M depth 8", large["yes"][1], "MiB/s", "clear text", large["no"][1], None)
    bench.row("TLS, write 1M depth 8", large["yes"][1], "MiB/s", "openssl speed of AES-128-GCM", cipher_mib_per_second(), None)
    for each in (*bare.values(), *clear, *secured):
        each.stop()
