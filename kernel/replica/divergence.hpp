// What the administrator learns of a split brain, and what is saved before its repair.
#pragma once

#include <cstdint>

namespace lockstep::replica {

struct peer_volume;

// What a peer has written without this node. Times are seconds since 1970; 0 means unknown.
struct peer_changes {
    std::uint64_t blocks = 0;
    std::uint64_t since = 0;
    std::uint64_t reported_at = 0;
};

// When the local disk went on without the peer.
std::uint64_t changed_since(const peer_volume& there);
// The local disk has lost a split brain. Its bitmap must not hold the peer's bits yet.
void save_discarded_data(const peer_volume& there);

} // namespace lockstep::replica
