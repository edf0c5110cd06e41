#include "kernel/replica/mesh/voters.hpp"

#include <bit>

#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/engine_restart.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/membership.hpp"
#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

// An empty set, or one whose disks were all removed, stands for all configured nodes.
static state::votes count_among(const volume& target, node_mask set, node_mask here,
                                node_mask up_to_date) {
    const configured_nodes configured = configured_for(target);
    set = (set & configured.disks) != 0 ? set : configured.all();
    const node_mask clients = configured.tie_breakers & set;
    node_mask voters = configured.disks & set;
    const node_mask outdated = voters & state_of(target).left_outdated;
    voters &= ~outdated;
    const auto count = [](node_mask nodes) { return static_cast<unsigned>(std::popcount(nodes)); };
    return {count(voters & here & up_to_date),
            count(voters & here & ~up_to_date),
            count(outdated),
            count(voters & ~here),
            count(clients & here),
            count(clients & ~here)};
}

state::votes count_votes(const volume& target, node_mask here, node_mask up_to_date) {
    const wire::voter_sets sets = voters_in_force(target);
    const state::votes current = count_among(target, sets.current, here, up_to_date);
    return sets.next != sets.current && is_quorum(target, current)
               ? count_among(target, sets.next, here, up_to_date)
               : current;
}

static bool is_majority_of_disks(const volume& target, node_mask here) {
    const wire::voter_sets sets = voters_in_force(target);
    return std::ranges::all_of(std::array{sets.current, sets.next}, [&](node_mask set) {
        const state::votes counted = count_among(target, set, here, 0);
        return counted.here() > counted.unknown;
    });
}

// A disk in sync adds redundancy before it has a vote.
bool is_redundant(const volume& target, node_mask here, node_mask up_to_date) {
    const node_mask voters = voters_in_force(target).next;
    return state::has_redundancy(
        count_among(target, voters != 0 ? voters | up_to_date : 0, here, up_to_date),
        target.owner->resource_options.quorum_minimum_redundancy);
}

// A Lockstep tie-breaker votes only while it knows the newest generation. Beside DRBD 9 it may not
// know that, so there it only keeps a quorum that exists.
bool is_quorum(const volume& target, const state::votes& counted) {
    return state::has_quorum(counted, target.owner->resource_options.quorum,
                             state_of(target).has_quorum || !is_mixed(*target.owner));
}

void note_sole_copy(volume& target) {
    machinery& all = *target.owner;
    if (all.resource_options.quorum == options::node_count::majority && !is_mixed(all) &&
        state_of(target).office.roster.recipients == own_bit(target)) {
        const node_mask others = nodes_with_bitmaps(target);
        node_of(all).is_due |= std::exchange(state_of(target).left_outdated, others) != others;
    }
}

// The nodes that could vote for this one, and those of them that are UpToDate.
static std::pair<node_mask, node_mask> reachable_nodes(const volume& target) {
    const bool has_vote = (target.has_disk() || state_of(target).is_witness) &&
                          !defers_resync(target) &&
                          !is_newer_than_office(target, state_of(target).told);
    node_mask here = has_vote ? own_bit(target) : 0;
    node_mask up_to_date = target.has_disk(disk::up_to_date) ? own_bit(target) : 0;
    each_neighbour(target, [&](const peer_volume& there, const report& said) {
        const bool is_free = state_of(there.peer).heard->backed == 0 || backs_same(there.peer);
        if ((there.is_client ? said.is_witness : has_disk(said) && !said.defers_resync) &&
            (!is_primary(*target.owner) || (is_free && !is_newer_than_office(target, said)))) {
            here |= bit_of(there);
            up_to_date |= disk_of(said) == disk::up_to_date ? bit_of(there) : 0;
        }
    });
    return {here, up_to_date};
}

bool may_have_caught_up(const volume& target) {
    const wire::roster& roster = state_of(target).office.roster;
    if (roster.in_step != 0) {
        node_mask following = follows(target) ? own_bit(target) : 0;
        each_neighbour(target, [&following](const peer_volume& there, const report& said) {
            // An invited sync target has not answered yet, and cannot be a source.
            following |=
                said.roster != 0 || disk_of(said) == disk::inconsistent || is_mixed(there.peer.all)
                    ? bit_of(there)
                    : 0;
        });
        return count_among(target, 0, roster.members() & following, 0).unknown > 0;
    }
    return count_among(target, 0, own_bit(target), 0).unknown > 0 ||
           std::ranges::any_of(target.at, [](const peer_volume* each) {
               return each->peer.is_connected() && !each->is_client;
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
        const bool retries =
            there.peer.net.rr_conflict == options::rr_conflict::retry_connect && !is_mixed(all);
        if (node_of(all).is_superseded && (!stays || retries)) {
            leave_as_superseded(there);
        }
    });
}

void judge_quorum(volume& target) {
    machinery& all = *target.owner;
    volume_facts& own = state_of(target);
    const options::resource_options& wanted = all.resource_options;
    if (own.left_outdated != 0 && may_have_caught_up(target)) {
        own.left_outdated = 0;
        look_again(all);
    }
    const auto [here, up_to_date] = reachable_nodes(target);
    const state::votes counted = count_votes(target, here, up_to_date);
    // What it knew before its restart is on one of any majority of the disks.
    if (target.is_client && !own.is_witness && is_majority_of_disks(target, here)) {
        own.is_witness = true;
        look_again(all);
    }
    const bool has_votes = is_quorum(target, counted);
    if (is_primary(all)) {
        yield_to_newer_data(target, has_votes && state::is_exclusive(counted, wanted.quorum) &&
                                        !own.office.lacks_data);
    }
    const bool has_quorum =
        keeps_quorum_over_restart(target, has_votes) || wanted.quorum == options::node_count::off ||
        (has_votes && is_redundant(target, here, up_to_date) && !node_of(all).is_superseded);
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
