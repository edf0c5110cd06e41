#include "kernel/replica/mesh/engine_restart.hpp"

#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/second_primary.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

// The previous engine may have sent a generation to its peers that its own disk had not stored.
static void resume_replica_set(volume& target, std::uint64_t last_generation) {
    machinery& all = *target.owner;
    volume_facts& own = state_of(target);
    if (!state::is_in(own.lineage, state::identity(last_generation))) {
        own.lineage = state::continued(own.lineage, last_generation);
    }
    // The disk has kept its cache, so it ranks above crashed disks. It is equal to no other disk.
    own.position = state::position_origin + (all.world.random_number() >> 5U);
    own.told_is_current = false;
    own.office.roster = {random_id(all),  own.lineage, own.position, own_bit(target),
                         own_bit(target), 0,           own.voters};
    own.office.generations_owed = generations_of_new_office;
    own.office.served = own.lineage[0];
    own.office.completed_writes = 1; // some may not be flushed
    own.own_roster_seen = own.office.roster.id;
    take_roster(target, own.office.roster);
}

std::string_view restart_obstacle(const machinery& all) {
    if (is_mixed(all)) {
        return "that is not supported in a mesh with DRBD 9";
    }
    if (has_other_primary(all)) {
        return "another node is Primary too";
    }
    if (node_of(all).is_superseded) {
        return "another node has newer data";
    }
    return std::ranges::all_of(all.volumes,
                               [](const auto& each) { return own_disk_is_in_step(*each.second); })
               ? ""
               : "a local disk is not UpToDate";
}

void continue_as_primary(machinery& all, const per_peer<recovery_facts>& before) {
    const recovery_facts& first = before.values.front();
    node_of(all).claim = node_of(all).backed = random_id(all);
    begin_term(all);
    for (peer* each : all.peers) {
        const recovery_facts& known = before[each->id];
        each->link.serial = known.link;
        each->parted = known.parted;
        each->each_volume([&](peer_volume& there) {
            const state::volume_state& was = known.states.at(there.number);
            there.state.sync_paused_user = was.sync_paused_user;
            node_of(all).awaited_peers |=
                was.connection != connection::standalone ? bit_of(there) : 0;
        });
    }
    node_of(all).restarted_at = all.now();
    for (auto& [number, each] : all.volumes) {
        resume_replica_set(*each, first.volumes.at(number).generation);
        state_of(*each).office.regains_quorum = first.volumes.at(number).had_quorum;
    }
    state::own_part next = all.common;
    next.role = state::role::primary;
    next.suspended_user = first.states.begin()->second.suspended_user;
    set_common(all, next);
}

bool awaits_reconnects(machinery& all) {
    node& own = node_of(all);
    node_mask awaited = 0;
    for (const peer* each : all.peers) {
        const node_mask bit =
            each->node_ids ? own.awaited_peers & mask_of(each->node_ids->peer) : 0;
        // A new connection may be checked for that long before it is used.
        const std::uint32_t check_ds = each->net.socket_check_timeout_ds != 0
                                           ? each->net.socket_check_timeout_ds
                                           : each->net.ping_timeout_ds;
        const instant end = own.restarted_at + deciseconds(each->net.timeout_ds + check_ds);
        if (bit != 0 && all.now() < end && (!backs_same(*each) || !each->all_volumes_met())) {
            awaited |= bit;
            own.alarm.arm_earlier(end);
        }
    }
    own.awaited_peers = awaited;
    return awaited != 0;
}

// With quorum-minimum-redundancy, the quorum returns only after the resync.
bool keeps_quorum_over_restart(volume& target, bool has_votes) {
    office& ours = state_of(target).office;
    if (ours.regains_quorum) {
        node_mask disks = own_bit(target);
        each_neighbour(target, [&disks](const peer_volume& there, const report& said) {
            disks |= has_disk(said) ? bit_of(there) : 0;
        });
        ours.regains_quorum =
            ours.service != service::runs &&
            (awaits_reconnects(*target.owner) || (has_votes && is_redundant(target, disks, disks)));
    }
    return ours.regains_quorum;
}

} // namespace lockstep::replica::mesh
