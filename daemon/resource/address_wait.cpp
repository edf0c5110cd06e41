#include "daemon/resource/address_wait.hpp"

#include <algorithm>

#include "daemon/config/service_settings.hpp"

namespace lockstep::daemon {

// A promotion without a peer has waited for the read lease, which runs from that peer's last ping.
static arbiter::instant last_ping_before(arbiter::instant lost_at, const address_situation& now) {
    const arbiter::instant waited =
        now.resource.is_mesh() ? now.engine.mesh.shortest_lease : now.engine.peer_lease;
    return now.promoted_at > std::max(lost_at, waited) && lost_at > now.engine.started
               ? std::min(lost_at, now.promoted_at - waited)
               : std::max(lost_at, now.engine.started);
}

arbiter::instant address_is_free_at(const address_situation& now) {
    using arbiter::instant;
    using service_state = arbiter::report::service_state;
    constexpr instant expiry = std::chrono::nanoseconds(services::address_expires_within).count();
    instant free_at = 0;
    for (const auto& [node, reported] : now.reports) {
        if (node != now.resource.self && reported.services != service_state::none &&
            reported.services != service_state::stopped) {
            free_at = std::max(free_at, now.leased.contains(node)
                                            ? now.promoted_at + now.leased.at(node).value_or(expiry)
                                            : arbiter::never);
        }
    }
    const auto wait_for = [&](arbiter::node_id node, bool is_connected, instant lost_at) {
        // A node that has just rejoined holds its address until it reports otherwise.
        if (now.fenced.contains(node) || now.reports.contains(node)) {
            return;
        }
        const auto lease = now.leased.find(node);
        const bool is_leased = lease != now.leased.end();
        free_at =
            std::max(free_at, is_leased && lease->second && !is_connected
                                  ? last_ping_before(lost_at, now) + *lease->second
                                  : std::max(lost_at, now.engine.started) +
                                        (is_leased || is_connected ? expiry : now.settling_time));
    };
    if (!now.resource.is_mesh()) {
        wait_for(now.resource.peer, now.engine.connected, now.engine.separated);
    }
    for (const arbiter::mesh_host& each : now.resource.mesh) {
        if (each.has_disk) {
            wait_for(each.node, (now.engine.mesh.connected & each.bit) != 0,
                     now.engine.mesh.unsettled);
        }
    }
    return free_at;
}

} // namespace lockstep::daemon
