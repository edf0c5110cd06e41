// The rules by which Pacemaker's fencer succeeds, which a simulation takes for granted. Pure.
//
// Source: Pacemaker Explained, "Fencing Topologies". Without levels any one device is enough. With
// levels, all devices of one level must succeed, and no other device is tried.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "daemon/pacemaker/cib/configuration.hpp"
#include "daemon/pacemaker/forecast/scheduler_report.hpp"

namespace lockstep::forecast {

// `offered` are the devices that the fencers of the other nodes have for the target. Empty: the
// target could be fenced. `are_both_halves_quorate`: corosync has two_node. `sbd_timeout`:
// SBD_WATCHDOG_TIMEOUT, or zero.
std::string why_unfenceable(const cib::configuration& all, const scheduler_report& now,
                            const std::string& target, const std::set<std::string>& offered,
                            bool are_both_halves_quorate, std::chrono::milliseconds sbd_timeout);

// It changes if the fencers may have to offer other devices.
std::uint32_t fencing_digest(const cib::configuration& all);

// The hosts that the fence agents connect to, each with the name of one of its devices.
std::map<std::string, std::string> fencing_hosts(const cib::configuration& all);

} // namespace lockstep::forecast
