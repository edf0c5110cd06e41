// Without RESYNC_DAGTAG, DRBD 9 cancels each resync request within 128 MiB of a write that is under
// way, so from a busy Primary a resync would never end. Such blocks are read, as a node without a
// disk would.
//
// A read is in no order with the Primary's writes. It counts only if all earlier writes to these
// blocks have had their PEER_ACK, and none has arrived before the answer.
#pragma once

#include "kernel/replica/core/peer/arrival.hpp"
#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

// Of such a DATA_REQUEST. A Secondary makes no others.
inline constexpr std::uint64_t block_id_of_read = wire::block_id_resync - 2;

// RS_CANCEL. False: the request stays cancelled, and is made again later.
bool cancel_received(const arrival& packet);
// The write has arrived before the answers to the reads that it overlaps.
void spoil_substitute_reads(const peer_request& write);
// The Primary may have begun writes by now that are not among the open ones.
void note_unlisted_writes(peer& primary);

} // namespace lockstep::replica::mesh::drbd9
