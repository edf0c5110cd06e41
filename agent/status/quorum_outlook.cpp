#include "agent/status/quorum_outlook.hpp"

#include <limits>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::status {

quorum_outlook quorum_outlook_of(const control::snapshot& engine,
                                 const std::map<std::uint32_t, std::string>& names) {
    std::uint32_t needed = 0;
    std::uint32_t absent = 0;
    std::uint32_t unexcused = 0;
    bool has_quorum = true;
    for (const control::volume_snapshot& each : engine.volumes) {
        needed |= each.needed_voters;
        absent |= each.absent_voters;
        unexcused |= each.absent_voters & ~each.excused_voters;
        has_quorum &= each.has_quorum;
    }
    quorum_outlook made;
    if (!engine.numbered || (needed == 0 && has_quorum)) {
        return made;
    }
    made.is_absence_excused = unexcused == 0;
    for (std::uint32_t id = 0; id < std::numeric_limits<std::uint32_t>::digits; ++id) {
        const std::uint32_t bit = 1U << id;
        if (id == engine.numbered->node_id || ((needed | absent) & bit) == 0) {
            continue;
        }
        const control::connection_snapshot* const link = engine.connection_to(id);
        if (link == nullptr || !link->peer) {
            made.removed.insert(id);
            continue;
        }
        const std::string& name = names.contains(id) ? names.at(id) : link->peer->name;
        ((needed & bit) != 0 ? made.needed : made.absent).insert(name);
    }
    return made;
}

std::string missing_votes_text(const quorum_outlook& outlook, const std::string& resource) {
    std::string text;
    if (!outlook.absent.empty()) {
        text =
            fmt::format("The vote of {} is missing: start that host, or repair its link or disk.",
                        fmt::join(outlook.absent, ", "));
    }
    for (const std::uint32_t id : outlook.removed) {
        text += fmt::format("{0}The removed host with node-id {1} still counts as a missing vote: "
                            "run drbdadm forget-peer {2}:{1} on each host.",
                            text.empty() ? "" : " ", id, resource);
    }
    return text;
}

} // namespace lockstep::status
