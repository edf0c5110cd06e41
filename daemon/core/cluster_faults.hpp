// All faults that one daemon knows of: those that the members report, and those that only the
// others can see. Pure.
#pragma once

#include <map>
#include <vector>

#include "daemon/resource/local_resource.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

struct cluster_evidence {
    const daemon::node_situation& node;
    const std::map<node_id, node_health>& health; // the last report of each node, and our own state
    node_set in_corosync;
    node_set silent;    // daemons
    node_set reachable; // nodes outside corosync whose kernels answer
};

std::vector<node_fault> cluster_faults(const cluster_evidence& seen);

std::set<node_id> unconnected_peers(const daemon::local_resource& mesh);

// Covers what must be equal on all nodes. Devices, interfaces and limits may differ.
std::uint32_t digest_of(const daemon::resource_terms& terms);

} // namespace lockstep::supervision
