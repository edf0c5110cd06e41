// on-congestion in a mesh. The Primary takes a congested peer out of the replica set. The peer
// learns that after it has received the queued writes, and then asks for a resync.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

// Called before each write. A peer that the quorum needs stays, and the write waits for it.
void drop_congested_peers(volume& target);

} // namespace lockstep::replica::mesh
