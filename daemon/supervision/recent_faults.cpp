#include "daemon/supervision/recent_faults.hpp"

#include <algorithm>

namespace lockstep::supervision {

void recent_faults::note(const std::vector<node_fault>& present, instant now) {
    for (const node_fault& each : present) {
        // Each change of the configuration reaches the nodes one after the other.
        if (each.what.level == severity::failed && each.what.part != "configuration") {
            last_seen_[key_of(each)] = {each, now};
        }
    }
    std::erase_if(last_seen_, [now](const auto& each) {
        return now > each.second.second + recovery_shown_for;
    });
}

std::vector<node_fault> recent_faults::added_to(std::vector<node_fault> present,
                                                const node_set& online) const {
    auto ended = last_seen_;
    for (const node_fault& each : present) {
        ended.erase(key_of(each));
    }
    // Nothing is known about the parts of a node that is offline.
    std::erase_if(ended,
                  [&](const auto& each) { return !online.contains(each.second.first.node); });
    for (const auto& [where, seen] : ended) {
        fault& added = present.emplace_back(seen.first).what;
        added.text = "this fault has ended within the last minute: " + added.text;
        added.remedy = "If it recurs, see journalctl -u lockstepd there";
        added.level = severity::recovered;
    }
    return present;
}

} // namespace lockstep::supervision
