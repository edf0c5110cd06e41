#include "daemon/lockstepd/pacemaker_wishes.hpp"

#include <sstream>
#include <utility>

#include <fmt/format.h>

namespace lockstep::daemon {

namespace {

constexpr std::chrono::milliseconds together_within{200};

std::map<std::string, std::uint32_t> read_scores(const std::string& lines) {
    std::map<std::string, std::uint32_t> all;
    std::istringstream words(lines);
    std::string resource;
    for (std::uint32_t score = 0; words >> resource >> score;) {
        all[resource] = score;
    }
    return all;
}

// A resource is not here any more, or can't be promoted any more.
bool is_lost(const std::string& told, const std::string& now) {
    const auto can_be = read_scores(now);
    for (const auto& [resource, score] : read_scores(told)) {
        const auto found = can_be.find(resource);
        if (found == can_be.end() || (score != 0 && found->second == 0)) {
            return true;
        }
    }
    return false;
}

} // namespace

pacemaker_wishes::pacemaker_wishes(const node_environment& env, const engines::event_stream& events,
                                   const node_configuration& configuration)
    : env_(env), events_(events),
      constraints_(env.loop,
                   {"Pacemaker's constraints",
                    {helper_program("lockstep-fence-handler"), "follow"},
                    [this] { return constraint_wishes(); },
                    [](const std::string&, const std::string&) { return together_within; }}),
      scores_(env.loop, {"Pacemaker's promotion scores",
                         {helper_program("lockstep-promotion-scores")},
                         [this] { return score_wishes(); },
                         [&configuration](const std::string& told, const std::string& now) {
                             return is_lost(told, now) ? together_within
                                                       : configuration.score_delay();
                         }}) {}

void pacemaker_wishes::look() {
    constraints_.look();
    scores_.look();
}

// Of what a majority has kept; or, of a resource without a record, that nothing is to be fenced.
std::optional<std::string> pacemaker_wishes::constraint_wishes() const {
    std::string lines;
    for (const auto& [name, served] : env_.core.resources().all()) {
        if (served->is_mesh()) {
            continue; // its engines refuse whom a constraint would keep away
        }
        if (!env_.core.book().state().resources.contains(name)) {
            const auto& engine = served->engine();
            if (engine && engine->connected && engine->up_to_date && engine->peer_up_to_date) {
                lines += name + "\n";
            }
            continue;
        }
        const auto* const record = env_.core.book().committed_resource(name);
        if (record == nullptr || record->removed || record->in_sync.empty()) {
            continue;
        }
        lines += fmt::format("{} {}.{}", name, record->at.view, record->at.counter);
        const bool all = record->in_sync.contains(env_.cluster.self) &&
                         record->in_sync.contains(served->terms().arbitration.peer);
        for (const node_id each : all ? node_set{} : record->in_sync) {
            lines += " " + env_.cluster.name_of(each);
        }
        lines += "\n";
    }
    return lines.empty() ? std::nullopt : std::optional(std::move(lines));
}

// A node that lacks acknowledged writes can't be promoted, whatever its engine says.
std::optional<std::string> pacemaker_wishes::score_wishes() const {
    const auto scores = events_.promotion_scores();
    if (!scores) {
        return std::nullopt;
    }
    std::string lines;
    for (const auto& [name, score] : *scores) {
        const auto* const record = env_.core.book().committed_resource(name);
        const bool lacks_writes = record != nullptr && !record->removed &&
                                  !record->in_sync.empty() &&
                                  !record->in_sync.contains(env_.cluster.self);
        lines += fmt::format("{} {}\n", name, lacks_writes ? 0 : score);
    }
    return lines;
}

} // namespace lockstep::daemon
