// The role changes of a further Primary; see forwarding.hpp. When the leader is demoted or lost, it
// stands for election under the usual rules of quorum and fencing.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

// Makes a candidate a further Primary, and a further Primary without a leader a candidate.
void drive_second_primary(machinery& all);
// Its candidacy has lasted too long, but goes on.
void note_blocked(machinery& all, state::verdict why);
// It has just become the leader.
void take_over_as_leader(machinery& all);
void demote_second_primary(machinery& all, bool force, on_outcome done);

bool has_other_primary(const machinery& all);
// For a leader's demotion: `done` waits until another Primary leads, so that `down` can follow.
on_outcome after_handover(machinery& all, on_outcome done);

} // namespace lockstep::replica::mesh
