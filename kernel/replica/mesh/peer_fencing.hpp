// The handlers fence-peer and unfence-peer in a mesh. A candidate asks for each peer with a disk
// that is not connected, a Primary for each that it loses; the Primary alone unfences. Exit codes
// are those of a pair (../fencing.hpp).
//
// Each call names the nodes that have all data, and a handler may store that set as it is. So one
// runs at a time: else an older set could be stored last.
//
// A Primary calls a handler that gave no valid answer again, with growing pauses.
//
// An answer does not change the quorum, and without a quorum nothing is asked: the side that can't
// go on would bar the one that can.
#pragma once

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica::mesh {

options::fencing fencing_of(const peer& other);

void begin_term(machinery& all);
// Of a candidate that nothing else holds back. Empty while the handler has not answered.
std::optional<state::verdict> fence_for_promotion(machinery& all);
void note_absent_are_fenced(machinery& all);
void drive_fencing(machinery& all);

// The administrator says that all who are not here are out.
void overrule_fencing(machinery& all);

// With resource-and-stonith: a peer would miss a write, and could still be promoted.
bool awaits_fencing(const volume& target);
// And it is not about to join: what the status calls suspended.
bool is_frozen_by_fencing(const machinery& all);
// From before this node followed another. No resync to it ends meanwhile: it would be unfenced, and
// the handler be believed.
bool has_stale_handler(const machinery& all);

} // namespace lockstep::replica::mesh
