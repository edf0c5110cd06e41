// Lets a process try new configuration files at their real paths, so that doctor and drbdadm check
// them unchanged, while the rest of the node keeps seeing the old ones.
#pragma once

#include <set>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::apply {

// Moves this process into a new mount namespace. There, the directory of each path is a copy in
// memory, in which the path can be replaced or removed. After an error nothing may be written.
// The process must not have run a program before: the threads that start programs would stay
// behind.
result<> enter_private_view(const std::set<std::string>& paths);

} // namespace lockstep::apply
