#include "kernel/replica/core/scrub/participants.hpp"

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica::scrub {

bool has_other_primary(const volume& target) {
    return std::ranges::any_of(
        target.at, [](const peer_volume* each) { return each->state.peer_role == role::primary; });
}

bool is_in_sync(const peer_volume& there) {
    const volume& target = there.own;
    if (!target.has_disk(disk::up_to_date) || target.move != nullptr ||
        there.state.connection > connection::connected) {
        return false;
    }
    return target.context.plane->scrubs.should_be_equal(there);
}

bool may_lead(const peer_volume& there) {
    return there.peer.context.plane->scrubs.may_lead(there);
}

participants participants_of(const volume& target) {
    const resource_context& context = target.context;
    const auto own = context.plane->scrubs.candidates(target);
    if (has_other_primary(target) || target.move != nullptr || context.common.suspended() || !own) {
        return {};
    }
    participants found = *own;
    found.peers = 0;
    found.size_sectors = target.size_sectors;
    for (const peer_volume* each : target.at) {
        if ((own->peers & bit_of(each->peer.id)) != 0 &&
            each->state.connection == connection::connected &&
            each->peer.link.rules.checks_integrity) {
            found.peers |= bit_of(each->peer.id);
            found.connections += each->peer.link.serial;
        }
    }
    return found;
}

} // namespace lockstep::replica::scrub
