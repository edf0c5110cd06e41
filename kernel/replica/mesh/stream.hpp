// The requests of a Primary in a mesh. A write lies in one buffer, and goes from there to all
// recipients of the roster. It ends when each of them has answered or was dropped, and the roster
// that follows from that stands. When all have flushed it, PEER_ACK tells them who has it.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

// In the place of the write path's own steps, past its waiting.
void start_write(app_request& write);
void start_flush(app_request& flush);
void check_complete(app_request& request);

bool own_disk_is_in_step(const volume& target);
// One that is in step, the least busy; null if there is none.
peer_volume* peer_to_read_from(const volume& target);

void acknowledge_stream(machinery& all);

} // namespace lockstep::replica::mesh
