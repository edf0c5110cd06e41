// One rehearsal, as the node sees it: the snapshots, the copy of the system, and the wait for its
// report. All that it makes belongs to its mount namespace, its unit, or its open files, so a kill
// leaves nothing behind.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::rehearsal {

// Fails only if the result cannot be stored. `check` is a command besides that of lockstep.conf.
result<> supervise(const std::string& state_directory, const std::string& resource,
                   const std::string& check);
// Stores that an attempt could not run, and keeps the last outcome.
result<> note_obstacle(const std::string& state_directory, const std::string& resource,
                       const std::string& why);

} // namespace lockstep::rehearsal
