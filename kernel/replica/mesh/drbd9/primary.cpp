#include "kernel/replica/mesh/drbd9/primary.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/quorum_lease.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mixed {

namespace {

using state::verdict;

constexpr instant time_to_be_promoted = seconds(20);

bool sees_primary(const volume& target) {
    return any_neighbour(target, [](const peer_volume& there, const report&) {
        return primaries_there(there) != 0 && primaries_there(there) != own_bit(there.own);
    });
}

bool has_good_neighbour(const volume& target) {
    return any_neighbour(target,
                         [](const peer_volume&, const report& said) { return is_good(said); });
}

verdict judge_volume(const volume& target, bool force) {
    if (sees_primary(target)) {
        return verdict::two_primaries;
    }

    if (!is_good(target)) {
        return target.attaching != nullptr ? verdict::in_transient_state
                                           : verdict::no_up_to_date_disk;
    }
    const bool awaits_comparison =
        any_neighbour(target, [](const peer_volume& there, const report&) {
            return facts_of(there).is_odd_since != never;
        });
    if (!state_of(target).told_is_current || target.state.disk == disk::consistent ||
        awaits_comparison) {
        return verdict::in_transient_state;
    }
    return state_of(target).has_quorum || force ? verdict::success : verdict::no_quorum;
}

verdict judge_candidacy(machinery& all) {
    const bool force = node_of(all).candidacy->force;
    verdict found = node_of(all).leader != nullptr ? verdict::two_primaries : verdict::success;
    for (const auto& [number, each] : all.volumes) {
        found = found == verdict::success ? judge_volume(*each, force) : found;
    }
    return found;
}

// The survivors of a Primary may have to notice that, connect anew, and be made equal.
instant patience_for(machinery& all, verdict obstacle) {

    const bool may_pass =
        obstacle == verdict::in_transient_state || expects_peer(all) ||
        (obstacle == verdict::no_quorum &&
         (facts_of(all).lost_primary || node_of(all).candidacy->has_lost_peer)) ||
        (obstacle == verdict::no_up_to_date_disk && any_volume(all, has_good_neighbour));
    return may_pass ? time_to_be_promoted : mesh::patience_for(all, obstacle);
}

// The peers learn of it as of any newer disk.
void force_disks(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (each->has_disk() && !is_good(*each) && !has_good_neighbour(*each)) {
            all.log(log_level::warning, *each, "Forced to consider local data as UpToDate!");
            mesh::declare_good(*each);
            each_neighbour(*each, [](peer_volume& there, const report& said) {
                if (has_disk(said)) {
                    connect_anew(there.peer, "the local disk was forced to UpToDate");
                }
            });
            hasten_attempts(all);
        }
    }
}

bool has_absent_disk(const volume& target) {
    return std::ranges::any_of(target.at, [](const peer_volume* each) {
        return each->peer.is_configured && !each->is_client && !each->connected();
    });
}

void propose_promotion(machinery& all) {
    facts_of(all).defers_outdating = any_volume(all, has_absent_disk);
    transaction made;
    made.judge = [&all](const transaction& open) {
        if (std::popcount(open.sum.primaries) > 1) {
            return vote::no;
        }
        return node_of(all).candidacy && judge_candidacy(all) == verdict::success ? vote::yes
                                                                                  : vote::retry;
    };
    made.ended = [&all](vote result) {
        if (result == vote::yes) {
            facts_of(all).lost_primary.reset();
            mesh::wait_out_absent_nodes(all);
        }
        if (result != vote::retry && node_of(all).candidacy) {
            mesh::end_candidacy(all,
                                result == vote::yes ? verdict::success : verdict::refused_by_peer);
        }
    };
    propose(all, nullptr, state::state_change{}.with(role::primary), std::move(made));
}

wire::roster next_roster(volume& target) {
    const mesh::office& ours = state_of(target).office;
    const node_mask kept =
        ours.roster.id == 0 ? ~node_mask{0} : ours.roster.recipients & ~ours.dropped;
    wire::roster next{1, ours.roster.id == 0 ? state_of(target).lineage : ours.roster.lineage,
                      ours.roster.position};
    next.in_step = is_good(target) ? kept & own_bit(target) : 0;
    const bool has_own_disk = next.in_step != 0;
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        const bool was_in_step = (ours.roster.in_step & bit_of(there)) != 0;
        facts_of(there).is_even &= (kept & bit_of(there)) != 0;
        next.in_step |= facts_of(there).is_even || (!has_own_disk && was_in_step && is_good(said))
                            ? kept & bit_of(there)
                            : 0;
        next.recipients |= is_sync_source(there.state.connection) ? bit_of(there) : 0;
        next.witnesses |= there.is_client ? bit_of(there) : 0;
    });
    next.recipients |= next.in_step;
    return next;
}

// A generation that only this node knows would be a split brain.
void owe_generation(volume& target) {
    state_of(target).office.generations_owed = 1;
    each_neighbour(target, [](peer_volume& there, const report&) {
        state_of(there.own).mixed.unanswered |= bit_of(there);
        there.peer.keepalive.ping([&other = there.peer, number = there.number](bool) {
            if (volume* const found = other.all.find(number)) {
                state_of(*found).mixed.unanswered &= ~bit_of(other);
            }
            look_again(other.all);
        });
    });
}

void take_roster(volume& target, const wire::roster& next) {
    machinery& all = *target.owner;
    mesh::office& ours = state_of(target).office;
    const wire::roster before = std::exchange(ours.roster, next);
    const node_mask lost = before.id == 0 && target.has_disk()
                               ? mesh::nodes_with_bitmaps(target) & ~next.in_step
                               : (before.recipients & ~next.recipients) | ours.dropped;
    mesh::log_replica_set(target, next);
    ours.dropped = 0;
    ours.service = mesh::service::waits;
    ours.asked_at = all.now();
    state_of(target).left_outdated &= ~next.recipients;
    for (peer* each : all.peers) {
        // Also a survivor that has had no write has to know where it stands.
        if ((next.recipients & ~before.recipients & bit_of(*each)) != 0) {
            each->link.send(channel::data, wire::whole_resource, command::dagtag,
                            wire::dagtag{node_of(all).stream_position});
            state_of(*each).sent_through.reset();
        }
    }
    if ((lost & ~before.witnesses) != 0) {
        owe_generation(target);
    }
    if (!std::exchange(ours.lacks_data, next.in_step == 0) && ours.lacks_data) {
        all.helpers.call_for_volume("pri-on-incon-degr", target, {});
    }
    look_again(all);
}

void make_generation(volume& target) {
    machinery& all = *target.owner;
    mesh::office& ours = state_of(target).office;
    ours.roster.lineage = state::continued(ours.roster.lineage, all.world.random_number());
    ours.generations_owed = 0;
    facts_of(all).owes_round |= facts_of(all).defers_outdating;
    ours.asked_at = all.now();
    if (target.has_disk()) {
        state_of(target).lineage = ours.roster.lineage;
        state_of(target).mixed.unconfirmed = ours.roster.lineage[0];
    }
    all.log(log_level::info, target,
            fmt::format("new current UUID: {:016X}", ours.roster.lineage[0]));
    all.hurry_peers();
    look_again(all);
}

bool lacks_generation(const peer_volume& there, const report& said) {
    const wire::roster& roster = state_of(there.own).office.roster;
    return ((is_lockstep(there) ? roster.members() : roster.in_step) & bit_of(there)) != 0 &&
           said.lineage[0] != roster.lineage[0];
}

} // namespace

void drive_candidacy(machinery& all) {
    if (!node_of(all).candidacy) {
        return;
    }
    const bool force = node_of(all).candidacy->force;
    verdict found = judge_candidacy(all);
    if (found == verdict::no_up_to_date_disk && force && !expects_peer(all)) {
        force_disks(all);
    }
    if (found == verdict::success && !force) {
        const std::optional<verdict> answer =
            expects_peer(all) ? verdict::success : mesh::fence_for_promotion(all);
        if (!answer) {
            return;
        }
        found = *answer;
    }
    if (found == verdict::success && !expects_peer(all) && may_propose(all)) {
        propose_promotion(all);
    }
    found = found == verdict::success ? verdict::in_transient_state : found;
    if (!node_of(all).is_due &&
        has_come(all, node_of(all).candidacy->since + patience_for(all, found))) {
        mesh::end_candidacy(all, found);
    }
}

static bool is_acknowledged(const volume& target) {
    const mesh::office& ours = state_of(target).office;
    // Through a node without a disk the lost one has to learn that it is Outdated.
    const bool awaits_round = ours.roster.witnesses != 0 && facts_of(*target.owner).owes_round;
    return ours.roster.in_step != 0 && ours.dropped == 0 && state_of(target).told_is_current &&
           state_of(target).mixed.unanswered == 0 && !awaits_round &&
           !any_neighbour(target, lacks_generation) && mesh::may_vote_for(*target.owner, 0);
}

bool is_confirmed(const volume& target) {
    return state_of(target).mixed.unconfirmed == 0 && is_acknowledged(target);
}

void lead(volume& target) {
    machinery& all = *target.owner;
    mesh::office& ours = state_of(target).office;
    if (!is_primary(all) || node_of(all).is_superseded) {
        return;
    }
    if (const wire::roster next = next_roster(target); next != ours.roster || ours.dropped != 0) {
        take_roster(target, next);
    } else if (!node_of(all).is_due && is_acknowledged(target) && state_of(target).has_quorum &&
               mesh::members_have_quorum(target) && !mesh::awaits_fencing(target)) {
        if (ours.generations_owed > 0) {
            make_generation(target);
        } else if (std::exchange(state_of(target).mixed.unconfirmed, 0) != 0) {
            look_again(all);
        }
    }
    state_of(target).roster = target.has_disk() ? ours.roster : wire::roster{};
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        const options::net_options& net = there.peer.net;
        if (lacks_generation(there, said) && net.ko_count != 0 &&
            has_come(all, ours.asked_at + deciseconds(net.timeout_ds) * net.ko_count)) {
            mesh::drop_link(
                there.peer, connection::timeout,
                "the peer did not confirm the new generation within timeout x ko-count");
        }
    });
}

} // namespace lockstep::replica::mixed
