#include "kernel/replica/pair/change_notes.hpp"

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/peer/resync.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/state/attach_state.hpp"
#include "kernel/state/peer_state.hpp"

namespace lockstep::replica {

namespace {

disk worth_before(const volume& target, const state::volume_state& before) {
    return before.disk == disk::negotiating ? notes(target).negotiated_disk : before.disk;
}

bool is_unconfirmed(const volume& target, const state::volume_state& before,
                    const state::volume_state& after) {
    const bool is_connected = after.connection >= connection::connected;
    const bool is_compared = is_connected && after.peer_disk > disk::inconsistent;
    const bool may_be_behind =
        worth_before(target, before) == disk::consistent ||
        ((before.connection < connection::connected || before.disk == disk::negotiating) &&
         before.peer_disk > disk::outdated);
    marker("primary-disk-fails-before-comparison",
           may_be_behind && after.peer_role == role::primary && after.peer_disk == disk::failed);
    // A Primary whose disk is just failing has not compared ours with its generation yet.
    const bool is_checked_by_primary =
        after.peer_role == role::primary && after.peer_disk != disk::failed;
    const bool meets_no_disk = may_be_behind && is_connected &&
                               after.peer_disk < disk::inconsistent && !is_checked_by_primary;
    // A later promotion of the diskless peer confirms nothing: its handler may still refuse.
    return (notes(target).is_unconfirmed || meets_no_disk) && after.disk == disk::up_to_date &&
           !is_compared && after.role != role::primary;
}

void note_own_disk(volume& target, const state::volume_state& before,
                   const state::volume_state& after) {
    if (before.connection < connection::connected && after.connection >= connection::connected) {
        target.log_suspended = false;
        target.was_degraded = false;
    }
    // What another Primary writes is neither sent to such a disk nor marked here.
    if (after.disk != disk::inconsistent || after.connection > connection::connected ||
        after.peer_role == role::primary) {
        notes(target).errors_noted = false;
    }
    if (state::settles_crash(before, after)) {
        target.crashed_primary = false;
        if (notes(at_peer(target)).uuids) {
            notes(at_peer(target)).uuids->flags &= ~wire::uuid_flag::crashed_primary;
        }
    }
    notes(target).is_unconfirmed = is_unconfirmed(target, before, after);
    notes(target).was_only_consistent |= worth_before(target, before) == disk::consistent;
    notes(target).was_only_consistent &= notes(target).is_unconfirmed;
}

void note_for_comparison(peer_volume& target, const state::volume_state& before,
                         const state::volume_state& after) {
    notes(target).consider_resync |= state::forced_by_peer(before, after);
    notes(target).uuids_are_old |= before.disk == disk::attaching &&
                                   after.disk == disk::negotiating &&
                                   after.connection >= connection::connected;
    notes(target).marked_by_command &= state::keeps_marks_of_command(after);
    notes(target).primary_may_refuse &= after.connection >= connection::connected;
    notes(target).primary_may_refuse |= state::diskless_primary_connects(before, after);
}

void note_who_is_behind(peer_volume& target, const state::volume_state& before,
                        const state::volume_state& after) {
    const bool in_sync = after.disk == disk::up_to_date && after.peer_disk == disk::up_to_date;
    if (after.connection < connection::connected || in_sync) {
        notes(target).own_behind = false;
        notes(target).is_behind = false;
    }
    const bool is_forced = before.role != after.role && before.disk < disk::consistent &&
                           after.disk == disk::up_to_date;
    notes(target.own).peer_is_ahead &= !in_sync && !is_forced && !is_sync_source(after.connection);
    // A disk that hangs, or fails, may never have stored that it is behind.
    const bool was_behind = notes(target).own_behind ||
                            (before.role != role::primary && before.disk < disk::consistent);
    notes(target.own).peer_is_ahead |= was_behind && before.disk >= disk::inconsistent &&
                                       after.disk < disk::inconsistent &&
                                       (target.own.detach_forced || target.own.io_error_seen);
    // What a Primary has not flushed itself nobody is told: its successor takes it for unflushed. A
    // Secondary that is connected asks for no more than the peer has.
    const bool loses_primary = before.connection >= connection::connected &&
                               after.connection < connection::connected &&
                               before.peer_role == role::primary && before.disk == disk::up_to_date;
    const bool asks_no_more =
        after.connection >= connection::connected && after.role != role::primary;
    notes(target).left_unflushed &= !in_sync && !asks_no_more;
    target.own.has_lost_writes &= before.role == role::primary; // the next user has lost nothing
    notes(target).lost_writes &= !in_sync && !asks_no_more;
    notes(target).lacks_completed &= !in_sync && !asks_no_more;
    notes(target).left_unflushed |= loses_primary;
    notes(target).has_refused &= after.peer_disk == disk::up_to_date;
    target.may_cache_writes |=
        before.peer_role == role::primary && after.peer_role == role::secondary;
    notes(target).own_behind |=
        after.connection == connection::wf_bitmap_t || after.connection == connection::behind;
    notes(target).is_behind |=
        after.connection == connection::wf_bitmap_s || after.connection == connection::ahead;
}

void note_lost_disk(volume& target, const state::volume_state& before,
                    const state::volume_state& after) {
    notes(at_peer(target)).is_out_for_lost_disk &= after.disk < disk::inconsistent &&
                                                   after.peer_role != role::primary &&
                                                   after.role == before.role;
    if (target.disk == nullptr || after.disk <= disk::attaching || !loses_data(before, after)) {
        return;
    }
    // A Primary holds on to the generation that it has presented; a Secondary takes the peer's.
    const bool went_on = before.role != role::primary && before.disk >= disk::consistent &&
                         target.disk->generation().bitmap != 0 &&
                         !has_no_own_changes(at_peer(target));
    marker("lost-consistent-disk-was-newer", went_on && before.disk < disk::up_to_date);
    notes(at_peer(target)).is_out_for_lost_disk =
        (before.peer_disk == disk::outdated || went_on) &&
        before.connection < connection::connected &&
        target.options.fencing != options::fencing::dont_care;
    const bool was_in_sync = before.disk == disk::up_to_date &&
                             before.peer_disk == disk::up_to_date &&
                             target.disk->generation().bitmap == 0;
    notes(target).given_up_in_sync =
        was_in_sync ? std::optional(target.disk->generation()) : std::nullopt;
}

} // namespace

void note_use_by_peer(const volume& target) {
    notes(target).generation_is_idle = false;
    notes(target).is_unconfirmed = false;
    notes(target).was_only_consistent = false;
}

void note_change(volume& target, const state::volume_state& before,
                 const state::volume_state& after) {
    note_own_disk(target, before, after);
    note_for_comparison(at_peer(target), before, after);
    note_who_is_behind(at_peer(target), before, after);
    note_lost_disk(target, before, after);
}

} // namespace lockstep::replica
