// Which disks a scrub compares. The node that orders the writes leads it: the Primary, or any node
// with a disk while there is no Primary.
#pragma once

#include <cstdint>

#include "kernel/replica/core/volume.hpp"

namespace lockstep::replica::scrub {

// A comparison is valid only if this value is the same before and after it.
struct participants {
    bool has_own_disk = false;
    std::uint64_t peers = 0;       // a bit for each peer_id
    std::uint64_t connections = 0; // the sum of their serial numbers
    std::uint64_t content = 0; // changes with the replica set, or with a write that we do not order
    std::uint64_t size_sectors = 0;

    bool operator==(const participants&) const = default;
};

constexpr std::uint64_t bit_of(peer_id id) {
    return std::uint64_t{1} << static_cast<unsigned>(id);
}

participants participants_of(const volume& target);
bool has_other_primary(const volume& target);
// The two disks are meant to be equal.
bool is_in_sync(const peer_volume& there);
// This peer may lead a scrub of our disk now.
bool may_lead(const peer_volume& there);

} // namespace lockstep::replica::scrub
