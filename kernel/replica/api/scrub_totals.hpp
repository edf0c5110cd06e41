// The result of scrubbing a range, in blocks of 4 KiB.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "kernel/replica/api/outcome.hpp"

namespace lockstep::replica::scrub {

struct totals {
    std::uint32_t disks = 0;                         // that were compared
    std::uint64_t differing = 0;                     // and were not repaired
    std::map<std::uint32_t, std::uint64_t> repaired; // by node id
};

// The totals also count the work before an interruption.
using on_scrubbed = std::function<void(const outcome&, const totals&)>;

} // namespace lockstep::replica::scrub
