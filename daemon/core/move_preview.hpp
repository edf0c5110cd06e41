// What `lockstep standby`, `leave`, `evict` and `rebalance` would do, as JSON for these commands.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/core/cluster_health.hpp"
#include "daemon/resource/what_if.hpp"

namespace lockstep::daemon {

struct move_preview {
    std::optional<node_id> node; // that gives up its resources
    std::string resource;        // the one that was named; empty: all
    std::vector<planned_change> changes;
    std::string refusal;
};

// It adds the resources of which that node has the only good copy, with the progress of a resync.
std::string preview_text(const move_preview& what, const local_resources& resources,
                         const cluster_health& health, const node_namer& name_of);

} // namespace lockstep::daemon
