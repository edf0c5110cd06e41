"""Puts the resource of two machines under lockstepd, with a watchdog."""

import json

from harness.checks import until

# An emulated machine on a busy one may be silent for seconds.
COROSYNC = """totem {
version: 2
cluster_name: machines
crypto_cipher: aes256
crypto_hash: sha256
token: 20000
seqno_unchanged_const: 2
}
quorum {
provider: corosync_votequorum
}
nodelist {
""" + "".join(f"node {{\nname: {name}\nnodeid: {at}\nring0_addr: 10.76.0.1{at}\n}}\n"
              for at, name in enumerate(("alpha", "beta"), 1)) + "}"
POLICY = """common { watchdog /dev/watchdog; }
resource r0 { promotion self; services {
    mount /dev/drbd0 /mnt ext4;
    command idle { start "sleep infinity >/dev/null 2>&1 & echo $! >/run/idle";
                   stop "test ! -e /run/stuck && rm -f /run/idle"; monitor "test -e /run/idle"; }
} }"""
PROTECTED = "pgrep -x 'lockstepd|lockstep-engine|lockstep-keeper'"


def until_served(machine):
    until(lambda: "command idle: running" in machine.try_run("lockstep status")[1], f"{machine.name} serves", 240)


def start_daemons(pair):
    """r0 is Primary on alpha, and has a file system."""
    for machine in pair.both:
        machine.run(f"cat >/etc/corosync/corosync.conf <<'E'\n{COROSYNC}\nE\ncat >/etc/lockstep.conf <<'E'\n{POLICY}\nE\n"
                    "seq 100 | install -m 400 /dev/stdin /etc/corosync/authkey\n"
                    "sed -i 's/^disk {/handlers { fence-peer \"lockstep fence-peer\"; } & fencing resource-and-stonith;/' "
                    "/etc/drbd.d/r0.res && drbdadm adjust r0 && modprobe softdog && systemctl restart corosync lockstepd", 300)
    until(lambda: len(json.loads(pair.beta.try_run("lockstep status --json 2>/dev/null")[1] or "{}").get("members", ())) == 2,
          "both daemons are online", 240)
    # beta has the majority alone, in place of a third machine.
    pair.beta.run("lockstep --wait 120 init --votes 2 && lockstep --wait 120 add-node alpha", 300)
    pair.alpha.run("lockstep --wait 120 create r0 --in-sync alpha", 300)
    until_served(pair.alpha)
