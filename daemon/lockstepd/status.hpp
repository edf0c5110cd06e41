// What a daemon knows, as a JSON text for `lockstep status`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/cluster/corosync/membership.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/fencing/facts.hpp"
#include "daemon/lockstepd/disk_report.hpp"
#include "daemon/lockstepd/node_supervisor.hpp"
#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

struct status_sources {
    const corosync::cluster_settings& cluster;
    const local_resources& resources;
    const std::optional<corosync::membership_view>& membership; // none while corosync is gone
    fencing::fencing_facts fencing;
    std::vector<disk_report> lost_disks; // of this node
    const node_supervisor& supervisor;
    const std::deque<supervision::failover>& history;
};

std::string status_text(const status_sources& from);
// Of a daemon that does not use `state`, for the reason that `fault` gives.
std::string blocked_status_text(const corosync::cluster_settings& cluster,
                                const arbiter::ledger_state& state,
                                const supervision::fault& fault);
std::string log_text();
std::string history_text(const std::deque<supervision::failover>& history);

} // namespace lockstep::daemon
