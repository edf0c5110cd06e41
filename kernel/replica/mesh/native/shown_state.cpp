#include "kernel/replica/mesh/native/shown_state.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/split_brain.hpp"

namespace lockstep::replica::mesh::native {

static kinship relation_after_repair(const peer_volume& peer_device, const report& received) {
    const kinship own = kinship_of(state_of(peer_device.own), received);
    const victim loser = own == kinship::diverged && state_of(peer_device.peer).received
                             ? victim_of(peer_device)
                             : victim::nobody;
    if (loser == victim::nobody) {
        return own;
    }
    return loser == victim::self ? kinship::older : kinship::newer;
}

static connection due_resync(const peer_volume& peer_device, const report& received) {
    const volume& device = peer_device.own;
    const peer_volume_exchange& exchange = exchange_of(peer_device);
    const bool has_same_leader = has_same_vote(peer_device.peer);
    if (!device.has_disk() || !has_disk(received) || exchange.may_skip_sync ||
        received.to_you.skips_sync || (exchange.indirect.completed > 0 && !has_same_leader)) {
        return connection::connected;
    }
    // Members of a replica set store a generation one after the other.
    const kinship own = relation_after_repair(peer_device, received);
    const bool own_is_behind =
        device.state.disk == disk::inconsistent || (!is_member(device) && own == kinship::older);
    const bool peer_is_behind =
        !is_complete(received) || (received.roster == 0 && own == kinship::newer);
    const bool peer_has_other_source = (received.source & ~own_bit(device)) != 0;
    if (own_is_behind && disk_of(received) >= disk::consistent) {
        return is_target(device) || (received.roster != 0 && !has_same_leader)
                   ? connection::paused_sync_t
                   : connection::wf_bitmap_t;
    }
    if (peer_is_behind && device.has_disk(disk::consistent)) {
        return peer_has_other_source || (is_member(device) && !has_same_leader)
                   ? connection::paused_sync_s
                   : connection::wf_bitmap_s;
    }
    // In a chain of three generations, the oldest disk waits for the resync of the middle one.
    if (own == kinship::older && own_is_behind && peer_has_other_source) {
        return connection::paused_sync_t;
    }
    return own == kinship::newer && peer_is_behind && is_target(device) ? connection::paused_sync_s
                                                                        : connection::connected;
}

state::peer_part as_drbd_9_shows(const peer_volume& peer_device, state::peer_part actual) {
    const auto& received = state_of(peer_device).received;
    if (!received) {
        role_state& role = role_of(peer_device);
        const bool is_outdated =
            (state_of(peer_device.own).left_outdated & bit_of(peer_device)) != 0 ||
            (node_of(peer_device).fencing.is_shown_as_fenced(peer_device) &&
             (role.is_primary() || role.candidacy() != nullptr));
        actual.peer_disk = is_outdated ? disk::outdated : actual.peer_disk;
    } else if (actual.connection == connection::connected) {
        actual.connection = due_resync(peer_device, *received);
    } else if (is_sync_source(actual.connection)) {
        // One event then ends the resync.
        actual.peer_disk = std::min(actual.peer_disk, disk::inconsistent);
    }
    return actual;
}

} // namespace lockstep::replica::mesh::native
