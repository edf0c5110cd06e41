#include "daemon/cli/lockstep_setup/apply_steps.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/services/steps/address_claims.hpp"
#include "daemon/services/steps/step_check.hpp"

namespace lockstep::daemon {

namespace {

using services::service_step;

void try_step(const service_step& step, std::span<const service_step> earlier,
              doctor::findings& into) {
    if (step.address &&
        !(services::check_owner(*step.address) && services::check_interface(*step.address))) {
        return; // doctor reports that, with its own remedy
    }
    const services::step_check check(step, earlier);
    std::optional<services::program_slot::program_end> end;
    if (const auto program = check.program()) {
        const finished_program done = run_to_end(*program);
        end = {done.end, done.output, false, done.end.not_started.has_value()};
    }
    if (const std::string obstacle = check.obstacle(end); end && end->how.too_late) {
        into.warning(step.where, fmt::format("{} may not start: {}", step.name, obstacle),
                     "look for a high load or a slow disk there");
    } else if (!obstacle.empty()) {
        into.error(step.where, fmt::format("{} could not be started: {}", step.name, obstacle),
                   "correct the step, or install what it needs there");
    }
}

// The service would go on writing to the old directory, which is then on the system disk.
void check_moved_mount(const service_step& step, std::span<const service_step> before,
                       doctor::findings& into) {
    const auto* const mount = std::get_if<services::mount_step>(&step.what);
    for (const service_step& each : before) {
        const auto* const old = std::get_if<services::mount_step>(&each.what);
        if (mount != nullptr && old != nullptr && old->device == mount->device &&
            old->directory != mount->directory) {
            into.warning(step.where,
                         fmt::format("{} would be mounted at {}, so what the service writes to {} "
                                     "would not be replicated",
                                     mount->device, mount->directory, old->directory),
                         "correct the directory, or change the service's settings too");
            return;
        }
    }
}

} // namespace

void check_new_steps(const policies& before, const policies& after, const config::document& drbd,
                     const std::string& host, const std::string& added, doctor::findings& into) {
    for (const auto& resource : drbd.resources) {
        const resource_policy& policy = after.of(resource->name);
        if (resource->me == nullptr || policy.excludes(host) ||
            std::ranges::all_of(resource->me->volumes, &config::volume::diskless)) {
            continue;
        }
        const std::span<const service_step> steps = policy.services;
        const std::span<const service_step> old = before.of(resource->name).services;
        std::vector<service_step> removed;
        std::ranges::copy_if(old, std::back_inserter(removed), [steps](const service_step& each) {
            return std::ranges::count(steps, each.what, &service_step::what) == 0;
        });
        for (std::size_t at = 0; at < steps.size(); ++at) {
            if (resource->name == added
                    ? !std::holds_alternative<services::unit_step>(steps[at].what)
                    : std::ranges::count(old, steps[at].what, &service_step::what) == 0) {
                try_step(steps[at], steps.first(at), into);
                check_moved_mount(steps[at], removed, into);
            }
        }
    }
}

} // namespace lockstep::daemon
