"""Examples of configuration: each is read by the program that it is written for. A function returns what
is wrong, or nothing."""

import glob
import os
import re
import subprocess
import textwrap

from harness import pages
from harness.offline_cluster import OfflineCluster

from room import ROOM, Programs, write

HOSTS = """    device /dev/drbd0 minor 0; disk /dev/sdb1; meta-disk internal;
    on alpha { address 192.0.2.1:7789; }
    on beta { address 192.0.2.2:7789; }
"""
SAMPLE = f"global {{ usage-count no; }}\nresource r0 {{\n{HOSTS}}}\n"


def drbd_conf(programs: Programs, text: str) -> str:
    """`drbdadm dump` says nothing but what it has read."""
    has_hosts = "resource " in text
    path = write("drbd.conf", text if has_hosts else text + SAMPLE)
    done = programs.run("drbdadm", "-c", path, "dump", errors=subprocess.PIPE)
    return "" if done.returncode == 0 and not done.stderr.strip() else done.stderr or done.stdout


def drbd_conf_for(text: str) -> str:
    """The resources that an example of lockstep.conf names get the minors in their order."""
    names = dict.fromkeys([*re.findall(r"^resource (\w+)", text, re.M), "r0"])
    return "global { usage-count no; }\n" + "".join(
        f"resource {name} {{\n{HOSTS.replace('drbd0 minor 0', f'drbd{minor} minor {minor}')}}}\n"
        .replace("sdb1", f"sdb{minor + 1}").replace("7789", str(7789 + minor))
        for minor, name in enumerate(names))


def lockstep_conf(programs: Programs, text: str) -> str:
    """Its resources and devices are read as by lockstepd, its handlers as by `lockstep HANDLER`."""
    path = write("lockstep.conf", text)
    said = programs.run("lockstep", "doctor", "--node", "alpha", "--settings", path, "--drbd-conf",
                        write("sample.conf", drbd_conf_for(text)), "--corosync-conf", "/none",
                        "--state-directory", "/none").stdout
    # A missing sendmail is a fault of this machine, and not of the example.
    wrong = [line for line in said.splitlines() if f"{path}:" in line and "no program sendmail" not in line]
    done = programs.run("lockstep", "split-brain", "r0", "--dry-run", "--settings", path)
    return "\n".join(wrong) or ("" if done.returncode == 0 else done.stdout)


def in_braces(programs: Programs, text: str) -> str:
    """drbd.conf and lockstep.conf look alike."""
    first = drbd_conf(programs, text)
    if not first:
        return ""
    second = lockstep_conf(programs, text)
    return f"not drbd.conf:\n{first}\nnor lockstep.conf:\n{second}" if second else ""


def corosync_conf(programs: Programs, text: str) -> str:
    """With the sections that it leaves out."""
    whole = text
    example = pages.content(f"{programs.tree}/conf/corosync/three-nodes.conf")
    for section in re.findall(r"^\w+ \{.*?^\}\n", example, re.M | re.S):
        if section.split()[0] not in text.split():
            whole += section
    path = write("corosync.conf", whole)
    if "crypto_cipher" in whole:
        whole = whole.replace("totem {", f"totem {{\n keyfile: {write('authkey', 'k' * 256)}")
        write("corosync.conf", whole)
    done = programs.run("corosync", "-t", "-c", path)
    return "" if done.returncode == 0 else done.stdout


def nftables_conf(programs: Programs, text: str) -> str:
    done = programs.run("nft", "--check", "--file", write("nftables.conf", text))
    return "" if done.returncode == 0 else done.stdout


def wireguard_conf(programs: Programs, text: str) -> str:
    """wg knows all but the address, which is for wg-quick; there is no such interface to be set."""
    private = programs.run("wg", "genkey").stdout.strip()
    lines = [line for line in text.splitlines() if not line.startswith("Address = ")]
    whole = re.sub(r"(Private|Public)Key = [A-Z]+-\w+", rf"\1Key = {private}", "\n".join(lines))
    done = programs.run("wg", "setconf", "none", write("wg0.conf", f"{whole}\n"))
    return "" if "No such device" in done.stdout or "not supported" in done.stdout else done.stdout


def unit_section(programs: Programs, text: str) -> str:
    """A unit, or a drop-in for drbd.service."""
    name = "example.timer" if "[Timer]" in text else "example.service"
    unit = "" if "[Service]" in text or "[Timer]" in text else pages.content(
        f"{programs.stage}/usr/lib/systemd/system/drbd.service")
    path = write(name, unit.replace("/etc/init.d/drbd", "/bin/true") + text)
    done = programs.run("systemd-analyze", "verify", "--man=no", path)
    wrong = [line for line in done.stdout.splitlines() if name in line]
    return "\n".join(wrong)


def drbdlinks_conf(programs: Programs, text: str) -> str:
    path = write("drbdlinks.conf", text)
    done = programs.run("drbdlinks", "-c", path, "list")
    links = text.count("link(")
    good = done.returncode == 0 and len(done.stdout.splitlines()) == links
    return "" if good else f"exit {done.returncode}\n{done.stdout}"


def cluster_conf(programs: Programs, text: str) -> str:
    """Of rgmanager: `lockstep from-cman` takes it."""
    nodes = "".join(f'<clusternode name="{name}" nodeid="{number}"/>'
                    for number, name in enumerate(("alpha", "beta"), 1))
    path = write("cluster.conf", f'<cluster name="c" config_version="1"><clusternodes>{nodes}'
                                 f"</clusternodes><rm>{text}</rm></cluster>")
    to = f"{ROOM}/from-cman"
    os.makedirs(to, exist_ok=True)
    for each in os.listdir(to):
        os.unlink(f"{to}/{each}")
    done = programs.run("lockstep", "from-cman", path, "--to", to)
    return "" if done.returncode == 0 else done.stdout


def haresources(programs: Programs, text: str) -> str:
    """Heartbeat finds our script by that name."""
    names = re.findall(r"\b(\w+)::r0\b", text)
    there = [name for name in names if os.access(f"{programs.stage}/etc/ha.d/resource.d/{name}", os.X_OK)]
    return "" if names and there == names else f"no script for {names}"


def fstab(programs: Programs, text: str) -> str:
    """That the device and the directory are not here is no mistake of the line's."""
    done = programs.run("findmnt", "--verify", "--tab-file", write("fstab", text))
    return "" if done.returncode == 0 else done.stdout


def script(programs: Programs, text: str) -> str:
    """A shell reads it; what it calls may be a program of others."""
    return programs.run("sh", "-n", write("example.sh", text)).stdout


def crm_lines(programs: Programs, text: str) -> str:
    """crm loads them without a word into the example of three nodes, and Pacemaker finds nothing wrong.
    Examples themselves are loaded by the tests of `lockstep doctor`."""
    files = glob.glob(f"{programs.tree}/conf/pacemaker/*.crm")
    if any(text in pages.content(each) for each in files):
        return ""
    granted = pages.content(f"{programs.tree}/conf/pacemaker/three-nodes.crm") + (
        "primitive backup ocf:pacemaker:Dummy op monitor interval=10s timeout=20s\n")
    try:
        cluster = OfflineCluster(("alpha", "beta", "gamma"))
        cluster.load(write("example.crm", granted + text))
    except AssertionError as why:
        return str(why)
    return ""


def role_variables(programs: Programs, text: str) -> str:
    """The Ansible role has each variable, and its settings are valid."""
    known = pages.content(f"{programs.tree}/conf/ansible/roles/lockstep/defaults/main.yml")
    unknown = [each for each in re.findall(r"^\w+:", text, re.M) if f"\n{each}" not in known]
    settings = re.search(r"^lockstep_settings: \|\n((?:  .*\n)+)", text, re.M)
    return f"the role has no {unknown}" if unknown else in_braces(programs, textwrap.dedent(settings[1])) if settings else ""


# What an example begins with, or has in it, and who reads it.
KINDS = [
    (r"\Alockstep_\w+:", role_variables),
    (r"\A(#.*\n)*(nodelist|totem|quorum) \{", corosync_conf),
    (r"\Atable inet", nftables_conf),
    (r"\A\[Interface\]", wireguard_conf),
    (r"\A(#.*\n)*\[(Unit|Service|Timer)\]", unit_section),
    (r"\A/dev/\S+ /\S* \w+ \S+ \d \d\n", fstab),
    (r"\A#!/bin/sh\n", script),
    (r"\A(mountpoint|link)\(", drbdlinks_conf),
    (r"\A<service", cluster_conf),
    (r"\A\w+ \w+::r0 ", haresources),
    (r"\A(#.*\n)*(primitive|clone|group|location|property) ", crm_lines),
    (r"\A(#.*\n)*(global|common|resource|fencing|handlers)\b[^\n]*\{", in_braces),
]


def reader_of(text: str):
    """None: these are commands."""
    return next((reader for pattern, reader in KINDS if re.search(pattern, text)), None)
