// Keeps the disks that a takeover has left behind (core/integrity/awaited_discards.hpp). Any node
// with the new data could be their sync source, so each node copies the list from its leader or its
// own source.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void keep_lost_site(volume& device);

} // namespace lockstep::replica::mesh::native
