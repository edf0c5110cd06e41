// Does the work of a scrub on the local disk, for a peer's job or for this node's own.
#pragma once

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica::scrub {

std::uint64_t hash_of(const_byte_span block);
void send_block(peer_volume& to, const wire::data_header& head, const buffer_ref& block);

// `whose` is kind::scrub or kind::own_scrub. Our own requests may name any participating peer.
void serve(peer_volume& there, peer_request::kind whose, const wire::scrub_request& asked);
void repair(peer_volume& there, peer_request::kind whose, const wire::data_header& head,
            buffer_ref block);
// A read has waited for a write or for a buffer.
void retry(peer_request& read);

} // namespace lockstep::replica::scrub
