// The command of a snapshot, with all processes that it has started.
#pragma once

#include <sys/types.h>

#include <set>

namespace lockstep::snapshots {

// Makes this process the parent of the orphans among its descendants, so that they can be found.
void adopt_orphans();

// Kills all descendants of this process but `spared`. None of them sees another one end: the last
// program of a pipeline would take that for the end of its input, and store a partial backup.
void kill_descendants(const std::set<pid_t>& spared);

} // namespace lockstep::snapshots
