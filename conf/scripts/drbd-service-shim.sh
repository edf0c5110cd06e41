#!/bin/sh
# What the units of one resource, or of all, have done: drbd-service-shim.sh VERB RESOURCE|all. The
# names are those of drbd-utils, for drop-ins that call it.

PATH=/usr/sbin:/usr/bin:/sbin:/bin
export PATH
verb=${1:-}
resource=${2:?usage: drbd-service-shim.sh VERB RESOURCE}

# Whatever drbd.conf says by now: what runs.
running() {
    drbdsetup events2 --now | sed -n 's/^exists resource name:\([^ ]*\).*/\1/p'
}

is_running() {
    running | grep -qxF -- "$resource"
}

# Peers that are told are not surprised: they keep their quorum, and fence nobody. A device below
# another one can go only after that.
down_all() {
    drbdsetup down all 2>/dev/null || drbdsetup down all || return 1
}

# Disks that are to come: a drive or a volume group may take longer to start than this node. For so many
# seconds, or for ever.
await_disks() {
    command -v udevadm >/dev/null || return 0
    for disk in $(drbdadm sh-ll-dev "$resource"); do
        if [ "$disk" != none ] && [ ! -b "$disk" ]; then
            echo "$resource waits for $disk" >&2
            udevadm wait ${1:+"--timeout=$1"} "$disk"
        fi
    done
}

await_address() {
    left=$1
    while [ "$left" -gt 0 ] && drbdadm dump "$resource" 2>&1 | grep -q 'IP .* not found on this host'; do
        [ "$left" -lt "$1" ] || echo "$resource waits for its address" >&2
        left=$((left - 1))
        sleep 1
    done
}

demoted() {
    drbdadm secondary "$@" "$resource" && return 0
    ! is_running
}

# The unit's FailureAction resets the node then: the log should tell why.
or_escalate() {
    "$@" && return 0
    echo "<0>$resource can't be demoted: this node is about to be reset" >&2
    journalctl --sync 2>/dev/null
    return 1
}

# The sync has a time limit. It is left out where I/O is suspended, because it could only wait.
synced() {
    drbdsetup status "$resource" 2>/dev/null | grep -q suspended: && return 1
    # shellcheck disable=SC2046 # a device for each volume
    /usr/lib/lockstep/lockstep-unmount sync $(drbdadm sh-dev "$resource")
}

demoted_by_force() {
    synced
    demoted --force
}

forced() {
    demoted || demoted_by_force
}

case $verb in
    adjust)
        # As long as systemd waits for a disk in fstab.
        is_running || { await_disks 90; await_address 90; }
        exec drbdadm adjust "$resource"
        ;;
    attach-late)
        await_disks
        # Unless somebody has taken it down meanwhile.
        ! is_running || exec drbdadm --skip-net adjust "$resource"
        ;;
    primary) exec drbdadm primary "$resource" ;;
    sync) synced ;;
    secondary) demoted ;;
    secondary-force) demoted_by_force ;;
    secondary-secondary-force) forced ;;
    secondary-or-escalate) or_escalate demoted ;;
    secondary-secondary-force-or-escalate) or_escalate forced ;;
    graceful-disconnect) exec drbdadm disconnect "$resource" ;;
    graceful-reconnect) exec drbdadm adjust "$resource" ;;
    down)
        if [ "$resource" = all ]; then
            down_all
        else
            exec drbdsetup down "$resource"
        fi
        ;;
    *)
        echo "drbd-service-shim.sh: no verb '$verb'" >&2
        exit 1
        ;;
esac
