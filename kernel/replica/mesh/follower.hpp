// A member of a roster has its generation, counts its writes, and keeps them in the activity log.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

bool is_newer(const state::lineage& line, const wire::roster& than);

void roster_received(peer_volume& from, const wire::roster& offered);
// Or leaves the one it has, if it is not what the Primary takes it for.
void take_roster(volume& target, const wire::roster& offered);
void leave_roster(volume& target);
// The connection to the Primary ends, and with it whatever was on its way.
void note_stream_broken(machinery& all);

// Of a disk that is in step, for all others that are.
void clear_marks_in_step(volume& target);
void in_step_received(peer_volume& from, const wire::in_step_notice& said);

} // namespace lockstep::replica::mesh
