#include "kernel/replica/mesh/second_primary.hpp"

#include <fmt/format.h>

#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"

namespace lockstep::replica::mesh {

namespace {

constexpr instant handover_wait_max = seconds(10);

void set_forwarding(machinery& all, bool is_on) {
    forwarding_facts& own = node_of(all).forwarding;
    own.is_primary = is_on;
    own.is_blocked = own.has_lost_data = false;
    for (auto& [number, each] : all.volumes) {
        state_of(*each).forwarded_generation =
            is_on ? state_of(node_of(all).leader->of(*each)).grant_received->served : 0;
    }
    all.log(log_level::info,
            is_on ? "role( Secondary -> Primary )" : "role( Primary -> Secondary )");
    all.world.role_changed(is_on ? state::role::primary : state::role::secondary);
    all.world.changed();
    look_again(all);
}

bool can_join_leader(const machinery& all) {
    const peer* const leader = sharing_leader(all);
    return leader != nullptr && state_of(*leader).heard->primary_path != 0 &&
           !any_volume(all, [](const volume& each) {
               return !has_grant(each) || each.removing || each.size_sectors == 0;
           });
}

bool leads_beside(const peer* other) {
    return other->net.allow_two_primaries && state_of(*other).heard &&
           state_of(*other).heard->is_primary && state_of(*other).heard->claim != 0;
}

} // namespace

void drive_second_primary(machinery& all) {
    node& own = node_of(all);
    if (own.candidacy && own.claim != 0 && std::ranges::any_of(all.peers, leads_beside)) {
        back_nobody(all);
    }
    if (own.candidacy && !forwards(all) && can_join_leader(all)) {
        set_forwarding(all, true);
    }
    if (!forwards(all)) {
        return;
    }
    const bool needs_election = !own.forwarding.has_lost_data &&
                                (own.leader == nullptr || !state_of(*own.leader).heard->is_primary);
    if (needs_election && !own.candidacy) {
        begin_candidacy(all);
    } else if (!needs_election && own.candidacy) {
        const candidacy ended = *std::exchange(own.candidacy, std::nullopt);
        for (const on_outcome& done : ended.waiting) {
            finish_when_stored(all, done);
        }
        own.forwarding.is_blocked = false;
        all.world.changed();
    }
}

void note_blocked(machinery& all, state::verdict why) {
    if (!std::exchange(node_of(all).forwarding.is_blocked, true)) {
        all.log(log_level::error,
                fmt::format("The other Primary is lost, and this node cannot replace it: {}",
                            state::text(why)));
        all.world.changed();
    }
}

void take_over_as_leader(machinery& all) {
    node_of(all).forwarding.is_primary = node_of(all).forwarding.is_blocked = false;
    for (auto& [number, each] : all.volumes) {
        state_of(*each).office.served = state_of(*each).forwarded_generation;
    }
    all.log(log_level::notice, "This Primary now leads the replication");
}

void demote_second_primary(machinery& all, bool force, on_outcome done) {
    node_of(all).commands.emplace_back(
        [&all, force, end = all.now() + handover_wait_max, done = std::move(done)] {
            if (!forwards(all)) {
                all.defer([&all, force, done] { demote(all, force, done); });
                return true;
            }
            if (force) {
                fail_forwarded(all);
            }
            if (node_of(all).forwarding.is_idle()) {
                set_forwarding(all, false);
                if (node_of(all).candidacy) {
                    end_candidacy(all, state::verdict::concurrent_change);
                }
                finish_when_stored(all, done);
            } else if (all.now() >= end) {
                all.defer([done] { done(requests_under_way()); });
            } else {
                node_of(all).polls = true;
                node_of(all).alarm.arm_earlier(end);
                return false;
            }
            return true;
        });
    look_again(all);
}

bool has_other_primary(const machinery& all) {
    return forwards(all) || std::ranges::any_of(all.peers, [](const peer* each) {
               return state_of(*each).heard && state_of(*each).heard->forwards;
           });
}

on_outcome after_handover(machinery& all, on_outcome done) {
    if (!has_other_primary(all)) {
        return done;
    }
    return
        [&all, end = all.now() + handover_wait_max, done = std::move(done)](const outcome& result) {
            node_of(all).commands.emplace_back([&all, end, done, result] {
                const bool is_awaited =
                    sharing_leader(all) == nullptr
                        ? has_other_primary(all)
                        : any_volume(all, [](const volume& each) {
                              return each.has_disk(disk::up_to_date) && !follows(each);
                          });
                if (is_awaited && all.now() < end) {
                    node_of(all).alarm.arm_earlier(end);
                    return false;
                }
                all.defer([done, result] { done(result); });
                return true;
            });
            look_again(all);
        };
}

} // namespace lockstep::replica::mesh
