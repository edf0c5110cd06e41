// The JSON form of what an engine says about its mesh: between daemons, and in the status.
#pragma once

#include <nlohmann/json.hpp>

#include "agent/status/distant_copy.hpp"
#include "agent/status/quorum_outlook.hpp"

namespace lockstep::status {

inline void to_json(nlohmann::json& to, const quorum_outlook& from) {
    to = {{"needed", from.needed},
          {"absent", from.absent},
          {"removed", from.removed},
          {"absence-excused", from.is_absence_excused}};
}

inline void from_json(const nlohmann::json& from, quorum_outlook& to) {
    from.at("needed").get_to(to.needed);
    from.at("absent").get_to(to.absent);
    from.at("removed").get_to(to.removed);
    from.at("absence-excused").get_to(to.is_absence_excused);
}

inline void to_json(nlohmann::json& to, const distant_copy& from) {
    to = {{"host", from.host},
          {"watched-since", from.watched_since},
          {"away-since", from.away_since},
          {"unusable-since", from.unusable_since},
          {"reported", state::name(from.reported)},
          {"current", from.is_current},
          {"lag-bytes", from.lag_bytes},
          {"lag-ms", from.lag_ms},
          {"out-of-sync-kib", from.out_of_sync_kib}};
    if (from.resync_percent) {
        to["resync-percent"] = *from.resync_percent;
    }
}

inline void from_json(const nlohmann::json& from, distant_copy& to) {
    from.at("host").get_to(to.host);
    from.at("watched-since").get_to(to.watched_since);
    from.at("away-since").get_to(to.away_since);
    from.at("unusable-since").get_to(to.unusable_since);
    to.reported = copy_state_called(from.value("reported", ""));
    from.at("current").get_to(to.is_current);
    from.at("lag-bytes").get_to(to.lag_bytes);
    from.at("lag-ms").get_to(to.lag_ms);
    from.at("out-of-sync-kib").get_to(to.out_of_sync_kib);
    if (from.contains("resync-percent")) {
        to.resync_percent = from.at("resync-percent").get<unsigned>();
    }
}

} // namespace lockstep::status
