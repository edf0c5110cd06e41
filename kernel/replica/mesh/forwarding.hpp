// The requests of a further Primary (allow-two-primaries).
//
// A mesh has one leader, which orders all writes. A further Primary votes and replicates like a
// Secondary, and sends its requests to the leader (forwarded_io.hpp). It keeps each request until
// the reply, and repeats it with the next leader, which may be itself (second_primary.hpp).
//
// The leader makes each forwarded write durable before it replies. So a crash of the leader loses
// none, and the users of the further Primary can continue without an error.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

// The leader, if it is Primary and this node may be Primary beside it.
peer* sharing_leader(const machinery& all);

void forward(machinery& all, io_request& request);
// Sends, fails or submits the waiting requests.
void drive_forwarding(machinery& all);
void fail_forwarded(machinery& all);

void grant_received(peer_volume& from, const wire::forward_grant& grant);
bool has_grant(const volume& target);
void forward_reply_received(peer_volume& from, const wire::forward_reply& reply);
void read_data_received(peer_volume& from, std::uint64_t id, const buffer_ref& data);

// Whether a disk or a leader with this history has all writes that this node has forwarded.
bool has_forwarded_writes(const volume& target, const state::lineage& line);
void send_forward_data(peer& to, const io_request& request, std::uint64_t id);

} // namespace lockstep::replica::mesh
