#include "agent/status/outlook.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

namespace lockstep::status {

namespace {

using replica = cluster_status::replica;

// As arbiter::decisive(): half of the votes will do once the lost node is known to be off.
bool decides_without(const cluster_status& cluster, const std::string& lost) {
    std::uint64_t all = 0;
    std::uint64_t left = 0;
    bool is_turned_off = false;
    for (const cluster_status::voter& each : cluster.voters) {
        all += each.votes;
        left += each.here && each.name != lost ? each.votes : 0;
        is_turned_off |= each.name == lost && each.can_be_fenced;
    }
    return left * 2 > all || (left * 2 == all && is_turned_off);
}

std::string called(const cluster_status& cluster, const std::string& node) {
    return node == cluster.self ? "this node" : node;
}

std::optional<outlook> short_of_votes(const cluster_status& cluster, const std::string& lost) {
    if (decides_without(cluster, lost)) {
        return std::nullopt;
    }
    const auto away = std::find_if(cluster.voters.begin(), cluster.voters.end(),
                                   [](const auto& each) { return !each.here; });
    return outlook{
        false, fmt::format("Not safe: if {} died now, no majority would be left. {}.",
                           called(cluster, lost),
                           away == cluster.voters.end()
                               ? "It needs a fencing device that works, or one more node that votes"
                               : "Start lockstepd on " + away->name)};
}

// The count of votes covers absent nodes. Only two nodes depend on their fencing devices.
bool endangers(const cluster_status::fault& fault, const cluster_status& cluster,
               const std::string& resource) {
    const bool is_absent = std::ranges::any_of(
        cluster.voters, [&](const auto& each) { return each.name == fault.node && !each.here; });
    if (fault.part == "fencing-device") {
        return cluster.voters.size() == 2;
    }
    return fault.resource.empty() ? !is_absent : fault.resource == resource;
}

outlook with_two_copies(const cluster_status& cluster, const cluster_status::resource& resource,
                        const replica& primary, const replica& other) {
    if (!resource.has_all_hosts.value_or(
            resource.replicas.size() <= 2 ||
            std::ranges::all_of(resource.replicas, &replica::connected))) {
        return {false, fmt::format("Not safe: a host or a disk is missing, and one more may cost "
                                   "the quorum. See drbdadm status {}.",
                                   resource.name)};
    }
    if (!resource.protects && resource.has_all_hosts.has_value()) {
        return {false, "Not safe: a failover needs quorum majority and protocol C in drbd.conf."};
    }
    if (!resource.protects) {
        return {false, "Not safe: a failover could lose writes. That needs one Primary, protocol C "
                       "and fencing resource-and-stonith in drbd.conf."};
    }
    for (const std::string& lost : {primary.node, cluster.self}) {
        if (const auto trouble = short_of_votes(cluster, lost)) {
            return *trouble;
        }
    }
    const std::string died = fmt::format("if {} died now", called(cluster, primary.node));
    const auto is_heir = [](const replica& each) {
        return !each.primary && each.current && each.connected && each.able;
    };
    std::string heirs;
    for (const replica& each : resource.replicas) {
        heirs += is_heir(each) ? (heirs.empty() ? "" : " or ") + called(cluster, each.node) : "";
    }
    const std::string next = heirs.empty() ? called(cluster, other.node) : heirs;
    if (!other.able && heirs.empty()) {
        return {false,
                fmt::format(
                    "Not safe: {}, {} would have the data, but could not run the services. Correct "
                    "the problem shown for that node, or end its standby: lockstep online.",
                    died, next)};
    }
    for (const replica& each : resource.replicas) {
        if (each.able && !each.trouble.empty()) {
            return {false,
                    fmt::format("Not safe: on {}, {}.", called(cluster, each.node), each.trouble)};
        }
    }
    for (const cluster_status::fault& each : cluster.faults) {
        if (endangers(each, cluster, resource.name)) {
            return {false,
                    fmt::format("Not safe: on {}, {}.", called(cluster, each.node), each.text)};
        }
    }
    if (resource.maintenance) {
        return {false, fmt::format("In maintenance: nothing is monitored, restarted or moved until "
                                   "lockstep release {}.",
                                   resource.name)};
    }
    if (resource.held) {
        return {false, fmt::format(
                           "On hold: {}, {} would have the data, and wait for lockstep release {}.",
                           died, next, resource.name)};
    }
    const std::string how = resource.promotion == "self"        ? "would take over by itself"
                            : resource.promotion == "pacemaker" ? "could be promoted by Pacemaker"
                            : resource.promotion == "manual"
                                ? "would wait for lockstep promote " + resource.name
                                : "could take over";
    const std::string beside =
        primary.node == cluster.self
            ? ""
            : fmt::format(" Without this node {} would go on.", primary.node);
    return {true, fmt::format("Safe: {}, {} {}.{}", died, next, how, beside)};
}

} // namespace

outlook outlook_of(const cluster_status& cluster, const cluster_status::resource& resource) {
    if (!cluster.majority) {
        return {false, fmt::format("Not safe: without a majority nothing is promoted here. "
                                   "lockstep explain {} lists the missing nodes.",
                                   resource.name)};
    }
    if (!resource.recorded && resource.was_recorded) {
        return {false, "Not safe: a change of the record waits for a majority to store it. If that "
                       "lasts, check the system disks of the nodes."};
    }
    if (!resource.recorded) {
        return {false, fmt::format("lockstepd does not manage this resource until you run: "
                                   "lockstep create {} --in-sync NODE.",
                                   resource.name)};
    }
    const std::vector<replica>& all = resource.replicas;
    const auto primary =
        std::find_if(all.begin(), all.end(), [](const replica& each) { return each.primary; });
    if (primary == all.end()) {
        return {false, fmt::format("No online node is Primary: lockstep explain {} says why.",
                                   resource.name)};
    }
    const auto other = std::find_if(all.begin(), all.end(), [&](const replica& each) {
        return &each != &*primary && each.current && each.connected;
    });
    const auto is_current = [](const replica& each) { return each.current && each.connected; };
    if (other != all.end() && (primary->current || std::ranges::count_if(all, is_current) > 1)) {
        return with_two_copies(cluster, resource, *primary, *other);
    }
    if (!primary->current && other == all.end()) {
        return {false, fmt::format("Not safe: {} is Primary without current data. lockstep explain "
                                   "{} says what to do.",
                                   called(cluster, primary->node), resource.name)};
    }
    return {false, fmt::format("Not safe: if {} died now, no online node would have current data. "
                               "See drbdadm status {}.",
                               called(cluster, primary->current ? primary->node : other->node),
                               resource.name)};
}

} // namespace lockstep::status
