// The states that status and events2 show for a mesh.
//
// DRBD 9 decides on a resync within its handshake, while a mesh connects first and decides
// afterwards. Programs take Established for "no resync is due", so in DRBD 9 mode a resync is shown
// from the moment at which it is due.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

state::peer_part reported_state(const peer_volume& there);
state::own_part reported_state(const volume& target);
state::role reported_role(const machinery& all);
// Also before the end of the event in which the peer was lost.
bool reports_fencing(const machinery& all);

} // namespace lockstep::replica::mesh
