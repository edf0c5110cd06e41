// Online verify in a mesh: between the Primary and each node that is in step, or between any two
// equal disks while there is no Primary.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

void start_verify(peer_volume& there, const on_outcome& done);
void drive_verifies(volume& target);

} // namespace lockstep::replica::mesh
