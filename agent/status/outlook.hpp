// Whether a resource is safe in its cluster, what would happen if a node died now, and what to do
// about it: one sentence. Pure.
#pragma once

#include <string>

#include "agent/status/cluster_status.hpp"

namespace lockstep::status {

struct outlook {
    // It is served, and could go on with all of its data without its Primary, or without this node.
    bool safe = false;
    std::string sentence;
};

outlook outlook_of(const cluster_status& cluster, const cluster_status::resource& resource);

} // namespace lockstep::status
