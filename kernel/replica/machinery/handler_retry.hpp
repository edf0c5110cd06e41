// When a fence handler that gave no valid answer is called again.
#pragma once

#include <algorithm>

#include "kernel/replica/api/timers.hpp"

namespace lockstep::replica {

// The pause doubles with each failure in a row. It stays short while writes wait for the answer.
constexpr instant handler_retry_pause(unsigned earlier_failures, bool writes_wait) {
    return nanoseconds_per_second << std::min(earlier_failures, writes_wait ? 3U : 8U);
}

} // namespace lockstep::replica
