// When a new Primary may start the steps by which clients reach it: once no other node can still
// have the service address. Pure.
#pragma once

#include <map>
#include <optional>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/placement/reports.hpp"

namespace lockstep::daemon {

// The nodes whose addresses expire unless their engines may serve. Where a filter enforces a lease,
// the value is its length; else they have only their lifetime in the kernel.
using address_leases = std::map<arbiter::node_id, std::optional<arbiter::instant>>;

struct address_situation {
    const arbiter::resource_settings& resource;
    const arbiter::engine_facts& engine;
    const placement::reports::of_nodes& reports;
    arbiter::node_set fenced;
    const address_leases& leased;
    arbiter::instant promoted_at = 0;
    arbiter::instant settling_time = 0; // within which an isolated daemon stops these steps
};

// 0: at once. arbiter::never: not before another node has reported that it has stopped them.
arbiter::instant address_is_free_at(const address_situation& now);

} // namespace lockstep::daemon
