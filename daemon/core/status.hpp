// What this daemon knows of the cluster, as the verdict needs it. Pure.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/status/cluster_status.hpp"
#include "daemon/core/node_core.hpp"

namespace lockstep::daemon {

// What only the host knows.
struct host_status {
    // As the engine of a resource was last seen. None: it is not up, or is the in-kernel DRBD.
    std::function<std::optional<health>(const std::string&)> engine_health;
    std::vector<supervision::node_fault> path_warnings{};
    node_set fenceable{}; // by a device that works from this node
};

// It leaves out the sentences that no verdict depends on: the history, devices and explanations.
status::cluster_status status_of(const node_core& core, const host_status& host);

} // namespace lockstep::daemon
