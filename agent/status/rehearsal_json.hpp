// The JSON form of a passed rehearsal: between daemons, and in the status.
#pragma once

#include <nlohmann/json.hpp>

#include "agent/status/passed_rehearsal.hpp"

namespace lockstep::status {

inline void to_json(nlohmann::json& to, const passed_rehearsal& from) {
    to = {{"time", from.time_s}, {"failover-ms", from.failover_ms}, {"partial", from.is_partial}};
}

inline void from_json(const nlohmann::json& from, passed_rehearsal& to) {
    from.at("time").get_to(to.time_s);
    from.at("failover-ms").get_to(to.failover_ms);
    from.at("partial").get_to(to.is_partial);
}

} // namespace lockstep::status
