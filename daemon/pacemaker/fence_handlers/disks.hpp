// What the replicated device says of its disks while one of its handlers runs.
#pragma once

#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::fence_handlers {

// Of all volumes of one resource.
struct disks {
    bool configured = false;
    bool primary = false;
    bool up_to_date = false;       // all of this node
    bool consistent = false;       // or have been when they were seen last
    bool peers_up_to_date = false; // all of all peers: nobody lacks anything
    bool linked = false;           // with all peers
};

// Of /proc/drbd of DRBD 8.4, or `drbdsetup proc`. `minors`: of the resource, apart by blanks.
disks disks_of_proc(std::string_view text, std::string_view minors);
// Of `drbdsetup events2 --now RESOURCE`. An error: a line is none of its.
result<disks> disks_of_events(std::string_view text, const std::string& resource);

// Of the device that runs here. Not by its control socket where /proc/drbd tells: the in-kernel
// device may be waiting for this very handler, and answer nobody else.
disks read_disks(const std::string& resource, const std::string& minors);

} // namespace lockstep::fence_handlers
