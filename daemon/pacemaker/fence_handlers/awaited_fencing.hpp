// Leaves the peer to Pacemaker, and waits for what that makes of it: what tnf-drbd-fence.py does on
// clusters of two nodes. No constraint is placed, and nobody is shot for the device's sake.
//
//   the link is back                                      0
//   the peer is turned off, or has left in good order     7
//   it is to be turned off, or is about to be lost        (waits)
//   Pacemaker does nothing about it, or can't be asked    1: frozen I/O waits for the link
#pragma once

#include "daemon/pacemaker/fence_handlers/constraint_fencing.hpp"

namespace lockstep::fence_handlers {

// `host`: this one. `peer`: a host; empty: the only other node.
int await_fencing(const std::string& host, const std::string& peer, std::chrono::seconds dc_timeout,
                  cluster_ports& cluster);

} // namespace lockstep::fence_handlers
