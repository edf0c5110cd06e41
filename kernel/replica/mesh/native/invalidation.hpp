// The commands that overwrite one disk from a chosen peer.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// The peer has reported its invalidate-remote.
void invalidate_requested(peer_volume& sender);

} // namespace lockstep::replica::mesh::native
