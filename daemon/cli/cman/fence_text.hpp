// cman's fence devices, as Pacemaker has them: a resource for each node and device.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/cman/agents.hpp"
#include "daemon/cli/cman/crm_words.hpp"
#include "daemon/fencing/cluster_conf.hpp"

namespace lockstep::cman {

// With the property that says whether Pacemaker turns nodes off: without a device it would take
// none of the lines.
std::string fence_text(const fencing::cman_cluster& cluster, const pacemaker_here& here,
                       unique_ids& ids, std::vector<std::string>& notes);

} // namespace lockstep::cman
