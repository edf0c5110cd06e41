"""The recipe libvirt takes a running guest with all its disks, and each start has the disks of the last one.

    guest_scenarios.py STAGE     prints TAP
"""

import sys

from harness.checks import ended, expect, has, refused, same, until
from harness.containers import GUEST, container_site
from harness.nodes import NETWORK
from harness.runner import main, run_scenarios

IMAGES = "/var/lib/libvirt/images"
SHARE = "<filesystem type='mount' accessmode='mapped'><source dir='/opt/share'/><target dir='share'/></filesystem>"
ADD = "vm", "libvirt", "--set", "stop=20"


def attach(node, image, target, *options):
    node.shell(f"qemu-img create -q {image} 1M && virsh attach-disk vm {image} {target} --targetbus scsi --cache writethrough {' '.join(options)}")


def disks_of(node):
    return dict(each.split() for each in node.run("virsh", "--quiet", "domblklist", "vm").strip().splitlines())


def a_failed_add_brings_the_guest_back(site):
    alpha = site.alpha
    site.write_guest_image(alpha, f"{IMAGES}/base.img")
    alpha.shell(f"qemu-img create -q -f qcow2 -b base.img -F raw {IMAGES}/vm.qcow2; mkdir /opt/share; echo kept >/opt/share/file")
    alpha.run("virsh", "define", "/dev/stdin", stdin=GUEST.format(name="vm", format="qcow2", image=f"{IMAGES}/vm.qcow2", more=SHARE), seconds=120)
    alpha.shell("virsh autostart vm && virsh start vm && virsh snapshot-create-as vm before --disk-only", seconds=120)
    attach(alpha, f"{IMAGES}/attached.img", "sda")
    site.guest_has_lost_nothing()
    before = disks_of(alpha)
    ended(site.try_add(alpha, *ADD, "--address", f"{NETWORK}.103/24"), 1, "this recipe has no address")
    site.beta.run("ip", "link", "del", "guests")
    site.beta.run("virsh", "define", "/dev/stdin", stdin=GUEST.format(name="vm", format="raw", image="/other", more=""), seconds=120)
    ended(site.try_add(alpha, *ADD), 1, "on beta: there is no bridge guests", "another guest with the name vm")
    site.beta.shell("ip link add guests up type bridge && virsh undefine vm")
    alpha.shell("""mkdir -p /etc/lockstep/recipes; sed '$i command last { start "sleep 2; false"; stop true; monitor false; }' \
                /usr/share/lockstep/recipes/libvirt.conf >/etc/lockstep/recipes/failing.conf""")
    ended(site.try_add(alpha, "vm", "failing", *ADD[2:]), 1, "command last")
    site.guest_has_lost_nothing()
    same(disks_of(alpha), before)
    has(alpha.run("virsh", "list", "--autostart", "--name"), "vm")


def a_running_guest_moves_with_its_chain_its_attached_disk_and_its_share(site):
    ended(site.try_add(site.alpha, *ADD), 0, "base.img", "vm.qcow2", "vm.before", "attached.img", "/opt/share")
    site.guest_has_lost_nothing()
    same(site.alpha.run("virsh", "list", "--all", "--autostart", "--name").strip(), "")
    site.alpha.run("test", "-f", f"{IMAGES}/base.img")  # other guests may have the same base
    site.until_safe("vm")
    site.gamma.run("lockstep", "--wait", "120", "evict", "vm", "--to", "beta", seconds=120)
    expect(site.alpha.try_run("pgrep", "qemu-system").returncode != 0, "the guest still runs there")
    site.guest_has_lost_nothing()
    same(disks_of(site.beta), {"hda": f"/srv/vm{IMAGES}/vm.before", "sda": f"/srv/vm{IMAGES}/attached.img"})
    same(site.beta.run("cat", "/opt/share/file"), "kept\n")


def a_disk_outside_the_resource_is_not_safe(site):
    site.until_safe("vm")
    attach(site.beta, "/opt/local.img", "sdb")
    site.until_verdict("vm", "Not safe: .*/opt/local.img")
    site.beta.shell("virsh blockcopy vm sdb /srv/vm/copied.img --transient-job --pivot --wait; rm /opt/local.img")
    site.until_safe("vm")
    site.alpha.run("ip", "link", "del", "guests")
    site.until_verdict("vm", "Not safe: .*there is no bridge guests")
    site.alpha.run("ip", "link", "add", "guests", "up", "type", "bridge")


def a_failover_just_after_a_snapshot_has_its_overlays(site):
    site.until_safe("vm")
    site.beta.shell("sed -i 's,<memory.*</memory>,<memory unit=\"MiB\">32</memory>,' /srv/vm/guest.xml; sync /srv/vm")
    site.beta.run("virsh", "snapshot-create-as", "vm", "after", "--disk-only")
    before = disks_of(site.beta)
    site.guest_has_lost_nothing()
    until(lambda: "vm.after" in site.beta.run("cat", "/srv/vm/guest.xml"), "the definition has the overlay", 2)
    with site.without_power(site.beta):
        until(lambda: site.alpha.try_run("virsh", "domstate", "vm").stdout.startswith("running"), "the guest runs", 120)
        site.guest_has_lost_nothing()
    same(disks_of(site.alpha), before)
    has(site.alpha.run("virsh", "dominfo", "vm"), "32768 KiB")
    refused(site.alpha, "test", "-e", f"{IMAGES}/vm.after", saying="")
    site.until_safe("vm", site.alpha)


def run():
    with container_site("guest", sys.argv[1], "libvirt", ["vm"]) as site:
        failed = run_scenarios([
            a_failed_add_brings_the_guest_back, a_running_guest_moves_with_its_chain_its_attached_disk_and_its_share,
            a_disk_outside_the_resource_is_not_safe, a_failover_just_after_a_snapshot_has_its_overlays], site, is_story=True)
        if failed:
            site.tell_all()
        return 1 if failed else 0


if __name__ == "__main__":
    main(run)
