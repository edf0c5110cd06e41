// Runs the shipped dump-md and restore-md on the internal v09 metadata of a simulated disk.
#pragma once

#include "simulation/world/metadata_tools.hpp"

namespace lockstep::simulation {

// Returns whether both commands succeeded. Only the dump survives between them.
bool dump_and_restore(const metadata_place& at);

} // namespace lockstep::simulation
