// What rgmanager and fenced did, as lines for `crm configure load update FILE`.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/cman/agents.hpp"
#include "daemon/cli/cman/services.hpp"
#include "daemon/fencing/cluster_conf.hpp"

namespace lockstep::cman {

// `notes`: what a person has to see to, a sentence each.
std::string crm_text(const fencing::cman_cluster& cluster, const managed_services& services,
                     const pacemaker_here& here, std::vector<std::string>& notes);

} // namespace lockstep::cman
