#include "kernel/replica/mesh/common/primary_path.hpp"

#include <bit>

namespace lockstep::replica::mesh {

// A path through a second neighbour is ignored: that neighbour reports a shorter one, if it exists.
static node_mask shortest_reported_path(const machinery& resource) {
    node_mask near = mask_of(*resource.node_id);
    for (const peer* each : resource.peers) {
        near |= state_of(*each).received ? bit_of(*each) : 0;
    }
    node_mask best = 0;
    for (const peer* each : resource.peers) {
        const auto& received = state_of(*each).received;
        const node_mask path = received ? received->primary_path : 0;
        if (std::has_single_bit(path & near) &&
            (best == 0 || std::popcount(path) < std::popcount(best))) {
            best = path;
        }
    }
    return best;
}

node_mask path_to_primary(const machinery& resource) {
    const node_mask self = mask_of(*resource.node_id);
    if (is_primary(resource)) {
        // A leader without quorum must not keep the majority from electing another.
        const bool serves =
            !is_superseded(resource) && any_volume(resource, [](const volume& each) -> bool {
                return state_of(each).has_quorum;
            });
        return serves ? self : 0;
    }
    const node_mask path = shortest_reported_path(resource);
    return path != 0 ? path | self : 0;
}

bool knows_primary(const machinery& resource) {
    return resource.node_id && shortest_reported_path(resource) != 0;
}

// A leader that is only two connections away already has the vote of our neighbour.
bool has_distant_primary(const machinery& resource) {
    return !is_primary(resource) && std::popcount(shortest_reported_path(resource)) > 2;
}

} // namespace lockstep::replica::mesh
