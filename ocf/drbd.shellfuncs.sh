# How a resource is, as LINBIT's agent asks for it. With this file beside it the agent runs on Lockstep
# as it is: its own file takes the place of the link `drbd` in this directory. Sourced by bash.

# It takes a machine without /proc/drbd for one without DRBD, and nobody but a kernel makes files there.
test() {
    [[ $* == "-f /proc/drbd" ]] || builtin test "$@"
}

# It lets only DRBD 9 have more than two hosts, and such a resource takes the commands of 9.
if [[ ${OCF_RESKEY_CRM_meta_clone_max:-} =~ ^([3-9]|[1-9][0-9]+)$ ]]; then
    export DRBD_DRIVER_VERSION_OVERRIDE=${DRBD_DRIVER_VERSION_OVERRIDE:-9.1.7}
fi

# Each of these takes the fields of a line of `drbdsetup events2`, with a blank at either end.
_note_device() {
    [[ $1 == *" disk:Diskless "* ]] || status_unconfigured=false
    [[ $1 != *" quorum:no "* ]] || status_have_quorum=false
    [[ $1 == *" client:yes "* ]] || status_diskless_client=false
    [[ $1 == *" disk:UpToDate "* ]] || status_disk_all_up_to_date=false
    case $1 in
    *" disk:UpToDate "* | *" disk:Consistent "*) ;;
    *" disk:Attaching "* | *" disk:Negotiating "*) status_disk_transitional_state=true ;;
    *) status_disk_all_consistent=false ;;
    esac
}

# Counts in the caller's `good_volumes`, by peer.
_note_peer_device() {
    local peer=0
    [[ ! $1 =~ " peer-node-id:"([0-9]+) ]] || peer=${BASH_REMATCH[1]}
    case $1 in
    *" peer-client:yes "*) ;;
    *" peer-disk:UpToDate "*) good_volumes[peer]=$((${good_volumes[peer]:-0} + 1)) ;;
    *" peer-disk:DUnknown "*) status_pdsk_all_up_to_date=false status_pdsk_any_unknown=true ;;
    *) status_pdsk_all_up_to_date=false ;;
    esac
}

drbd_set_status_variables() {
    local object fields volumes=0 has_peers=false good_volumes=()
    status_unconfigured=true
    status_primary=false status_some_peer_primary=false
    status_diskless_client=true status_have_quorum=true
    status_disk_all_up_to_date=true status_disk_all_consistent=true
    status_disk_transitional_state=false
    status_pdsk_all_up_to_date=true status_pdsk_any_unknown=false
    status_some_peer_all_up_to_date=false
    while read -r _ object fields; do
        case "$object $fields " in
        "resource "*" role:Primary "*) status_primary=true status_unconfigured=false ;;
        "connection "*" role:Primary "*) status_some_peer_primary=true status_unconfigured=false ;;
        "connection "*) [[ $fields == *" connection:StandAlone"* ]] || status_unconfigured=false ;;
        "device "*) volumes=$((volumes + 1)) && _note_device " $fields " ;;
        "peer-device "*) has_peers=true && _note_peer_device " $fields " ;;
        esac
    done < <(drbdsetup events2 --now "$DRBD_RESOURCE")
    [[ " ${good_volumes[*]} " != *" $volumes "* ]] || status_some_peer_all_up_to_date=true
    $has_peers || status_pdsk_all_up_to_date=false status_pdsk_any_unknown=true
    if $status_unconfigured || ((volumes == 0)); then
        status_unconfigured=true status_diskless_client=false
        status_disk_all_up_to_date=false status_disk_all_consistent=false
    fi
}
