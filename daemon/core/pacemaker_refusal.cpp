#include "daemon/core/pacemaker_refusal.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::daemon {

namespace {

// With resources of both managers, a standby moves those of lockstepd.
bool has_only_pacemaker_resources(const local_resources& resources, const cluster_health& health) {
    std::set<std::string> names;
    for (const auto& [name, record] : resources.node().arbiter.book().state().resources) {
        if (!record.removed) {
            names.insert(name);
        }
    }
    for (const auto& [name, resource] : resources.all()) {
        names.insert(name);
    }
    return !names.empty() && std::ranges::all_of(names, [&](const std::string& each) {
        return is_managed_by_pacemaker(resources, health, each);
    });
}

std::string crm_command_for(const request& what, const std::string& clone,
                            const std::string& node) {
    switch (what.what) {
    case verb::restart:
        return "crm resource restart, with the name of the service";
    case verb::preview_evict:
    case verb::evict:
        return what.node.empty()
                   ? fmt::format("crm resource move {0} force, and later crm resource clear {0}",
                                 clone)
                   : fmt::format("crm resource move {0} {1}, and later crm resource clear {0}",
                                 clone, node);
    case verb::promote:
        return fmt::format("crm resource move {0} {1}, and later crm resource clear {0}", clone,
                           node);
    case verb::demote:
        return "crm resource demote " + clone;
    case verb::hold:
        return "crm resource unmanage " + clone;
    case verb::maintenance:
        return fmt::format("crm resource maintenance {} on", clone);
    default:
        return {};
    }
}

} // namespace

bool is_managed_by_pacemaker(const local_resources& resources, const cluster_health& health,
                             const std::string& resource) {
    if (const auto local = resources.all().find(resource); local != resources.all().end()) {
        return local->second->is_pacemakers();
    }
    const supervision::takeover_outlook* const reported = health.outlook_of(resource);
    return reported != nullptr && reported->pacemaker;
}

std::string refusal_for_pacemaker(const local_resources& resources, const cluster_health& health,
                                  const request& what, const std::string& node) {
    if (what.what == verb::standby || what.what == verb::node_standby) {
        return has_only_pacemaker_resources(resources, health)
                   ? "Pacemaker manages all resources: run crm node standby " + node
                   : "";
    }
    if (what.resource.empty() || !is_managed_by_pacemaker(resources, health, what.resource)) {
        return {};
    }
    const supervision::takeover_outlook* const reported = health.outlook_of(what.resource);
    const bool knows_clone =
        reported != nullptr && reported->pacemaker && !reported->pacemaker->clone.empty();
    const std::string command =
        crm_command_for(what, knows_clone ? reported->pacemaker->clone : "CLONE", node);
    return command.empty()
               ? ""
               : fmt::format("Pacemaker manages resource {}: run {}", what.resource, command);
}

} // namespace lockstep::daemon
