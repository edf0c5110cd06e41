#include "kernel/replica/mesh/primary_path.hpp"

#include <bit>

namespace lockstep::replica::mesh {

// A path through a second neighbour is ignored: that neighbour reports a shorter one, if it exists.
static node_mask shortest_reported_path(const machinery& all) {
    node_mask near = mask_of(*all.node_id);
    for (const peer* each : all.peers) {
        near |= state_of(*each).heard ? mask_of(each->node_ids->peer) : 0;
    }
    node_mask best = 0;
    for (const peer* each : all.peers) {
        const node_mask path = state_of(*each).heard ? state_of(*each).heard->primary_path : 0;
        if (std::has_single_bit(path & near) &&
            (best == 0 || std::popcount(path) < std::popcount(best))) {
            best = path;
        }
    }
    return best;
}

node_mask path_to_primary(const machinery& all) {
    const node_mask self = mask_of(*all.node_id);
    if (is_primary(all)) {
        // A Primary without quorum must not keep the majority from electing another.
        const bool serves = !node_of(all).is_superseded && any_volume(all, [](const volume& each) {
            return state_of(each).has_quorum;
        });
        return serves ? self : 0;
    }
    const node_mask path = shortest_reported_path(all);
    return path != 0 ? path | self : 0;
}

bool knows_primary(const machinery& all) {
    return all.node_id && shortest_reported_path(all) != 0;
}

// A Primary that is only two connections away already has the vote of our neighbour.
bool has_distant_primary(const machinery& all) {
    return !is_primary(all) && std::popcount(shortest_reported_path(all)) > 2;
}

} // namespace lockstep::replica::mesh
