#include "kernel/replica/mesh/election.hpp"

#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/overdue_reports.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/quorum_lease.hpp"
#include "kernel/replica/mesh/second_primary.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

using state::verdict;

void back_nobody(machinery& all) {
    const bool is_leader_lost =
        node_of(all).leader != nullptr && !state_of(*node_of(all).leader).heard;
    for (auto& [number, each] : all.volumes) {
        if (!is_leader_lost && (state_of(*each).roster.in_step & own_bit(*each)) != 0) {
            state_of(*each).closed_roster = state_of(*each).roster.id;
        }
        leave_roster(*each);
    }
    node_of(all).claim = node_of(all).backed = 0;
    node_of(all).leader = nullptr;
    look_again(all);
}

void choose_leader(machinery& all) {
    node& own = node_of(all);
    if (own.leader != nullptr &&
        (!state_of(*own.leader).heard || state_of(*own.leader).heard->claim != own.backed)) {
        if (!state_of(*own.leader).heard) {
            keep_granted_lease(*own.leader);
        }
        back_nobody(all);
    }
    for (peer* each : all.peers) {
        // A fencing handler that still runs here could undo what that of the next Primary does.
        const auto& said = state_of(*each).heard;
        if (own.backed == 0 && !is_primary(all) && said && said->claim != 0 &&
            (said->is_primary || !own.fence.handler_runs) && may_vote_for(all, said->claim)) {
            own.leader = each;
            own.backed = state_of(*each).heard->claim;
            look_again(all);
        }
    }
}

void finish_when_stored(machinery& all, on_outcome done) {
    node_of(all).commands.emplace_back([&all, done = std::move(done)] {
        if (node_of(all).is_due ||
            any_volume(all, [](const volume& each) { return !state_of(each).told_is_current; })) {
            return false;
        }
        all.defer([done] { done({}); });
        return true;
    });
    look_again(all);
}

static bool reaches_data(const volume& target) {
    return target.has_disk(disk::up_to_date) ||
           any_neighbour(target, [&](const peer_volume&, const report& said) {
               return disk_of(said) == disk::up_to_date && !is_overtaken(target, said);
           });
}

static void force_disks(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (each->has_disk() && !reaches_data(*each)) {
            all.log(log_level::warning, *each, "Forced to consider local data as UpToDate!");
            declare_good(*each);
            state_of(*each).office.served = 0;
        }
    }
}

void promote(machinery& all, bool force, on_outcome done) {
    if (forwards(all)) {
        if (node_of(all).candidacy) {
            node_of(all).candidacy->force |= force;
        }
        finish_when_stored(all, std::move(done));
        return;
    }
    if (is_primary(all)) {
        // A volume that was added has no data yet.
        if (force && !node_of(all).is_superseded && !is_mixed(all)) {
            force_disks(all);
        }
        finish_when_stored(all, std::move(done));
        return;
    }
    if (is_mixed(all) && any_volume(all, [](const volume& each) { return each.disk == nullptr; })) {
        done(mixed::not_with_drbd_9("a Primary without a disk", "promote a host that has one"));
        return;
    }
    begin_candidacy(all);
    node_of(all).candidacy->force |= force;
    node_of(all).candidacy->waiting.push_back(std::move(done));
}

void begin_candidacy(machinery& all) {
    if (!node_of(all).candidacy) {
        node_of(all).candidacy = {false, all.now(), {}};
        begin_term(all);
    }
    for (peer* each : all.peers) {
        each->keepalive.probe();
    }
    look_again(all);
}

static verdict judge_backing(const machinery& all) {
    if (const peer* const leader = sharing_leader(all)) {
        return state_of(*leader).heard->primary_path == 0 ? verdict::no_quorum
                                                          : verdict::in_transient_state;
    }
    const auto is_sole_primary = [](const peer* each) {
        return state_of(*each).heard && state_of(*each).heard->forwards &&
               !each->net.allow_two_primaries;
    };
    if (has_distant_primary(all) ||
        (!forwards(all) && std::ranges::any_of(all.peers, is_sole_primary))) {
        return verdict::two_primaries;
    }
    verdict found = node_of(all).claim != 0 ? verdict::success : verdict::two_primaries;
    for (const peer* each : all.peers) {
        if (each->is_connected() && !backs_same(*each)) {
            if (state_of(*each).heard && state_of(*each).heard->backed != 0) {
                return verdict::two_primaries;
            }
            found = verdict::in_transient_state;
        }
    }
    return found;
}

static verdict judge_volume(const volume& target, bool force) {
    const bool is_unsettled =
        !state_of(target).told_is_current || target.attaching != nullptr || target.removing ||
        any_neighbour(target,
                      [](const peer_volume&, const report& said) { return said.roster != 0; });
    if (is_unsettled) {
        return verdict::in_transient_state;
    }
    if (!reaches_data(target) && !(force && target.has_disk())) {
        return verdict::no_up_to_date_disk;
    }
    if (reaches_data(target) && !target.has_disk(disk::up_to_date) && !has_readable_peer(target)) {
        return verdict::no_up_to_date_disk;
    }
    return state_of(target).has_quorum || force ? verdict::success : verdict::no_quorum;
}

// A dead node is found out within two pings, first here and then by the others. A disk takes
// longer.
instant patience_for(const machinery& all, verdict obstacle) {
    instant longest = obstacle == verdict::in_transient_state ? seconds(30) : 0;
    for (const peer* each : all.peers) {
        longest = std::max(longest, each->is_connected()
                                        ? deciseconds(std::uint64_t{4} * each->net.ping_timeout_ds)
                                        : 0);
    }
    return longest;
}

static bool has_rival_before_it(const machinery& all) {
    return std::ranges::any_of(all.peers, [&all](const peer* each) {
        return state_of(*each).heard && state_of(*each).heard->claim != 0 &&
               each->node_ids->peer < all.node_id;
    });
}

static void set_role(machinery& all, state::role role) {
    state::own_part next = all.common;
    next.role = role;
    next.suspended_no_data = next.suspended_fencing = false;
    node_of(all).is_superseded = false;
    for (auto& [number, each] : all.volumes) {
        state_of(*each).office = {};
        state_of(*each).forwarded_generation =
            forwards(all) ? state_of(*each).forwarded_generation : 0;
    }
    set_common(all, next);
    if (forwards(all)) {
        take_over_as_leader(all);
    }
}

void drive_candidacy(machinery& all) {
    node& own = node_of(all);
    if (!own.candidacy || (own.backed == 0 && !may_vote_for(all, 0))) {
        return;
    }
    if (own.backed == 0) {
        own.claim = own.backed = random_id(all);
    } else if (own.claim != 0 && has_rival_before_it(all)) {
        back_nobody(all);
    }
    verdict found = judge_backing(all);
    for (const auto& [number, each] : all.volumes) {
        found = found == verdict::success ? judge_volume(*each, own.candidacy->force) : found;
    }
    if (found == verdict::success && !own.candidacy->force) {
        const std::optional<verdict> answer = fence_for_promotion(all);
        if (!answer) {
            return;
        }
        found = *answer;
    }
    if (found == verdict::in_transient_state && awaits_report(all)) {
        return;
    }
    if (const instant end = own.candidacy->since + patience_for(all, found);
        found != verdict::success && all.now() < end) {
        own.alarm.arm_earlier(end);
        return;
    }
    forwards(all) && found != verdict::success ? note_blocked(all, found)
                                               : end_candidacy(all, found);
}

void end_candidacy(machinery& all, verdict found) {
    node& own = node_of(all);
    const candidacy ended = *std::exchange(own.candidacy, std::nullopt);
    if (found == verdict::success) {
        own.is_being_promoted = true;
        force_disks(all);
        ended.force ? overrule_fencing(all) : note_absent_are_fenced(all);
        for (peer* each : all.peers) {
            each->handshake.set_discard_my_data(false);
        }
        set_role(all, state::role::primary);
        own.is_being_promoted = false;
    } else if (own.claim != 0) {
        back_nobody(all);
    }
    for (const on_outcome& done : ended.waiting) {
        found == verdict::success ? finish_when_stored(all, done)
                                  : all.defer([done, found] { done(outcome_of(found)); });
    }
}

// Beside DRBD 9 a candidate fences before it asks anybody, and our unfence-peer would undo that.
// A disk whose size changes is set apart from the others at the end of that, as the Primary's.
static bool is_needed_in_office(machinery& all) {
    return is_mixed(all) ? node_of(all).fence.is_unfencing
                         : any_volume(all, [](const volume& each) {
                               return each.resizing && each.move != nullptr;
                           });
}

static bool step_down(machinery& all, const on_outcome& done) {
    if (is_needed_in_office(all)) {
        return false;
    }
    --all.demotions;
    if (is_mixed(all)) {
        set_role(all, state::role::secondary);
        mixed::finish_demotion(all, done);
    } else {
        back_nobody(all);
        set_role(all, state::role::secondary);
        finish_when_stored(all, after_handover(all, done));
    }
    return true;
}

outcome requests_under_way() {
    outcome busy = outcome_of(verdict::device_in_use);
    busy.remedy = "requests are still under way: drbdadm secondary --force fails those "
                  "that are frozen";
    return busy;
}

void demote(machinery& all, bool force, on_outcome done) {
    if (!all.acts_as_primary()) {
        done(outcome_of(verdict::nothing_to_do));
        return;
    }
    if (any_volume(all, [&all](const volume& each) { return all.access.in_use(each); })) {
        done(outcome_of(verdict::device_in_use));
        return;
    }
    if (forwards(all)) {
        demote_second_primary(all, force, std::move(done));
        return;
    }
    all.demotion_is_forced = force || (all.demoting() && all.demotion_is_forced);
    ++all.demotions;
    look_again(all);
    all.wait_idle(true, [&all, done = std::move(done)](bool is_idle) {
        look_again(all);
        if (!is_idle) {
            --all.demotions;
            done(requests_under_way());
        } else if (!step_down(all, done)) {
            node_of(all).commands.emplace_back([&all, done] { return step_down(all, done); });
        }
    });
}

void supersede(machinery& all) {
    if (std::exchange(node_of(all).is_superseded, true)) {
        return;
    }
    all.log(log_level::error,
            "another node has newer data: this Primary serves no I/O until it is demoted");
    back_nobody(all);
    for (auto& [number, each] : all.volumes) {
        state_of(*each).office = {};
    }
    if (is_mixed(all)) {
        mixed::leave_peers(all);
    }
    if (all.resource_options.on_suspended_primary_outdated ==
        options::on_outdated_primary::force_secondary) {
        all.world.demote_by_force();
    }
    all.world.changed();
}

} // namespace lockstep::replica::mesh
