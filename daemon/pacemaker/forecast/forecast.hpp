// Draws the forecast for a replicated resource from the reports of Pacemaker's scheduler. Pure.
//
// The scheduler alone decides whether the service would run. The restrictions that crm_mon lists
// only explain a negative answer.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agent/status/pacemaker_forecast.hpp"
#include "daemon/pacemaker/cib/configuration.hpp"
#include "daemon/pacemaker/forecast/scheduler_report.hpp"

namespace lockstep::forecast {

struct evidence {
    cib::configuration configuration;
    scheduler_report now;
    std::map<std::string, scheduler_report> without; // each online node
    std::set<std::string> needed_for_quorum;
    bool are_both_halves_quorate = false; // by corosync's two_node
    // A simulation assumes that fencing succeeds, so the fencers of the other nodes are asked for
    // their devices.
    std::map<std::string, std::set<std::string>> devices; // by target
    std::chrono::milliseconds sbd_timeout{};              // of this node; SBD wants the same on all
};

// `hosts` are the nodes that have a disk of the resource.
status::pacemaker_forecast forecast_for(const evidence& seen, const std::string& resource,
                                        const std::set<std::string>& hosts);

// The primitives that must run where that resource is promoted, without the replica.
std::vector<cib::resource> members_of(const cib::configuration& all, const std::string& resource);

} // namespace lockstep::forecast
