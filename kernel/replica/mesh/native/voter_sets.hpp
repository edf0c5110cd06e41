// Which of the configured nodes have a vote, under `quorum majority` or `all`.
//
// A new host must not count as a missing vote, and must not form a majority with stale disks. The
// set of voters is therefore stored with the generation, and a host joins it when it is in sync.
// The change takes two steps, as Raft's joint consensus does; tests/model/mesh.pml checks it.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// The sets for the leader's next generation.
wire::voter_sets next_voters(const volume& device, const leader_volume& led);
// Without a leader, hosts join while all nodes are connected and all disks are equal.
void admit_without_primary(volume& device);

} // namespace lockstep::replica::mesh::native
