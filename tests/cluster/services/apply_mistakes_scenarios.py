"""lockstep apply with an administrator's mistakes: it refuses them, or says that the service is down.

    apply_mistakes_scenarios.py STAGE     prints TAP
"""

import json
import re
import sys

from harness.checks import expect, has, refused, same, until
from harness.runner import first_of, main, run_scenarios
from harness.service_cluster import service_cluster

DB, APP, DUO = (f"/etc/drbd.d/{name}.res" for name in ("db", "app", "duo"))
SETTINGS = "/etc/lockstep.conf"
ADDRESS = "10.78.0.100"
OUTSIDER = "10.78.0.1"  # the bridge between the nodes
POLICY = f"""resource db {{
    promotion self; prefer alpha;
    services {{
        mount /dev/drbd0 /srv/db ext4;
        command db {{ start "touch /run/db"; stop "rm -f /run/db"; monitor "test -e /run/db"; restarts 0; }}
        address {ADDRESS}/24 eth0 {{ stop-limit 5; }}
    }}
}}
resource app {{
    promotion self; with db;
    services {{ mount /dev/drbd1 /srv/app ext4; }}
}}
"""


def edit(node, path, old, new):
    node.write(path, has(node.run("cat", path), old).replace(old, new))


def apply(it, *words):
    return it.alpha.run("lockstep", "apply", "--yes", *words, seconds=180)


def version(it):
    return it.status(it.alpha)["configuration-version"]


def is_refused(it, path, old, new, *sayings, options=()):
    """The dry run comes first, so that a check which lets the mistake pass breaks nothing."""
    good, before = it.alpha.run("cat", path), version(it)
    edit(it.alpha, path, old, new)
    try:
        for how in "--dry-run", "--yes":
            has(refused(it.alpha, "lockstep", "apply", how, *options, saying="nothing was applied"), *sayings)
    finally:
        it.alpha.write(path, good)
    same(version(it), before)


def disk_of(node):
    return node.run("drbdadm", "dstate", "db").split("/")[0].strip()


def connections(node, resource):
    (state,) = json.loads(node.run("drbdsetup", "status", resource, "--json"))
    return {each["name"]: each["connection-state"] for each in state["connections"]}


def steps_of(it, node):
    return next(each for each in it.status(node)["resources"] if each["name"] == "db")["services"]


def gammas_disk(path):
    """What to replace in db's file, and by what."""
    return "on gamma {", f"on gamma {{ disk {path};"


def the_services_run(it):
    for node in it.nodes:
        node.add_disk("spare", 32 << 20)
        node.add_disk("small", 16 << 20)
    it.create("drbdadm primary all; mkfs.ext4 -q /dev/drbd0; mkfs.ext4 -q /dev/drbd1 16M; drbdadm secondary all")
    it.apply(it.alpha, POLICY)
    it.run_on(db="alpha", app="alpha")


def a_shrink_needs_its_own_flag(it):
    for old, new in (("meta-disk internal;", "meta-disk internal; disk { size 8M; }"),
                     ("on gamma {", "on gamma { disk { size 8M; }")):
        is_refused(it, APP, old, new, "would shrink volume 0 of resource app", "--allow-shrink", options=["--force"])
    is_refused(it, "/etc/drbd.conf", "common {", "common { disk { size 8M; }", "resource db", "resource app")
    is_refused(it, APP, "meta-disk internal;", "meta-disk internal; disk { size 8G; }", "the device needs 8388608 KiB")
    size, before = it.alpha.run("blockdev", "--getsize64", "/dev/drbd1"), version(it)
    edit(it.alpha, APP, "meta-disk internal;", "meta-disk internal; disk { size 24M; }")
    apply(it, "--allow-shrink")
    same(int(it.alpha.run("blockdev", "--getsize64", "/dev/drbd1")), 24 << 20)
    apply(it, before)
    same(it.alpha.run("blockdev", "--getsize64", "/dev/drbd1"), size)
    it.whole()


def a_new_disk_is_tried_before_the_old_one_is_detached(it):
    it.gamma.run("drbdmeta", "--force", "-", "v09", "/dev/small", "internal", "create-md", "2")
    it.gamma.run("ln", "-sf", "disk1", "/dev/alias")
    for path, saying in (("/dev/sdb9", "cannot open /dev/sdb9"), ("/dev/spare", "/dev/spare has no metadata"),
                         ("/dev/small", "/dev/small has room for"), ("/dev/alias", "/dev/alias")):
        is_refused(it, DB, *gammas_disk(path), "error on gamma", saying, options=["--force"])
    is_refused(it, DB, "on gamma {", "on gamma { meta-disk /dev/sdb9;", "cannot open /dev/sdb9")
    same(disk_of(it.gamma), "UpToDate")


def an_earlier_version_attaches_only_what_a_later_one_has_detached(it):
    before = version(it)
    edit(it.alpha, DB, *gammas_disk("none"))
    apply(it)
    same(disk_of(it.gamma), "Diskless")
    apply(it, before)
    until(lambda: disk_of(it.gamma) == "UpToDate", "gamma has its disk again")
    it.gamma.run("drbdadm", "detach", "db")
    edit(it.alpha, SETTINGS, "resource db", "# a comment\nresource db")
    apply(it)
    same(disk_of(it.gamma), "Diskless")
    it.gamma.run("drbdadm", "attach", "db")
    it.whole()


def an_address_that_is_in_use_is_refused(it):
    it.gamma.run("ip", "address", "add", "10.78.0.77/24", "dev", "eth0")
    it.cluster.in_hub("ip", "address", "add", "fd78::1/64", "dev", "br0", "nodad")
    for new, saying in ((f"{it.beta.address}/24", "the address of node beta"),
                        ("10.78.0.77/24", "error on gamma: /etc/lockstep.conf:6: address 10.78.0.77: the node has"),
                        (f"{OUTSIDER}/24", f"another host answers for {OUTSIDER}"),
                        ("fd78:0::1/64", "another host answers for fd78:0::1"),
                        ("10.78.0.255/32", "broadcast address")):
        is_refused(it, SETTINGS, f"{ADDRESS}/24", new, saying)
    is_refused(it, SETTINGS, "/srv/app ext4;", f"/srv/app ext4; address {ADDRESS}/24 eth0;", "address of resource db")
    is_refused(it, SETTINGS, "eth0", "eth7", "no interface eth7")
    edit(it.beta, SETTINGS, ADDRESS, OUTSIDER)
    refused(it.beta, "lockstep", "doctor", saying="another host answers")
    edit(it.beta, SETTINGS, OUTSIDER, ADDRESS)
    has(it.beta.run("lockstep", "doctor"), " 0 errors")


def a_node_keeps_its_address_after_a_reload_and_a_restart(it):
    it.beta.run("ip", "address", "add", "10.78.0.88/24", "dev", "eth0")
    good = it.beta.run("cat", SETTINGS)
    try:
        for address in "10.78.0.88", it.beta.address:
            it.beta.write(SETTINGS, good.replace(ADDRESS, address))
            it.beta.run("lockstep", "reload")
            it.kill_daemon(it.beta)
            it.start_daemon(it.beta)
            until(lambda its=address: f"could not start address {its}" in it.alpha.run("lockstep", "status"), "the fault")
            until(lambda: {each["state"] for each in steps_of(it, it.beta)} == {"stopped"},
                  "beta has stopped all steps")
            has(it.beta.run("ip", "address"), f" {address}/24")
    finally:
        it.beta.write(SETTINGS, good)
        it.beta.run("lockstep", "reload")


def a_step_that_cannot_start_is_refused(it):
    for old, new, saying in (('start "touch', 'start "tuoch', "there is no program tuoch"),
                             ("/srv/app ext4;", "/srv/app ext4; ocf heartbeat:NoSuch;", "there is no agent"),
                             ("/dev/drbd1", "/dev/disk1", "backing disk of resource app")):
        is_refused(it, SETTINGS, old, new, saying)
    is_refused(it, DB, f"{it.beta.address}:", "10.78.0.99:", "error on beta", "would replicate by 10.78.0.99")


def the_plan_says_what_would_stop(it):
    good = it.alpha.run("cat", SETTINGS)
    try:
        for text, saying in (("", "db: the services would be stopped"),
                             (good[:good.index("resource app")], "app: the services would be stopped"),
                             (good.replace("/srv/db", "/srv/bd"), "what the service writes to /srv/db would not be"),
                             (good.replace("rm -f", "rm -rf"), "app: the services would be restarted, because it is with db")):
            it.alpha.write(SETTINGS, text)
            has(it.alpha.run("lockstep", "apply", "--dry-run"), saying)
    finally:
        it.alpha.write(SETTINGS, good)


def the_command_ends_when_the_services_run_again(it):
    edit(it.alpha, SETTINGS, "touch /run/db", "sleep 2; touch /run/db")
    apply(it)
    same(it.places(), {"db": "alpha", "app": "alpha"})


def a_disconnected_link_stays_so_and_the_others_get_their_options(it):
    it.beta.run("drbdadm", "disconnect", "app:gamma")
    edit(it.alpha, APP, "meta-disk internal;", "meta-disk internal; net { ko-count 77; }")
    apply(it)
    shown, links = it.beta.run("drbdsetup", "show", "app"), connections(it.beta, "app")
    it.beta.run("drbdadm", "connect", "app:gamma")
    same(links["gamma"], "StandAlone")
    same(len(re.findall(r"ko-count\s+77;", shown)), 2)
    it.whole()


def a_failed_adjustment_gives_its_reason(it):
    """Only an attach finds that the metadata are those of another node."""
    it.gamma.shell("drbdmeta --force - v09 /dev/spare internal create-md 2 && "
                   "drbdmeta - v09 /dev/spare internal dump-md | sed 's/^node-id .*/node-id 0;/' >/tmp/dump && "
                   "drbdmeta --force - v09 /dev/spare internal restore-md /tmp/dump")
    edit(it.alpha, DB, *gammas_disk("/dev/spare"))
    said = refused(it.alpha, "lockstep", "apply", "--yes", saying="on gamma: drbdadm adjust has failed for db", seconds=180)
    it.gamma.run("blkdiscard", "-fz", "/dev/spare")
    expect(re.search(r"has failed for db: .*node", said), said)
    has(said, "The change was put back")
    until(lambda: disk_of(it.gamma) == "UpToDate", "gamma has its disk again")
    it.whole()


def a_node_that_was_off_gets_the_new_secret_and_keeps_its_disk(it):
    edit(it.alpha, DB, "meta-disk internal;", 'meta-disk internal; net { cram-hmac-alg sha256; shared-secret "old"; }')
    it.alpha.run("chmod", "600", DB)
    apply(it)
    it.power_off(it.gamma)
    edit(it.alpha, DB, '"old"', '"new"')
    edit(it.alpha, APP, *gammas_disk("/dev/sdb9"))
    apply(it)
    it.gamma.start()
    it.gamma.run("drbdadm", "up", "all")
    until(lambda: "StandAlone" in (connections(it.alpha, "db")["gamma"], connections(it.gamma, "db")["alpha"]),
          "the old secret is refused")
    it.gamma.start_corosync()
    it.start_daemon(it.gamma)
    until(lambda: set(connections(it.gamma, "db").values()) == {"Connected"}, "gamma is connected")
    until(lambda: "cannot open /dev/sdb9" in it.alpha.run("lockstep", "status"), "the warning")
    expect(it.gamma.run("drbdadm", "dstate", "app").split("/")[0].strip() != "Diskless", "gamma has detached its disk")
    edit(it.alpha, APP, *reversed(gammas_disk("/dev/sdb9")))
    apply(it)
    it.whole()


def a_pair_becomes_a_mesh_and_a_removed_host_is_forgotten(it):
    def mesh(third, node_id):
        return (f"resource duo {{ {volume} options {{ quorum majority; }}\n"
                + "".join(f"on {name} {{ node-id {at}; address 10.78.0.{11 + at}:7790; }}\n"
                          for name, at in (("alpha", 0), ("beta", 1), (third, node_id)))
                + f"connection-mesh {{ hosts alpha beta {third}; }} }}\n")
    volume = "device minor 2; disk /dev/spare; meta-disk internal;"
    it.alpha.write(DUO, f"resource duo {{ {volume}\n"
                   + "".join(f"on {each.name} {{ address {each.address}:7790; }}\n" for each in it.nodes[:2]) + "}\n")
    edit(it.alpha, "/etc/drbd.conf", "options { quorum majority; }", "")
    for path in DB, APP:
        edit(it.alpha, path, "meta-disk internal;", "meta-disk internal; options { quorum majority; }")
    apply(it)
    for node in it.nodes[:2]:
        node.shell("drbdmeta --force - v09 /dev/spare internal create-md 3 && drbdadm up duo")
    it.alpha.shell("drbdadm wait-connect duo && drbdadm -- --clear-bitmap new-current-uuid duo && drbdadm primary duo")
    it.alpha.write(DUO, mesh("gamma", 2))
    has(apply(it), "duo: would be adjusted (from a pair to a mesh)")
    it.gamma.shell("drbdadm --force create-md duo && drbdadm up duo")
    until(lambda: it.alpha.run("drbdsetup", "status", "duo").count("peer-disk:UpToDate") == 2, "gamma is in sync")
    it.gamma.run("drbdadm", "down", "duo")
    it.alpha.write(DUO, mesh("delta", 3))
    has(apply(it), "duo: the host with node-id 2 would be forgotten")
    for node in it.nodes[:2]:
        node.run("drbdadm", "down", "duo")
        dump = node.shell("drbdmeta - v09 /dev/spare internal apply-al; drbdmeta - v09 /dev/spare internal dump-md")
        same(re.search(r"peer\[2\] {\s+bitmap-index (\S+);", dump)[1], "-1")
    it.alpha.run("rm", DUO)
    apply(it)


def a_service_that_stays_down_is_an_error(it):
    before = version(it)
    edit(it.alpha, SETTINGS, "touch /run/db", "touch /no/db")
    has(refused(it.alpha, "lockstep", "apply", "--yes", "--keep", saying="the services of db ran before", seconds=180),
        "the services of app ran before", "/no/db", f"lockstep apply {before} goes back")
    same(it.places().get("db"), None)


def run():
    with service_cluster("apply-mistakes", sys.argv[1], ["db", "app"], 32 << 20) as it:
        failed = run_scenarios(first_of([
            the_services_run,
            a_shrink_needs_its_own_flag,
            a_new_disk_is_tried_before_the_old_one_is_detached,
            an_address_that_is_in_use_is_refused,
            a_step_that_cannot_start_is_refused,
            the_plan_says_what_would_stop,
            the_command_ends_when_the_services_run_again,
            an_earlier_version_attaches_only_what_a_later_one_has_detached,
            a_disconnected_link_stays_so_and_the_others_get_their_options,
            a_failed_adjustment_gives_its_reason,
            a_node_that_was_off_gets_the_new_secret_and_keeps_its_disk,
            a_pair_becomes_a_mesh_and_a_removed_host_is_forgotten,
            a_node_keeps_its_address_after_a_reload_and_a_restart,
            a_service_that_stays_down_is_an_error,
        ]), it)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
