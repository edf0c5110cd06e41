#include "kernel/replica/mesh/reported_state.hpp"

#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/split_brain.hpp"

namespace lockstep::replica::mesh {

static kinship relation_after_repair(const peer_volume& there, const report& said) {
    const kinship own = kinship_of(*there.own.mesh, said);
    const victim loser =
        own == kinship::diverged && there.peer.mesh->heard ? victim_of(there) : victim::nobody;
    if (loser == victim::nobody) {
        return own;
    }
    return loser == victim::self ? kinship::older : kinship::newer;
}

static connection due_resync(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    if (!target.has_disk() || !has_disk(said) || there.mesh->may_skip_sync ||
        said.to_you.skips_sync || (there.mesh->indirect.passes > 0 && !backs_same(there.peer))) {
        return connection::connected;
    }
    // Members of a replica set store a generation one after the other.
    const kinship own = relation_after_repair(there, said);
    const bool own_is_behind =
        target.state.disk == disk::inconsistent || (!follows(target) && own == kinship::older);
    const bool peer_is_behind = !is_complete(said) || (said.roster == 0 && own == kinship::newer);
    const bool has_source =
        std::ranges::any_of(target.at, [](const peer_volume* each) { return is_target(*each); });
    if (own_is_behind && disk_of(said) >= disk::consistent) {

        const bool lacks_primary = said.roster != 0 && !backs_same(there.peer);
        return has_source || lacks_primary ? connection::paused_sync_t : connection::wf_bitmap_t;
    }
    if (peer_is_behind && target.has_disk(disk::consistent)) {
        const bool lacks_primary = follows(target) && !backs_same(there.peer);
        return (said.source & ~own_bit(target)) != 0 || lacks_primary ? connection::paused_sync_s
                                                                      : connection::wf_bitmap_s;
    }
    // In a chain of three generations, the oldest disk waits for the resync of the middle one.
    if (own == kinship::older && own_is_behind && (said.source & ~own_bit(target)) != 0) {
        return connection::paused_sync_t;
    }
    return own == kinship::newer && peer_is_behind && has_source ? connection::paused_sync_s
                                                                 : connection::connected;
}

state::peer_part reported_state(const peer_volume& there) {
    const machinery& all = there.peer.all;
    state::peer_part shown = there.state;
    if (there.mesh->is_behind) {
        shown.connection = connection::ahead;
    } else if (there.mesh->is_ahead && shown.connection == connection::connected) {
        shown.connection = connection::behind;
    }
    if (!all.reports_as_drbd_9 || all.is_mixed()) {
        return shown;
    }
    if (!there.mesh->heard) {
        const bool is_outdated =
            (there.own.mesh->left_outdated & bit_of(there)) != 0 ||
            (there.mesh->is_fenced && (is_primary(all) || all.mesh->candidacy));
        shown.peer_disk = is_outdated ? disk::outdated : shown.peer_disk;
    } else if (shown.connection == connection::connected) {
        shown.connection = due_resync(there, *there.mesh->heard);
    } else if (is_sync_source(shown.connection)) {
        shown.peer_disk =
            std::min(shown.peer_disk, disk::inconsistent); // one event ends the resync
    }
    return shown;
}

state::own_part reported_state(const volume& target) {
    state::own_part shown = target.state;
    shown.role = target.owner->forwards() ? state::role::primary : shown.role;
    if (target.owner->reports_as_drbd_9 && shown.disk == disk::consistent &&
        has_distant_primary(*target.owner)) {
        shown.disk = disk::outdated;
    }
    return shown;
}

state::role reported_role(const machinery& all) {
    return all.forwards() || (all.reports_as_drbd_9 && all.mesh->is_being_promoted)
               ? state::role::primary
               : all.common.role;
}

bool reports_fencing(const machinery& all) {
    return all.reports_as_drbd_9 && is_primary(all) && is_frozen_by_fencing(all);
}

} // namespace lockstep::replica::mesh
