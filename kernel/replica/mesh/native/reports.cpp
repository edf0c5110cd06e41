#include "kernel/replica/mesh/native/reports.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/core/integrity/awaited_discards.hpp"
#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/pass_on.hpp"
#include "kernel/replica/mesh/common/primary_path.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/dry_run.hpp"
#include "kernel/replica/mesh/native/election.hpp"
#include "kernel/replica/mesh/native/invalidation.hpp"
#include "kernel/replica/mesh/native/leader.hpp"
#include "kernel/replica/mesh/native/overdue_reports.hpp"
#include "kernel/replica/mesh/native/resyncs.hpp"

namespace lockstep::replica::mesh::native {

using wire::command;

// The leader learns of these marks when the verify result is repaired, or the resync ends.
static bool keeps_marks(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    const node_mask both = own_bit(device) | bit_of(peer_device);
    return (peer_device.has_differences && is_member(device)) ||
           (is_syncing(peer_device.state.connection) &&
            (state_of(device).membership.in_step & both) == both &&
            is_written_by_third(peer_device));
}

report native_protocol::own_report(const volume& device) const {
    const volume_state& own = state_of(device);
    report made{.lineage = state::blank_lineage};
    made.roster = own.membership.id;
    made.to_you.roster_seen = sets_of(device).own_seen;
    made.is_witness = own.is_tie_breaker;
    if (device.has_disk() || relays_generation(device)) {
        made.lineage = own.lineage;
        made.voters = own.voters;
    }
    if (!device.has_disk()) {
        if (device.owner->reports_as_drbd_9 && device.state.disk == disk::failed &&
            device.io_error_seen) {
            made.disk = static_cast<std::uint8_t>(disk::failed);
        }
        return made;
    }
    made.bases = own.bases;
    made.defers_resync = defers_resync(device);
    made.position = is_member(device) ? 0 : own.position;
    made.size_sectors = device.size_sectors;
    made.capacity_sectors = own.capacity_sectors;
    made.block_bytes = device.logical_block_bytes;
    made.disk = static_cast<std::uint8_t>(device.state.disk);
    for (const peer_volume* each : device.at) {
        made.marked |= each->bits().weight() != 0 && !keeps_marks(*each) ? bit_of(*each) : 0;
        made.source |= is_ready_for_writes(*each) ? bit_of(*each) : 0;
    }
    return made;
}

static void send_report(peer_volume& peer_device) {
    peer& remote = peer_device.peer;
    peer_volume_state& known = state_of(peer_device);
    peer_volume_exchange& exchange = exchange_of(peer_device);
    const state::peer_part& now = peer_device.state;
    report next = state_of(peer_device.own).stored.last();
    next.to_you = {.roster_seen = exchange.set_received,
                   .run = exchange.run_id,
                   .end_position = exchange.end_position,
                   .replication =
                       static_cast<std::uint8_t>(state::with_pause(now.connection, false)),
                   .is_ready = known.step == step::ready,
                   .pauses = now.sync_paused_user || now.sync_paused_after,
                   .is_equal = is_equal_at_rest(peer_device),
                   .is_left_out = is_left_out(peer_device),
                   .skips_sync = known.skips_sync,
                   .has_no_vote = peer_device.has_no_vote,
                   .invalidates = exchange.invalidates,
                   .keeps_bitmap = exchange.keeps_bitmap,
                   .is_indirect = known.is_indirect};
    if (next == exchange.sent || !can_send(remote.all)) {
        return;
    }
    known.skips_sync = false;
    // This report may end the need for --discard-my-data.
    schedule_of(remote).changed_if(remote.handshake.discard_my_data());
    if (!exchange.sent || has_disk(next) != has_disk(*exchange.sent)) {
        remote.all.checkpoints.introduce(peer_device);
    }
    if (!std::exchange(exchange.sent, next)) {
        remote.handshake.send_sync_settings(peer_device);
    }
    remote.link.send(channel::data, peer_device.number, command::replica_report, next);
}

void send_reports(peer& remote) {
    if (!remote.is_connected()) {
        return;
    }
    if (remote.handshake.is_tentative()) {
        drive_dry_run(remote);
        return;
    }
    const machinery& resource = remote.all;
    std::optional<wire::node_report>& sent = exchange_of(remote).sent;
    if (sent && sent->parts) {
        return;
    }
    role_state& role = role_of(resource);
    wire::node_report next{role.own_id(), role.voted_id(), role.is_primary(),
                           remote.handshake.discard_my_data()};
    next.primary_path = path_to_primary(resource);
    next.forwards = is_forwarder(resource);
    const auto send = [&] {
        if (std::exchange(sent, next) != next) {
            remote.link.send(channel::data, wire::whole_resource, command::node_report, next);
        }
    };
    send();
    remote.each_volume([](peer_volume& each) {
        if (state_of(each.own).stored.is_current() && each.peer.is_connected()) {
            send_report(each);
        }
    });
    // The disconnect comes last, because the reports may say why.
    if (is_disconnecting(remote) && is_stored(resource)) {
        next.parts = true;
        next.leaves_outdated = is_our_leader(remote) && leaves_outdated(resource);
        send();
    }
}

void report_removal(volume& device) {
    report gone;
    gone.is_gone = true;
    for (peer_volume* each : device.at) {
        if (each->peer.is_connected()) {
            each->peer.link.send(channel::data, device.number, command::replica_report, gone);
        }
    }
}

void node_report_received(peer& sender, const wire::node_report& received) {
    const wire::node_report before =
        std::exchange(state_of(sender).received, received).value_or(wire::node_report{});
    const state::role role =
        received.is_primary || received.forwards ? role::primary : role::secondary;
    sender.common.peer_role = role;
    sender.each_volume([role](peer_volume& each) {
        state::peer_part next = each.state;
        next.peer_role = role;
        state_of(each).is_ahead &= role == role::primary;
        set_state(each, next);
    });
    if (received.discards) { // the next report may already withdraw that
        sender.each_volume(stop_awaiting_discard);
    }
    if (before.primary_path != received.primary_path) {
        sender.all.world.changed(); // may_promote depends on it
    }
    if (received.backed != before.backed) {
        expect_new_reports(sender);
    }
    choose_leader(sender.all);
    // A peer that has lost our leader may only have noticed its death first.
    peer* const leader = leader_of(sender);
    if (leader != nullptr && received.backed != before.backed && !has_same_vote(sender)) {
        leader->keepalive.probe();
    }
    if (received.parts) {
        accept_disconnect(sender);
    }
}

// A resize and new-current-uuid advance a disk without a write. Data change only in a replica set
// or by a resync, and the peer would have reported either in between.
static void carry_cache_forward(volume& device, const report& before, const report& received) {
    const auto is_at_rest = [](const report& each) {
        return each.roster == 0 && reports_up_to_date(each);
    };
    if (device.use.version == version_of(before) && is_at_rest(before) && is_at_rest(received) &&
        is_ahead(received, before)) {
        device.use.version = version_of(received);
    }
}

void report_received(peer_volume& sender, const report& received) {
    fencing& fence = node_of(sender).fencing;
    if (received.is_gone || !state_of(sender.peer).received) {
        if (received.is_gone) {
            fence.peer_removed_volume(sender);
        }
        forget_reports(sender, connection::wf_report_params);
        return;
    }
    peer_volume_state& known = state_of(sender);
    peer_volume_exchange& exchange = exchange_of(sender);
    const bool is_invalidated =
        received.to_you.invalidates && !(known.received && known.received->to_you.invalidates);
    exchange.invalidates &= disk_of(received) != disk::inconsistent;
    if (const auto before = std::exchange(known.received, received)) {
        carry_cache_forward(sender.own, *before, received);
    } else {
        exchange.sent.reset(); // the peer may not have had the volume then
    }
    exchange.may_skip_sync &=
        has_disk(received) && is_blank(received.lineage) && received.to_you.run == 0;
    exchange.report_owed_since = never;
    fence.set_shown_as_fenced(sender, false);
    known.is_behind &= received.roster != 0;
    state::peer_part next = sender.state;
    next.connection = std::max(next.connection, connection::connected);
    next.peer_disk = peer_disk_of(sender, received);
    next.sync_paused_peer = received.to_you.pauses;
    set_state(sender, next);
    if (is_invalidated) {
        invalidate_requested(sender);
    }
    if (received.to_you.skips_sync) {
        accept_skipped_sync(sender);
    }
    if (leader_volume* const led = led_volume(sender.own)) {
        led->owes_in_sync_notice = true;
    }
}

} // namespace lockstep::replica::mesh::native
