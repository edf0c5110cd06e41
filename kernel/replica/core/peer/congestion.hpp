// on-congestion: what happens when the peer does not keep up with the writes of protocol A.
//
//     Connected --(congestion-fill or congestion-extents reached)--> Ahead   / peer: Behind
//     Ahead     --(the peer has acknowledged all that was sent)-----> SyncSource
//
// While Ahead the peer is only told which blocks it lacks (OUT_OF_SYNC), and its disk is Outdated.
// With `disconnect` the connection is given up instead. A resync ends when the send buffer is full.
#pragma once

#include <string>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

// How long a node stays Ahead at least, and how often it looks whether the peer has caught up.
constexpr instant ahead_time = nanoseconds_per_second;

class congestion {
public:
    explicit congestion(peer& with);

    // The write is on its way to the peer.
    void entered(app_request& write);
    // The peer has it, or will never get it.
    void left(app_request& write);
    // Ahead: whether the resync can begin.
    void tick(peer_volume& target);

private:
    peer& peer_;
};

// Which limit is reached, in words; empty if there is room.
std::string threshold_reached(const peer_volume& target, const options::net_options& net);
// The same for buffer-size alone. A resync is given up only for that limit, at which writes wait.
std::string buffer_is_full(const peer_volume& target);

} // namespace lockstep::replica
