// Which of the configured nodes have a vote, under `quorum majority` or `all`.
//
// A new host must not count as a missing vote, and must not form a majority with stale disks. The
// set of voters is therefore stored with the generation, and a host joins it when it is in sync.
// The change takes two steps, as Raft's joint consensus does; tests/model/mesh.pml checks it.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

struct configured_nodes {
    node_mask disks = 0;
    node_mask tie_breakers = 0;

    node_mask all() const { return disks | tie_breakers; }
};

configured_nodes configured_for(const volume& target);
// The sets of the newest generation that this node knows.
wire::voter_sets voters_in_force(const volume& target);
// The sets for a Primary's next generation.
wire::voter_sets next_voters(const volume& target);
// Without a Primary, hosts join while all nodes are connected and all disks are equal.
void admit_without_primary(volume& target);

} // namespace lockstep::replica::mesh
