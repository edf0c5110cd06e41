// Checks of disks and status that hold in every topology. A failed one ends the run by
// world::fail_with().
#pragma once

#include <string>

#include "world.hpp"

namespace lockstep::simulation {

// Describes the first sector of a node's disk that lacks an acknowledged write; empty if none does.
std::string missing_on(world& in, unsigned id, volume_number volume);

// Two connected disks that call each other UpToDate are equal. No request may be open.
void compare_good_disks(world& in);

// All running nodes are in sync. They have no marks for each other, and their disks have one
// generation and the content that the clients may expect. The models then allow only that content.
void check_converged(world& in);

// If requests are open on a node that is not suspended, its status says what they wait for.
void check_waits_have_reasons(world& in);

} // namespace lockstep::simulation
