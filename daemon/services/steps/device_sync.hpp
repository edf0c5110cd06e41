// Syncs the file systems of a resource before its engine is demoted by force.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::services {

class device_sync {
public:
    device_sync(qb_loop_t* loop, std::string resource, std::span<const service_step> steps);

    // `ended` is called a few seconds after mounts::sync_limit at the latest, and possibly before
    // this returns.
    void run(std::function<void(const result<>&)> ended);

private:
    std::string resource_;
    std::vector<std::string> mounted_devices_;
    program_slot slot_;
};

} // namespace lockstep::services
