#include "daemon/lockstepd/engine_listener.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/lockstepd/disk_report.hpp"
#include "daemon/lockstepd/resource_table.hpp"

namespace lockstep::daemon {

engine_listener::engine_listener(const node_environment& env, std::function<void()> heard)
    : env_(env), heard_(std::move(heard)),
      handlers_(
          env.loop, env.settings.drbdadm,
          [this](const std::string& handler) { return resources_with(handler); },
          [this] { return env_.core.book().open(); }),
      events_(env.loop, env.settings.drbdsetup, boot_time, *this) {}

void engine_listener::facts(const std::string& resource, const engines::engine_facts& now) {
    const auto& served = env_.core.resources().all();
    if (!served.contains(resource) && now.running && strangers_.insert(resource).second) {
        log_notice(
            fmt::format("resource {} is up, but is not in the daemon's configuration", resource));
        env_.reload();
    }
    env_.post(events::engine_reported{resource, now});
    if (const auto found = served.find(resource); found != served.end()) {
        const local_resource* const local = found->second.get();
        engines::engine_facts told = now;
        told.primary &= !local->is_mesh(); // that calls quorum-lost itself
        told.mesh.connected = local->is_mesh() ? told.mesh.connected : 0;
        handlers_.engine(resource, told);
    }
}

std::set<std::string> engine_listener::resources_with(const std::string& handler) const {
    const auto all = resources_with_handler(env_.settings.config_file, env_.own_name(), handler);
    if (!all) {
        log_error(fmt::format("no handler {} is called: {}", handler, all.error().text()));
    }
    return all.value_or(std::set<std::string>{});
}

void engine_listener::disks_lost(const std::vector<engines::disk_loss>& what) {
    for (const disk_report& each : reports_of(what, env_.settings.config_file, env_.own_name())) {
        log_error(fmt::format("resource {}: {}", each.resource, each.sentence()));
    }
}

} // namespace lockstep::daemon
