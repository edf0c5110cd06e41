// Where services run: failover domains, and what services are to each other.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/cli/cman/agent_calls.hpp"
#include "daemon/cli/cman/crm_words.hpp"
#include "daemon/cli/cman/services.hpp"
#include "daemon/fencing/cluster_conf.hpp"

namespace lockstep::cman {

struct placed_service {
    std::string id; // in Pacemaker's configuration
    const service* group;
    std::set<agent_call> calls; // what runs for it
};

std::string placement_text(const fencing::cman_cluster& cluster,
                           const std::vector<failover_domain>& domains,
                           const std::vector<placed_service>& services, unique_ids& ids,
                           std::vector<std::string>& notes);

// How much a service likes to stay where it is, against the preferences of its domain.
int stickiness_of(const service& group, const std::vector<failover_domain>& domains);

} // namespace lockstep::cman
