#include "daemon/lockstepd/engine_listener.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/lockstepd/log.hpp"

namespace lockstep::daemon {

engine_listener::engine_listener(const node_environment& env, local_resources& resources,
                                 const node_configuration& configuration, hooks calls)
    : resources_(resources), configuration_(configuration), calls_(std::move(calls)),
      handlers_(
          env.loop, env.settings.drbdadm,
          [this](const std::string& handler) { return configuration_.resources_with(handler); },
          [this] { return resources_.node().arbiter.book().open(); }),
      events_(env.loop, env.settings.drbdsetup, boot_time, *this) {}

void engine_listener::facts(const std::string& resource, const engines::engine_facts& now) {
    if (resources_.find(resource) == nullptr && now.running && strangers_.insert(resource).second) {
        log_notice(
            fmt::format("resource {} is up, but is not in the daemon's configuration", resource));
        calls_.reload();
    }
    resources_.engine(resource, now);
    if (const local_resource* const local = resources_.find(resource)) {
        engines::engine_facts told = now;
        told.primary &= !local->is_mesh(); // that calls quorum-lost itself
        told.mesh.connected = local->is_mesh() ? told.mesh.connected : 0;
        handlers_.engine(resource, told);
    }
}

void engine_listener::disks_lost(const std::vector<engines::disk_loss>& what) {
    for (const disk_report& each : configuration_.reports_on(what)) {
        log_error(fmt::format("resource {}: {}", each.resource, each.sentence()));
    }
}

void engine_listener::problem(const std::string& what) {
    log_error(what);
}

} // namespace lockstep::daemon
