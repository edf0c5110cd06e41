#include "daemon/supervision/verdict_changes.hpp"

#include <utility>

namespace lockstep::supervision {

static std::string state_of(const status::verdict& verdict) {
    return verdict.how == urgency::at_once                   ? "Not safe, and needs somebody"
           : verdict.is_safe()                               ? "Safe"
           : verdict.after_loss == status::takeover::by_hand ? "In sync"
                                                             : "Not safe";
}

std::vector<notice> verdict_changes::observe(const std::map<std::string, status::verdict>& verdicts,
                                             instant now) {
    std::erase_if(resources_, [&](const auto& each) { return !verdicts.contains(each.first); });
    std::vector<notice> all;
    is_waiting_ = false;
    for (const auto& [name, verdict] : verdicts) {
        history& its = resources_[name];
        const std::string state = state_of(verdict);
        // A service that keeps failing alternates between two unsafe states.
        const bool was_unsafe = its.latest != its.settled && its.latest.starts_with("Not");
        if (std::exchange(its.latest, state) != state &&
            !(was_unsafe && state.starts_with("Not"))) {
            its.since = now;
        }
        if (state == its.settled) {
            continue;
        }
        if (its.settled.empty() && !state.starts_with("Not")) {
            its.settled = state;
        } else if (now < its.since + (its.settled.empty() ? first_verdict_lasts : verdict_lasts)) {
            is_waiting_ = true;
        } else {
            its.settled = state;
            all.push_back({0, "verdict", name, state, verdict.sentence, "verdict " + name, state});
        }
    }
    return all;
}

} // namespace lockstep::supervision
