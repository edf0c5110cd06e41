// Online verify in a mesh. It runs between the leader and a node that is in sync, or between any
// two equal disks while there is no leader.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

outcome may_verify(const peer_volume& peer_device);
void start_verify(peer_volume& peer_device, const on_outcome& done);

} // namespace lockstep::replica::mesh
