#include "kernel/replica/mesh/drbd9/primary.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/service.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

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
    if (!state_of(target).stored.is_current() || target.state.disk == disk::consistent ||
        awaits_comparison) {
        return verdict::in_transient_state;
    }
    return state_of(target).has_quorum || force ? verdict::success : verdict::no_quorum;
}

verdict judge_candidacy(machinery& all) {
    const bool force = role_of(all).candidacy()->is_forced;
    verdict found = leader_of(all) != nullptr ? verdict::two_primaries : verdict::success;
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
         (facts_of(all).lost_primary || role_of(all).candidacy()->has_lost_peer)) ||
        (obstacle == verdict::no_up_to_date_disk && any_volume(all, has_good_neighbour));
    return may_pass ? time_to_be_promoted : mesh::patience_for(all, obstacle);
}

// The peers learn of it as of any newer disk.
void force_disks(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (each->has_disk() && !is_good(*each) && !has_good_neighbour(*each)) {
            all.log(log_level::warning, *each, "Forced to consider local data as UpToDate!");
            declare_up_to_date(*each);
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
        return role_of(all).candidacy() != nullptr && judge_candidacy(all) == verdict::success
                   ? vote::yes
                   : vote::retry;
    };
    made.ended = [&all](vote result) {
        if (result == vote::yes) {
            facts_of(all).lost_primary.reset();
            node_of(all).lease.wait_out_absent_nodes();
        }
        if (result != vote::retry && role_of(all).candidacy() != nullptr) {
            end_candidacy(all, result == vote::yes ? verdict::success : verdict::refused_by_peer);
        }
    };
    propose(all, nullptr, change_to(role::primary), std::move(made));
}

wire::roster next_roster(volume& target) {
    const wire::roster& present = led_set(target).announced();
    const node_mask kept = present.id == 0 ? ~node_mask{0} : led_set(target).recipients();
    wire::roster next{1, present.id == 0 ? state_of(target).lineage : present.lineage,
                      present.position};
    next.in_step = is_good(target) ? kept & own_bit(target) : 0;
    const bool has_own_disk = next.in_step != 0;
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        const bool was_in_step = (present.in_step & bit_of(there)) != 0;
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
    led_volume(target)->set.owe_generations(1);
    each_neighbour(target, [](peer_volume& there, const report&) {
        facts_of(there.own).unanswered |= bit_of(there);
        there.peer.keepalive.ping([&other = there.peer, number = there.number](bool) {
            if (volume* const found = other.all.find(number)) {
                facts_of(*found).unanswered &= ~bit_of(other);
            }
            look_again(other.all);
        });
    });
}

void take_roster(volume& target, leader_volume& led, const wire::roster& next) {
    machinery& all = *target.owner;
    const wire::roster before = led.set.announced();
    const node_mask lost = before.id == 0 && target.has_disk()
                               ? nodes_with_bitmaps(target) & ~next.in_step
                               : (before.recipients & ~next.recipients) | led.set.dropped();
    led.set.replace(next, all.now());
    log_replica_set(target, next);
    state_of(target).left_outdated.set(state_of(target).left_outdated & ~next.recipients);
    for (peer* each : all.peers) {
        // Also a survivor that has had no write has to know where it stands.
        if ((next.recipients & ~before.recipients & bit_of(*each)) != 0) {
            node_of(all).stream.announce_position(*each);
        }
    }
    if ((lost & ~before.witnesses) != 0) {
        owe_generation(target);
    }
    if (!std::exchange(led.lacks_data, next.in_step == 0) && led.lacks_data) {
        all.helpers.call_for_volume("pri-on-incon-degr", target, {});
    }
}

void make_generation(volume& target, replica_set& set) {
    machinery& all = *target.owner;
    const state::lineage next =
        state::continued(set.announced().lineage, all.world.random_number());
    set.replace_generation(next, all.now());
    facts_of(all).owes_round |= facts_of(all).defers_outdating;
    if (target.has_disk()) {
        state_of(target).lineage = next;
        state_of(target).unconfirmed_generation = next[0];
    }
    all.log(log_level::info, target, fmt::format("new current UUID: {:016X}", next[0]));
    all.hurry_peers();
}

bool lacks_generation(const peer_volume& there, const report& said) {
    const wire::roster& roster = led_set(there.own).announced();
    return ((is_lockstep(there) ? roster.members() : roster.in_step) & bit_of(there)) != 0 &&
           said.lineage[0] != roster.lineage[0];
}

} // namespace

void drive_candidacy(machinery& all) {
    if (role_of(all).candidacy() == nullptr) {
        return;
    }
    const bool force = role_of(all).candidacy()->is_forced;
    verdict found = judge_candidacy(all);
    if (found == verdict::no_up_to_date_disk && force && !expects_peer(all)) {
        force_disks(all);
    }
    if (found == verdict::success && !force) {
        const std::optional<verdict> answer =
            expects_peer(all) ? verdict::success
                              : node_of(all).fencing.fence_for_promotion(*role_of(all).candidacy());
        if (!answer) {
            return;
        }
        found = *answer;
    }
    if (found == verdict::success && !expects_peer(all) && may_propose(all)) {
        propose_promotion(all);
    }
    found = found == verdict::success ? verdict::in_transient_state : found;
    if (!schedule_of(all).is_due() &&
        has_come(all, role_of(all).candidacy()->since + patience_for(all, found))) {
        end_candidacy(all, found);
    }
}

static bool is_acknowledged(const volume& target) {
    const replica_set& set = led_set(target);
    // Through a node without a disk the lost one has to learn that it is Outdated.
    const bool awaits_round = set.announced().witnesses != 0 && facts_of(*target.owner).owes_round;
    return set.announced().in_step != 0 && set.dropped() == 0 &&
           state_of(target).stored.is_current() && facts_of(target).unanswered == 0 &&
           !awaits_round && !any_neighbour(target, lacks_generation) &&
           node_of(target).lease.may_vote_for(0);
}

bool is_confirmed(const volume& target) {
    return state_of(target).unconfirmed_generation == 0 && is_acknowledged(target);
}

void lead(volume& target) {
    machinery& all = *target.owner;
    leader_volume* const led = led_volume(target);
    if (led == nullptr) {
        return;
    }
    replica_set& set = led->set;
    if (const wire::roster next = next_roster(target);
        next != set.announced() || set.dropped() != 0) {
        take_roster(target, *led, next);
    } else if (!schedule_of(all).is_due() && is_acknowledged(target) &&
               state_of(target).has_quorum && members_have_quorum(target) &&
               !node_of(target).fencing.holds_up(target)) {
        if (set.generations_owed() > 0) {
            make_generation(target, set);
        } else if (std::exchange(state_of(target).unconfirmed_generation, 0) != 0) {
            look_again(all);
        }
    }
    state_of(target).membership = target.has_disk() ? set.announced() : wire::roster{};
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        const options::net_options& net = there.peer.net;
        if (lacks_generation(there, said) && net.ko_count != 0 &&
            has_come(all, set.asked_at() + deciseconds(net.timeout_ds) * net.ko_count)) {
            drop_link(there.peer, connection::timeout,
                      "the peer did not confirm the new generation within timeout x ko-count");
        }
    });
}

} // namespace lockstep::replica::mesh::drbd9
