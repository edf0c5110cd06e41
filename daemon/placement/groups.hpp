// Joins the resources that `with` connects into groups, and finds where each could run.
//
// lockstep.conf refuses cycles, but the rules of several nodes may form one together. A relation
// that closes a cycle is ignored, and so is `apart` within a group.
#pragma once

#include <set>
#include <vector>

#include "daemon/placement/cluster_input.hpp"

namespace lockstep::placement {

// A resource without `with` is a group of one.
struct group {
    std::vector<std::size_t> members; // indexes of resources, in the order of their start
    std::set<std::size_t> rivals{};   // indexes of the groups that it must stay apart from
    // The online Primary of the first member that has one. A move takes the members away in their
    // order, so this never points back to the old node.
    std::optional<node_id> current{};
    node_set occupied{}; // the online Primaries of all members
};

struct grouping {
    explicit grouping(const cluster_input& input);

    // How many members could run on the node.
    std::size_t count_on(const group& of, node_id node) const;

    std::vector<std::size_t> start_order; // all resources; each follows those that it waits for
    std::vector<std::size_t> position;    // of each resource in start_order
    // For each resource, the nodes where it could run together with all that it is `with`.
    std::vector<node_set> runs_on;
    std::vector<group> groups;
    std::vector<std::size_t> group_of; // of each resource
};

} // namespace lockstep::placement
