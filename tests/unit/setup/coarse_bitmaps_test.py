"""Disks of DRBD 9.3, on which a bit of the bitmap covers more than 4 KiB."""

import os
import signal

from harness.engines import DRBDMETA, MIB, EnginePair, EngineTest, main, until

SIZE = 40 << 30
# In the first page of the bitmap, in the next, and in another stored page whatever the granularity is.
OFFSETS = (4096, 130 * MIB + 8192, (39 << 30) + 5 * MIB)


class CoarseBitmaps(EngineTest):
    def meta(self, host, *words, version="v09", code=0, **options):
        done = host.run("--force", host.minor(), version, f"{host.directory}/disk", "internal", *words, program=DRBDMETA, **options)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def up(self, host):
        self.meta(host, "apply-al")
        host.create()
        host.attach(f"{host.directory}/disk")

    def new_host(self, name, granularity):
        host = self.host(name)
        with open(f"{host.directory}/disk", "wb") as file:
            file.truncate(SIZE)
        self.meta(host, "create-md", "3")
        dump = self.meta(host, "dump-md").replace("bm-byte-per-bit 4096", f"bm-byte-per-bit {granularity}")
        self.meta(host, "restore-md", input=dump)
        self.up(host)
        return host

    def story(self, granularity):
        alpha, beta = self.new_host("alpha", granularity), self.new_host("beta", granularity)
        alpha.connect(beta), beta.connect(alpha)
        alpha.wait_for("Connected")
        alpha.setup("new-current-uuid", alpha.minor(), "--clear-bitmap")
        EnginePair(alpha, beta).in_sync()
        self.assertGreater(alpha.device()["size"], (SIZE >> 10) - 4096 * 4096 // granularity - 48)
        beta.setup("disconnect", "r0")
        alpha.setup("primary", alpha.minor())
        client = alpha.nbd()
        for offset in OFFSETS:
            self.assertEqual(client.write(offset, b"x" * 4096), 0)
        client.close()
        self.assertEqual(alpha.counters()["oos"], 3 * 4)
        until(lambda: alpha.run("down", "r0").returncode == 0, "the client to have left")
        self.up(alpha)
        self.assertEqual(alpha.counters()["oos"], 3 * granularity // 1024)

        alpha.setup("primary", alpha.minor())
        self.assertEqual(alpha.nbd().write(1001 * 4 * MIB, b"x" * 4096), 0)
        for pid, _ in sorted(alpha.processes(), key=lambda each: each[1] == "lockstep-engine"):
            os.kill(pid, signal.SIGKILL)
        until(lambda: not alpha.processes(), "the crash")
        self.up(alpha)
        self.assertEqual(alpha.counters()["oos"], 3 * granularity // 1024 + 4096)

        alpha.connect(beta), beta.connect(alpha)
        EnginePair(alpha, beta).in_sync()
        alpha.setup("down", "r0")
        with open(f"{beta.directory}/disk", "rb") as file:
            for offset in (*OFFSETS, 1001 * 4 * MIB):
                self.assertEqual(os.pread(file.fileno(), 4096, offset), b"x" * 4096)
        self.up(alpha)
        self.assertEqual(alpha.counters()["oos"], 0)
        alpha.setup("down", "r0")
        self.assertIn("Keep v09", self.meta(alpha, "create-md", version="v08", code=20))
        self.assertIn(f"bm-byte-per-bit {granularity};", self.meta(alpha, "dump-md"))

    def test_marks_survive_with_a_bit_for_8_kib(self):
        self.story(8 << 10)

    def test_marks_survive_with_a_bit_for_1_mib(self):
        self.story(MIB)


if __name__ == "__main__":
    main()
