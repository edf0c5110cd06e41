// What the administrator learns of a split brain, and what is saved before its repair.
#pragma once

#include <cstdint>

#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

// When the local disk went on without the peer.
std::uint64_t changed_since(const peer_volume& there);
// The local disk has lost a split brain. Its bitmap must not hold the peer's bits yet.
void save_discarded_data(const peer_volume& there);

} // namespace lockstep::replica
