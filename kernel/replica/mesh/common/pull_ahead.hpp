// on-congestion in a mesh. The leader drops a congested peer from the replica set. The peer learns
// that after it has received the queued writes, and then asks for a resync.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// This is called before each write. A peer that the quorum needs stays, and the write waits for it.
void drop_congested_peers(volume& device);

} // namespace lockstep::replica::mesh
