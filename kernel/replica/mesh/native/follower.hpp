// A member of a replica set has its generation, counts its writes, and keeps them in the activity
// log. The leader's own disk follows the same rules.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void replica_set_received(peer_volume& sender, const wire::roster& offered);
// The disk leaves its present set instead, if it is not what the leader takes it for.
void join_replica_set(volume& device, const wire::roster& offered);
// The connection to the leader ends, and with it the writes that were on their way.
void note_stream_broken(machinery& resource);
void early_set_received(peer_volume& sender, const wire::early_roster& offered);
void in_sync_notice_received(peer_volume& sender, const wire::in_step_notice& notice);

const char* broken_member_invariant(const volume& device);

} // namespace lockstep::replica::mesh::native
