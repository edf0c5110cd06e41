"""`lockstep from-cman`: a cluster.conf as administrators of cman had it becomes a corosync.conf that corosync
takes, and lines that crm loads and Pacemaker acts on.

    conversion_test.py LOCKSTEP-SETUP DRBD-AGENT DRBDLINKS-AGENT     prints TAP
"""

import html
import os
import re
import subprocess
import sys

from harness.offline_cluster import ROOM, OfflineCluster, enter, functions_of, run
from harness.tap import run_tests

CLUSTER = """<?xml version="1.0"?>
<cluster name="web" config_version="12">
  <cman two_node="1" expected_votes="1"/>
  <clusternodes>
    <clusternode name="alpha" nodeid="1"><fence>
      <method name="board"><device name="board-alpha"/></method>
      <method name="power"><device name="left" port="1" action="off"/><device name="right" port="1"
        action="off"/><device name="left" port="1" action="on"/><device name="right" port="1"
        action="on"/></method>
    </fence></clusternode>
    <clusternode name="beta" nodeid="2"><fence>
      <method name="board"><device name="board-beta"/></method>
    </fence></clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice agent="fence_ipmilan" name="board-alpha" ipaddr="192.0.2.11" login="admin"
      passwd="a b"/>
    <fencedevice agent="fence_ipmilan" name="board-beta" ipaddr="192.0.2.12" login="admin"
      passwd="x"/>
    <fencedevice agent="fence_apc" name="left" ipaddr="192.0.2.21" login="apc" passwd="apc"/>
    <fencedevice agent="fence_apc" name="right" ipaddr="192.0.2.22" login="apc" passwd="apc"/>
  </fencedevices>
  <rm>
    <failoverdomains>
      <failoverdomain name="prefer-beta" ordered="1" restricted="1" nofailback="1">
        <failoverdomainnode name="beta" priority="1"/><failoverdomainnode name="alpha" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <resources>
      <ip address="192.0.2.10/24" monitor_link="1"/>
      <script file="/usr/sbin/drbdlinks" name="links"/>
      <fs name="data" device="/dev/drbd0" mountpoint="/srv/data" fstype="ext4" options="noatime"/>
    </resources>
    <service name="web" domain="prefer-beta" recovery="relocate">
      <drbd name="drbd-r0" resource="r0">
        <fs ref="data"><script ref="links"/><ip ref="192.0.2.10/24"/></fs>
      </drbd>
      <oracledb name="books"/>
    </service>
  </rm>
</cluster>
"""
CRM = f"{ROOM}/cluster.crm"
COROSYNC = f"{ROOM}/corosync.conf"


def _place(text):
    """Where that stands in the cluster.conf."""
    return f"cluster.conf:{CLUSTER[:CLUSTER.index(text)].count(chr(10)) + 1}: "


def _convert(setup, text, code=0):
    for path in (CRM, COROSYNC):
        if os.path.exists(path):
            os.unlink(path)
    with open(f"{ROOM}/cluster.conf", "w", encoding="utf-8") as file:
        file.write(text)
    done = subprocess.run([setup, "from-cman", f"{ROOM}/cluster.conf", "--to", ROOM], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == code, done.stdout
    return done.stdout


def corosync_takes_what_is_written(setup):
    said = _convert(setup, CLUSTER)
    with open(f"{ROOM}/hosts", "w", encoding="utf-8") as file:
        file.write("192.0.2.1 alpha\n192.0.2.2 beta\n")
    run("mount", "--bind", f"{ROOM}/hosts", "/etc/hosts")
    run("corosync", "-t", "-c", COROSYNC)
    assert _place("<oracledb") + "<oracledb> books is left out" in said, said


def pacemaker_runs_the_service_where_rgmanager_did(setup):
    _convert(setup, CLUSTER)
    cluster = OfflineCluster(("alpha", "beta"))
    cluster.load(CRM)
    cluster.simulate()
    for node in cluster.nodes:
        cluster.run("crm_attribute", "-N", node, "-l", "reboot", "-n", "master-drbd-r0", "-v", 10000)
    seen = cluster.simulate()
    assert seen["ms-r0"] == {"alpha", "beta"} and seen["ms-r0:promoted"] == {"beta"}, seen
    assert [seen[each] for each in ("data", "links", "ip-192.0.2.10-24")] == [{"beta"}] * 3, seen
    assert "fence-alpha fence-alpha-2,fence-alpha-3" in cluster.run("crm", "configure", "show"), (
        cluster.text)


def what_doctor_says_of_it_is_about_drbd_conf(setup):
    _convert(setup, CLUSTER)
    cluster = OfflineCluster(("alpha", "beta"))
    cluster.load(CRM)
    said = cluster.run(setup, "doctor", "--node", "alpha", "--corosync-conf", COROSYNC, "--drbd-conf",
                       "/dev/null", "--settings", "/dev/null", "--state-directory", f"{ROOM}/none")
    assert "0 errors, 0 warnings" in said, said


# A cluster around what a test is about.
def _cluster(services="", nodes="", devices="", more="", domains="", resources=""):
    nodes = nodes or '<clusternode name="alpha" nodeid="1"/><clusternode name="beta" nodeid="2"/>'
    return f"""<cluster name="c"><cman two_node="1" expected_votes="1"/>{more}
<clusternodes>{nodes}</clusternodes>
<fencedevices>{devices}</fencedevices>
<rm><failoverdomains>{domains}</failoverdomains><resources>{resources}</resources>
{services}
</rm></cluster>
"""


def _loaded(setup, text):
    """What Pacemaker has of it, and what was said. Nobody can be fenced, which Pacemaker warns of."""
    said = _convert(setup, text)
    cluster = OfflineCluster(("alpha", "beta"))
    answer = cluster.run("crm", "configure", "load", "update", CRM)
    others = [each for each in re.findall(".*(?:ERROR|WARNING).*", answer) if "Blind faith" not in each]
    if 'name="no-quorum-policy" value="freeze"' in cluster.text:
        # crmsh 5 looks for it before it has taken the line that says so.
        others = [each for each in others if "no-quorum-policy=freeze" not in each]
    assert not others, others
    return cluster, said


def _read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


FS = '<fs name="files" device="/dev/sdb1" mountpoint="/srv"/>'
IP = '<ip address="192.0.2.10/24"/>'
DATABASE = '<script name="database" file="/etc/init.d/corosync"/>'


def a_service_starts_by_kind_and_what_is_within_another_after_it(setup):
    inner = '<fs name="inner" device="/dev/sdc1" mountpoint="/srv/in"/>'
    files = FS.replace("/>", f"><script name='log' file='/etc/init.d/pacemaker'/>{inner}</fs>")
    volumes = '<lvm name="volumes" vg_name="vg0"/>'
    _loaded(setup, _cluster(f'<service name="shop">{DATABASE}{IP}{files}{volumes}</service>'))
    order = re.search(r"^group shop (.*) \\$", _read(CRM), re.M).group(1)
    assert order == "volumes files inner log ip-192.0.2.10-24 database", order


def what_pacemaker_has_no_agent_for_does_not_keep_the_rest_from_loading(setup):
    nobody = '<script name="gone" file="/etc/init.d/no-such-thing"/>'
    own = '<script name="own" file="/opt/shop/run"/>'
    cluster, said = _loaded(setup, _cluster(f'<service name="shop">{nobody}{own}{FS}</service>'))
    assert "lsb:no-such-thing is not on this machine" in said, said
    assert "ln -s /opt/shop/run /etc/init.d/run" in said, said
    assert "# primitive gone lsb:no-such-thing" in _read(CRM)
    assert cluster.simulate()["files"], "the rest runs"


def _fenced_by(agent, options=""):
    use = '<fence><method name="1"><device name="d" port="{0}"/></method></fence></clusternode>'
    return {"devices": f'<fencedevice name="d" agent="{agent}" {options}/>',
            "nodes": "".join(f'<clusternode name="{name}" nodeid="{number}">' + use.format(name)
                             for number, name in enumerate(("alpha", "beta"), 1))}


def fence_devices_have_the_options_of_today(setup):
    service = f'<service name="shop">{FS}</service>'
    text = _cluster(service, **_fenced_by("fence_apc", r"""ipaddr="192.0.2.9" login="D\a" passwd="b&quot;'c"
        cmd_prompt="x\" was_once="1" """))
    cluster, said = _loaded(setup, text)
    assert "fence_apc has no option 'was_once' any more" in said, said
    assert "crmsh can't write the command_prompt of fence_apc" in said, said
    for name, value in (("ip", "192.0.2.9"), ("username", r"D\a"), ("password", "b\"'c"),
                        ("plug", "beta")):
        # Versions of Pacemaker write an apostrophe in different ways.
        assert f'name="{name}" value="{value}"' in html.unescape(cluster.text), cluster.text
    assert 'name="stonith-enabled" value="true"' in cluster.text


def fence_devices_of_rhel_5_keep_their_address(setup):
    service = f'<service name="shop">{FS}</service>'
    cluster, said = _loaded(setup, _cluster(service, **_fenced_by(
        "fence_ilo", 'hostname="192.0.2.9" login="admin" passwd="x"')))
    assert 'name="ip" value="192.0.2.9"' in cluster.text and "hostname" not in said, said


def without_a_fence_device_it_loads_and_says_what_that_means(setup):
    service = f'<service name="shop">{FS}</service>'
    for agent, sentence in (("fence_manual", "stonith_admin --confirm NODE"),
                            ("fence_pcmk", "Pacemaker had the fence devices"),
                            ("fence_no_such", "fence_no_such is not on this machine")):
        cluster, said = _loaded(setup, _cluster(service, **_fenced_by(agent)))
        assert sentence in said and "stonith-enabled=true" in said, said
        assert 'class="stonith"' not in cluster.text, cluster.text
    # Pacemaker's own devices are not switched off.
    cluster.run("crm", "configure", "primitive", "own", "stonith:fence_apc", "params", "ip=192.0.2.9",
                "username=a", "password=b")
    os.environ["CIB_file"] = cluster.path
    try:
        _convert(setup, _cluster(service, **_fenced_by("fence_pcmk")))
    finally:
        del os.environ["CIB_file"]
    assert "stonith-enabled=true" in _read(CRM), _read(CRM)


def _domain(flags, *nodes):
    listed = "".join(f'<failoverdomainnode name="{name}" priority="{number}"/>'
                     for number, name in enumerate(nodes, 1))
    return f'<failoverdomain name="d" {flags}>{listed}</failoverdomain>'


def a_service_runs_where_its_domain_says(setup):
    service = f'<service name="shop" domain="d">{FS}{IP}</service>'
    cluster, _ = _loaded(setup, _cluster(service, domains=_domain("", "beta")))
    assert cluster.simulate()["files"] == {"beta"}, "a preferred node is one without an order, too"
    assert cluster.simulate("--node-down", "beta")["files"] == {"alpha"}
    assert cluster.simulate("--node-up", "beta")["files"] == {"beta"}, "it comes back"
    cluster, _ = _loaded(setup, _cluster(service, domains=_domain('nofailback="1" ordered="1"', "beta",
                                                                  "alpha")))
    assert cluster.simulate()["files"] == {"beta"}
    cluster.simulate("--node-down", "beta")
    assert cluster.simulate("--node-up", "beta")["files"] == {"alpha"}, "it stays"
    # As `crm resource move shop beta` does it.
    cluster.run("crm", "configure", "location", "cli-prefer-shop", "shop", "role=Started", "inf:", "beta")
    assert cluster.simulate()["files"] == {"beta"}, "a person can move it"
    _, said = _loaded(setup, _cluster(service))
    assert "there is no failover domain d" in said, said


def what_runs_on_each_node_by_itself_is_not_looked_for_elsewhere(setup):
    domains = _domain('restricted="1"', "alpha") + _domain('restricted="1"', "beta").replace(
        'name="d"', 'name="e"')
    services = "".join(f'<service name="on-{domain}" domain="{domain}">{DATABASE}</service>'
                       for domain in "de")
    cluster, _ = _loaded(setup, _cluster(services, domains=domains))
    assert cluster.text.count('resource-discovery="never"') == 2, cluster.text
    seen = cluster.simulate()
    assert seen["database"] == {"alpha"} and seen["database-2"] == {"beta"}, seen


def services_know_each_other(setup):
    other = '<script name="mail" file="/etc/init.d/pacemaker"/>'
    services = (f'<service name="shop" exclusive="1">{FS}</service>'
                f'<service name="post" depend="service:shop">{other}</service>')
    cluster, _ = _loaded(setup, _cluster(services))
    seen = cluster.simulate()
    assert seen["files"] != seen["mail"], seen
    assert re.search('<rsc_order [^>]*first="shop" then="post"', cluster.text), cluster.text
    assert "mail" not in cluster.simulate("--node-down", *seen["mail"]), "never beside an exclusive one"


def a_failure_has_the_consequences_that_it_had(setup):
    for words, meant in (('max_restarts="2" restart_expire_time="10m"',
                          ['name="migration-threshold" value="3"', 'name="failure-timeout" value="600s"']),
                         ('recovery="relocate"', ['name="migration-threshold" value="1"']),
                         ('recovery="disable"', ['name="monitor" [^>]*on-fail="stop"',
                                                 'name="start" [^>]*on-fail="stop"']),
                         ('recovery="restart-disable"', ['name="start" [^>]*on-fail="stop"'])):
        cluster, _ = _loaded(setup, _cluster(f'<service name="shop" {words}>{FS}</service>'))
        for each in meant:
            assert re.search(each, cluster.text), (words, each, cluster.text)


def a_virtual_machine_is_one_of_pacemakers(setup):
    machine = '<vm name="mail" path="/srv/machines:/srv/old" domain="d" autostart="0"/>'
    cluster, said = _loaded(setup, _cluster(machine, domains=_domain("", "beta")))
    assert "/srv/machines/mail.xml has to be there" in said, said
    assert 'name="target-role" value="Stopped"' in cluster.text
    cluster.run("crm", "resource", "start", "mail")
    assert cluster.simulate()["mail"] == {"beta"}, cluster.text


def a_replicated_resource_is_started_once(setup):
    script = '<script name="drbd" file="/etc/init.d/drbd"/>'
    cluster, said = _loaded(setup, _cluster(
        f'<service name="shop">{script}<drbd name="disk" resource="r0">{FS}</drbd></service>'))
    assert "the script drbd is left out" in said and "lsb" not in cluster.text, said
    assert cluster.text.count('type="drbd"') == 1


def exports_and_cluster_file_systems_have_what_they_need(setup):
    export = '<nfsexport name="e"><nfsclient name="all" target="*" options="rw"/></nfsexport>'
    shared = '<clusterfs name="shared" device="/dev/sdd1" mountpoint="/shared" fstype="gfs2"/>'
    cluster, said = _loaded(setup, _cluster(
        f'<service name="shop">{FS.replace("/>", ">" + export + "</fs>")}</service>'
        f'<service name="farm">{shared}</service>'))
    assert re.search('name="directory" value="/srv".*type="exportfs"|type="exportfs".*value="/srv"',
                     cluster.text, re.S) and "the NFS server has to run" in said, cluster.text
    assert re.search('<rsc_order [^>]*first="dlm-everywhere"[^>]* then="farm"', cluster.text)
    assert re.search('name="no-quorum-policy" value="freeze"', cluster.text), cluster.text
    assert cluster.simulate()["dlm-everywhere"] == {"alpha", "beta"}


# What is in the file, and what becomes of it in corosync.conf or is said.
RINGS = [
    ('<totem token="21000" join="60"/>', "token: 21000", "join: 60"),
    ('<totem token="5000" consensus="200"/>', "token: 5000", 'consensus="200" is left out'),
    ('<totem token="50"/>', 'token="50" is left out'),
    ('<totem secauth="on"/>', 'secauth="on" of <totem> is left out'),
    ('<quorumd label="q"><heuristic program="ping"/></quorumd>', "corosync has no quorum disk"),
    ('<fence_daemon post_fail_delay="7"/>', 'post_fail_delay="7"'),
    ('<gfs_controld enable_withdraw="0"/>', "<gfs_controld> is left out"),
    ('<totem rrp_mode="none"><interface ttl="3"/></totem>', "not needed any more: ", "interface ttl"),
]


def nothing_of_the_rings_is_dropped_without_a_word(setup):
    for text, *meant in RINGS:
        said = _convert(setup, _cluster(more=text)) + _read(COROSYNC)
        missing = [each for each in meant if each not in said]
        assert not missing, (text, missing, said)
        run("corosync", "-t", "-c", COROSYNC)


def a_second_ring_is_one_again_and_numbers_are_of_one_node(setup):
    node = '<clusternode name="{0}" nodeid="1"><altname name="{0}"/></clusternode>'
    said = _convert(setup, _cluster(nodes=node.format("alpha") + node.format("beta")))
    text = _read(COROSYNC)
    assert "nodeid 1 is alpha's, too: beta has 2 now" in said and "nodeid: 2" in text, said
    assert text.count("ring1_addr") == 2, text
    run("corosync", "-t", "-c", COROSYNC)
    said = _convert(setup, _cluster(nodes=node.format("alpha") + '<clusternode name="beta"/>'))
    assert "beta has no <altname>" in said and "ring1_addr" not in _read(COROSYNC), said


def nothing_is_overwritten_and_errors_have_their_place(setup):
    _convert(setup, CLUSTER)
    done = subprocess.run([setup, "from-cman", f"{ROOM}/cluster.conf", "--to", ROOM], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 1 and "corosync.conf: it is there already" in done.stdout, done.stdout
    said = _convert(setup, CLUSTER.replace('ref="data"', 'ref="date"'), 1)
    assert _place('<fs ref="data"') + "<resources> has no fs date" in said, said


def a_directory_or_an_endless_file_is_refused(setup):
    for path, why in (ROOM, "Is a directory"), ("/dev/zero", "larger than 16 MiB"):
        for words in ("from-cman",), ("doctor", "--corosync-conf"):
            done = subprocess.run([setup, *words, path], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  check=False, timeout=60)
            assert done.returncode == 1 and why in done.stdout and path in done.stdout, done


def only_the_owner_can_read_the_passwords(setup):
    _convert(setup, CLUSTER)
    assert os.stat(CRM).st_mode & 0o777 == 0o600


def main():
    setup, drbd, drbdlinks = map(os.path.abspath, sys.argv[1:4])
    enter({"drbd": drbd, "drbdlinks": drbdlinks})
    return run_tests(functions_of(globals()), lambda test: test(setup))


if __name__ == "__main__":
    sys.exit(main())
