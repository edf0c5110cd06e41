// Finds out whether this node is plugged into a network at all.
#pragma once

#include "daemon/config/cluster_settings.hpp"

namespace lockstep::probes {

// True if an interface of corosync has a carrier, or that of a default route: a direct cable
// between two nodes has none while the other node is off.
bool has_cluster_carrier(const corosync::cluster_settings& cluster);

} // namespace lockstep::probes
