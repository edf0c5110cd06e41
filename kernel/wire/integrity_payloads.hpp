// Payloads by which Lockstep nodes check that their disks are equal (doc/mesh-formats.md).
#pragma once

#include "kernel/wire/payload.hpp"

namespace lockstep::wire {

// See kernel/state/checkpoint.hpp.
struct checkpoint {
    std::uint64_t own = 0;
    std::uint64_t seen = 0;
    bool wants_next = false; // the receiver is to advance its counter now

    bool operator==(const checkpoint&) const = default;
};

std::size_t encoded_bytes(const checkpoint& value, const protocol& rules);
void encode(byte_writer& to, const checkpoint& value, const protocol& rules);
template <>
result<checkpoint> decode(command code, const_byte_span payload, const protocol& rules);

} // namespace lockstep::wire
