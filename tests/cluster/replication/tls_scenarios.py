"""TLS and shared secrets on the link, for two hosts and for three.

    tls_scenarios.py STAGE 2|3     prints TAP
"""

import os
import re
import sys
import time

from harness.checks import ended, expect, same, until
from harness.file_copies import copy_files
from harness.nodes import Cluster
from harness.resources import Resource, status
from harness.runner import main, run_scenarios

TLS = "tls yes; "
PEER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "tls_peer.py")
CHECK = "/usr/lib/drbd/check_drbd"
CAPTURE = """
import socket, subprocess
tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
tap.bind(("eth0", 0))
subprocess.run("yes known plaintext | dd of=/dev/drbd0 bs=32k count=1 seek=1900 iflag=fullblock oflag=direct status=none",
               shell=True, check=True)
seen = b""
while len(seen) < 32768:
    seen += tap.recv(1 << 17)
print(b"known plaintext" in seen, end="")
"""
# Writes a forged record into the engine's connections.
GARBAGE = """
import contextlib, ctypes, os, re, subprocess
PIDFD_GETFD = 438
sockets = re.findall(r'engine",pid=(\\d+),fd=(\\d+)', subprocess.getoutput("ss -tpn state established"))
# All copies come first: after a write, the engine's next connection may get the same descriptor numbers.
for copy in [ctypes.CDLL(None).syscall(PIDFD_GETFD, os.pidfd_open(int(pid)), int(number), 0) for pid, number in sockets]:
    with contextlib.suppress(OSError):
        os.write(copy, bytes.fromhex("17 0303 0020") + bytes(32))
"""


class Hosts(Resource):
    def certify(self, node, name=None, options="", clock=""):
        self.alpha.shell(f"{clock} lockstep certificates {options} {name or node.name}")
        copy_files(self.alpha, f"/etc/lockstep-ca/{name or node.name}", node, "/etc/tlshd.d")

    def begin(self, net=TLS, clients=()):
        self.alpha.try_run("drbdsetup", "secondary", "0", "--force")  # ends the writer of a failed scenario
        self.take_down(clients=clients, net=net)
        for node in self.hosts:
            self.certify(node)
            node.shell("rm -f /etc/tlshd.conf /run/lockstep/r0.log; drbdadm --force create-md r0 && drbdadm up r0")
        self.first_sync()

    def leaks(self):
        return {"True": True, "False": False}[self.alpha.run("python3", "-c", CAPTURE)]

    def are_encrypted(self):
        return {each["tls"] for node in self.hosts for each in status(node)["connections"]}


def reconnect(node):
    node.shell("drbdadm disconnect r0 && drbdadm connect r0")


def names_cause(node, text):
    for command in ("drbdsetup status --verbose r0", CHECK, "cat /run/lockstep/r0.log"):
        until(lambda its=command: text in node.try_run(*its.split()).stdout, f"{node.name}: {command} says {text!r}")


def the_link_carries_all_data_and_no_plaintext(hosts):
    hosts.begin()
    same(hosts.are_encrypted(), {True})
    expect(not hosts.leaks(), "the capture holds the plaintext")
    hosts.alpha.shell("fio --name=x --filename=/dev/drbd0 --direct=1 --ioengine=libaio --iodepth=64 --rw=randwrite "
                      "--bsrange=512-1M --size=60M --loops=2 --verify=crc32c --verify_state_save=0")
    hosts.all_equal()
    for node in hosts.hosts:
        same(node.run("drbdadm", "-d", "adjust", "r0"), "")
        ended(node.try_run(CHECK), 0)


def tls_is_switched_on_and_off_under_a_writer(hosts):
    hosts.begin("")
    expect(hosts.leaks(), "the capture does not even see clear text")
    writer = hosts.writer(hosts.alpha)
    for net in (TLS, ""):
        hosts.configure(net=net)
        ended(hosts.alpha.try_run("drbdadm", "adjust", "r0"), 0, "the peer has another tls setting")
        hosts.each("drbdadm", "adjust", "r0")
        if net:
            names_cause(hosts.alpha, "not encrypted yet")
        same(hosts.are_encrypted(), {not net})
        for node in hosts.hosts[1:]:
            reconnect(node)
            hosts.in_sync()
            writer.wait_for_more(20)
        same(hosts.are_encrypted(), {bool(net)})
    writer.end()
    hosts.has_all(hosts.alpha)
    hosts.all_equal()


def a_bad_certificate_is_named_and_a_new_one_needs_no_command(hosts):
    alpha, beta = hosts.alpha, hosts.beta

    def foreign():
        beta.shell("lockstep certificates --directory /tmp/other beta && cp /tmp/other/beta/tls.* /etc/tlshd.d")

    for spoil, cause in ((lambda: hosts.certify(beta, "gamma"), "not for the name beta"),
                         (lambda: hosts.certify(beta, options="--days 1", clock="faketime '3 days ago'"), "has expired"),
                         (foreign, "a CA that this node does not trust")):
        hosts.begin()
        spoil()
        ended(beta.try_run("lockstep", "doctor"), 1, "the peers would refuse it")
        reconnect(beta)
        names_cause(alpha, cause)
        names_cause(beta, "the peer refuses this node's certificate")
        same({each["peer-role"] for each in status(beta)["connections"]}, {"Unknown"})
        hosts.certify(beta)
        hosts.in_sync()
        ended(alpha.try_run(CHECK), 0)


def tls_on_one_side_is_named_on_both(hosts):
    hosts.begin()
    hosts.beta.write("/etc/drbd.conf", hosts.text())
    hosts.beta.shell("drbdadm down r0 && drbdadm up r0")
    names_cause(hosts.alpha, "the peer does not use TLS")
    names_cause(hosts.beta, "the peer uses TLS")
    hosts.adjust(net=TLS)


def unusable_files_are_named_and_tlshds_configuration_counts(hosts):
    hosts.begin()
    beta = hosts.beta
    beta.shell("rm -rf /etc/elsewhere; mv /etc/tlshd.d /etc/elsewhere")
    reconnect(beta)
    hosts.in_sync()
    expect("continues with the previous files" in beta.run("cat", "/run/lockstep/r0.log"), "the log is silent")
    ended(beta.try_run("lockstep-exporter", "--once"), 0, "lockstep_certificate_expiry_timestamp_seconds 0")
    beta.shell("drbdadm down r0 && drbdadm up r0")
    names_cause(beta, "/etc/tlshd.d/tls.crt: cannot be opened")
    config = "".join(f"[authenticate.{role}]\n#x509.truststore= <pathname>\nx509.certificate= /etc/elsewhere/tls.crt\n"
                     "x509.private_key=/etc/elsewhere/tls.key\nx509.truststore = /etc/elsewhere/ca.crt\n"
                     for role in ("client", "server"))
    for wrong, cause in (("/dev/zero", "larger than"), ("/etc", "Is a directory"), ("/etc/hosts", "holds no unencrypted")):
        beta.write("/etc/tlshd.conf", config.replace("/etc/elsewhere/tls.key", wrong))
        ended(beta.try_run("lockstep", "doctor"), 1, wrong, cause)
    beta.shell("mkdir -p /etc/tlshd && echo '[authenticate.client]' >/etc/tlshd/config")  # the package's template
    beta.write("/etc/tlshd.conf", config)
    hosts.in_sync()
    hosts.alpha.shell(r"""cd /etc/lockstep-ca && : >/tmp/index &&
        printf '[ca]\ndefault_ca=ca\ndatabase=/tmp/index\ndefault_md=sha256\n' >/tmp/ca.cnf &&
        ca='openssl ca -config /tmp/ca.cnf -cert ca.crt -keyfile ca.key' &&
        $ca -revoke beta/tls.crt && $ca -gencrl -crldays 1 -out /etc/revoked &&
        printf '[authenticate.%s]\nx509.crl=/etc/revoked\n' client server >/etc/tlshd.conf""")
    reconnect(beta)
    names_cause(hosts.alpha, "certificate revoked")
    expect("a revocation list expires within" in hosts.alpha.try_run("lockstep", "doctor").stdout, "doctor is silent")


def a_hung_read_of_the_certificate_stops_neither_link_nor_metrics(hosts):
    hosts.begin()
    beta = hosts.beta
    beta.shell("rm /etc/tlshd.d/tls.crt; mkfifo /etc/tlshd.d/tls.crt; "
               "sleep 600 <>/etc/tlshd.d/tls.crt >/dev/null 2>&1 & echo $! >/run/silent")
    try:
        metrics = beta.run("lockstep-exporter", "--once")
        expect("UpToDate" in metrics and "certificate_expiry" not in metrics, metrics)
        reconnect(beta)
        hosts.in_sync()
    finally:
        beta.shell("kill $(cat /run/silent); rm /etc/tlshd.d/tls.crt")


def another_implementation_needs_tls_1_3_and_a_certificate(hosts):
    hosts.begin()
    hosts.beta.run("drbdadm", "down", "r0")
    for kind, cause in (("anonymous", "did not return a certificate"), ("old", "unsupported protocol")):
        said = hosts.beta.try_run("python3", PEER, hosts.alpha.address, kind).stdout
        expect("83740267" not in said, said)
        names_cause(hosts.alpha, cause)
    ended(hosts.beta.try_run("python3", PEER, hosts.alpha.address, "good"), 0,
          "TLSv1.3 first packet: 83740267fffe ticket: False")


def stalled_handshakes_do_not_keep_the_peer_out(hosts):
    hosts.begin(TLS + "timeout 600; ")
    alpha, beta = hosts.alpha, hosts.beta
    beta.run("drbdadm", "disconnect", "r0")
    for _ in range(6):
        beta.shell(f"{{ python3 {PEER} {alpha.address} stalls 2>&1 & echo $! >>/run/stallers; }} | head -1")
        until(lambda: alpha.shell(f"ss -tnH state established dst {beta.address} | awk '$1'") == "",
              "the engine has read the start of the handshake")
    beta.run("drbdadm", "connect", "r0")
    hosts.in_sync()
    beta.shell("kill $(cat /run/stallers)")
    expect("handshake timed out" not in alpha.run("cat", "/run/lockstep/r0.log"), "the peer got in only after a timeout")


def one_corrupt_record_costs_no_connect_interval(hosts):
    hosts.begin(TLS + "connect-int 120; ")
    hosts.alpha.run("python3", "-c", GARBAGE)
    until(lambda: "TLS" in hosts.beta.shell("sed -n '/Resync done/,$p' /run/lockstep/r0.log"), "the failure is logged")
    hosts.in_sync()
    same(hosts.are_encrypted(), {True})


def an_expiry_is_announced(hosts):
    hosts.begin()
    expect("expires" not in hosts.beta.try_run("lockstep", "doctor").stdout, "a new certificate causes a warning")
    hosts.certify(hosts.beta, options="--days 10")
    expect(re.search("expires within 1[01] days", hosts.beta.try_run("lockstep", "doctor").stdout), "doctor is silent")
    metric = re.search(r"^lockstep_certificate_expiry\S+ (\d+)", hosts.beta.run("lockstep-exporter", "--once"), re.M)
    same(round((int(metric[1]) - time.time()) / 86400), 10)
    same(hosts.alpha.shell("find /etc/lockstep-ca /etc/tlshd.d -name '*.key' -perm /077"), "")
    ended(hosts.alpha.try_run("lockstep", "certificates", "../x,DNS:beta"), 1, "no host name")


def a_changed_secret_is_compared_at_adjust(hosts):
    secret = 'cram-hmac-alg sha256; shared-secret "{}"; '.format
    hosts.begin(secret("old-word"))
    hosts.configure(net=secret("new-word"))
    hosts.beta.write("/etc/drbd.conf", hosts.text(net=secret("new-wrod")))
    for node in hosts.hosts:
        ended(node.try_run("drbdadm", "adjust", "r0"), 0, "the peer has another shared-secret")
    names_cause(hosts.alpha, "The next connection would fail")
    hosts.adjust(net=secret("new-word"))
    for node in hosts.hosts:
        until(lambda its=node: its.try_run(CHECK).returncode == 0, "the warning has ended")
        expect("-word" not in node.run("cat", "/run/lockstep/r0.log"), "the log holds the secret")
    hosts.take_down(net='shared-secret "unused"; ')
    ended(hosts.alpha.try_run("drbdadm", "up", "r0"), 0, "no effect without cram-hmac-alg")


def a_replaced_engine_keeps_tls(hosts):
    hosts.begin()
    hosts.alpha.shell("drbdadm down r0 && LOCKSTEP_ENGINE_OPTIONS=--recovery=yes drbdadm up r0")
    hosts.in_sync()
    hosts.alpha.shell("drbdadm primary r0 && drbdsetup restart-engine r0")
    hosts.in_sync()
    same(hosts.are_encrypted(), {True})


def a_tiebreaker_gives_quorum_through_tls(hosts):
    hosts.begin(clients=[hosts.gamma])
    same(hosts.are_encrypted(), {True})
    hosts.dies_writing(hosts.alpha)
    until(lambda: hosts.beta.try_run("drbdadm", "primary", "r0").returncode == 0, "beta takes over")
    hosts.has_all(hosts.beta)


def an_interrupted_creation_of_the_ca_can_be_repeated(hosts):
    for step in (1, 2, 3):
        command = f"lockstep certificates --directory /tmp/ca{step} alpha"
        hosts.alpha.shell(f"! strace -o /dev/null -e 'inject=/^rename:signal=KILL:when={step}' {command} && {command} && "
                          f"cd /tmp/ca{step} && openssl verify -CAfile ca.crt alpha/tls.crt")
    ended(hosts.alpha.try_run("sh", "-c", f"rm /tmp/ca3/ca.key && {command}"), 1, "/tmp/ca3/ca.key", "restore it")


SCENARIOS = [the_link_carries_all_data_and_no_plaintext, tls_is_switched_on_and_off_under_a_writer,
             a_bad_certificate_is_named_and_a_new_one_needs_no_command, tls_on_one_side_is_named_on_both,
             unusable_files_are_named_and_tlshds_configuration_counts,
             a_hung_read_of_the_certificate_stops_neither_link_nor_metrics,
             another_implementation_needs_tls_1_3_and_a_certificate, stalled_handshakes_do_not_keep_the_peer_out,
             an_expiry_is_announced, a_changed_secret_is_compared_at_adjust,
             an_interrupted_creation_of_the_ca_can_be_repeated]


def program():
    with Cluster(f"tls{sys.argv[2]}", sys.argv[1]) as cluster:
        hosts = Hosts.started(cluster, hosts=int(sys.argv[2]))
        more = [a_tiebreaker_gives_quorum_through_tls] if hosts.count > 2 else []
        return 1 if run_scenarios([*SCENARIOS, one_corrupt_record_costs_no_connect_interval, a_replaced_engine_keeps_tls,
                                   *more], hosts) else 0


if __name__ == "__main__":
    main(program)
