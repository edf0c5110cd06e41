#include "daemon/services/steps/device_sync.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/mounts/unmount_program.hpp"
#include "daemon/services/steps/step_program.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::services {

device_sync::device_sync(qb_loop_t* loop, std::string resource, std::span<const service_step> steps)
    : resource_(std::move(resource)), slot_(loop) {
    for (const service_step& each : steps) {
        if (const auto* const mount = std::get_if<mount_step>(&each.what)) {
            mounted_devices_.push_back(mount->device);
        }
    }
}

// An agent or a command may have mounted a volume, so all volumes are synced. The runtime directory
// does not know those of the in-kernel DRBD, for which udev makes the links.
void device_sync::run(std::function<void(const result<>&)> ended) {
    std::vector<std::string> words = {daemon::helper_program("lockstep-unmount"), "sync",
                                      fmt::format("/dev/drbd/by-res/{}/0", resource_)};
    words.insert(words.end(), mounted_devices_.begin(), mounted_devices_.end());
    const control::runtime_directory runtime;
    for (const std::uint32_t minor : runtime.minors()) {
        if (runtime.resource_of_minor(minor) == resource_) {
            words.push_back(fmt::format("/dev/drbd{}", minor));
        }
    }
    slot_.run({words, {}, {}, mounts::sync_limit + killed_within},
              [ended = std::move(ended)](const program_slot::program_end& end) {
                  ended(end.how.exit_code == 0 ? result<>()
                                               : fail(daemon::printable_line(end.how.text())));
              });
}

} // namespace lockstep::services
