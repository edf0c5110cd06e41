"""r0 as systemd sees it: in fstab, for other units, at boot, and when something comes late."""

from harness.checks import expect, until
from harness.machine.machine_pair import UNIT_FILES, MachinePair

BOUND = """
unit=$(systemd-escape --path --suffix=device '{name}')
cat >/run/systemd/system/bound{number}.service <<E
[Unit]
BindsTo=$unit
After=$unit
[Service]
ExecStart=/bin/sleep infinity
E
"""
# Drop-ins such as drbd-reactor's promoter writes for the units of a resource, and of its services.
PROMOTER = """
drop_in() {
    mkdir -p "/run/systemd/system/$1.d"
    cat >"/run/systemd/system/$1.d/reactor.conf"
}
drop_in drbd-promote@r0.service <<E
[Service]
ExecStop=
ExecStop=/usr/lib/drbd/scripts/drbd-service-shim.sh secondary-secondary-force %I
E
drop_in drbd-services@r0.target <<E
[Unit]
Requires=follower.service
E
drop_in follower.service <<E
[Unit]
PartOf=drbd-services@r0.target
BindsTo=drbd-promote@r0.service
After=drbd-promote@r0.service
E
printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/run/systemd/system/follower.service
systemctl daemon-reload
"""


def a_line_in_fstab_waits_for_the_promotion(pair: MachinePair) -> None:
    """As lockstep-engine(8) has it; systemd brings the resource up, and knows the device by its name."""
    alpha = pair.alpha
    alpha.run("drbdadm down r0 && mkdir -p /srv/data && "
              "echo '/dev/drbd0 /srv/data ext4 noauto,x-systemd.requires=drbd@r0.target 0 0' >>/etc/fstab && "
              "systemctl daemon-reload && systemctl start --no-block srv-data.mount")
    until(lambda: alpha.try_run("drbdadm primary r0")[0] == 0, "it can be promoted", 60)
    until(lambda: alpha.try_run("mountpoint -q /srv/data")[0] == 0, "it is mounted", 60)
    expect(alpha.run("cat /srv/data/second") == "acknowledged\n", "another file system")
    alpha.run("umount /srv/data && drbdadm secondary r0 && sed -i /drbd0/d /etc/fstab && "
              "systemctl daemon-reload")


def units_that_are_bound_to_a_name_of_the_device_come_and_go_with_it(pair: MachinePair) -> None:
    alpha = pair.alpha
    names = ["/dev/drbd0", "/dev/drbd/by-res/r0", pair.disks[0].replace("/dev/", "/dev/drbd/by-disk/")]
    for number, name in enumerate(names):
        alpha.run(BOUND.format(number=number, name=name))
    units = " ".join(f"bound{number}" for number in range(len(names)))
    alpha.run(f"systemctl daemon-reload && systemctl start --no-block {units}")

    def states() -> list[str]:
        return alpha.try_run(f"systemctl is-active {units}")[1].split()
    expect("active" not in states(), "one runs on a Secondary")
    for verb, state in (("primary", "active"), ("secondary", "inactive")):
        alpha.run(f"drbdadm {verb} r0")
        until(lambda wanted=[state] * len(names): states() == wanted,
              f"all are {state}", 60)


def services_follow_a_promotion_by_drbd_reactors_units(pair: MachinePair) -> None:
    alpha = pair.alpha
    alpha.run(PROMOTER)
    asked = "drbdadm role r0; systemctl is-active drbd-services@r0.target follower"
    for verb, role, state in (("start", "Primary", "active"), ("stop", "Secondary", "inactive")):
        alpha.run(f"systemctl {verb} drbd-services@r0.target")
        until(lambda wanted=[f"{role}/Secondary", state, state]: alpha.try_run(asked)[1].split() == wanted,
              f"after {verb} all is {state}", 60)


def a_disk_that_comes_after_the_boot_is_attached(pair: MachinePair) -> None:
    alpha = pair.alpha
    disk = alpha.disks[0]
    alpha.run(f"{UNIT_FILES} enable -q drbd")
    alpha.power_off()
    alpha.turn_on(without=disk, failed="drbd.service")
    said = alpha.run("drbdadm dstate r0; drbdadm cstate r0; systemctl status drbd-late-disk@r0")
    expect("Diskless/UpToDate\nConnected\n" in said, f"it does not go on without its disk:\n{said}")
    expect(f"r0 waits for {disk.path}" in said, f"it is not told what is waited for:\n{said}")
    alpha.plug(disk)
    pair.in_sync("r0")
    alpha.run(f"{UNIT_FILES} disable -q drbd && systemctl reset-failed")


def a_unit_that_needs_the_device_waits_for_its_disk(pair: MachinePair) -> None:
    alpha = pair.alpha
    disk = alpha.disks[0]
    alpha.run("drbdadm down r0")
    alpha.unplug(disk)
    alpha.run("systemctl start --no-block drbd@r0.target")
    until(lambda: f"r0 waits for {disk.path}" in alpha.try_run("systemctl status drbd@r0.service")[1],
          "it says what it waits for", 30)
    alpha.plug(disk)
    until(lambda: alpha.try_run("systemctl is-active drbd@r0.target")[0] == 0, "the target is reached", 60)
    pair.in_sync("r0")


def an_address_that_comes_late_is_waited_for(pair: MachinePair) -> None:
    """By the engine, which drbd.service has started; and by the unit of one resource."""
    alpha = pair.alpha
    address = f"{alpha.address}/24 dev eth0"
    for unit, asked, answer in (("drbd.service", "drbdsetup status --verbose r0", "cannot listen"),
                                ("drbd@r0.service", "systemctl status drbd@r0", "r0 waits for its address")):
        alpha.run(f"drbdadm down r0; systemctl stop drbd@r0.service; ip address del {address}; "
                  f"systemctl start --no-block {unit}")
        until(lambda: answer in alpha.try_run(asked)[1], f"{unit}: it says what is waited for", 30)
        alpha.run(f"ip address add {address}")
        until(lambda: alpha.try_run(f"systemctl is-active {unit}")[0] == 0, f"{unit} is active", 60)
        pair.in_sync("r0")


SCENARIOS = [a_line_in_fstab_waits_for_the_promotion,
             units_that_are_bound_to_a_name_of_the_device_come_and_go_with_it,
             services_follow_a_promotion_by_drbd_reactors_units,
             a_disk_that_comes_after_the_boot_is_attached, a_unit_that_needs_the_device_waits_for_its_disk,
             an_address_that_comes_late_is_waited_for]
