// The commands that overwrite one disk from a chosen peer.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void invalidate_from(peer_volume& source, bool reset_bitmap, const on_outcome& done);
void invalidate_remote(peer_volume& peer_device, bool reset_bitmap, const on_outcome& done);
// The peer has reported its invalidate-remote.
void invalidate_requested(peer_volume& sender);

} // namespace lockstep::replica::mesh::native
