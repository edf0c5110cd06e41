// Who syncs from whom. A node is the target of one source at a time, and nobody's source meanwhile.
// Bitmaps and blocks travel as in a pair; the steps around them are told by reports.
//
//     target                                           source
//     StartingSyncT: asks
//                                                      StartingSyncS: handler; ready
//     handler; Inconsistent; takes size and lineage
//     WFBitMapT, by which a Primary invites it
//                                                      WFBitMapS, once the target gets all writes
//     marks for all nodes what it is about to change
//     SyncTarget ...; ready when it has all            SyncSource
//                                                      ready, with the position that it has reached
//     UpToDate when it has reached that, too
//
// Either ends a run by going back to Established.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

bool is_target(const peer_volume& there);
void drive_resyncs(volume& target);

// A resync, or a verify.
void end_run(peer_volume& there);
void end_runs(volume& target);
// Those of which one end would miss what is written by the roster that was just taken.
void end_runs_beside_roster(volume& target);

} // namespace lockstep::replica::mesh
