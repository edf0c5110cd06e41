// SIZES, UUIDS110 and STATE of this node. They say nothing that is not stored.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

// As they are, in a handshake.
void introduce(peer_volume& there);
// So that the peer comes to the plan: kernel/state/presentation.hpp.
void present_plan(peer_volume& there);
// Whatever has changed since it was last said. False: some of it has to wait.
bool tell(peer_volume& there);
void tell_of_demotion(machinery& all);

} // namespace lockstep::replica::mesh::drbd9
