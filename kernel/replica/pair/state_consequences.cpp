// What follows from a change of state, once it stands: messages to the peer, bitmap writes, resync,
// handlers, new generations. The order within is DRBD's (Linux 6.1 drivers/block/drbd/drbd_state.c,
// after_state_ch): the peer relies on it.
#include <algorithm>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/state_changes.hpp"

namespace lockstep::replica {

namespace {

bool peer_disk_back(const state::volume_state& before, const state::volume_state& after) {
    return before.connection >= connection::connected &&
           after.connection >= connection::connected && before.peer_disk != disk::up_to_date &&
           after.peer_disk == disk::up_to_date;
}

} // namespace

void state_changes::after_change(volume& target, const state::volume_state& before,
                                 const state::volume_state& after) {
    const bool had_data = before.disk >= disk::up_to_date || before.peer_disk >= disk::up_to_date;
    const bool has_data = after.disk >= disk::up_to_date || after.peer_disk >= disk::up_to_date;
    if (after.role == role::primary && !has_data && (before.role != role::primary || had_data)) {
        all_.helpers.call_for_volume("pri-on-incon-degr", target, {});
    }
    after_thaw(before, after);
    pair_of(all_).fencing.state_moved(target, before, after);
    after_connection(target, before, after);
    // It has heard that we take its disk: it takes writes now. (The in-kernel DRBD waits for
    // resume-io here.)
    if (peer_disk_back(before, after) && peer_of(all_).all_volumes_met()) {
        thaw_with_data(after);
    }
    after_disk(target, before, after);
    after_sync(target, before, after);
    all_.order.look();
    all_.writes.state_moved(target);
}

void state_changes::after_thaw(const state::volume_state& before,
                               const state::volume_state& after) {
    const bool connects =
        before.connection < connection::connected && after.connection >= connection::connected;
    // What is frozen is so in all volumes, so all have to be back.
    if (connects && peer_of(all_).all_volumes_met()) {
        const bool on_one_disk = after.role == role::primary &&
                                 (lost_peer_disk(before, after) || lost_own_disk(before, after));
        thaw_with_peer(after, on_one_disk);
    } else if (after.suspended_no_data) {
        const bool own_back =
            (before.disk == disk::attaching || before.disk == disk::negotiating) &&
            after.disk == disk::up_to_date;
        const bool parts = before.connection >= connection::wf_report_params &&
                           after.connection < connection::wf_report_params;
        if (own_back && peer_of(all_).is_connected()) {
            // What was kept for the peer it gets now. If some volume is still to be compared, the
            // end of that comes back here, or the end of the connection.
            if (peer_of(all_).all_volumes_met()) {
                thaw_with_data(after);
            }
        } else if (own_back || (parts && !pair_of(all_).awaits_data())) {
            force_state(all_, state_change{}.with_suspended_no_data(false));
            // The own disk is enough to go on, with a generation of its own.
            if (!all_.common.suspended()) {
                pair_of(all_).generations.make_due();
            }
            // Suspended by hand as well, no more is kept for the peer: see clean_up_link().
            if (!all_.common.suspended_fencing && !all_.common.suspended_no_data) {
                peer_of(all_).transfers.give_up_peer();
            }
            all_.writes.thawed();
        }
    }
    if (after.suspended_fencing) {
        // With a connection it is a disk that is asked about: fencing::thaw_if_settled().
        // What one volume hears while they connect says nothing of the others.
        // And what the metadata of one volume knows of the peer says nothing of the others.
        const bool peer_settled =
            after.connection < connection::connected && before.peer_disk > disk::outdated &&
            after.peer_disk <= disk::outdated && all_volumes(all_, [](const volume& each) {
                return at_peer(each).state.peer_disk <= disk::outdated;
            });
        // A Primary that was refused stays frozen until it is demoted, also if the peer leaves.
        if (peer_settled && !pair_of(all_).fencing.superseded()) {
            thaw_alone();
        }
    }
    if (before.suspended() && !after.suspended()) {
        all_.writes.thawed();
    }
}

void state_changes::thaw_alone() {
    pair_of(all_).generations.make_due();
    peer_of(all_).transfers.give_up_peer();
    force_state(all_, state_change{}.with_suspended_fencing(false));
    all_.writes.thawed();
}

// All volumes are connected, or the peer has turned out not to have them: we go on alone with
// those, so what it lacks of them is marked, under a generation of our own. `frozen`: as it was at
// the change from which this follows; a consequence of another one may have lifted it since, but
// nothing has been sent again.
void state_changes::thaw_with_data(const state::volume_state& frozen) {
    if (frozen.suspended_no_data && !pair_of(all_).awaits_data()) {
        pair_of(all_).generations.make_due();
        force_state(all_, state_change{}.with_suspended_no_data(false));
        pair_of(all_).send_again();
        all_.writes.thawed();
    }
}

// `on_one_disk`: it is about to be asked whether the other one still counts. The peer gets what it
// has missed, and nothing that one of the two lacks is completed before the answer.
void state_changes::thaw_with_peer(const state::volume_state& frozen, bool on_one_disk) {
    thaw_with_data(frozen);
    if (frozen.suspended_fencing && (on_one_disk || pair_of(all_).fencing.holds_for_disk())) {
        pair_of(all_).send_again();
    } else if (frozen.suspended_fencing && !pair_of(all_).awaits_data() &&
               !pair_of(all_).fencing.holds()) {
        pair_of(all_).generations.make_due();
        pair_of(all_).send_again();
        force_state(all_, state_change{}.with_suspended_fencing(false));
        all_.writes.thawed();
    }
}

void state_changes::peer_lacks_volumes() {
    for (auto& [number, each] : all_.volumes) {
        if (at_peer(*each).lacks_it()) {
            force_state(*each, {}); // nobody negotiates about its disk
            all_.writes.state_moved(*each);
        }
    }
    if (peer_of(all_).link.up && peer_of(all_).all_volumes_met()) {
        state::volume_state frozen; // whatever it was frozen for when they connected
        frozen.suspended_no_data = true;
        frozen.suspended_fencing = true;
        thaw_with_peer(frozen, false);
        pair_of(all_).fencing.peer_is_back();
    }
}

void state_changes::after_connection(volume& target, const state::volume_state& before,
                                     const state::volume_state& after) {
    if (peer_of(all_).is_numbered()) {
        pair_of(all_).reports.after_change(at_peer(target), before, after);
    }
    // The sync UUID goes out before any STATE of the sync.
    if (!is_sync_source(before.connection) && is_sync_source(after.connection) &&
        peer_of(all_).link.rules.version >= 96 && !peer_of(all_).link.rules.has_node_ids()) {
        pair_of(all_).resyncs.send_sync_uuid(at_peer(target));
    }
    // The peer has attached a disk: it compares its generation with ours, which it has not heard
    // since. While it is only Attaching it can't.
    if (before.peer_disk < disk::negotiating && after.peer_disk >= disk::negotiating &&
        after.peer_disk != disk::unknown) {
        send_uuids(at_peer(target));
        send_state(at_peer(target));
    }
    if (before.connection != connection::wf_bitmap_s &&
        after.connection == connection::wf_bitmap_s) {
        peer_of(all_).exchange.start_sending(at_peer(target));
    }
    const bool diskless_peer_demoted = after.peer_disk < disk::inconsistent &&
                                       before.peer_role == role::primary &&
                                       after.peer_role == role::secondary;
    const bool demoted = before.role == role::primary && after.role == role::secondary &&
                         at_peer(target).state.connection <= connection::connected;
    // Of a disk that is being attached the bitmap is still read.
    if (target.disk != nullptr && target.attaching == nullptr &&
        (diskless_peer_demoted || demoted)) {
        target.disk->store_bitmap();
    }
    const bool begins_negotiation =
        after.connection >= connection::connected && after.disk == disk::negotiating &&
        (before.disk == disk::attaching || before.connection < connection::connected);
    // DRBD 9 hears of the disk when we connect anew (meet_again), or by a transaction.
    const bool is_told_later =
        peer_of(all_).is_numbered() ||
        (peer_of(all_).link.rules.peer_is_drbd_9 && before.connection >= connection::connected);
    if (begins_negotiation && !is_told_later) {
        ask_for_comparison(at_peer(target));
    }
    const bool pause_changed = before.sync_paused_after != after.sync_paused_after ||
                               before.sync_paused_user != after.sync_paused_user;
    const bool handshake_done = before.connection == connection::wf_report_params &&
                                after.connection >= connection::connected && !begins_negotiation;
    if ((after.connection >= connection::connected && pause_changed) || handshake_done) {
        send_state(at_peer(target));
    }
    if (before.connection != connection::starting_sync_t &&
        after.connection == connection::starting_sync_t) {
        pair_of(all_).resyncs.prepare_full_sync(at_peer(target), false);
    }
    if (before.connection != connection::starting_sync_s &&
        after.connection == connection::starting_sync_s) {
        pair_of(all_).resyncs.prepare_full_sync(at_peer(target), true);
    }
}

void state_changes::after_disk(volume& target, const state::volume_state& before,
                               const state::volume_state& after) {
    if (before.disk != disk::failed && after.disk == disk::failed) {
        all_.disks.disk_failed(target);
    }
    if (before.disk != disk::diskless && after.disk == disk::diskless) {
        // Lost while Negotiating, to data that are not the ones in use: there was no Failed.
        if (target.state.disk == disk::diskless && target.attaching == nullptr) {
            if (target.disk != nullptr) {
                marker("disk-lost-while-negotiating");
                all_.moves.disk_failed(target); // nobody else would end a change of the size
            }
            all_.bury(std::move(target.disk));
        }
        send_state(at_peer(target));
        all_.world.release_disk(target.number);
        peer_of(all_).link.end_pause(target.number); // what it waits for does not come any more
    }
    // The peer learns of an error that did not cost us the disk.
    if (before.disk == disk::up_to_date && after.disk == disk::inconsistent &&
        after.connection >= connection::connected) {
        send_state(at_peer(target));
    }
    pair_of(all_).sizes.resync_after_negotiation(at_peer(target), after);
    if (before.suspended() && !after.suspended()) {
        pair_of(all_).sizes.thawed(at_peer(target));
    }
    all_.disks.maybe_release(target);
}

void state_changes::after_sync(volume& target, const state::volume_state& before,
                               const state::volume_state& after) {
    // Done with being a target: said explicitly, though the peer should know.
    if (before.disk < disk::up_to_date && before.connection >= connection::sync_source &&
        after.connection == connection::connected) {
        send_state(at_peer(target));
    }
    if (before.connection == connection::verify_s && after.connection == connection::connected &&
        peer_of(all_).link.rules.has_verify_stop_sector()) {
        send_state(at_peer(target));
    }
    if (is_syncing(before.connection) && !is_syncing(after.connection) && target.disk != nullptr) {
        target.disk->store_bitmap();
    }
}

void state_changes::set_connection(connection value) {
    force_state(all_, change_to(value));
    if (all_.volumes.empty() && peer_of(all_).common.connection != value) {
        peer_of(all_).common.connection = value;
        all_.world.changed();
    }
}

void state_changes::forget_peer_of(peer_volume& target) {
    target.peer.resync.abandon(target);
    target.peer.verify.link_lost(target);
    notes(target).sizes.reset();
    notes(target).resize_pending = false;
    notes(target).size_asked = false;
    notes(target).owes_comparison = false;
    notes(target).numbered.forget_connection();
    if (!target.own.state.suspended()) {
        notes(target).uuids.reset();
    }
}

void state_changes::clean_up_link() {
    peer_of(all_).link.stop();
    peer_of(all_).sockets.close_link();
    peer_of(all_).keepalive.stop();
    peer_of(all_).receiver.stop();
    peer_of(all_).handshake.stop();
    peer_of(all_).each_volume([](peer_volume& each) { notes(each).handshake_sent = false; });
    pair_of(all_).commits.link_lost();
    pair_of(all_).connecting.link_lost();
    pair_of(all_).resizes.link_lost();
    pair_of(all_).acks.link_lost();
    pair_of(all_).commands.link_lost();
    peer_of(all_).transfers.link_lost();
    peer_of(all_).each_volume([](peer_volume& each) {
        notes(each).left_unflushed |= each.peer.transfers.has_unflushed_writes(each.own);
    });
    peer_of(all_).writes.link_lost();
    peer_of(all_).each_volume([this](peer_volume& each) { all_.reads.peer_lost(each); });
    peer_of(all_).lease.link_lost();
    for (auto& [number, each] : all_.volumes) {
        forget_peer_of(at_peer(*each));
    }
    // Frozen for want of the peer, the log is kept: it may come back and get it again. Suspended by
    // hand nothing waits for the peer: what it lacks is marked now, for the handshake to see.
    if (!all_.common.suspended_fencing && !all_.common.suspended_no_data) {
        peer_of(all_).transfers.give_up_peer();
    }
    for (auto& [number, each] : all_.volumes) {
        if (each->has_disk()) {
            each->disk->store_bitmap();
        }
    }
    all_.log(log_level::info, "Connection closed");
}

void state_changes::drop_link(connection why, std::string_view reason) {
    if (cleaning_up_ || peer_of(all_).common.connection <= connection::unconnected) {
        return;
    }
    cleaning_up_ = true;
    if (!reason.empty()) {
        all_.log(log_level::notice, fmt::format("connection lost: {}", reason));
    }
    const bool was_primary = all_.common.role == role::primary;
    // TearDown keeps its name: the end was agreed.
    if (peer_of(all_).common.connection != connection::tear_down) {
        set_connection(why);
    }
    clean_up_link();
    const bool asks = was_primary && pair_of(all_).fencing.needs_answer();
    set_connection(connection::unconnected);
    if (asks) {
        pair_of(all_).fencing.peer_lost();
    }
    cleaning_up_ = false;
    start_connecting();
}

void state_changes::disconnect_at_once(std::string_view reason, parting how) {
    if (cleaning_up_ || peer_of(all_).common.connection == connection::standalone) {
        return;
    }
    cleaning_up_ = true;
    peer_of(all_).parted = how;
    if (!reason.empty()) {
        all_.log(log_level::error, fmt::format("giving up the connection: {}", reason));
    }
    const bool was_primary = all_.common.role == role::primary;
    if (peer_of(all_).common.connection != connection::disconnecting) {
        set_connection(connection::disconnecting);
    }
    clean_up_link();
    if (was_primary && pair_of(all_).fencing.needs_answer()) {
        pair_of(all_).fencing.peer_lost();
    }
    set_connection(connection::standalone);
    peer_of(all_).has_net = false;
    cleaning_up_ = false;
}

static bool has_overdue_peer_write(const machinery& all, const volume& target) {
    const peer_request* const oldest =
        *std::ranges::find_if(target.peer_requests, &peer_request::is_write);
    return oldest != nullptr &&
           all.now() >= oldest->begun + deciseconds(peer_of(all).net.timeout_ds);
}

// With each new connection, a hung disk would stall the Primary for timeout x ko-count again.
static void open_link_when_disks_answer(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (has_overdue_peer_write(all, *each)) {
            all.log(log_level::warning, *each,
                    "The local disk has not completed the peer's writes. This node connects again "
                    "when it has, or after drbdadm detach --force");
            peer_writes::when_written(*each, [&all] {
                all.defer([&all] {
                    if (peer_of(all).common.connection == connection::wf_connection &&
                        !peer_of(all).link.up) {
                        peer_of(all).sockets.close_link(); // a connect may have come in between
                        open_link_when_disks_answer(all);
                    }
                });
            });
            return;
        }
    }
    peer_of(all).sockets.open_link(peer_of(all).net);
}

void state_changes::start_connecting() {
    if (peer_of(all_).common.connection == connection::unconnected) {
        set_connection(connection::wf_connection);
        open_link_when_disks_answer(all_);
    }
}

} // namespace lockstep::replica
