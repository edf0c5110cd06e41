// Online verify in a mesh: between the Primary and each node that is in step, or between any two
// equal disks while there is no Primary.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

bool can_be_compared(const peer_volume& there);
outcome may_verify(const peer_volume& there);
void start_verify(peer_volume& there, const on_outcome& done);
void drive_verifies(volume& target);

} // namespace lockstep::replica::mesh
