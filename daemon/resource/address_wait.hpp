// When a new Primary may start the steps by which clients reach it: once no other node can still
// have the service address. Pure.
#pragma once

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/placement/reports.hpp"

namespace lockstep::daemon {

struct address_situation {
    const arbiter::resource_settings& resource;
    const arbiter::engine_facts& engine;
    const placement::reports::of_nodes& reports;
    arbiter::node_set fenced;
    const arbiter::node_set& leased; // their addresses expire unless their engines may serve
    arbiter::instant promoted_at = 0;
    arbiter::instant settling_time = 0; // within which an isolated daemon stops these steps
};

// 0: at once. arbiter::never: not before another node has reported that it has stopped them.
arbiter::instant address_is_free_at(const address_situation& now);

} // namespace lockstep::daemon
