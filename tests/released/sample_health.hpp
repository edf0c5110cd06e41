// The value from which release 6c8715d7 encoded health.json.
#pragma once

#include "daemon/supervision/messages.hpp"

namespace lockstep::released {

inline supervision::node_health sample_health() {
    supervision::node_health health;
    health.standby = health.lacks_io_uring = true;
    supervision::fault& fault = health.faults.emplace_back();
    fault.part = "service";
    fault.resource = "db";
    fault.text = "the text";
    fault.remedy = "the remedy";
    fault.level = supervision::severity::degraded;
    fault.kind = "the-kind";
    fault.cause = supervision::fault_cause::move_cancelled;
    fault.serial = 11;
    health.maintenance = {"a"};
    health.leased_addresses = {"b"};
    health.unconnected = {{"c", {2, 3}}};
    health.unexamined = {{"d", "the reason"}};
    health.settings = {{"e", 12}};
    supervision::takeover_outlook& outlook = health.takeovers["db"];
    outlook.promotion = "self";
    outlook.is_checked = true;
    outlook.rehearsal = {.time_s = 13, .failover_ms = 14, .is_partial = true};
    health.resyncs = {{"f", 15}};
    health.quorums["g"] = {
        .needed = {"alpha"}, .absent = {"beta"}, .removed = {4}, .is_absence_excused = true};
    health.distant_copies["h"] = {{.host = "gamma",
                                   .watched_since = 16,
                                   .away_since = 17,
                                   .unusable_since = 18,
                                   .is_current = true,
                                   .resync_percent = 19,
                                   .lag_bytes = 20 << 10,
                                   .lag_ms = 21,
                                   .out_of_sync_kib = 22}};
    health.doubts = {"i"};
    health.fencing["beta"] = {.pacemaker_devices = {"switch"}, .has_own_method = true};
    health.address_leases_ms = {{"j", 23}};
    return health;
}

} // namespace lockstep::released
