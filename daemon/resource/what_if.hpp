// Answers questions about a command before it is given, by the function that places the resources.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "daemon/config/resource_policy.hpp"
#include "daemon/placement/plan.hpp"

namespace lockstep::daemon {

using node_namer = std::function<std::string(placement::node_id)>;

struct planned_change {
    std::string resource;
    placement::node_id from = 0;
    std::optional<placement::node_id> to; // none: it would stop
    std::string obstacle{};               // why it would not run afterwards

    std::string text(const node_namer& name_of) const;
};

// What would become of the resources that are Primary on the node, if it gave them all up.
std::vector<planned_change> changes_without(const placement::cluster_input& now,
                                            placement::node_id node);

// A move of a group is recorded for its first resource that has a Primary.
struct planned_eviction {
    std::string recorded_for;
    placement::node_id to = 0;
    std::vector<planned_change> changes;
};

// An error says for each node why it cannot take the resource.
result<planned_eviction> plan_eviction(const placement::cluster_input& now,
                                       const std::string& resource,
                                       std::optional<placement::node_id> to,
                                       const node_namer& name_of, const node_namer& trouble_on);

// The moves of `lockstep rebalance`, for all members of the groups.
std::vector<planned_change>
changes_by_moves(placement::cluster_input now,
                 const std::map<std::string, placement::node_id>& moves);

// The moves that these settings would cause. `was_excluded` tells that a replica is not able only
// because the present settings exclude its node.
std::vector<planned_change> changes_by_settings(
    placement::cluster_input now, const policies& settings, const node_namer& name_of,
    const std::function<bool(const std::string&, placement::node_id)>& was_excluded);

} // namespace lockstep::daemon
