// Writes back what the file systems on some devices have cached, before a forced demotion.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::mounts {

// Includes devices that are stacked on these, such as logical volumes. A sync cannot be
// interrupted, so a child process runs it, and is left behind when the limit has passed.
result<> sync_devices(int proc, const std::vector<std::string>& devices,
                      std::chrono::seconds limit);

} // namespace lockstep::mounts
