// Whether a node can be taken down without the loss of a majority or a quorum. Pure.
//
// A distant copy has a vote in the engines' quorum, but none among the daemons. While it is away,
// the cluster keeps its majority and moves the services, and only then do they freeze.
#pragma once

#include <string>

#include "agent/status/cluster_status.hpp"

namespace lockstep::status {

// Why a running service would freeze; empty if none would. An empty `resource` stands for all.
// Pacemaker's resources do not count, because it fences a node on which a stop fails.
std::string quorum_cost_of_departure(const cluster_status& cluster, const std::string& node,
                                     const std::string& resource = {});

// It fails if the other daemons could not decide without that node, which would stop the services.
result<> check_majority_without(const cluster_status& cluster, const std::string& node);

} // namespace lockstep::status
