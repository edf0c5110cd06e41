// Which disk syncs from which. A node is the target of one source at a time, and nobody's source
// meanwhile. Bitmaps and blocks travel as in a pair; reports announce the steps around them.
//
//     target                                           source
//     StartingSyncT: asks
//                                                      StartingSyncS: handler; ready
//     handler; Inconsistent; takes size and lineage
//     WFBitMapT, by which the leader invites it
//                                                      WFBitMapS, once the target gets all writes
//     marks for all nodes what it is about to change
//     SyncTarget ...; ready when it has all            SyncSource
//                                                      ready, with the position that it has reached
//     UpToDate when it has reached that, too
//
// Either node ends a run by going back to Established. A target that does not reach the leader
// takes the same steps with other conditions: see indirect_resync.hpp.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// This node is the target of that peer, and may join the replica set for that resync.
bool is_ready_for_writes(const peer_volume& source);
void drive_resyncs(volume& device);
// Ends the runs of which one node would miss the writes of the set that was just joined.
void end_runs_beside_replica_set(volume& device);

} // namespace lockstep::replica::mesh::native
