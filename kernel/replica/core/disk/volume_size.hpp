// The size of a volume on this node. The control planes agree on it with the peers.
#pragma once

#include <cstdint>
#include <functional>

#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

std::uint64_t capacity_now(const volume& target);
// Takes a size that is not smaller than usable data; new bits are set unless `clean`. `done`
// when it is stored. With a disk only while its requests are held.
void set_size(volume& target, std::uint64_t sectors, bool clean, std::function<void(bool)> done);
void announce_size(volume& target, std::uint64_t sectors);

} // namespace lockstep::replica
