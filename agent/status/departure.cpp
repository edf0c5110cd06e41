#include "agent/status/departure.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::status {

using replica = cluster_status::replica;

// A new Primary counts all hosts again, also those that have left gracefully.
static bool is_needed(const cluster_status::resource& resource, const std::string& node) {
    const auto primary = std::ranges::find_if(resource.replicas, &replica::primary);
    if (primary == resource.replicas.end()) {
        return false;
    }
    if (primary->node != node) {
        return primary->quorum.needed.contains(node) && !primary->quorum.is_absence_excused;
    }
    return std::ranges::any_of(resource.replicas, [&node](const replica& each) {
        return each.quorum.needed.contains(node);
    });
}

std::string quorum_cost_of_departure(const cluster_status& cluster, const std::string& node,
                                     const std::string& resource) {
    for (const cluster_status::resource& each : cluster.resources) {
        const auto away = std::ranges::find_if(
            each.distant_copies, [](const distant_copy& copy) { return copy.away_since != 0; });
        if ((resource.empty() || each.name == resource) && each.promotion != "pacemaker" &&
            away != each.distant_copies.end() && is_needed(each, node)) {
            return fmt::format("without {}, resource {} would have no quorum and serve no I/O, "
                               "because its distant copy on {} is away",
                               node, each.name, away->host);
        }
    }
    return {};
}

result<> check_majority_without(const cluster_status& cluster, const std::string& node) {
    using voter = cluster_status::voter;
    const auto lost = std::ranges::find(cluster.voters, node, &voter::name);
    if (lost == cluster.voters.end() || lost->is_dispensable == voter::dispensable::yes ||
        (lost->is_dispensable == voter::dispensable::if_fenced && lost->can_be_fenced)) {
        return {};
    }
    return fail(fmt::format("without {} no majority would be left", node), {},
                !std::ranges::all_of(cluster.voters, &voter::here) ? "start the offline nodes first"
                : !cluster.quorum_device.empty()                   ? cluster.quorum_device
                : cluster.voters.size() == 2
                    ? "add a quorum device or fencing, or accept an outage by --force"
                    : "add a voting node, or fencing");
}

} // namespace lockstep::status
