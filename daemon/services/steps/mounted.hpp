// Judges a mount step by the mount table, without waiting for its device.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "daemon/config/service_settings.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "daemon/services/steps/step_sequence.hpp"

namespace lockstep::services {

struct mount_finding {
    // `failed`: the step's mount exists, but is covered, dead, stale or unexpectedly read-only.
    // `impossible`: something else is mounted there.
    step_end state;
    std::optional<mounts::mount_id> id{}; // of the step's mount
    bool is_of_root_file_system = false;
};

bool has_option(const mount_step& mount, std::string_view option);
mount_finding look_at_mount(const mount_step& mount);

// Whether the stop of a step removes all mounts of its device, and not only its own. That is the
// task of the first step that mounts the device, as the later ones may be restarted without it.
bool releases_device(const service_step& step, std::span<const service_step> chain);

} // namespace lockstep::services
