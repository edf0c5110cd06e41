// DRBD 9 decides on a resync within its handshake, while this protocol connects first and decides
// afterwards. Programs take Established for "no resync is due", so in DRBD 9 mode status shows a
// resync from the moment at which it is due.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

state::peer_part as_drbd_9_shows(const peer_volume& peer_device, state::peer_part actual);

} // namespace lockstep::replica::mesh::native
