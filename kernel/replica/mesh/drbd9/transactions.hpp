// Two-phase commits through all nodes, one at a time. PREPARE is passed on to the neighbours that
// the sender does not reach, and answered when these have answered; COMMIT and ABORT go the same
// way. Who is busy says RETRY.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mixed {

bool may_propose(machinery& all);
// `target`: of a change that concerns one connection. `made` brings the volume and the two
// functions.
void propose(machinery& all, const peer* target, const state::state_change& wanted,
             transaction made);
// Null, unless it is a PREPARE in which this node now takes part: it has to be given its meaning.
transaction* request_received(peer& from, const wire::header& head,
                              const wire::twopc_request& request);
void reply_received(peer& from, command code, const wire::twopc_reply& reply);
void drive_transaction(machinery& all);
void leave_transaction(peer& lost);

} // namespace lockstep::replica::mixed
