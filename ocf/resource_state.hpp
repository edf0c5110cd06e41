// What the agent has to know of a resource, from whatever engine runs it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "kernel/control/protocol/snapshot.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::ocf {

struct peer_state {
    bool connected = false; // and it replicates all volumes, or resyncs them
    bool primary = false;
    bool client = false;            // without disks, by intention
    std::vector<state::disk> disks; // of each volume
};

struct resource_state {
    bool running = false;
    bool primary = false;
    bool quorate = true; // as far as the engine itself counts
    bool client = false; // without disks, by intention
    std::vector<state::disk> disks;
    std::vector<std::uint32_t> minors; // of the same volumes
    std::vector<peer_state> peers;     // those that it is configured for
    std::string keeper_fault{};        // in words; the engine then cannot change its role

    bool is_connected() const; // with all of them; there is one at least
    bool peer_is_primary() const;
};

bool all_up_to_date(std::span<const state::disk> disks);

resource_state state_of(const control::snapshot& engine);

} // namespace lockstep::ocf
