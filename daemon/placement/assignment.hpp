// Two ways to give each of many items one of its nodes. They know nothing about resources.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "daemon/placement/choice.hpp"

namespace lockstep::placement {

using node_loads = std::map<node_id, std::size_t>;

struct priced_node {
    node_id node = 0;
    std::int64_t cost = 0;
};

// Makes the loads as even as the items' nodes allow, and among such assignments returns the one
// with the lowest total cost. Each item has at least one node. `loads` counts all other items.
std::vector<node_id> balance(const std::vector<std::vector<priced_node>>& items, node_loads loads);

struct exclusive_item {
    std::vector<node_id> nodes;      // the best one first
    std::vector<std::size_t> rivals; // indexes of the items that must get another node
};

// The problem is graph colouring, so the search returns its best result after this many steps.
constexpr std::size_t separation_steps_max = 20'000;

// Places as many items as possible. Earlier items get the better nodes.
std::vector<std::optional<node_id>> separate(const std::vector<exclusive_item>& items);

} // namespace lockstep::placement
