// The leader's side of forwarding.hpp.
//
// A peer repeats its open requests after a reconnect. The first copy of a write must not overwrite
// a later write, so the leader grants nothing until all requests of earlier connections have ended.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

void send_grants(volume& target);
void forward_request_received(peer_volume& from, const wire::forward_request& asked);
void forwarded_write_received(peer_volume& from, const wire::data_header& head,
                              const buffer_ref& data);
// Submits the waiting requests, and answers those that have ended.
void drive_forwarded(machinery& all);

} // namespace lockstep::replica::mesh
