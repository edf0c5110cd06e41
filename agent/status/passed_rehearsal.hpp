// The last rehearsal of a resource on a node, if it has passed.
#pragma once

#include <cstdint>

namespace lockstep::status {

struct passed_rehearsal {
    std::int64_t time_s = 0;       // since 1970
    std::uint64_t failover_ms = 0; // corosync's detection, and the start as it was rehearsed
    bool is_partial = false;       // some steps need the node itself, and were left out

    bool operator==(const passed_rehearsal&) const = default;
};

} // namespace lockstep::status
