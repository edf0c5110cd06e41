#include "kernel/replica/mesh/native/indirect_resync.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/split_brain.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh::native {

// The connection to the leader may only be slower to start. The pause doubles after each pass.
static instant pause_before_pass(const peer_volume& source) {
    constexpr unsigned doublings_max = 7;
    return seconds(3) << std::min(exchange_of(source).indirect.completed, doublings_max);
}

static bool reaches_primary(const machinery& resource) {
    return is_primary(resource) || role_of(resource).voted_id() != 0 ||
           any_node_report(resource, [](const peer&, const wire::node_report& received) {
               return received.is_primary;
           });
}

// The newest generation of this disk that the peer knows too.
static const std::uint64_t* common_ancestor(const peer_volume& source) {
    return std::ranges::find_if(state_of(source.own).lineage, [&source](std::uint64_t each) {
        return state::is_in(state_of(source).received->lineage, each);
    });
}

// An idle Primary that lost its peers has started a generation, and has written nothing in it.
static bool has_unused_generation(const peer_volume& source) {
    const volume_state& own = state_of(source.own);
    return source.own.has_disk(disk::outdated) &&
           kinship_of(*state_of(source).received, own) == kinship::diverged &&
           victim_of(source) == victim::self && yields_without_changes(source) &&
           common_ancestor(source) != own.lineage.end();
}

void drop_unused_generations(peer_volume& source) {
    if (!has_unused_generation(source)) {
        return;
    }
    volume_state& own = state_of(source.own);
    const state::lineage before = own.lineage;
    own.lineage = state::stored_lineage(*common_ancestor(source), before);
    for (std::uint64_t& base : own.bases) {
        base = state::comes_after(before, base, own.lineage[0]) ? own.lineage[0] : base;
    }
}

bool can_be_indirect_source(const peer_volume& source) {
    const volume& device = source.own;
    const report& received = *state_of(source).received;
    if (source.peer.link.rules.mesh_version < 2 || !device.has_disk() || source.is_client ||
        !reports_up_to_date(received) || received.roster == 0 || is_disconnecting(source.peer) ||
        reaches_primary(*device.owner) || is_overtaken(device, received)) {
        return false;
    }
    const kinship found = kinship_of(received, state_of(device));
    return device.has_disk(disk::outdated)
               ? (found == kinship::newer || has_unused_generation(source)) &&
                     !exchange_of(source).indirect.keeps_data
               : found == kinship::newer || found == kinship::same;
}

static bool has_work(const peer_volume& source) {
    const report& received = *state_of(source).received;
    return source.bits().weight() != 0 || (received.marked & own_bit(source.own)) != 0 ||
           kinship_of(received, state_of(source.own)) != kinship::same;
}

peer_volume* due_indirect_source(volume& device) {
    // A second source would copy the same blocks again.
    const bool has_source = any_neighbour(device, [](const peer_volume& each, const report&) {
        return exchange_of(each).is_chosen_source && can_be_indirect_source(each);
    });
    peer_volume* due = nullptr;
    each_neighbour(device, [&](peer_volume& each, const report&) {
        instant& start = exchange_of(each).indirect.not_before;
        if (!can_be_indirect_source(each) || !has_work(each) ||
            (has_source && !exchange_of(each).is_chosen_source)) {
            start = never;
            return;
        }
        start = std::min(start, device.owner->now() + pause_before_pass(each));
        if (schedule_of(device).has_come(start) && due == nullptr) {
            start = never;
            due = &each;
        }
    });
    return due;
}

bool finish_indirect_pass(peer_volume& source) {
    volume& device = source.own;
    const report& received = *state_of(source).received;
    ++exchange_of(source).indirect.completed;
    if (received.to_you.end_position == 0 ||
        kinship_of(received, state_of(device)) != kinship::newer) {
        device.owner->log(log_level::notice, source,
                          "The disk stays Inconsistent: the Primary is not connected, so its "
                          "latest writes do not reach this node");
        return false;
    }
    state_of(device).position = state::lowest_position(device.owner->world.random_number());
    for (const peer_volume* each : device.at) {
        exchange_of(*each).indirect.keeps_data = true;
    }
    set_disk(device, disk::outdated);
    return true;
}

std::uint64_t end_of_indirect_pass(peer_volume& target) {
    ++exchange_of(target).indirect.completed;
    return target.bits().weight() == 0 && !node_of(target).open_writes.is_lacked_by(target)
               ? state_of(target.own).position
               : 0;
}

} // namespace lockstep::replica::mesh::native
