// What the agent has to know of a resource, from whatever engine runs it.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "daemon/engines/event_lines.hpp"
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

    bool is_connected() const; // with all of them; there is one at least
    bool peer_is_primary() const;
};

bool all_up_to_date(std::span<const state::disk> disks);

// Of our own engine.
resource_state state_of(const control::snapshot& engine);

// Of the in-kernel DRBD, from what `drbdsetup events2 --now` prints.
class state_from_events {
public:
    explicit state_from_events(std::string resource) : resource_(std::move(resource)) {}

    void take(const engines::event_line& line);
    resource_state state() const;

private:
    struct volume {
        state::disk disk = state::disk::diskless;
        std::uint32_t minor = 0;
        bool client = false;
        bool replicates = true; // of a peer
    };
    struct peer {
        bool connected = false;
        bool primary = false;
        std::map<std::uint32_t, volume> volumes;
    };

    void take_device(const engines::event_line& line);
    void take_peer_device(const engines::event_line& line);

    const std::string resource_;
    bool exists_ = false;
    bool primary_ = false;
    bool quorate_ = true;
    std::map<std::uint32_t, volume> volumes_;
    std::map<std::uint32_t, peer> peers_;
};

} // namespace lockstep::ocf
