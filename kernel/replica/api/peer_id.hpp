// Which of the other nodes of a resource is meant.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace lockstep::replica {

// Counts the peers of a resource from 0.
enum class peer_id : std::uint8_t {};

constexpr std::size_t peers_max = 31;
// Said by whatever counts on a resource being a pair, as the rules and the tools of DRBD 8.4 do.
constexpr peer_id only_peer{0};

// The node-id of this node and of a peer, as DRBD 9 configures them: different, and below 32.
struct pair_ids {
    std::uint32_t own = 0;
    std::uint32_t peer = 0;
};

// One value for each peer; there is always a first one.
template <class Value>
struct per_peer {
    std::vector<Value> values = std::vector<Value>(1);

    Value& operator[](peer_id id) { return values[static_cast<std::size_t>(id)]; }
    const Value& operator[](peer_id id) const { return values[static_cast<std::size_t>(id)]; }
    auto begin() { return values.begin(); }
    auto end() { return values.end(); }
    auto begin() const { return values.begin(); }
    auto end() const { return values.end(); }
};

} // namespace lockstep::replica
