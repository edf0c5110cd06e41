#include "daemon/core/pacemaker_refusal.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::daemon {

namespace {

status::pacemaker_commands commands_in(const cluster_health& health) {
    for (const auto& [id, reported] : health.reports()) {
        for (const auto& [name, outlook] : reported.takeovers) {
            if (outlook.pacemaker && outlook.pacemaker->unknown.empty()) {
                return {outlook.pacemaker->tool};
            }
        }
    }
    return {};
}

std::string command_for(const request& what, status::pacemaker_commands in,
                        const std::string& clone, const std::string& node) {
    switch (what.what) {
    case verb::restart:
        return in.restart();
    case verb::preview_evict:
    case verb::evict:
        return in.move(clone, what.node.empty() ? "" : node);
    case verb::promote:
        return in.move(clone, node);
    case verb::demote:
        return in.demote(clone);
    case verb::hold:
        return in.unmanage(clone);
    case verb::maintenance:
        return in.maintain(clone);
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

std::string refusal_for_pacemaker(const local_resources& resources, const cluster_health& health,
                                  const request& what, const std::string& node) {
    if (what.what == verb::standby || what.what == verb::node_standby) {
        // With resources of both managers, a standby moves those of lockstepd.
        return has_only_pacemaker_resources(resources, health)
                   ? "Pacemaker manages all resources: run " + commands_in(health).standby(node)
                   : "";
    }
    if (what.resource.empty() || !is_managed_by_pacemaker(resources, health, what.resource)) {
        return {};
    }
    const supervision::takeover_outlook* const reported = health.outlook_of(what.resource);
    const bool knows_clone =
        reported != nullptr && reported->pacemaker && !reported->pacemaker->clone.empty();
    const std::string command = command_for(
        what, commands_in(health), knows_clone ? reported->pacemaker->clone : "CLONE", node);
    return command.empty()
               ? ""
               : fmt::format("Pacemaker manages resource {}: run {}", what.resource, command);
}

} // namespace lockstep::daemon
