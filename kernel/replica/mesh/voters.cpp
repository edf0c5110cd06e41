#include "kernel/replica/mesh/voters.hpp"

#include <bit>

#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

state::votes count_votes(const volume& target, node_mask here, node_mask up_to_date) {
    node_mask clients = target.mesh.is_client ? own_bit(target) : 0;
    node_mask voters = own_bit(target) | (target.has_disk() ? nodes_with_bitmaps(target) : 0);
    for (const peer_volume* each : target.at) {
        clients |= each->peer.is_configured && each->mesh.is_client ? bit_of(*each) : 0;
        voters |= target.has_disk() ? 0 : bit_of(*each);
    }
    voters &= ~clients;
    const node_mask outdated = voters & target.mesh.left_outdated;
    voters &= ~outdated;
    const auto count = [](node_mask nodes) { return static_cast<unsigned>(std::popcount(nodes)); };
    return {count(voters & here & up_to_date),
            count(voters & here & ~up_to_date),
            count(outdated),
            count(voters & ~here),
            count(clients & here),
            count(clients & ~here)};
}

// A Lockstep tie-breaker votes only while it knows the newest generation. Beside DRBD 9 it may not
// know that, so there it only keeps a quorum that exists.
bool is_quorum(const volume& target, const state::votes& counted) {
    return state::has_quorum(counted, target.owner->resource_options.quorum,
                             target.mesh.has_quorum || !target.owner->is_mixed());
}

void note_sole_copy(volume& target) {
    machinery& all = *target.owner;
    if (all.resource_options.quorum == options::node_count::majority && !all.is_mixed() &&
        target.mesh.office.roster.recipients == own_bit(target)) {
        const node_mask others = nodes_with_bitmaps(target);
        all.mesh->is_due |= std::exchange(target.mesh.left_outdated, others) != others;
    }
}

static state::votes count_neighbours(const volume& target) {
    const bool has_vote = (target.has_disk() || target.mesh.is_witness) &&
                          !is_newer_than_office(target, target.mesh.told);
    node_mask here = has_vote ? own_bit(target) : 0;
    node_mask up_to_date = target.has_disk(disk::up_to_date) ? own_bit(target) : 0;
    each_neighbour(target, [&](const peer_volume& there, const report& said) {
        const bool is_free = there.peer.mesh.heard->backed == 0 || backs_same(there.peer);
        if ((there.mesh.is_client ? said.is_witness : has_disk(said)) &&
            (!is_primary(*target.owner) || (is_free && !is_newer_than_office(target, said)))) {
            here |= bit_of(there);
            up_to_date |= disk_of(said) == disk::up_to_date ? bit_of(there) : 0;
        }
    });
    return count_votes(target, here, up_to_date);
}

bool may_have_caught_up(const volume& target) {
    const wire::roster& roster = target.mesh.office.roster;
    if (roster.in_step != 0) {
        node_mask following = follows(target) ? own_bit(target) : 0;
        each_neighbour(target, [&following](const peer_volume& there, const report& said) {
            following |= said.roster != 0 || there.peer.all.is_mixed() ? bit_of(there) : 0;
        });
        return count_votes(target, roster.members() & following, 0).unknown > 0;
    }
    return count_votes(target, own_bit(target), 0).unknown > 0 ||
           std::ranges::any_of(target.at, [](const peer_volume* each) {
               return each->peer.is_connected() && !each->mesh.is_client;
           });
}

static void yield_to_newer_data(volume& target, bool can_outvote) {
    machinery& all = *target.owner;
    const bool stays = all.resource_options.on_suspended_primary_outdated ==
                       options::on_outdated_primary::force_secondary;
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        if (!can_outvote && is_newer_than_office(target, said)) {
            supersede(all);
        }
        if (all.mesh->is_superseded && !stays) {
            part(there.peer, primary_is_superseded, parting::superseded);
        }
    });
}

void judge_quorum(volume& target) {
    machinery& all = *target.owner;
    volume_facts& own = target.mesh;
    const options::resource_options& wanted = all.resource_options;
    if (own.left_outdated != 0 && may_have_caught_up(target)) {
        own.left_outdated = 0;
        look_again(all);
    }
    const state::votes counted = count_neighbours(target);
    // What it knew before its restart is on one of any majority of the disks.
    if (own.is_client && !own.is_witness && counted.here() > counted.unknown) {
        own.is_witness = true;
        look_again(all);
    }
    const bool has_votes = is_quorum(target, counted);
    if (is_primary(all)) {
        yield_to_newer_data(target, has_votes && state::is_exclusive(counted, wanted.quorum) &&
                                        !own.office.lacks_data);
    }
    const bool has_quorum =
        wanted.quorum == options::node_count::off ||
        (has_votes && state::has_redundancy(counted, wanted.quorum_minimum_redundancy) &&
         !all.mesh->is_superseded);
    if (std::exchange(own.has_quorum, has_quorum) == has_quorum) {
        return;
    }
    all.log(log_level::notice, target, has_quorum ? "quorum( no -> yes )" : "quorum( yes -> no )");
    if (!has_quorum && own.office.served != 0) {
        all.helpers.call_for_volume("quorum-lost", target, {});
    }
    look_again(all);
    all.world.changed();
}

} // namespace lockstep::replica::mesh
