// What `lockstep status` shows on a terminal: a summary line, a table with a row for each resource,
// and each problem once. Pure.
#pragma once

#include <string>

#include "agent/status/cluster_status.hpp"

namespace lockstep::status {

std::string overview_of(const cluster_status& cluster);

} // namespace lockstep::status
