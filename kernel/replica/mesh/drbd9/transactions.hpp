// The transactions of a mesh (../../peer/two_phase_commit.hpp), one at a time. A node that is busy
// votes RETRY.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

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

} // namespace lockstep::replica::mesh::drbd9
