#include "daemon/core/move_preview.hpp"

#include <nlohmann/json.hpp>

#include "daemon/core/pacemaker_refusal.hpp"

namespace lockstep::daemon {

// A resource with one disk by design never gets a second copy, so there is nothing to wait for.
static bool has_only_copy(const placement::resource_input& resource, node_id node,
                          const local_resources& resources) {
    const auto local = resources.all().find(resource.name);
    return resource.record.in_sync == node_set{node} &&
           (local == resources.all().end() || local->second->terms().hosts_with_disks().size() > 1);
}

std::string preview_text(const move_preview& what, const local_resources& resources,
                         const cluster_health& health, const node_namer& name_of) {
    using nlohmann::json;
    json text = {{"node", what.node ? name_of(*what.node) : ""},
                 {"refusal", what.refusal},
                 {"first-stop", ""},
                 {"changes", json::array()},
                 {"moves", json::array()},
                 {"only-copies", json::array()}};
    for (const planned_change& each : what.changes) {
        if (!is_managed_by_pacemaker(resources, health, each.resource)) {
            text["changes"].push_back(each.text(name_of));
            text["moves"].push_back({{"resource", each.resource},
                                     {"from", name_of(each.from)},
                                     {"to", each.to ? json(name_of(*each.to)) : json()},
                                     {"obstacle", each.obstacle}});
            if (!each.obstacle.empty() && text["first-stop"].get<std::string>().empty()) {
                text["first-stop"] = each.text(name_of);
            }
        }
    }
    const cluster_placement& plan = resources.node().plan;
    const std::string& group = plan.of(what.resource).group;
    for (const placement::resource_input& each : plan.input().resources) {
        const bool is_meant = what.resource.empty() || each.name == what.resource ||
                              (!group.empty() && plan.of(each.name).group == group);
        if (!is_meant || !what.node || !has_only_copy(each, *what.node, resources) ||
            is_managed_by_pacemaker(resources, health, each.name)) {
            continue;
        }
        json& copy = text["only-copies"].emplace_back(json{{"resource", each.name}});
        if (const auto reported = health.reports().find(*what.node);
            reported != health.reports().end() && reported->second.resyncs.contains(each.name)) {
            copy["resync-percent"] = reported->second.resyncs.at(each.name);
        }
    }
    return text.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace lockstep::daemon
