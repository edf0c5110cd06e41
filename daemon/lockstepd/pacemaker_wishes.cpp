#include "daemon/lockstepd/pacemaker_wishes.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::daemon {

namespace {

constexpr std::chrono::milliseconds together_within{200};

using wish_list = pacemaker_follower::wish_list;

// A resource is not here any more, or can't be promoted any more.
bool is_lost(const wish_list& told, const wish_list& now) {
    return std::ranges::any_of(told, [&now](const auto& each) {
        return !now.contains(each.first) || (each.second != "0" && now.at(each.first) == "0");
    });
}

} // namespace

pacemaker_wishes::pacemaker_wishes(const node_environment& env, const engines::event_stream& events,
                                   const node_configuration& configuration)
    : env_(env), events_(events),
      constraints_(env.loop, {"Pacemaker's constraints",
                              {helper_program("lockstep-fence-handler"), "follow"},
                              [this] { return constraint_wishes(); },
                              [](const wish_list&, const wish_list&) { return together_within; }}),
      scores_(env.loop, {"Pacemaker's promotion scores",
                         {helper_program("lockstep-promotion-scores")},
                         [this] { return score_wishes(); },
                         [&configuration](const wish_list& told, const wish_list& now) {
                             return is_lost(told, now) ? together_within
                                                       : configuration.score_delay();
                         }}) {}

void pacemaker_wishes::look() {
    constraints_.look();
    scores_.look();
}

// Of what a majority has kept; or, of a resource without a record, that nothing is to be fenced.
std::optional<wish_list> pacemaker_wishes::constraint_wishes() const {
    wish_list lines;
    for (const auto& [name, served] : env_.core.resources().all()) {
        if (served->is_mesh()) {
            continue; // its engines refuse whom a constraint would keep away
        }
        if (!env_.core.book().state().resources.contains(name)) {
            const auto& engine = served->engine();
            if (engine && engine->connected && engine->up_to_date && engine->peer_up_to_date) {
                lines[name] = {};
            }
            continue;
        }
        const auto* const record = env_.core.book().committed_resource(name);
        if (record == nullptr || record->removed || record->in_sync.empty()) {
            continue;
        }
        lines[name] = fmt::format("{}.{}", record->at.view, record->at.counter);
        const bool all = record->in_sync.contains(env_.cluster.self) &&
                         record->in_sync.contains(served->terms().arbitration.peer);
        for (const node_id each : all ? node_set{} : record->in_sync) {
            lines[name] += " " + env_.cluster.name_of(each);
        }
    }
    return lines.empty() ? std::nullopt : std::optional(std::move(lines));
}

// A node that lacks acknowledged writes can't be promoted, whatever its engine says.
std::optional<wish_list> pacemaker_wishes::score_wishes() const {
    const auto scores = events_.promotion_scores();
    if (!scores) {
        return std::nullopt;
    }
    wish_list lines;
    for (const auto& [name, score] : *scores) {
        const auto* const record = env_.core.book().committed_resource(name);
        lines[name] =
            std::to_string(record != nullptr && record->excludes(env_.cluster.self) ? 0 : score);
    }
    return lines;
}

} // namespace lockstep::daemon
