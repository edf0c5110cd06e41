#include "daemon/placement/choice.hpp"

#include <tuple>

namespace lockstep::placement {

namespace {

bool can_run(const situation& now, node_id node) {
    const auto reported = now.reports.find(node);
    return now.members.contains(node) && now.record.in_sync.contains(node) &&
           reported != now.reports.end() && reported->second.able;
}

// The lower, the better. A person's word counts for more than the settings.
std::tuple<bool, std::uint32_t, node_id> order(const situation& now, node_id node) {
    return {now.record.preferred != node, now.reports.at(node).rank, node};
}

std::optional<node_id> best(const situation& now) {
    std::optional<node_id> found;
    for (const node_id each : now.record.in_sync) {
        if (can_run(now, each) && (!found || order(now, each) < order(now, *found))) {
            found = each;
        }
    }
    return found;
}

// Of one that has a primary. That one may have lost its disk and work through the peer's: moving it
// would interrupt what goes on well.
choice beside_primary(const situation& now, node_id primary) {
    const auto place = best(now);
    const auto reported = now.reports.find(primary);
    if (!place || *place == primary || reported == now.reports.end()) {
        return {primary, rule::stays};
    }
    if (!reported->second.able) {
        return {place, rule::failed};
    }
    // The number of a node only decides where nothing else does: no reason to move.
    const auto [not_by_hand, rank, number] = order(now, *place);
    const bool is_better = std::tuple(not_by_hand, rank) <
                           std::tuple(now.record.preferred != primary, reported->second.rank);
    return now.moves_back && is_better ? choice{place, rule::back} : choice{primary, rule::stays};
}

} // namespace

choice choose(const situation& now) {
    const arbiter::resource_record& record = now.record;
    if (record.moving && record.preferred && can_run(now, *record.preferred)) {
        return {record.preferred, rule::moved};
    }
    if (!now.automatic) {
        return {std::nullopt, rule::by_hand};
    }
    if (record.held) {
        return {std::nullopt, rule::held};
    }
    if (!now.all_reported) {
        return {std::nullopt, rule::unknown_yet};
    }
    if (record.primary && now.members.contains(*record.primary)) {
        return beside_primary(now, *record.primary);
    }
    const auto place = best(now);
    return {place, place ? rule::best : rule::nobody};
}

} // namespace lockstep::placement
