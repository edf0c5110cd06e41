// Two nodes connect by a transaction of the one with the lower id. Within it one of them says how
// it stands: DRBD 9, or else the participant. The other one makes the plan, and presents it.
// Nothing of that takes effect before the COMMIT. A link has one attempt.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

// The peer has proven who it is.
void greet(peer& other);
void consider_connection(peer& other, transaction& open);
void drive_meeting(peer& other);
void disconnect_received(peer& from);

} // namespace lockstep::replica::mesh::drbd9
