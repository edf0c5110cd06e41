// The time of the daemon.
#pragma once

#include <cstdint>

namespace lockstep::arbiter {

using instant = std::uint64_t; // nanoseconds of a clock that runs on while this daemon lives
constexpr instant never = ~instant{0};

} // namespace lockstep::arbiter
