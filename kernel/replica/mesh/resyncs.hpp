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
// Either ends a run by going back to Established. A target that does not reach the Primary takes
// the same steps with other conditions: see indirect_resync.hpp.
#pragma once

#include "kernel/replica/mesh/facts.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

bool is_target(const peer_volume& there);
// This node is the target of that peer, and may join the replica set for it.
bool is_ready_for_writes(const peer_volume& there);
void drive_resyncs(volume& target);

// A resync, or a verify.
void end_run(peer_volume& there);
void end_runs(volume& target);
// Those of which one end would miss what is written by the roster that was just taken.
void end_runs_beside_roster(volume& target);

// --- steps that are the same in a mixed mesh ---

// For what ends later: `then` is called if the run is still the same.
template <class Then>
auto resuming(peer_volume& there, Then then) {
    state_of(there).step = step::busy;
    return
        [&other = there.peer, number = there.number, run = there.syncs_ended, then](auto result) {
            if (peer_volume* const found = other.find(number);
                found != nullptr && found->syncs_ended == run) {
                then(*found, result);
                look_again(other.all);
            }
        };
}

void ask_handler(peer_volume& there, const char* name, step next);
void start_fetching(peer_volume& there);
void call_after_resync(peer_volume& there);

} // namespace lockstep::replica::mesh
