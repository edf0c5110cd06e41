#include "daemon/pacemaker/forecast/forecast.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/pacemaker/forecast/fencer_rules.hpp"

namespace lockstep::forecast {

namespace {

using names = std::set<std::string>;
using instance = scheduler_report::instance;

struct service {
    std::string primitive; // the replica
    names members;         // the other primitives that must run beside it
    names all;             // also the replica, and the groups and clones
};

bool is_promoted_role(std::string_view role) {
    return role == "Promoted" || role == "Master";
}

bool is_mandatory(const cib::relation& colocation) {
    return colocation.score == "INFINITY" || colocation.score == "+INFINITY" ||
           colocation.score == "1000000";
}

std::string outermost(const cib::configuration& all, std::string id) {
    const auto* const primitive = all.find_resource(id);
    id = primitive != nullptr && !primitive->parent.empty() ? primitive->parent : id;
    const auto* const group = all.find_collection(id);
    return group != nullptr && !group->parent.empty() ? group->parent : id;
}

// A mandatory colocation ties both of its ends to one node, whichever depends on the other. That
// does not hold for a clone, which runs on several nodes, unless its promoted role is meant.
names tied_to(const cib::configuration& all, const std::string& clone) {
    const auto single = [&all](const std::string& id, const std::string& role) {
        const std::string top = outermost(all, id);
        const auto* const collection = all.find_collection(top);
        return collection == nullptr || !collection->is_clone || is_promoted_role(role) ? top : "";
    };
    names tied{clone};
    for (std::size_t before = 0; before != tied.size();) {
        before = tied.size();
        for (const cib::relation& each : all.colocations) {
            const std::string one = single(each.first, each.first_role);
            const std::string other = single(each.then, each.then_role);
            if (is_mandatory(each) && !one.empty() && !other.empty() &&
                (tied.contains(one) || tied.contains(other))) {
                tied.insert({one, other});
            }
        }
    }
    return tied;
}

service service_of(const cib::configuration& all, const std::string& resource,
                   const std::string& clone) {
    const names tied = tied_to(all, clone);
    service made{{}, {}, tied};
    for (const cib::resource& each : all.resources) {
        const std::string top = outermost(all, each.id);
        const auto replicated = each.parameters.find("drbd_resource");
        if (top == clone && replicated != each.parameters.end() && replicated->second == resource) {
            made.primitive = each.id;
        } else if (tied.contains(top)) {
            made.members.insert(each.id);
        }
        if (tied.contains(top)) {
            made.all.insert(each.id);
        }
    }
    return made;
}

struct placement {
    std::string promoted_on;
    std::vector<std::string> missing; // members that do not work there

    bool runs() const { return !promoted_on.empty() && missing.empty(); }
};

placement placement_in(const scheduler_report& report, const service& of,
                       const std::string& lost = {}) {
    placement found;
    for (const instance& each : report.instances) {
        if (each.id == of.primitive && each.is_promoted && each.is_working && each.node != lost) {
            found.promoted_on = each.node;
        }
    }
    for (const std::string& member : of.members) {
        if (std::ranges::none_of(report.instances, [&](const instance& each) {
                return each.id == member && each.is_working && each.node == found.promoted_on;
            })) {
            found.missing.push_back(member);
        }
    }
    return found;
}

std::string causes(const evidence& seen, const service& of, const names& hosts,
                   const std::string& lost) {
    names found;
    if (seen.now.is_in_maintenance) {
        found.insert("the cluster is in maintenance mode");
    }
    if (seen.needed_for_quorum.contains(lost)) {
        found.insert("corosync would lose its quorum");
    }
    for (const instance& each : seen.now.instances) {
        if (of.all.contains(each.id) && !seen.now.is_in_maintenance &&
            (!each.is_managed || each.is_disabled)) {
            found.insert(each.id + (each.is_disabled ? " is disabled" : " is unmanaged"));
        }
    }
    for (const auto& each : seen.now.restrictions) {
        if (hosts.contains(each.node) && each.node != lost &&
            (each.resource.empty() || of.all.contains(each.resource))) {
            found.insert(each.text);
        }
    }
    return found.empty() ? "" : fmt::format(" ({})", fmt::join(found, "; "));
}

void describe_present(const evidence& seen, const service& of, const names& hosts,
                      status::pacemaker_forecast& into) {
    into.primitive = of.primitive;
    into.has_service = !of.members.empty();
    into.is_managed = !seen.now.is_in_maintenance;
    for (const instance& each : seen.now.instances) {
        into.is_disabled |= of.all.contains(each.id) && each.is_disabled;
        if (each.id == of.primitive && !each.node.empty()) {
            into.is_managed &= each.is_managed;
            into.active_on.insert(each.node);
        }
    }
    const placement now = placement_in(seen.now, of);
    if (now.runs()) {
        into.runs_on = now.promoted_on;
    } else {
        into.down =
            (now.promoted_on.empty() ? "Pacemaker has promoted no node"
                                     : fmt::format("Pacemaker does not run {} on {}",
                                                   fmt::join(now.missing, ", "), now.promoted_on)) +
            causes(seen, of, hosts, {});
    }
}

void describe_fencing(const evidence& seen, status::pacemaker_forecast& into) {
    into.fencing_digest = fencing_digest(seen.configuration);
    if (!seen.configuration.is_on("stonith-enabled", true)) {
        return;
    }
    for (const std::string& node : seen.now.online) {
        const auto offered = seen.devices.find(node);
        std::string why = why_unfenceable(seen.configuration, seen.now, node,
                                          offered != seen.devices.end() ? offered->second : names{},
                                          seen.are_both_halves_quorate, seen.sbd_timeout);
        if (why.empty()) {
            into.fenceable.insert(node);
        } else {
            into.unfenceable[node] = std::move(why);
        }
    }
}

// Empty if the service would survive that loss.
std::string obstacle_without(const evidence& seen, const service& of, const names& hosts,
                             const std::string& lost, const status::pacemaker_forecast& present) {
    const std::string& server = present.runs_on;
    const placement then = placement_in(seen.without.at(lost), of, lost);
    if (lost == server && present.unfenceable.contains(lost)) {
        return fmt::format("if {} died now, Pacemaker would wait, because {}", lost,
                           present.unfenceable.at(lost));
    }
    if (then.runs()) {
        return {};
    }
    return fmt::format("if {} died now, Pacemaker would {}{}", lost,
                       seen.without.at(lost).is_blocked ? "not complete its recovery"
                       : !then.promoted_on.empty()
                           ? fmt::format("not run {}", fmt::join(then.missing, ", "))
                       : lost == server ? "promote no other node"
                                        : "stop it",
                       causes(seen, of, hosts, lost));
}

} // namespace

status::pacemaker_forecast forecast_for(const evidence& seen, const std::string& resource,
                                        const names& hosts) {
    status::pacemaker_forecast made;
    describe_fencing(seen, made);
    const cib::collection* const clone = seen.configuration.clone_of(resource);
    if (clone == nullptr) {
        made.obstacle = "Pacemaker has no clone with drbd_resource=" + resource;
        return made;
    }
    made.clone = clone->id;
    const service of = service_of(seen.configuration, resource, clone->id);
    describe_present(seen, of, hosts, made);
    if (!seen.without.contains(made.runs_on)) {
        made.obstacle = made.runs_on.empty() ? "" : made.runs_on + " is offline for Pacemaker";
        return made;
    }
    made.successor = placement_in(seen.without.at(made.runs_on), of, made.runs_on).promoted_on;
    made.obstacle = obstacle_without(seen, of, hosts, made.runs_on, made);
    for (const auto& [lost, report] : seen.without) {
        if (made.obstacle.empty()) {
            made.obstacle = obstacle_without(seen, of, hosts, lost, made);
        }
    }
    return made;
}

std::vector<cib::resource> members_of(const cib::configuration& all, const std::string& resource) {
    const cib::collection* const clone = all.clone_of(resource);
    const names ids = clone != nullptr ? service_of(all, resource, clone->id).members : names{};
    std::vector<cib::resource> members;
    for (const cib::resource& each : all.resources) {
        if (ids.contains(each.id)) {
            // The agent of a clone expects further variables.
            const auto* const around = all.find_collection(outermost(all, each.id));
            members.push_back(each);
            members.back().has_plain_parameters &= around == nullptr || !around->is_clone;
            // A primitive inherits the meta attributes of its group.
            if (const auto* const group = all.find_collection(each.parent)) {
                members.back().meta.insert(group->meta.begin(), group->meta.end());
            }
        }
    }
    return members;
}

} // namespace lockstep::forecast
