// What a daemon knows, as a JSON text for `lockstep status`.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "agent/status/cluster_status.hpp"
#include "daemon/core/node_core.hpp"
#include "daemon/fencing/facts.hpp"
#include "daemon/lockstepd/disk_report.hpp"
#include "daemon/lockstepd/health/watchdog.hpp"

namespace lockstep::daemon {

// All that a verdict depends on is in `cluster`. The rest gives details.
struct status_sources {
    const node_core& core;
    status::cluster_status cluster;
    fencing::fencing_facts fencing;
    std::vector<disk_report> lost_disks; // of this node
    std::optional<probes::watchdog_facts> watchdog;
};

std::string status_text(const status_sources& from);
// Of a daemon that does not use `state`, for the reason that `fault` gives.
std::string blocked_status_text(const corosync::cluster_settings& cluster,
                                const arbiter::ledger_state& state,
                                const supervision::fault& fault);
std::string log_text();
std::string history_text(const std::deque<supervision::failover>& history);

} // namespace lockstep::daemon
