#include "kernel/replica/mesh/disk_commands.hpp"

#include "kernel/replica/mesh/drbd9/hearing.hpp"
#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

using state::verdict;

outcome may_detach(const volume& target) {
    const wire::roster& roster = state_of(target).roster;
    const node_mask others = ~own_bit(target);
    const bool is_only_source =
        is_primary(*target.owner) &&
        std::ranges::none_of(target.at, [&roster](const peer_volume* each) {
            return each->serves_reads && (roster.in_step & bit_of(*each)) != 0;
        });
    if (roster.in_step == own_bit(target) ||
        (is_only_source && (roster.in_step & own_bit(target)) != 0)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    const state::votes left =
        count_votes(target, roster.members() & others, roster.in_step & others);
    const bool loses_quorum = is_primary(*target.owner) && follows(target) &&
                              state_of(target).has_quorum &&
                              !state::has_quorum(left, target.owner->resource_options.quorum, true);
    return loses_quorum ? outcome_of(verdict::no_quorum) : outcome{};
}

void outdate(volume& target, const on_outcome& done) {
    const bool is_vouched_for =
        follows(target) || any_neighbour(target, [](const peer_volume& there, const report& said) {
            return (is_equal(there) || state_of(there).mixed.is_even) &&
                   disk_of(said) >= disk::consistent;
        });
    if (!target.has_disk(disk::outdated)) {
        done(outcome_of(target.has_disk() ? verdict::lower_than_outdated : verdict::is_diskless));
    } else if (is_vouched_for) {
        done(outcome_of(verdict::connected_outdates));
    } else {
        set_disk(target, disk::outdated);
        finish_when_stored(*target.owner, done);
    }
}

void invalidate(volume& target, bool reset_bitmap, const on_outcome& done) {
    const bool is_needed =
        (is_primary(*target.owner) ||
         any_neighbour(target,
                       [](const peer_volume&, const report& said) { return has_disk(said); })) &&
        !any_neighbour(target, [](const peer_volume&, const report& said) {
            return disk_of(said) == disk::up_to_date;
        });
    if (!target.has_disk()) {
        done(no_disk());
    } else if (is_needed || state_of(target).roster.in_step == own_bit(target)) {
        done(outcome_of(verdict::no_up_to_date_disk));
    } else if (is_mixed(*target.owner) && is_primary(*target.owner)) {
        done(mixed::not_with_drbd_9("invalidate at the Primary", "demote it first"));
    } else if (target.move != nullptr) {
        done(outcome_of(verdict::in_transient_state));
    } else {
        drop_member(target, own_bit(target));
        leave_roster(target);
        end_runs(target);
        set_disk(target, disk::inconsistent);
        if (reset_bitmap) {
            target.disk->mark_for_all(0, target.size_sectors);
        }
        target.disk->store_bitmap(
            [&all = *target.owner, done](bool) { finish_when_stored(all, done); });
    }
}

void invalidate_from(peer_volume& source, bool reset_bitmap, const on_outcome& done) {
    machinery& all = source.peer.all;
    if (is_mixed(all)) {
        done(mixed::not_with_drbd_9("--sync-from-peer-node-id", "leave out the option"));
        return;
    }
    invalidate(source.own, reset_bitmap, done);
    state_of(source).is_chosen_source = source.own.state.disk == disk::inconsistent;
    // The Primary starts new generations now. A source that has not reported them is passed over.
    if (state_of(source).is_chosen_source && node_of(all).backed != 0 &&
        node_of(all).leader != &source.peer) {
        state_of(source.own).resync_not_before = all.now() + seconds(1);
    }
}

static outcome may_invalidate_remote(const peer_volume& there, bool reset_bitmap) {
    if (!there.connected()) {
        return outcome_of(verdict::need_connection);
    }
    if (there.peer.link.rules.mesh_version < (reset_bitmap ? 2U : 3U)) {
        return refused(code_invalid, "this peer does not support invalidate-remote in a mesh",
                       "on the node that is to be overwritten: drbdadm invalidate");
    }
    if (!has_disk(*state_of(there).heard)) {
        return outcome_of(verdict::no_remote_disk);
    }
    if (!there.own.has_disk(disk::up_to_date)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    return there.state.connection == connection::connected && is_complete(*state_of(there).heard)
               ? outcome{}
               : outcome_of(verdict::resync_running);
}

void invalidate_remote(peer_volume& there, bool reset_bitmap, const on_outcome& done) {
    machinery& all = there.peer.all;
    if (const outcome judged = may_invalidate_remote(there, reset_bitmap); !judged.ok) {
        done(judged);
        return;
    }
    state_of(there).invalidates = true;
    state_of(there).keeps_bitmap = !reset_bitmap;
    const instant end = all.now() + deciseconds(there.peer.net.timeout_ds);
    node_of(all).commands.emplace_back([&all, &other = there.peer, number = there.number,
                                        link = there.peer.link.serial, end, done] {
        peer_volume* const found = other.find(number);
        outcome result;
        if (found == nullptr || !found->connected() || other.link.serial != link) {
            result = outcome_of(verdict::need_connection);
        } else if (state_of(*found).invalidates && all.now() < end) {
            node_of(all).alarm.arm_earlier(end);
            return false;
        } else if (std::exchange(state_of(*found).invalidates, false)) {
            result = refused(code_invalid, other.label() + " has not invalidated its disk",
                             "see its log");
        }
        all.defer([done, result] { done(result); });
        return true;
    });
    look_again(all);
}

void invalidate_requested(peer_volume& from) {
    const on_outcome report_end = [&other = from.peer](const outcome& end) {
        other.log(log_level::notice, end.ok ? "invalidate-remote: this disk gets a resync"
                                            : "invalidate-remote is refused: " + end.text);
    };
    // Nodes that invalidate each other would leave no source.
    if (any_neighbour(from.own, [](const peer_volume& each, const report&) {
            return state_of(each).invalidates;
        })) {
        report_end(outcome_of(verdict::in_transient_state));
        return;
    }
    invalidate_from(from, !state_of(from).heard->to_you.keeps_bitmap, report_end);
}

static bool all_are_blank(const volume& target) {
    return is_blank(state_of(target).lineage) &&
           !any_neighbour(target, [](const peer_volume&, const report& said) {
               return has_disk(said) && !is_blank(said.lineage);
           });
}

outcome force_resync_refusal() {
    return refused(code_invalid,
                   "--force-resync needs a mesh of Lockstep nodes whose disks are all Inconsistent",
                   "use drbdadm primary --force, or drbdadm invalidate on the target");
}

void force_resync(volume& target, const on_outcome& done) {
    if (is_mixed(*target.owner) || target.state.disk != disk::inconsistent ||
        any_neighbour(target,
                      [](const peer_volume&, const report& said) { return is_complete(said); })) {
        done(force_resync_refusal());
    } else if (target.move != nullptr) {
        done(outcome_of(verdict::in_transient_state));
    } else {
        declare_good(target);
        finish_when_stored(*target.owner, done);
    }
}

// Only a Primary makes generations that the quorum stands behind.
static void start_generation(volume& target, const on_outcome& done) {
    office& ours = state_of(target).office;
    ours.generations_owed = 1;
    ours.service = service::waits;
    finish_when_stored(*target.owner, done);
}

static outcome may_start_generation_as_secondary(const volume& target, bool clear_bitmap) {
    constexpr int code_not_connected = 151;
    if (is_mixed(*target.owner)) {
        return refused(code_not_connected,
                       "beside DRBD 9, new-current-uuid is not possible on a used disk",
                       "it only skips the first sync there, with --clear-bitmap");
    }
    if (node_of(*target.owner).backed != 0 || is_primary(*target.owner)) {
        return clear_bitmap
                   ? refused(code_not_connected,
                             "--clear-bitmap on a used disk is not possible with a Primary",
                             "demote it first")
                   : refused(code_not_connected,
                             "only a Primary that serves I/O can start a generation now",
                             "run the command there, or demote it first");
    }
    // A crashed or asynchronous disk may lack writes of its generation, and must not pass for
    // newer.
    if (!target.has_disk(disk::up_to_date) || state_of(target).position < state::position_origin) {
        return refused(code_not_connected, "this disk may not have the newest data",
                       "give --clear-bitmap while all disks are just created, or promote and "
                       "demote this node first");
    }
    if (clear_bitmap && any_neighbour(target, [](const peer_volume&, const report& said) {
            return has_disk(said);
        })) {
        return refused(
            code_not_connected,
            "--clear-bitmap on a used disk is not possible while another disk is connected",
            "disconnect first; only copies of this disk will then avoid a full sync");
    }
    return target.move == nullptr ? outcome{} : outcome_of(verdict::in_transient_state);
}

// The bitmaps now start at the new generation, so a disk without it needs a full sync. They are
// cleared only after the superblock has stored that.
static void clear_bitmaps_when_stored(volume& target, const on_outcome& done) {
    state_of(target).bases.fill(state_of(target).lineage[0]);
    finish_when_stored(*target.owner, [&all = *target.owner, number = target.number,
                                       generation = state_of(target).lineage[0],
                                       done](const outcome&) {
        volume* const found = all.find(number);
        if (found == nullptr || state_of(*found).lineage[0] != generation ||
            !may_start_generation_as_secondary(*found, true).ok) {
            done(outcome_of(verdict::in_transient_state));
            return;
        }
        for (peer_volume* each : found->at) {
            each->has_differences = false;
            each->bits().clear_all();
        }
        found->disk->store_bitmap([&all, done](bool) { finish_when_stored(all, done); });
    });
}

void new_current_uuid(volume& target, bool clear_bitmap, const on_outcome& done) {
    if (!clear_bitmap && state_of(target).office.service == service::runs &&
        !is_mixed(*target.owner)) {
        start_generation(target, done);
        return;
    }
    if (!clear_bitmap || !all_are_blank(target)) {
        if (const outcome judged = may_start_generation_as_secondary(target, clear_bitmap);
            !judged.ok) {
            done(judged);
            return;
        }
        declare_good(target);
        clear_bitmap ? clear_bitmaps_when_stored(target, done)
                     : finish_when_stored(*target.owner, done);
        return;
    }
    if (target.move != nullptr ||
        any_neighbour(target, [&target](const peer_volume&, const report& said) {
            return has_disk(said) && said.size_sectors != target.size_sectors;
        })) {
        done(outcome_of(verdict::in_transient_state));
        return;
    }
    declare_good(target);
    each_neighbour(target, [](peer_volume& there, const report& said) {
        state_of(there).skips_sync = state_of(there).may_skip_sync = has_disk(said);
        if (has_disk(said) && is_mixed(there.peer.all)) {
            mixed::take_for_equal(there);
        }
        if (has_disk(said)) {
            clear_marks(there);
        }
    });
    finish_when_stored(*target.owner, done);
}

void resume_io(machinery& all) {
    if (is_primary(all)) {
        overrule_fencing(all);
    }
    for (auto& [number, each] : all.volumes) {
        state_of(*each).office.gives_up = state_of(*each).office.lacks_data ||
                                          state_of(*each).office.is_unreadable ||
                                          node_of(all).is_superseded;
    }
    state::own_part next = all.common;
    next.suspended_user = false;
    set_common(all, next);
    look_again(all);
}

} // namespace lockstep::replica::mesh
