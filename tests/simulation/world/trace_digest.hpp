// A digest of what the engines of one run have done: packets, disk requests, completions and log
// lines; in a cluster also the daemons' messages, stores and service calls. Each has its time.
// Equal digests show that a restructuring has changed no behaviour.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>

#include "kernel/base/crc32c.hpp"

namespace lockstep::simulation {

// Empty: nothing is recorded.
inline std::optional<std::uint64_t> trace_digest;

inline void trace(std::initializer_list<std::uint64_t> numbers, const_byte_span bytes = {}) {
    if (!trace_digest) {
        return;
    }
    constexpr std::uint64_t prime = 0x100000001b3;
    for (const std::uint64_t each : numbers) {
        *trace_digest = (*trace_digest ^ each) * prime;
    }
    *trace_digest = (*trace_digest ^ crc32c(bytes)) * prime;
}

} // namespace lockstep::simulation
