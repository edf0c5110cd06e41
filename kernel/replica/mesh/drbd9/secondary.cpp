#include "kernel/replica/mesh/drbd9/secondary.hpp"

#include <algorithm>

#include "kernel/base/marker.hpp"
#include "kernel/replica/mesh/drbd9/comparison.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/telling.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

void update_roster(volume& target) {
    wire::roster& roster = state_of(target).membership;
    const peer* const leader = leader_of(*target.owner);
    const bool followed = is_member(target);
    roster = {};
    if (leader != nullptr && target.has_disk()) {
        roster.id = 1;
        // An Outdated disk stays a whole image of some moment.
        roster.recipients = target.state.disk != disk::outdated ? own_bit(target) : 0;
        roster.in_step = is_good(target) ? own_bit(target) : 0;
        each_neighbour(target, [&roster](const peer_volume& there, const report& said) {
            roster.in_step |= is_good(said) ? bit_of(there) : 0;
        });
    }
    if (followed != is_member(target)) {
        state_of(target).stored.invalidate();
    }
}

void set_leader(machinery& all, peer* next) {
    facts_of(all).leader_leaves_at = never;
    if (leader_of(all) == next || is_primary(all)) {
        return;
    }
    for (auto& [number, each] : all.volumes) {
        node_of(all).open_writes.give_up(*each);
    }
    next != nullptr ? role_of(all).vote_for(*next, 0) : role_of(all).withdraw_vote();
    for (auto& [number, each] : all.volumes) {
        update_roster(*each);
    }
    hasten_attempts(all);
}

peer* neighbour_with_id(const machinery& all, std::uint32_t node_id) {
    const auto found = std::ranges::find_if(all.peers, [node_id](const peer* each) {
        return each->is_connected() && each->node_ids->peer == node_id;
    });
    return found != all.peers.end() ? *found : nullptr;
}

// A node without a disk may know a generation that no disk has stored.
bool has_older_data(const peer_volume& there) {
    const bool may_be_stored = std::ranges::any_of(there.own.at, [](const peer_volume* each) {
        const auto& said = state_of(*each).received;
        return each->peer.is_configured && !each->is_client &&
               (!said || !has_disk(*said) || said->lineage[0] == state_of(each->own).lineage[0]);
    });

    return (there.own.has_disk() || may_be_stored) && state_of(there).received &&
           is_good(*state_of(there).received) &&
           kinship_of(state_of(there.own), *state_of(there).received) == kinship::newer;
}

// The first write may come before the COMMIT, so we follow from our YES on.
std::optional<vote> judge_promotion(machinery& all, const transaction& open) {
    peer* const candidate = neighbour_with_id(all, open.request.initiator);
    peer* const leader = leader_of(all);
    if (is_primary(all)) {
        return vote::no;
    }
    if (leader != nullptr && leader != candidate) {
        // It may be dead, or just demoted.
        return has_come(all, open.since + leader->handshake.patience()) ? std::optional(vote::no)
                                                                        : std::nullopt;
    }
    if (node_of(all).fencing.handler_runs()) {
        return vote::retry; // it could bar the candidate afterwards
    }
    if (candidate == nullptr || open.others != vote::yes) {
        return vote::yes;
    }
    if (candidate != open.parent || any_volume(all, has_odd_neighbour)) {
        return vote::retry;
    }
    if (candidate->any_volume(has_older_data)) {
        return vote::no;
    }
    set_leader(all, candidate);
    return is_stored(all) ? std::optional(vote::yes) : std::nullopt;
}

bool is_in_doubt(const volume& target) {
    const resource_facts& own = facts_of(*target.owner);
    return !is_syncing(target) &&
           ((own.lost_primary && own.owes_round) || has_odd_neighbour(target));
}

bool can_be_reconciled(const peer_volume& there, sync_role own) {
    const auto& said = state_of(there).received;
    return said && there.state.connection == connection::connected && is_good(there.own) &&
           is_good(*said) && said->lineage[0] == state_of(there.own).lineage[0] &&
           local_obstacle(there, own).empty();
}

} // namespace

void set_peer_role(peer& other, role next) {
    machinery& all = other.all;
    other.common.peer_role = next;
    other.each_volume([next](peer_volume& each) {
        state::peer_part now = each.state;
        now.peer_role = next;
        set_state(each, now);
    });
    if (next == role::primary) {
        set_leader(all, &other);
        facts_of(all).lost_primary.reset();
    } else if (leader_of(all) == &other) {
        facts_of(all).leader_leaves_at = all.now() + deciseconds(other.net.ping_timeout_ds);
    }
    look_again(all);
}

void consider_promotion(machinery& all, transaction& open) {
    if (leader_of(all) != nullptr) {
        leader_of(all)->keepalive.probe();
    }
    open.judge = [&all](const transaction& judged) { return judge_promotion(all, judged); };
    open.ended = [&all, candidate = open.request.initiator](vote result) {
        if (peer* const leader = leader_of(all);
            leader != nullptr && leader->node_ids->peer == candidate) {
            set_peer_role(*leader, result == vote::yes ? role::primary : role::secondary);
        }
    };
}

void lose_leader(machinery& all) {
    const peer& lost = *leader_of(all);
    set_leader(all, nullptr);
    if (lost.common.peer_role != role::primary) {
        marker("leader-lost-after-demotion");
        return;
    }
    facts_of(all).lost_primary = {lost.writes.stream_position, lost.node_ids->peer};
    for (peer* each : all.peers) {
        facts_of(*each).was_told_dagtag = false;
        each->each_volume([](peer_volume& there) { facts_of(there).is_even = false; });
    }
}

void follow(machinery& all) {
    const instant end = facts_of(all).leader_leaves_at;
    if (end != never) {
        schedule_of(all).poll();
        if (node_of(all).open_writes.empty() || has_come(all, end)) {
            set_leader(all, nullptr);
        }
    }
}

bool has_odd_neighbour(const volume& target) {
    return is_good(target) &&
           any_neighbour(target, [](const peer_volume& there, const report& said) {
               return is_good(said) && !facts_of(there).is_even && !facts_of(there).run;
           });
}

void judge_standing(volume& target) {
    machinery& all = *target.owner;
    const bool is_alone = primaries_here(all) == 0;
    bool is_behind = false;
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        const bool is_same = said.lineage[0] == state_of(target).lineage[0];
        bool& is_even = facts_of(there).is_even;
        is_even &= is_good(target) && is_good(said) && (is_same || !is_alone);
        is_behind |= has_disk(said) && !facts_of(there).run &&
                     kinship_of(said, state_of(target)) == kinship::newer;
        if (is_even) {
            node_of(there).open_writes.clear_marks(there);
        }
        if (is_even && is_same) {
            state_of(target).bases.at(there.peer.node_ids->peer) = said.lineage[0];
        }
        if (target.is_client && leader_of(all) == &there.peer &&
            state_of(target).lineage[0] != said.lineage[0]) {
            state_of(target).lineage = state::remembering(
                state::continued(state_of(target).lineage, said.lineage[0]), said.bases);
        }
    });
    if (is_good(target) && is_alone && is_behind) {
        set_disk(target, disk::outdated);
    } else if (is_good(target)) {
        set_disk(target, is_alone && is_in_doubt(target) ? disk::consistent : disk::up_to_date);
    }
    if (is_good(target) && !is_alone) {
        state_of(target).position =
            state::position_origin; // what a crash has taken was never completed
        state_of(target).was_in_sync = true;
    }
    if (leader_of(all) != nullptr && is_good(target)) {
        state_of(target).unconfirmed_generation = 0; // another Primary may write in that generation
    }
    if (!is_primary(all)) {
        update_roster(target);
    }
}

void read_on_when_stored(peer_volume& there) {
    if (there.own.has_disk()) {
        update_records(there.own);
        there.peer.handshake.read_on_when_stored(there);
    }
}

void take_generation(peer_volume& leader, node_mask weak) {
    volume& target = leader.own;
    const std::uint64_t next = state_of(leader).received->lineage[0];
    if (!is_good(target) || next == state_of(target).lineage[0] ||
        is_blank(state_of(leader).received->lineage)) {
        return;
    }
    if ((weak & own_bit(target)) != 0) {
        note_left_out(leader);
        return;
    }
    state_of(target).lineage = state::remembering(state::continued(state_of(target).lineage, next),
                                                  state_of(leader).received->bases);
    for (peer_volume* each : target.at) {
        facts_of(*each).is_even &= (weak & bit_of(*each)) == 0;
    }
    read_on_when_stored(leader);
}

void note_left_out(peer_volume& leader) {
    outdate(leader.own);
    connect_anew(leader.peer, "the peer has written without this node");
}

// DRBD 9 acts on our PEER_DAGTAG only if it has lost the Primary by then, so it gets an answer.
void reconcile(peer& other) {
    const std::optional<wire::peer_dagtag> own = facts_of(other.all).lost_primary;
    peer_facts& known = facts_of(other);
    if (!own || !other.is_connected() || primaries_here(other.all) != 0) {
        return;
    }
    const bool has_heard = known.dagtag && known.dagtag->node_id == own->node_id;
    sync_role sync = sync_role::none;
    if (has_heard && known.dagtag->position != own->position) {
        sync = known.dagtag->position < own->position ? sync_role::source : sync_role::target;
    }
    if (other.any_volume(
            [sync](const peer_volume& each) { return !can_be_reconciled(each, sync); })) {
        known.dagtag.reset();
        return;
    }
    if (!known.was_told_dagtag && (has_heard || other.handshake.peer_is_lockstep()) &&
        is_stored(other.all)) {
        other.each_volume(tell);
        known.was_told_dagtag = true;
        other.link.send(channel::data, wire::whole_resource, command::peer_dagtag, *own);
    }
    if (has_heard && known.was_told_dagtag && other.is_connected()) {
        known.dagtag.reset();
        other.each_volume([sync](peer_volume& each) {
            if (sync == sync_role::none) {
                facts_of(each).is_even = true;
            } else if (each.connected()) {
                begin_resync(each, sync);
            }
        });
        look_again(other.all);
    }
}

} // namespace lockstep::replica::mesh::drbd9
