// Whether the Primary is to be replaced although its replication links work. Sans I/O.
#pragma once

#include <algorithm>
#include <optional>
#include <span>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/placement/choice.hpp"

namespace lockstep::daemon {

// In a mesh every other host has to disconnect from it. The nodes find it unreachable at different
// times, so the record may name its successor, or nobody, before this node gets to that.
inline bool is_primary_unreachable(std::optional<arbiter::node_id> recorded,
                                   const placement::choice& chosen,
                                   const arbiter::node_set& unreachable,
                                   std::span<const arbiter::mesh_host> hosts,
                                   const arbiter::mesh_facts& links) {
    if (recorded && unreachable.contains(*recorded)) {
        return chosen.because == placement::rule::best;
    }
    return chosen.node && std::ranges::any_of(hosts, [&](const arbiter::mesh_host& each) {
               return (links.primary & each.bit) != 0 && unreachable.contains(each.node);
           });
}

} // namespace lockstep::daemon
