// A Secondary remembers each write until PEER_ACK says which nodes have it, and marks it for all
// others then. If the Primary is lost before, it marks it for all: by these marks the survivors are
// made equal. After a crash the activity log stands for them, so a write is marked, too, when that
// forgets it.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

// False: this disk does not get the sender's writes.
bool write_arrives(peer_request& write);
void peer_ack_received(peer& from, const wire::peer_ack& said);
void give_up_open_writes(volume& target);
// For a Primary that is about to get them by a resync.
void mark_open_writes(peer_volume& there);
// With a new roster. A node that is not in step may have been away since it was sent a write.
void doubt_recipients(volume& target);
void log_forgets(volume& target, std::uint64_t sector, std::uint64_t sectors);

// Empties a bitmap, but for what has to stay marked; and the latter alone.
void clear_marks(peer_volume& there);
void restore_marks(peer_volume& there);

// Its resync runs beside the writes of a third node, which reach the two at different times.
bool is_written_by_third(const peer_volume& there);
bool has_open_write(const volume& target, std::uint64_t sector, std::uint64_t sectors);
// The peer may lack some write, which is not marked yet.
bool lacks_open_write(const peer_volume& there);

} // namespace lockstep::replica::mesh
