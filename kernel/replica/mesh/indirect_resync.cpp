#include "kernel/replica/mesh/indirect_resync.hpp"

#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/split_brain.hpp"

namespace lockstep::replica::mesh {

// The connection to the Primary may only be slower to start. The pause doubles after each pass.
static instant pause_before_pass(const peer_volume& source) {
    constexpr unsigned doublings_max = 7;
    return seconds(3) << std::min(state_of(source).indirect.passes, doublings_max);
}

static bool reaches_primary(const machinery& all) {
    return is_primary(all) || node_of(all).backed != 0 ||
           std::ranges::any_of(all.peers, [](const peer* each) {
               return state_of(*each).heard && state_of(*each).heard->is_primary;
           });
}

// The newest generation of this disk that the peer knows too.
static const std::uint64_t* common_ancestor(const peer_volume& there) {
    return std::ranges::find_if(state_of(there.own).lineage, [&there](std::uint64_t each) {
        return state::is_in(state_of(there).heard->lineage, each);
    });
}

// An idle Primary that lost its peers has started a generation, and has written nothing in it.
static bool has_unused_generation(const peer_volume& there) {
    const volume& target = there.own;
    return target.has_disk(disk::outdated) &&
           kinship_of(*state_of(there).heard, state_of(target)) == kinship::diverged &&
           victim_of(there) == victim::self && yields_without_changes(there) &&
           common_ancestor(there) != state_of(target).lineage.end();
}

void drop_unused_generations(peer_volume& source) {
    if (!has_unused_generation(source)) {
        return;
    }
    volume_facts& own = state_of(source.own);
    const state::lineage before = own.lineage;
    own.lineage = state::stored_lineage(*common_ancestor(source), before);
    for (std::uint64_t& base : own.bases) {
        base = state::comes_after(before, base, own.lineage[0]) ? own.lineage[0] : base;
    }
}

bool can_be_indirect_source(const peer_volume& there) {
    const volume& target = there.own;
    const report& said = *state_of(there).heard;
    if (there.peer.link.rules.mesh_version < 2 || !target.has_disk() || there.is_client ||
        disk_of(said) != disk::up_to_date || said.roster == 0 ||
        state_of(there.peer).parts_at != never || reaches_primary(*target.owner) ||
        is_overtaken(target, said)) {
        return false;
    }
    const kinship found = kinship_of(said, state_of(target));
    return target.has_disk(disk::outdated)
               ? (found == kinship::newer || has_unused_generation(there)) &&
                     !state_of(there).indirect.keeps_data
               : found == kinship::newer || found == kinship::same;
}

static bool has_work(const peer_volume& there) {
    const report& said = *state_of(there).heard;
    return there.bits().weight() != 0 || (said.marked & own_bit(there.own)) != 0 ||
           kinship_of(said, state_of(there.own)) != kinship::same;
}

peer_volume* due_indirect_source(volume& target) {
    machinery& all = *target.owner;
    // A second source would copy the same blocks again.
    const bool has_source = any_neighbour(target, [](const peer_volume& there, const report&) {
        return state_of(there).is_chosen_source && can_be_indirect_source(there);
    });
    peer_volume* due = nullptr;
    each_neighbour(target, [&](peer_volume& there, const report&) {
        instant& start = state_of(there).indirect.not_before;
        if (!can_be_indirect_source(there) || !has_work(there) ||
            (has_source && !state_of(there).is_chosen_source)) {
            start = never;
            return;
        }
        start = std::min(start, all.now() + pause_before_pass(there));
        if (all.now() < start) {
            node_of(all).alarm.arm_earlier(start);
        } else if (due == nullptr) {
            start = never;
            due = &there;
        }
    });
    return due;
}

bool finish_indirect_pass(peer_volume& source) {
    volume& target = source.own;
    const report& said = *state_of(source).heard;
    ++state_of(source).indirect.passes;
    if (said.to_you.end_position == 0 || kinship_of(said, state_of(target)) != kinship::newer) {
        target.owner->log(log_level::notice, source,
                          "The disk stays Inconsistent: the Primary is not connected, so its "
                          "latest writes do not reach this node");
        return false;
    }
    state_of(target).position = state::lowest_position(target.owner->world.random_number());
    for (peer_volume* each : target.at) {
        state_of(*each).indirect.keeps_data = true;
    }
    set_disk(target, disk::outdated);
    return true;
}

std::uint64_t end_of_indirect_pass(peer_volume& there) {
    ++state_of(there).indirect.passes;
    return there.bits().weight() == 0 && !lacks_open_write(there) ? state_of(there.own).position
                                                                  : 0;
}

} // namespace lockstep::replica::mesh
