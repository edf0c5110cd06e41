// The states that status and events2 show for a mesh.
//
// DRBD 9 decides on a resync within its handshake, while a mesh connects first and decides
// afterwards. Programs take Established for "no resync is due", so in DRBD 9 mode a resync is shown
// from the moment at which it is due.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

void describe(const machinery& all, resource_status& status);

} // namespace lockstep::replica::mesh
