// Times the moment at which a node that shuts down disconnects one resource. Sans I/O.
//
// A peer that is not Primary yet when the link ends would have to fence this node first. So the
// node waits for its successor, but not for long: the machine may be about to lose its power.
#pragma once

#include <algorithm>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/placement/choice.hpp"
#include "daemon/placement/reports.hpp"

namespace lockstep::daemon {

class peer_departure {
public:
    // Returns true once: the node is to disconnect now.
    bool is_due(arbiter::node_id self, const placement::choice& chosen,
                const placement::reports::of_nodes& reports, arbiter::instant now) {
        constexpr arbiter::instant longer_than_any_lease = 10'000'000'000;
        if (has_left_) {
            return false;
        }
        deadline_ = std::min(deadline_, now + longer_than_any_lease);
        // If all nodes shut down together, the Primary needs its peers until it has stopped.
        const bool is_needed = std::ranges::any_of(reports, [self](const auto& each) {
            return each.first != self && each.second.primary && !each.second.able;
        });
        const auto successor = reports.find(chosen.node.value_or(self));
        const bool is_taken_over =
            successor == reports.end() || successor->first == self || successor->second.primary;
        has_left_ = (is_taken_over && !is_needed) || now >= deadline_;
        return has_left_;
    }

    arbiter::instant deadline() const { return deadline_; }

private:
    bool has_left_ = false;
    arbiter::instant deadline_ = arbiter::never;
};

} // namespace lockstep::daemon
