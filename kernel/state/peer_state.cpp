#include "kernel/state/peer_state.hpp"

#include <algorithm>

#include "kernel/base/marker.hpp"

namespace lockstep::state {

namespace {

// We are source, and the peer's disk turns good: the sync is over, or is just about to begin.
bool source_hears_good_disk(const volume_state& own, disk peer_disk) {
    const bool was_behind =
        own.peer_disk == disk::inconsistent || own.peer_disk == disk::consistent;
    return was_behind && peer_disk == disk::up_to_date && own.connection > connection::connected &&
           own.disk == disk::up_to_date;
}

// Between Connected and SyncSource in number: the peer is still preparing the sync.
bool prepares_sync(connection value) {
    return value > connection::connected && value < connection::sync_source;
}

bool verify_ends(const volume_state& own, const volume_state& reported, disk peer_disk) {
    return own.connection == connection::verify_t && own.disk == disk::up_to_date &&
           reported.connection == connection::connected && peer_disk == disk::up_to_date;
}

// An older peer still in the sync that we have already finished.
bool lags_behind_our_end(const volume_state& own, const volume_state& reported, disk peer_disk) {
    return own.peer_disk == disk::up_to_date && peer_disk == disk::inconsistent &&
           own.connection == connection::connected && reported.connection > connection::sync_source;
}

// Our disk was attached when the peer had been told that there is none: both compare when it has
// heard of it. What it says of its own was said before, and may have changed likewise.
bool negotiates_later(const volume_state& own) {
    return own.connection < connection::connected && own.disk == disk::negotiating;
}

bool wants_handshake(const peer_state_facts& facts) {
    const volume_state& own = facts.own;
    const volume_state& reported = facts.reported;
    const bool both_disks = own.disk >= disk::negotiating && reported.disk >= disk::negotiating;
    if (!both_disks || !facts.peer_uuids_known) {
        return false;
    }
    if (negotiates_later(own)) {
        return false;
    }
    if (own.connection < connection::connected || facts.consider_resync) {
        return true;
    }
    const bool attaches = reported.disk == disk::negotiating || own.disk == disk::negotiating;
    const bool invalidates = reported.connection >= connection::starting_sync_s &&
                             reported.connection <= connection::wf_bitmap_t;
    // A volume that was added to a Primary, and declared good there.
    const bool forced = own.disk == disk::inconsistent && own.peer_disk == disk::inconsistent &&
                        reported.disk == disk::up_to_date && reported.role == role::primary;
    return own.connection == connection::connected && (attaches || invalidates || forced);
}

connection without_handshake(const peer_state_facts& facts) {
    if (facts.reported.connection == connection::ahead) {
        return connection::behind;
    }
    return facts.own.connection == connection::wf_report_params ? connection::connected
                                                                : facts.own.connection;
}

} // namespace

peer_state_view look_at_peer_state(const peer_state_facts& facts) {
    const volume_state& own = facts.own;
    const volume_state& reported = facts.reported;
    peer_state_view view;
    view.peer_disk = real_peer_disk(reported.disk, facts.peer_inconsistent);
    // Without a good disk of our own we have kept what it has not flushed, and send that again.
    view.restarted = (facts.peer_restarted && own.disk == disk::up_to_date) ||
                     view.peer_disk == disk::consistent || view.peer_disk == disk::outdated;
    view.all_synced = facts.bits_left <= facts.bits_failed;
    if (own.connection <= connection::tear_down || !well_formed(reported)) {
        view.meaning = peer_state_meaning::closing;
        return view;
    }
    if (source_hears_good_disk(own, view.peer_disk)) {
        if (prepares_sync(reported.connection)) {
            // It will be Inconsistent in a moment; until then its state would only flap.
            view.peer_disk = disk::inconsistent;
        } else if (own.connection >= connection::sync_source &&
                   reported.connection == connection::connected) {
            view.meaning = peer_state_meaning::resync_ended;
            return view;
        }
    }
    if (own.connection == connection::paused_sync_s && prepares_sync(reported.connection)) {
        // Said before it became our target, of which it says nothing. Taken for better, its disk
        // would pass for good if ours failed during the pause.
        view.peer_disk = std::min(view.peer_disk, disk::inconsistent);
    }
    if (verify_ends(own, reported, view.peer_disk)) {
        view.meaning = peer_state_meaning::verify_ended;
        return view;
    }
    if (lags_behind_our_end(own, reported, view.peer_disk)) {
        view.peer_disk = disk::up_to_date;
    }
    if (own.connection >= connection::connected && own.peer_disk == disk::failed &&
        reported.disk > disk::negotiating) {
        marker("state-from-before-detach");
        // Said before it heard that we let its disk go: that has missed what was written since.
        view.peer_disk = disk::failed;
    }
    view.connection = without_handshake(facts);
    view.meaning =
        wants_handshake(facts) ? peer_state_meaning::handshake : peer_state_meaning::take;
    return view;
}

bool answers_later(const peer_state_facts& facts) {
    // It may not even have heard that the disk was gone: its answer begins with UUIDS.
    const bool has_not_heard = facts.reported.peer_disk < disk::negotiating || facts.peer_uuids_old;
    return facts.own.disk == disk::negotiating && facts.reported.disk > disk::negotiating &&
           has_not_heard;
}

bool attaches_cross(const peer_state_facts& facts) {
    const bool ended_by_older_words =
        facts.own.disk > disk::negotiating && facts.reported.peer_disk < disk::negotiating;
    return facts.own.connection >= connection::connected &&
           facts.reported.disk == disk::negotiating &&
           (facts.own.disk == disk::negotiating || ended_by_older_words);
}

bool disk_appears_uncompared(const peer_state_facts& facts) {
    return facts.own.connection == connection::connected && facts.own.disk > disk::negotiating &&
           facts.own.peer_disk == disk::diskless && facts.reported.disk > disk::negotiating;
}

refusal_consequence on_refusal(const peer_state_facts& facts, bool peer_refuses_too,
                               bool peer_asked_dry_run) {
    if (facts.own.disk == disk::negotiating) {
        return refusal_consequence::fail_own_disk;
    }
    if (facts.reported.disk == disk::negotiating && peer_refuses_too) {
        return refusal_consequence::peer_attach_aborted;
    }
    return peer_asked_dry_run ? refusal_consequence::drop : refusal_consequence::disconnect;
}

state_change role_and_pause_of(const volume_state& reported) {
    return state_change()
        .with_peer(reported.role)
        .with_paused_peer(reported.sync_paused_after || reported.sync_paused_user);
}

adoption adopt_peer_state(const peer_state_facts& facts, const peer_state_view& view,
                          connection next, disk own_negotiated) {
    const bool makes_connection =
        facts.own.connection < connection::connected && next >= connection::connected;
    adoption result;
    result.kind = makes_connection ? change_kind::soft : change_kind::hard;
    result.wanted = role_and_pause_of(facts.reported).with(next).with_peer(view.peer_disk);
    // As target the disk becomes Inconsistent by the connection state itself.
    const bool settles = next == connection::connected || next == connection::wf_bitmap_s;
    if (settles && facts.own.disk == disk::negotiating && !negotiates_later(facts.own) &&
        !answers_later(facts)) {
        result.wanted = result.wanted.with(own_negotiated);
    }
    return result;
}

bool restarted_while_frozen(const volume_state& own, const peer_state_view& view) {
    return view.restarted && own.suspended() && own.connection < connection::connected;
}

bool cannot_thaw(const volume_state& own, const peer_state_view& view, connection next,
                 bool generation_pending) {
    return restarted_while_frozen(own, view) && generation_pending && next == connection::connected;
}

bool frozen_primary_connects(const volume_state& own, const volume_state& reported,
                             connection next) {
    return own.connection < connection::connected && next == connection::connected &&
           own.role != role::primary && own.disk < disk::up_to_date &&
           reported.role == role::primary && reported.disk == disk::up_to_date &&
           reported.suspended();
}

bool goes_on_with_ours(const volume_state& reported) {
    return reported.role == role::primary && reported.disk < disk::inconsistent &&
           reported.peer_disk == disk::up_to_date;
}

bool forced_by_peer(const volume_state& before, const volume_state& after) {
    return before.disk == disk::inconsistent && before.peer_disk == disk::inconsistent &&
           before.peer_role == role::secondary && after.peer_role == role::primary;
}

bool peer_must_hear(const volume_state& before, const volume_state& after,
                    const volume_state& reported) {
    return before.connection > connection::wf_report_params &&
           after.connection > connection::connected &&
           reported.connection <= connection::connected && reported.disk != disk::negotiating;
}

} // namespace lockstep::state
