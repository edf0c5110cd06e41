// The placement of the whole cluster, as one pure function. The daemons, explain, --dry-run and the
// verdict all call it, so they agree without further messages.
//
// The nodes carry a plan out concurrently, and compute it again after each step. A group that has a
// Primary therefore stays, and the spread of the others is a unique optimum, which does not change
// when a part of it has been carried out.
#pragma once

#include <map>
#include <string>

#include "daemon/placement/cluster_input.hpp"

namespace lockstep::placement {

using plan = std::map<std::string, decision, std::less<>>;

plan plan_cluster(const cluster_input& input);

// The fewest moves that make the numbers of groups on the nodes as even as the rules allow. A group
// is named by its first resource that has a Primary.
std::map<std::string, node_id> plan_rebalance(const cluster_input& input);

} // namespace lockstep::placement
