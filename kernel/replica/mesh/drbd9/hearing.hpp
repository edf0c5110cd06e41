// The packets of DRBD 9 that are not about blocks, as a node of a mixed mesh takes them.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

// The first sync is skipped, and no STATE says so.
void take_for_equal(peer_volume& there);

} // namespace lockstep::replica::mesh::drbd9
