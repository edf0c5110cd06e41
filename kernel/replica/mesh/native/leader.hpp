// How the leader changes its replica set. Whenever a member comes or goes, the leader announces a
// new set, and no request begins or ends until all members have stored it. When a member has gone,
// a set with a new generation follows. To remove a member, call drop_member(); lead() does the
// rest.
//
// The leader makes a generation only when a quorum has stored the one before it. A generation on
// unreachable disks is therefore at most one ahead of the newest that a quorum knows. A leader that
// is new, or has lost a disk or its quorum, makes two before it serves. Its own is then greater
// than all of those, which have never been served, and they give way without a split brain.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

constexpr unsigned generations_of_new_leader = 2;

void lead(volume& device);
// All members have stored the replica set.
bool is_confirmed(const volume& device);
// The leader has no other recipient than its own disk. No other disk can then be promoted, so the
// leader needs no votes until one of them resyncs.
void note_sole_copy(volume& device);
// See ../common/engine_restart.hpp.
void continue_as_leader(machinery& resource, const per_peer<recovery_facts>& before);

// The state that this node shows for the peer's disk.
disk peer_disk_of(const peer_volume& peer_device, const report& received);
// The disk can become a member only by a resync.
bool is_left_out(const peer_volume& peer_device);
bool is_left_out(const volume& device);

} // namespace lockstep::replica::mesh::native
