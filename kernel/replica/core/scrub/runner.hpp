// The scrub of a resource, and the parts that it needs besides `resource_context`.
#pragma once

#include <memory>

#include "kernel/replica/core/scrub/job.hpp"

namespace lockstep::replica {} // namespace lockstep::replica

namespace lockstep::replica::scrub {

struct runner {
    runner(disk_management& error_policy, replica::helpers& handlers)
        : disks(error_policy), helpers(handlers) {}

    // Runs at the end of each event.
    void settle() {
        if (running && !running->proceed()) {
            running.reset();
        }
    }

    disk_management& disks;
    replica::helpers& helpers;
    std::unique_ptr<job> running;
};

} // namespace lockstep::replica::scrub
