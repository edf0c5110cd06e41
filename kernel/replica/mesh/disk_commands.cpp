#include "kernel/replica/mesh/disk_commands.hpp"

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
#include "kernel/replica/mixed/hearing.hpp"
#include "kernel/replica/mixed/mixed.hpp"

namespace lockstep::replica::mesh {

using state::verdict;

outcome may_detach(const volume& target) {
    const wire::roster& roster = target.mesh.roster;
    const node_mask others = ~own_bit(target);
    if (roster.in_step == own_bit(target)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    const state::votes left =
        count_votes(target, roster.members() & others, roster.in_step & others);
    const bool loses_quorum = is_primary(*target.owner) && follows(target) &&
                              target.mesh.has_quorum &&
                              !state::has_quorum(left, target.owner->resource_options.quorum, true);
    return loses_quorum ? outcome_of(verdict::no_quorum) : outcome{};
}

void outdate(volume& target, const on_outcome& done) {
    const bool is_vouched_for =
        follows(target) || any_neighbour(target, [](const peer_volume& there, const report& said) {
            return (is_equal(there) || there.mesh.mixed.is_even) &&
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
    } else if (is_needed || target.mesh.roster.in_step == own_bit(target)) {
        done(outcome_of(verdict::no_up_to_date_disk));
    } else if (target.owner->is_mixed() && is_primary(*target.owner)) {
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

void new_current_uuid(volume& target, bool clear_bitmap, const on_outcome& done) {
    const bool all_are_blank = is_blank(target.mesh.lineage) &&
                               !any_neighbour(target, [](const peer_volume&, const report& said) {
                                   return has_disk(said) && !is_blank(said.lineage);
                               });
    if (!clear_bitmap || !all_are_blank) {
        done(refused(
            151,
            "with more than one peer, or with quorum, new-current-uuid only skips the first sync",
            "give --clear-bitmap while all disks are just created, and connected"));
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
        there.mesh.skips_sync = has_disk(said);
        if (has_disk(said) && there.peer.all.is_mixed()) {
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
        each->mesh.office.gives_up = each->mesh.office.lacks_data || all.mesh->is_superseded;
    }
    state::own_part next = all.common;
    next.suspended_user = false;
    set_common(all, next);
    look_again(all);
}

} // namespace lockstep::replica::mesh
