#include "daemon/resource/what_if.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "daemon/resource/explain.hpp"

namespace lockstep::daemon {

namespace {

using placement::cluster_input;
using placement::node_id;

std::vector<planned_change> changes_in(const cluster_input& input) {
    const placement::plan plan = placement::plan_cluster(input);
    std::vector<planned_change> all;
    for (std::size_t at = 0; at < input.resources.size(); ++at) {
        const std::string& name = input.resources[at].name;
        const placement::decision& decided = plan.at(name);
        const auto from = input.online_primary(at);
        if (from && (decided.is_barred || decided.chosen.node.value_or(*from) != from)) {
            all.push_back({name, *from, decided.chosen.node, obstacle_in(decided)});
        }
    }
    return all;
}

cluster_input with_move(cluster_input input, const std::string& resource, node_id to) {
    placement::resource_input& its = input.resources[*input.index_of(resource)];
    its.record.moving = true;
    its.record.preferred = to;
    // A new request ends the cancellation of an earlier one.
    for (placement::resource_input& each : input.resources) {
        for (placement::replica& replica : each.replicas) {
            replica.is_pinned = false;
        }
    }
    return input;
}

// The resources of the group that have a Primary, its first resource first.
std::vector<std::size_t> running_members(const cluster_input& now, const placement::plan& plan,
                                         const std::string& resource) {
    const std::string& group = plan.at(resource).group;
    std::vector<std::size_t> all;
    for (std::size_t at = 0; at < now.resources.size() && !group.empty(); ++at) {
        const std::string& name = now.resources[at].name;
        if (plan.at(name).group == group && now.online_primary(at)) {
            all.insert(name == group ? all.begin() : all.end(), at);
        }
    }
    return all;
}

std::string why_not_on(const cluster_input& now, const std::vector<std::size_t>& members,
                       const std::string& recorded_for, node_id node) {
    for (const std::size_t each : members) {
        const placement::resource_input& member = now.resources[each];
        const placement::replica* const there = member.on(node);
        if (!member.is_placed() && member.name != recorded_for) {
            return fmt::format("{} of its group is on hold", member.name);
        }
        if (there == nullptr || !there->is_able || !member.record.in_sync.contains(node)) {
            return fmt::format("{} of its group cannot run there", member.name);
        }
    }
    return now.all_reported ? "a resource that it must stay apart from runs there"
                            : "some daemons have not reported their state yet";
}

// The order in which the placement would try the nodes if the present one failed.
std::vector<node_id> nodes_by_preference(const cluster_input& now, std::size_t index) {
    const placement::resource_input& resource = now.resources[index];
    std::optional<node_id> successor;
    if (const auto primary = now.online_primary(index)) {
        successor = placement::plan_cluster(now.without(*primary)).at(resource.name).chosen.node;
    }
    std::vector<placement::replica> replicas = resource.replicas;
    std::ranges::sort(replicas, {}, [&](const placement::replica& each) {
        return std::tuple(each.node != successor, each.rank, each.node);
    });
    std::vector<node_id> nodes;
    std::ranges::transform(replicas, std::back_inserter(nodes), &placement::replica::node);
    return nodes;
}

} // namespace

std::string planned_change::text(const node_namer& name_of) const {
    if (!to) {
        return fmt::format("{} would stop on {}: {}", resource, name_of(from), obstacle);
    }
    return fmt::format("{} would move from {} to {}{}", resource, name_of(from), name_of(*to),
                       obstacle.empty() ? "" : ", and wait there: " + obstacle);
}

std::vector<planned_change> changes_without(const cluster_input& now, node_id node) {
    const placement::plan plan = placement::plan_cluster(now.without(node));
    std::vector<planned_change> all;
    for (const placement::resource_input& each : now.resources) {
        if (each.record.primary == node) {
            const placement::decision& decided = plan.at(each.name);
            all.push_back({each.name, node, decided.chosen.node, obstacle_in(decided)});
        }
    }
    return all;
}

result<planned_eviction> plan_eviction(const cluster_input& now, const std::string& resource,
                                       std::optional<node_id> to, const node_namer& name_of,
                                       const node_namer& trouble_on) {
    const std::size_t index = now.index_of(resource).value();
    const arbiter::resource_record& record = now.resources[index].record;
    const auto members = running_members(now, placement::plan_cluster(now), resource);
    const std::string& recorded_for = members.empty() ? resource : now.resources[members[0]].name;
    std::map<node_id, std::string> refusals;
    for (const node_id node : nodes_by_preference(now, index)) {
        std::string& refusal = refusals[node];
        if (node == record.primary || !record.in_sync.contains(node)) {
            refusal = node == record.primary ? "is primary" : "not in sync";
        } else if (!now.resources[index].on(node)->is_able) {
            refusal = trouble_on(node);
        } else if (to.value_or(node) != node) {
            refusal = "eligible, but not the requested node";
        } else if (const cluster_input then = with_move(now, recorded_for, node);
                   placement::plan_cluster(then).at(resource).chosen ==
                   placement::choice{node, placement::rule::moved}) {
            return planned_eviction{recorded_for, node, changes_in(then)};
        } else {
            refusal = why_not_on(now, members, recorded_for, node);
        }
    }
    std::string text = "no node can take resource " + resource;
    for (const auto& [node, refusal] : refusals) {
        text += fmt::format("; {}: {}", name_of(node), refusal);
    }
    return fail(text);
}

std::vector<planned_change> changes_by_moves(cluster_input now,
                                             const std::map<std::string, node_id>& moves) {
    for (const auto& [resource, node] : moves) {
        now = with_move(std::move(now), resource, node);
    }
    return changes_in(now);
}

std::vector<planned_change>
changes_by_settings(cluster_input now, const policies& settings, const node_namer& name_of,
                    const std::function<bool(const std::string&, node_id)>& was_excluded) {
    for (placement::resource_input& each : now.resources) {
        const resource_policy& policy = settings.of(each.name);
        each.rules = {each.rules.is_automatic && policy.by == promotion::self,
                      policy.move_back,
                      policy.is_spread,
                      policy.with,
                      policy.apart,
                      policy.after};
        for (placement::replica& replica : each.replicas) {
            replica.rank = policy.rank_of(name_of(replica.node));
            replica.is_able = (replica.is_able || was_excluded(each.name, replica.node)) &&
                              !policy.excludes(name_of(replica.node));
        }
    }
    std::vector<planned_change> all = changes_in(now);
    for (const placement::resource_input& each : now.resources) {
        const auto primary = each.record.primary;
        if (primary && settings.of(each.name).excludes(name_of(*primary)) &&
            std::ranges::count(all, each.name, &planned_change::resource) == 0) {
            all.push_back({each.name, *primary, std::nullopt, "no other node can run it"});
        }
    }
    return all;
}

} // namespace lockstep::daemon
