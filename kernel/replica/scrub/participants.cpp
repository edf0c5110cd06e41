#include "kernel/replica/scrub/participants.hpp"

#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::scrub {

bool has_other_primary(const volume& target) {
    return std::ranges::any_of(target.at, [](const peer_volume* each) {
        return each->state.peer_role == state::role::primary;
    });
}

bool is_in_sync(const peer_volume& there) {
    const volume& target = there.own;
    if (!target.has_disk(state::disk::up_to_date) || target.move != nullptr ||
        there.state.connection > state::connection::connected) {
        return false;
    }
    if (!target.owner->mesh) {
        return there.connected() && there.state.peer_disk == state::disk::up_to_date;
    }
    const mesh::node_mask in_step = target.mesh.roster.in_step;
    return mesh::is_equal(there) ||
           ((in_step & mesh::own_bit(target)) != 0 && (in_step & mesh::bit_of(there)) != 0);
}

bool may_lead(const peer_volume& there) {
    const volume& target = there.own;
    const machinery& all = *target.owner;
    if (all.mesh && mesh::follows(target)) {
        return all.mesh->leader == &there.peer &&
               (target.mesh.roster.in_step & mesh::own_bit(target)) != 0;
    }
    return !mesh::is_primary(all) && is_in_sync(there);
}

participants participants_of(const volume& target) {
    const machinery& all = *target.owner;
    const mesh::office& office = target.mesh.office;
    const bool leads_mesh = all.mesh && mesh::is_primary(all);
    if (has_other_primary(target) || target.move != nullptr || all.common.suspended() ||
        (leads_mesh && office.service != mesh::service::runs)) {
        return {};
    }
    participants found;
    found.size_sectors = target.size_sectors;
    found.has_own_disk = leads_mesh ? (office.roster.in_step & mesh::own_bit(target)) != 0
                                    : target.has_disk(state::disk::up_to_date);
    found.content = leads_mesh ? office.roster.id : target.mesh.lineage[0] + target.mesh.position;
    for (const peer_volume* each : target.at) {
        const bool is_current =
            leads_mesh ? (office.roster.in_step & mesh::bit_of(*each)) != 0 : is_in_sync(*each);
        if (is_current && each->state.connection == state::connection::connected &&
            each->peer.link.rules.checks_integrity) {
            found.peers |= std::uint64_t{1} << static_cast<unsigned>(each->peer.id);
            found.connections += each->peer.link.serial;
        }
    }
    return found;
}

} // namespace lockstep::replica::scrub
