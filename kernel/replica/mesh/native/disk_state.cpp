#include "kernel/replica/mesh/native/disk_state.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/primary_path.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/split_brain.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/leader.hpp"

namespace lockstep::replica::mesh::native {
namespace {

void note_bases(const peer_volume& peer_device, const report& received) {
    volume_state& own = state_of(peer_device.own);
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        const std::uint64_t known =
            mask_of(id) == bit_of(peer_device) ? received.lineage[0] : received.bases.at(id);
        if (state::comes_after(own.lineage, known, own.bases.at(id))) {
            own.bases.at(id) = known;
        }
    }
}

// After new-current-uuid --clear-bitmap, the bitmap covers only disks that have had that
// generation. An older disk notices that itself (needs_full_sync), but one on another branch
// cannot.
void mark_all_if_uncovered(peer_volume& peer_device, const report& received) {
    const volume_state& own = state_of(peer_device.own);
    const std::uint64_t base = own.bases.at(peer_device.peer.node_ids->peer);
    if (peer_device.own.has_disk() && has_disk(received) && state::is_in(own.lineage, base) &&
        kinship_of(own, received) == kinship::diverged &&
        !state::remembers({received.lineage, received.bases}, base) &&
        !std::exchange(exchange_of(peer_device).is_marked_fully, true)) {
        mark_whole_disk(peer_device);
    }
}

void refuse_if_unfit(peer_volume& peer_device, const report& received) {
    const volume& device = peer_device.own;
    peer& remote = peer_device.peer;
    const wire::node_report& of_node = *state_of(remote).received;
    if (role_of(device).as_leader() != nullptr && of_node.is_primary && of_node.claim != 0 &&
        remote.all.resource_options.quorum == options::node_count::off &&
        !(device.has_disk() && has_disk(received))) {
        begin_disconnect(
            remote,
            "both nodes are Primary. Demote one: drbdadm secondary; then on both: drbdadm connect.",
            parting::refused);
    }
    // A Primary may be adjusted before its peers. Its new disk then waits for their bitmaps.
    if (has_disk(received) && peer_device.is_client && !of_node.is_primary) {
        begin_disconnect(remote, client_has_disk, parting::refused);
    }
    if (!device.has_disk() || !has_disk(received) || state_of(remote).stands_alone) {
        return;
    }
    const kinship found = kinship_of(state_of(device), received);
    const bool is_split =
        found == kinship::diverged && device.has_disk(disk::outdated) && is_complete(received);
    if (is_split && demote_for_policy(peer_device)) {
        return;
    }
    if (found == kinship::unrelated) {
        begin_disconnect(remote, unrelated_data, parting::refused);
    } else if (is_split && victim_of(peer_device) == victim::nobody) {
        if (exchange_of(peer_device).was_to_discard) {
            // Both nodes discard the same data, and one has got the survivor's first. The next
            // connection finds a split brain only if the other has not followed by then.
            marker("victims-diverge-for-a-moment");
            state_of(remote).reconnect.not_before =
                remote.all.now() + 2 * seconds(remote.net.connect_int_s);
            accept_disconnect(remote);
        } else if (!wait_for_demotion(peer_device)) {
            refuse_split_brain(peer_device);
        }
    } else if (!is_blank(received.lineage) && found != kinship::newer &&
               received.size_sectors > device.size_sectors &&
               received.size_sectors > capacity_now(device)) {
        begin_disconnect(
            remote,
            fmt::format("volume {} has {} KiB there, and our disk is too small for that. Enlarge "
                        "it, then: drbdadm connect.",
                        device.number, received.size_sectors / 2),
            parting::refused);
    }
}

// No bitmap covers what a restored disk lacks. Unless it has gone on to a later generation, it also
// ranks below all other disks of its generation.
void distrust_if_restored(peer_volume& peer_device, const report& received) {
    volume& device = peer_device.own;
    machinery& resource = *device.owner;
    volume_state& own = state_of(device);
    if (checkpoints::own_history(peer_device) == state::disk_history::continuous ||
        peer_device.checkpoints.is_repaired || !has_disk(received)) {
        return;
    }
    resource.checkpoints.log_histories(peer_device);
    if ((own.membership.in_step & bit_of(peer_device)) != 0) {
        drop_own_disk(device);
    }
    const bool ranks_last = !is_member(device) && kinship_of(own, received) != kinship::newer;
    set_position(device, ranks_last ? state::lowest_position(resource.world.random_number())
                                    : own.position);
    own.reconciles_to.reset();
    end_runs(device);
    device.disk->mark_for_all(0, device.size_sectors);
    if (device.move == nullptr) {
        device.disk->store_bitmap();
    }
    resource.checkpoints.note_full_resync(peer_device);
}

// No leader can then be writing elsewhere, so the newest data are among the reported disks.
bool sees_all_disks_at_rest(const volume& device) {
    node_mask missing = nodes_with_bitmaps(device);
    each_neighbour(device, [&missing](const peer_volume& each, const report& received) {
        if (has_disk(received) && !is_blank(received.lineage) && received.roster == 0 &&
            state_of(each).trust != report_trust::awaits_ping) {
            missing &= ~bit_of(each);
        }
    });
    return missing == 0 && nodes_with_bitmaps(device) != 0;
}

// The neighbour has kept the unflushed writes that this disk may have lost in a crash. It is
// Inconsistent only until it has reconciled with a node that this one cannot reach.
bool reconciles_elsewhere(const volume& device, const report& received) {
    return state_of(device).position < state::position_origin &&
           received.position >= state::position_origin &&
           (received.source & ~own_bit(device)) != 0 &&
           !any_neighbour(device, [&received](const peer_volume& each, const report&) {
               return bit_of(each) == received.source;
           });
}

disk state_outside_replica_set(const volume& device) {
    const volume_state& own = state_of(device);
    const bool is_out = is_left_out(device);
    bool is_behind = false;
    bool is_confirmed = device.state.disk != disk::outdated || sees_all_disks_at_rest(device);
    bool may_lack_some = is_out || has_distant_primary(*device.owner);
    each_neighbour(device, [&](const peer_volume& each, const report& received) {
        // Our own invitation may be on its way.
        if (received.roster != 0 && has_same_vote(each.peer) && !is_out) {
            may_lack_some |= device.state.disk == disk::consistent;
            return;
        }
        const kinship found = kinship_of(received, own);
        is_behind |= found == kinship::newer;
        marker("survivor-reconciles-elsewhere",
               found == kinship::same && reconciles_elsewhere(device, received));
        may_lack_some |= found == kinship::same && reconciles_elsewhere(device, received);
        may_lack_some |=
            found == kinship::diverged && is_complete(received) && victim_of(each) == victim::self;
        if (found == kinship::same && is_complete(received)) {
            is_confirmed |= received.roster == 0 && state_of(each).trust == report_trust::full &&
                            disk_of(received) >= disk::consistent;
            may_lack_some |= (received.roster != 0 && received.roster != sets_of(device).closed) ||
                             received.position > own.position;
        }
    });
    if (is_behind || !is_confirmed) {
        return disk::outdated;
    }
    return may_lack_some ? disk::consistent : disk::up_to_date;
}

// The peer judges by the last report that it was sent.
bool may_look_diverged(const peer_volume& peer_device) {
    const auto& received = state_of(peer_device).received;
    const auto& sent = exchange_of(peer_device).sent;
    return peer_device.own.has_disk() &&
           (!received || !sent || kinship_of(*sent, *received) == kinship::diverged ||
            kinship_of(state_of(peer_device.own).stored.last(), *received) == kinship::diverged);
}

void note_newest_generation(volume& device) {
    volume_state& own = state_of(device);
    each_neighbour(device, [&](const peer_volume&, const report& received) {
        const kinship found = kinship_of(received, own);
        const bool is_orphaned = found > kinship::newer && is_complete(received) &&
                                 !any_report(device, [&](const report& other) {
                                     return has_disk(other) && other.lineage[0] == own.lineage[0];
                                 });
        if ((found == kinship::newer && has_disk(received)) || is_orphaned) {
            own.lineage = received.lineage;
            own.voters = received.voters;
        }
    });
}

} // namespace

void judge_disk(volume& device) {
    each_neighbour(device, mark_all_if_uncovered);
    each_neighbour(device, refuse_if_unfit);
    each_neighbour(device, distrust_if_restored);
    if (relays_generation(device) && !is_member(device)) {
        note_newest_generation(device);
    }
    if (!device.has_disk()) {
        return;
    }
    if (device.has_disk(disk::outdated) && !is_member(device)) {
        set_disk(device, state_outside_replica_set(device));
    }
    const stored_report& stored = state_of(device).stored;
    each_neighbour(device, [&stored](peer_volume& each, const report& received) {
        if (has_disk(received)) {
            note_bases(each, received);
        }
        if (is_equal_at_rest(each) && received.to_you.is_equal && stored.is_current()) {
            node_of(each).open_writes.clear_marks(each);
        }
        // --discard-my-data applies only to the data with which the two nodes have met.
        if (!each.peer.any_volume(may_look_diverged) && stored.is_current()) {
            each.peer.each_volume([](peer_volume& one) {
                exchange_of(one).was_to_discard |= one.peer.handshake.discard_my_data();
            });
            each.peer.handshake.set_discard_my_data(false);
        }
    });
}

} // namespace lockstep::replica::mesh::native
