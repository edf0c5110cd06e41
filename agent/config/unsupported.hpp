// The options of a resource that its engine on this host would refuse for its topology.
#pragma once

#include <vector>

#include "agent/config/tree.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::config {

// After select_hosts() and expand_common(). Each error has the option's place in the file.
std::vector<error> unsupported_options(const resource& owner);

} // namespace lockstep::config
