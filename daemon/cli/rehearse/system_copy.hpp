// A throw-away copy of this node's system: an overlay of each of its local file systems, whose
// changes go to memory. It lasts as long as the caller's mount namespace.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::rehearsal {

// The unit that the copy boots into.
constexpr const char* inside_unit = "lockstep-rehearsal.service";

// Mounts a tmpfs on `directory`, and returns the root of the copy within it.
result<std::string> copy_system(const std::string& directory);

} // namespace lockstep::rehearsal
