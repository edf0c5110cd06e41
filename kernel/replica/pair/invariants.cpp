#include "kernel/replica/pair/invariants.hpp"

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica::pair {

namespace {

const char* broken_connection_invariant(const peer_volume& remote) {
    const state::peer_part& now = remote.state;
    if (!remote.connected()) {
        // During the handshake, another volume may already have learned the role.
        if (now.connection < connection::wf_report_params && now.peer_role != role::unknown) {
            return "The role of a disconnected peer is unknown.";
        }
        if (now.peer_disk > disk::unknown) {
            return "The disk of a disconnected peer does not count as current.";
        }
        return nullptr;
    }
    if (!remote.peer.link.up) {
        return "A connected volume has a link.";
    }
    if (now.peer_role == role::primary && remote.own.state.role == role::primary &&
        !remote.peer.net.allow_two_primaries) {
        return "Two connected Primaries need allow-two-primaries.";
    }
    return nullptr;
}

const char* broken_replication_invariant(const state::volume_state& now) {
    if (now.connection > connection::connected &&
        (now.disk < disk::negotiating || now.peer_disk < disk::negotiating)) {
        return "A resync or verify needs both disks.";
    }
    if (now.connection == connection::sync_target && now.disk != disk::inconsistent) {
        return "A sync target is Inconsistent.";
    }
    if (now.connection == connection::sync_source && now.peer_disk != disk::inconsistent) {
        return "A sync source knows that its target is Inconsistent.";
    }
    if (now.connection == connection::ahead && now.peer_disk == disk::up_to_date) {
        return "A peer that gets no writes does not count as UpToDate.";
    }
    if (now.connection == connection::behind && now.disk == disk::up_to_date) {
        return "A disk that gets no writes is not UpToDate.";
    }
    return nullptr;
}

const char* broken_volume_invariant(const machinery& resource, const volume& target) {
    if (target.state.role != resource.common.role) {
        return "All volumes have the role of their resource.";
    }
    if (target.state.disk >= disk::inconsistent && target.disk == nullptr) {
        return "A volume that reports data has a disk.";
    }
    if (target.state.disk == disk::unknown) {
        return "A node knows the state of its own disk.";
    }
    return nullptr;
}

} // namespace

const char* broken_local_invariant(const machinery& resource) {
    for (const auto& [number, each] : resource.volumes) {
        if (const char* const broken = broken_volume_invariant(resource, *each)) {
            return broken;
        }
    }
    return nullptr;
}

const char* broken_invariant(const machinery& resource) {
    for (const auto& [number, each] : resource.volumes) {
        const peer_volume& remote = at_peer(*each);
        for (const char* const broken : {broken_connection_invariant(remote),
                                         broken_replication_invariant(remote.whole_state())}) {
            if (broken != nullptr) {
                return broken;
            }
        }
    }
    return broken_local_invariant(resource);
}

} // namespace lockstep::replica::pair
