// Finds the file systems of a Pacemaker service that take no writes, such as a frozen one. The
// agent Filesystem only reads the mount table by default. Under lockstepd, the step `mount` has
// this check.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/storage_map.hpp"
#include "daemon/services/steps/mount_check.hpp"

namespace lockstep::facts {

class hang_watch {
public:
    explicit hang_watch(qb_loop_t* loop) : loop_(loop) {}

    // Starts the checks that are due, and reports those that have waited for too long.
    std::vector<finding> look(const subject& service, storage_map& storages);

private:
    struct watched {
        watched(qb_loop_t* loop, const std::string& directory);

        services::mount_step mount;
        services::mount_check check;
        std::chrono::steady_clock::time_point due_at;
    };

    qb_loop_t* const loop_;
    std::map<std::string, watched> mounts_; // by directory
};

} // namespace lockstep::facts
