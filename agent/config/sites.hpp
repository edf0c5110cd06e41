// The sites of a mesh. Hosts that replicate to each other by protocol C form a site, and have all
// writes that one of them has acknowledged. lockstepd promotes only within one site, and the hosts
// of all others are distant.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "agent/config/tree.hpp"

namespace lockstep::config {

// A number for each host, which is the same within a site. Empty: two hosts of one site are
// connected by protocol A or B.
using host_sites = std::map<const host_section*, unsigned>;
host_sites sites_of(const resource& mesh);

struct cluster_host {
    unsigned site = 0;
    bool has_disk = true;
};
// The only site at which this cluster has two disks.
std::optional<unsigned> home_site(std::span<const cluster_host> hosts);

// The mesh has several sites, and the local host's has two disks.
bool has_local_failover(const resource& mesh);

} // namespace lockstep::config
