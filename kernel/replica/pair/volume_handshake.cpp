#include "kernel/replica/pair/volume_handshake.hpp"

#include <utility>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

volume_handshake::volume_handshake(peer& with)
    : peer_(with), all_(with.all), waiting_deadline_(all_.clock, [this] { let_waiting_go(); }) {}

void volume_handshake::when_over(std::function<void()> action) {
    if (!state_sent()) {
        action();
        return;
    }
    waiting_.push_back(std::move(action));
    if (!waiting_deadline_.armed()) {
        waiting_deadline_.arm(all_.now() + peer_.handshake.patience());
    }
}

void volume_handshake::settle() {
    if (!waiting_.empty() && !state_sent()) {
        let_waiting_go();
    }
}

void volume_handshake::let_waiting_go() {
    waiting_deadline_.cancel();
    for (const auto& action : std::exchange(waiting_, {})) {
        action();
    }
}

void volume_handshake::enter_parameters(const std::function<void()>& before_volumes) {
    peer_.handshake.enter(handshake_phase::parameters);
    peer_.link.resume_receiving();
    const auto judged = force_state(all_, change_to(connection::wf_report_params));
    if (judged < verdict::success) {
        peer_.reconnect(state::text(judged));
        return;
    }
    if (all_.volumes.empty()) {
        peer_.common.connection = connection::wf_report_params;
        all_.world.changed();
        peer_.handshake.cancel_deadline();
    }
    peer_.handshake.exchange_settings();
    if (!peer_.link.up) {
        return;
    }
    if (before_volumes) {
        before_volumes();
    }
    peer_.transfers.mark_what_peer_lacks();
    peer_.each_volume([this](peer_volume& each) {
        // DRBD does not tell of a restart. Under protocol B that could cost flushed writes.
        const bool may_hide_restart =
            peer_.net.protocol == options::protocol::b && !peer_.handshake.peer_is_lockstep();
        marker("restart-hidden-under-protocol-b", may_hide_restart && notes(each).left_unflushed);
        notes(each).lost_writes |=
            notes(each).left_unflushed && (peer_was_restarted(each) || may_hide_restart);
        if (needs_generation_for_marks(each)) {
            pair_of(all_).generations.make_new(each.own);
        }
        send_volume(each);
    });
}

// Suspended by hand we have put the generation off, and send nothing again. Between two of the same
// generation the in-kernel DRBD begins no resync, whatever is marked.
bool volume_handshake::needs_generation_for_marks(const peer_volume& target) const {
    const volume& own = target.own;
    const bool keeps_writes = all_.common.suspended_fencing || all_.common.suspended_no_data;
    return !peer_.handshake.peer_is_lockstep() && notes(own).new_generation_due && !keeps_writes &&
           own.has_disk(disk::up_to_date) &&
           (own.disk->bits.weight() > 0 || pair_of(all_).sizes.may_grow(target));
}

static void send_settings_and_sizes(peer_volume& target) {
    target.sequence = target.peer_sequence = 0;
    target.peer.handshake.send_sync_settings(target);
    pair_of(target.peer.all).sizes.send(target, target.own.size_sectors, 0);
}

void volume_handshake::send_volume(peer_volume& target) {
    send_settings_and_sizes(target);
    // Blocks that are marked because the device grows now are to be in our UUIDS.
    notes(target).handshake_due = pair_of(all_).sizes.may_grow(target) && !notes(target).sizes;
    notes(target).hears_first = peer_.is_numbered() ? pair_of(all_).connecting.is_open() &&
                                                          !pair_of(all_).connecting.is_initiator()
                                                    : peer_.link.rules.peer_is_drbd_9;
    if (may_catch_up(target)) {
        store_before_generation(target);
    }
    if (!notes(target).handshake_due) {
        send_generation(target);
    }
}

// Our UUIDS follow the peer's SIZES, which are read when the superblock is stored.
void volume_handshake::store_before_generation(peer_volume& target) {
    notes(target).handshake_due = true;
    peer_.handshake.read_on_when_stored(target);
}

void volume_handshake::send_added(peer_volume& target) {
    target.presence = peer_presence::silent;
    send_volume(target);
}

// Its STATE follows from ours, which is sent when the two are connected.
void volume_handshake::peer_has(peer_volume& target) {
    const bool was_missing =
        target.presence == peer_presence::missing || target.presence == peer_presence::silent;
    target.presence = peer_presence::there;
    if (was_missing && notes(target).handshake_sent &&
        target.state.connection == connection::wf_report_params) {
        send_settings_and_sizes(target);
        pair_of(all_).states.send_uuids(target);
    }
}

// What was sent for it and is unanswered is as if the peer were lost; the connection goes on. When
// the peer adds it again it hears of ours as of one that it did not have yet.
void volume_handshake::peer_removes(peer_volume& target) {
    all_.log(log_level::info, target, "the peer has removed its volume");
    target.presence = peer_presence::missing;
    notes(target).handshake_due = notes(target).hears_first = false;
    notes(target).handshake_sent = true;
    force_state(target, change_to(connection::wf_report_params));
    all_.defer([this] { pair_of(all_).states.peer_lacks_volumes(); });
    pair_of(all_).states.forget_peer_of(target);
    all_.reads.peer_lost(target);
    peer_.transfers.give_up_peer_of(target.own);
    if (target.own.has_disk()) {
        target.own.disk->store_bitmap();
    }
}

bool volume_handshake::give_up_unmentioned() {
    bool found = false;
    peer_.each_volume([&found](peer_volume& each) {
        if (each.presence == peer_presence::unknown) {
            each.presence = peer_presence::missing;
            found = true;
        }
    });
    return found;
}

// A peer that has taken a STATE of ours has sent all that it has before: of what it has not
// mentioned till now it will speak when it is added there.
void volume_handshake::note_missing(const state::volume_state& reported) {
    if (reported.connection < connection::connected) {
        return;
    }
    if (give_up_unmentioned()) {
        all_.defer([this] { pair_of(all_).states.peer_lacks_volumes(); });
    }
}

void volume_handshake::send_generation(peer_volume& target) {
    notes(target).handshake_due = false;
    if (notes(target).hears_first) {
        return;
    }
    if (peer_.is_numbered() && !target.own.has_disk()) {
        pair_of(all_).reports.send_presented(target);
    }
    pair_of(all_).states.send_uuids(target);
    notes(target).handshake_sent = true;
    pair_of(all_).states.send_state(target);
    // The peer's UUIDS may be here already. If we refused them and closed before ours had left, the
    // peer would never learn of the split brain.
    if (!peer_.is_numbered() &&
        !peer_.any_volume([](const peer_volume& each) { return each.connected(); })) {
        peer_.link.send_before_reading();
    }
}

bool volume_handshake::tells_of_unbroken_sync(const peer_volume& target) const {
    return (peer_.handshake.peer_rules() & rule_unbroken_sync) != 0 &&
           target.own.disk->sync_is_unbroken();
}

bool volume_handshake::tells_of_staying(const peer_volume& target) const {
    return (peer_.handshake.peer_rules() & rule_stayed_disk) != 0 &&
           pair_of(all_).continuity.has_all(target.own);
}

bool volume_handshake::state_sent() const {
    return peer_.any_volume([](const peer_volume& each) {
        return notes(each).handshake_sent && each.may_be_answered() &&
               each.state.connection == connection::wf_report_params;
    });
}

bool volume_handshake::comparing() const {
    return state_sent() || peer_.any_volume([](const peer_volume& each) {
        return (notes(each).handshake_due || notes(each).hears_first) && each.may_be_answered() &&
               each.state.connection == connection::wf_report_params;
    });
}

} // namespace lockstep::replica
