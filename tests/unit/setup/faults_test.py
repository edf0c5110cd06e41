"""Disk errors on purpose: what the engine's options ask for is what its clients and logs see."""

import errno
import random
import subprocess

from harness.engines import EnginePair, EngineTest, main, until

META_READ, RESYNC_READ, DATA_WRITE, DATA_READ, MEMORY = 2, 8, 16, 32, 256


class Faults(EngineTest):
    def alone(self, kinds, rate):
        """A Primary without a peer, whose disk stays in use after errors."""
        host = self.host(options=[f"--enable-faults={kinds}", f"--fault-rate={rate}"])
        host.create()
        host.attach(host.new_disk(), "--on-io-error=pass_on")
        host.setup("primary", host.minor(), "--force")
        return host

    def simulated(self, host, what):
        until(lambda: f"***Simulating {what} failure" in host.log(), f"{what} in the log")

    def test_a_write_that_fails_is_an_error_for_the_client_and_reads_do_not_fail_before(self):
        host = self.alone(DATA_WRITE, 100)
        client = host.nbd()
        self.assertEqual(client.read(0, 4096), (0, bytes(4096)))
        self.assertEqual(host.state()[2], "UpToDate/DUnknown")
        self.assertEqual(client.write(0, b"x" * 4096), errno.EIO)
        self.simulated(host, "Data write")
        until(lambda: "holds the only current copy" in host.log(), "why the disk stays in use")
        self.assertEqual(host.state()[2], "UpToDate/DUnknown")

    def test_a_read_that_fails_is_an_error_for_the_client(self):
        host = self.alone(DATA_READ, 100)
        client = host.nbd()
        self.assertEqual(client.write(0, b"x" * 4096), 0)
        self.assertEqual(client.read(0, 4096)[0], errno.EIO)
        self.simulated(host, "Data read")

    def test_metadata_that_can_not_be_read_can_not_be_attached(self):
        host = self.host(options=[f"--enable-faults={META_READ}", "--fault-rate=100"])
        host.create()
        self.assertIn("(118) IO error(s) occurred during initial access to meta-data",
                      host.attach(host.new_disk(), code=10))
        self.simulated(host, "Meta-data read")

    def test_a_source_that_can_not_read_leaves_the_target_out_of_sync(self):
        alpha = self.host("alpha", [f"--enable-faults={RESYNC_READ}", "--fault-rate=100"])
        beta = self.host("beta")
        for host in (alpha, beta):
            host.create()
            host.attach(host.new_disk(), "--on-io-error=pass_on")
        for host, peer in ((alpha, beta), (beta, alpha)):
            host.connect(peer, "--protocol=C")
        alpha.wait_for("Connected")
        alpha.setup("primary", alpha.minor(), "--force")
        self.simulated(alpha, "Resync read")
        # What an application reads is of another kind.
        self.assertEqual(alpha.nbd().read(0, 4096), (0, bytes(4096)))
        self.assertGreater(beta.counters()["oos"], 0)

    def test_the_reserve_of_memory_is_enough_for_a_resync_and_for_writes_of_any_size(self):
        alpha, beta = (self.host(name, [f"--enable-faults={MEMORY}"]) for name in ("alpha", "beta"))
        for host in (alpha, beta):
            host.create()
            host.attach(host.new_disk())
        alpha.setup("primary", alpha.minor(), "--force")
        data = random.Random(1).randbytes(1 << 20)
        client = alpha.nbd()
        for offset in range(0, 15 << 20, 1 << 20):
            self.assertEqual(client.write(offset, data), 0)
        for host, peer in ((alpha, beta), (beta, alpha)):
            host.connect(peer, "--protocol=C")
        for sizes in ("512-1M", "4k-4k"):
            subprocess.run(["fio", "--name=x", "--ioengine=nbd", f"--uri=nbd+unix:///?socket={alpha.directory}/run/resources/r0/nbd",
                            "--rw=randwrite", f"--bsrange={sizes}", "--iodepth=256", "--size=8M", "--verify=crc32c",
                            "--verify_state_save=0"], check=True, capture_output=True, timeout=200)
        EnginePair(alpha, beta).in_sync()
        with open(f"{alpha.directory}/disk0", "rb") as one, open(f"{beta.directory}/disk0", "rb") as other:
            self.assertTrue(one.read(15 << 20) == other.read(15 << 20))
        for host in (alpha, beta):
            with open(f"/proc/{host.pids('lockstep-engine')[0]}/status", encoding="ascii") as file:
                self.assertLess(int(file.read().split("RssAnon:")[1].split()[0]), 6 << 10)

    def test_numbers_out_of_range_are_refused_by_name(self):
        for option in ("--enable-faults=64", "--fault-rate=101", "--fault-devs=x"):
            host = self.host(f"refused{len(self.hosts)}", [option])
            self.assertIn(f'"{option}" is not valid', host.setup("new-resource", "r0", code=10))


if __name__ == "__main__":
    main()
