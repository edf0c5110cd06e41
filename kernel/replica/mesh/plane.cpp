#include "kernel/replica/mesh/plane.hpp"

#include <memory>
#include <utility>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/drbd9/protocol.hpp"
#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh {

plane::plane(machinery& owner)
    : node({rules_for_writes, rules_for_reads, rules_for_disks, rules_for_links, rules_for_states,
            rules_for_syncs, rules_for_scrubs, rules_for_commands},
           owner) {
    protocol = std::make_unique<native::native_protocol>(owner);
}

void plane::replace_pair() {
    if (resource.common.role == role::primary) {
        role.become_leader(resource, random_id(resource));
    }
    for (auto& [number, each] : resource.volumes) {
        each->at.front()->state.peer_disk = disk::unknown;
        each->options.fencing = options::fencing::dont_care; // the connections have it
        if (each->disk != nullptr) {
            take_over_from_pair(*each);
        }
    }
}

void plane::forget(peer_volume& peer_device) {
    peer_volumes.erase(peer_device);
    fencing.forget(peer_device);
    forwarding.forget_grant(peer_device);
    forwarded.forget_grant(peer_device);
    protocol->forget(peer_device);
}

outcome plane::switch_to_drbd_9() {
    if (dynamic_cast<drbd9::drbd9_protocol*>(protocol.get()) != nullptr) {
        return {};
    }
    if (role.voted_peer() != nullptr || acts_as_primary()) {
        return refused(code_invalid,
                       "a mesh cannot switch to the DRBD 9 protocol while a node is Primary",
                       "demote the Primary for a moment");
    }
    auto next = std::make_unique<drbd9::drbd9_protocol>(resource);
    for (const peer* each : resource.peers) {
        if (outcome judged = each->has_net ? next->check_options(each->net) : outcome{};
            !judged.ok) {
            return judged;
        }
    }
    for (peer* each : resource.peers) {
        if (each->link.up) {
            drop_link(*each, connection::unconnected, {});
        }
    }
    resource.log(log_level::notice, "this mesh uses the DRBD 9 protocol");
    role.withdraw_vote(); // a candidate asks again, in that protocol
    protocol = std::move(next);
    return {};
}

bool plane::begin_round(bool is_first) {
    const bool has_changed = schedule.is_due();
    const bool reconciles = schedule.take(is_first);
    if (reconciles) {
        protocol->evaluate();
        if (!schedule.is_due()) {
            protocol->act();
        }
        if (resource.reports_as_drbd_9 && has_changed) {
            resource.world.changed(); // status then depends on more than the states
        }
    }
    stream.acknowledge();
    if (const leader* const self = role.as_leader()) {
        for (auto& [number, each] : resource.volumes) {
            leader_volume& led = self->volumes[*each];
            if (led.set.service() == service::runs &&
                std::exchange(led.owes_in_sync_notice, false)) {
                protocol->send_in_sync_notice(*each);
            }
        }
    }
    lease.retry_held_reads();
    return reconciles || schedule.is_due();
}

// This follows all else that can end a request in the round.
bool plane::end_round() {
    if (!forwarding.is_idle()) {
        forwarding.drive();
    }
    if (!forwarded.is_idle()) {
        forwarded.drive();
    }
    return schedule.is_due();
}

bool plane::acts_as_primary() const {
    return resource.common.role == role::primary || is_forwarder(resource);
}

} // namespace lockstep::replica::mesh
