// The nodes of a cluster.conf, as corosync.conf has them.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/cman/rings.hpp"
#include "daemon/fencing/cluster_conf.hpp"

namespace lockstep::cman {

// `notes`: what a person has to see to, a sentence each.
std::string corosync_text(const fencing::cman_cluster& cluster, const ring_settings& rings,
                          std::vector<std::string>& notes);

} // namespace lockstep::cman
