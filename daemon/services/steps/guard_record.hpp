// What lockstep-address keeps in its lock file, where lockstepd reads it.
#pragma once

#include <sys/types.h>

#include <array>
#include <chrono>
#include <cstdint>

namespace lockstep::services {

struct guard_record {
    std::chrono::steady_clock::time_point last_round; // release 0.3.0 writes only this
    pid_t writer = 0;                                 // of the rest
    std::uint32_t lease_ms = 0;
    std::array<char, 112> filter_problem{}; // empty: the filter enforces that lease
    pid_t writer_from_0_5 = 0;              // release 0.4.0 ends before this
};

// The exit code of a start before the agent, if the engine has not proved that it may serve.
constexpr int guard_exit_without_proof = 75;

} // namespace lockstep::services
