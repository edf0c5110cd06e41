#include "kernel/replica/mesh/membership.hpp"

#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/standing.hpp"

namespace lockstep::replica::mesh {

namespace {

bool quorum_depends_on_size(const machinery& all) {
    const options::node_count quorum = all.resource_options.quorum;
    return !is_mixed(all) &&
           (quorum == options::node_count::majority || quorum == options::node_count::all);
}

bool can_store_voters(const volume& target) {
    return quorum_depends_on_size(*target.owner) &&
           !any_neighbour(target, [](const peer_volume& there, const report&) {
               return there.peer.link.rules.mesh_version < 2;
           });
}

wire::voter_sets sets_of(node_mask current, node_mask next) {
    return {static_cast<std::uint32_t>(current), static_cast<std::uint32_t>(next)};
}

} // namespace

configured_nodes configured_for(const volume& target) {
    node_mask clients = target.is_client ? own_bit(target) : 0;
    node_mask disks = own_bit(target) | (target.has_disk() ? nodes_with_bitmaps(target) : 0);
    node_mask voteless = 0;
    for (const peer_volume* each : target.at) {
        clients |= each->peer.is_configured && each->is_client ? bit_of(*each) : 0;
        disks |= target.has_disk() ? 0 : bit_of(*each);
        voteless |= each->has_no_vote ? bit_of(*each) : 0;
        // As in DRBD 9, only the peers of a node are given that option.
        voteless |= state_of(*each).heard && state_of(*each).heard->to_you.has_no_vote
                        ? own_bit(target)
                        : 0;
    }
    return {disks & ~clients, clients & ~voteless};
}

wire::voter_sets voters_in_force(const volume& target) {
    if (!quorum_depends_on_size(*target.owner)) {
        return {};
    }
    if (state_of(target).office.roster.lineage[0] != 0) {
        return state_of(target).office.roster.voters;
    }
    const report* newest = &state_of(target).told;
    each_neighbour(target, [&newest](const peer_volume&, const report& said) {
        const kinship found = kinship_of(said, *newest);
        if (found == kinship::newer || (found == kinship::same && !has_disk(*newest))) {
            newest = &said;
        }
    });
    return newest->voters;
}

wire::voter_sets next_voters(const volume& target) {
    const office& ours = state_of(target).office;
    const wire::voter_sets now = ours.roster.voters;
    const node_mask configured = configured_for(target).all();
    if (!can_store_voters(target)) {
        return {};
    }
    if (now.current == 0) {
        return sets_of(configured, configured);
    }
    if (ours.committed != ours.roster.lineage[0]) {
        return now;
    }
    if (now.current != now.next) {
        return {now.next, now.next};
    }
    return sets_of(now.current,
                   (now.current | ours.roster.in_step | ours.roster.witnesses) & configured);
}

void admit_without_primary(volume& target) {
    if (node_of(*target.owner).backed != 0 || !target.has_disk(disk::up_to_date) ||
        !state_of(target).told_is_current || !can_store_voters(target)) {
        return;
    }
    wire::voter_sets& own = state_of(target).voters;
    const node_mask configured = configured_for(target).all();
    node_mask ready = own_bit(target);
    bool all_have_next = true;
    each_neighbour(target, [&](const peer_volume& there, const report& said) {
        const bool is_current = there.is_client ? said.is_witness : is_equal(there);
        ready |= is_current && state_of(there.peer).heard->backed == 0 ? bit_of(there) : 0;
        all_have_next &= there.is_client || said.voters.next == own.next;
    });
    if (own.current == 0 || (configured & ~ready) != 0) {
        return;
    }
    if (own.current == own.next) {
        own = sets_of(own.current, own.current | configured);
    } else if (all_have_next) {
        own.current = own.next;
    }
}

} // namespace lockstep::replica::mesh
