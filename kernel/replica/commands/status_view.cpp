// Gathers what status shows from the mechanisms.

#include "kernel/replica/assembly.hpp"
#include "kernel/replica/core/integrity/awaited_discards.hpp"
#include "kernel/replica/machinery/waiting_reasons.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::replica {
namespace {

progress_status progress_of(const peer_volume& there) {
    progress_status out;
    const auto now = there.state.connection;
    if (!is_running(now) || there.own.disk == nullptr) {
        return out;
    }
    const bool verify = is_verify(now);
    const std::uint64_t left = verify ? there.run.left_bits : there.bits().weight();
    const auto progress =
        there.marks.progress(there.peer.all.now(), std::min(left, there.marks.total_bits()));
    out.running = true;
    out.total_bits = there.marks.total_bits();
    out.left_bits = progress.left_bits;
    out.failed_bits = there.run.failed_bits;
    out.done_permille = progress.done_permille;
    out.seconds_left = progress.seconds_left;
    out.speed_kib = progress.speed_kib;
    out.average_kib = progress.average_kib;
    out.want_kib =
        now == connection::sync_target || now == connection::verify_s ? there.pace.want_kib() : 0;
    out.stalled = progress.stalled;
    out.seconds_running = progress.seconds_running;
    out.seconds_paused = progress.seconds_paused;
    return out;
}

peer_volume_status view_peer_volume(const peer_volume& there) {
    peer_volume_status out;
    out.state = there.state;
    out.bitmap_uuid = there.own.disk != nullptr ? there.own.disk->super.uuids.bitmap : 0;
    out.out_of_sync_kib = there.own.disk != nullptr ? there.bits().weight() * 4 : 0;
    out.has_differences = out.out_of_sync_kib != 0 && there.has_differences;
    out.changed_since = changed_since(there);
    out.peer_changes = there.peer_changes;
    out.sent_kib = there.counters.sent_sectors / 2;
    out.received_kib = there.counters.received_sectors / 2;
    out.pending = there.counters.net_pending + there.run.in_flight;
    out.unacked = there.counters.unacked;
    out.application_in_flight_sectors = there.application_in_flight_sectors;
    out.resync_in_flight_sectors = there.run.in_flight_sectors;
    out.congested = there.peer.link.queued_bytes(channel::data) > (1U << 20);
    const wire::lag_notice lag = there.lag.lag();
    out.lag_bytes = lag.bytes;
    out.lag_ms = lag.milliseconds;
    out.progress = progress_of(there);
    return out;
}

peer_status view_peer(const peer& other) {
    peer_status out;
    out.role = other.common.peer_role;
    out.connection = other.common.connection;
    out.node_id = other.is_configured ? std::optional(other.node_ids->peer) : std::nullopt;
    out.has_net = other.has_net;
    out.link = other.link.serial;
    out.parted = other.parted;
    out.peer_copy = other.copies.peer_copy();
    out.awaits_discard = other.any_volume(awaits_discard);
    out.net = other.net;
    out.is_encrypted = other.security.is_encrypted();
    out.security_warning = other.security.warning();
    out.peer_read_lease_ms = other.lease.peer_length_ms();
    if (other.link.up && other.link.rules.version >= wire::version_min) {
        out.protocol_version = other.link.rules.version;
        out.features = other.link.rules.features;
        out.is_lockstep = other.handshake.peer_is_lockstep();
    }
    return out;
}

volume_status view_volume(const machinery& all, const volume& target) {
    volume_status out;
    out.volume = target.number;
    out.minor = target.minor;
    out.state = target.state;
    out.is_detaching = target.state.disk == disk::failed && !target.io_error_seen;
    out.at.values.resize(target.at.size());
    for (const peer_volume* each : target.at) {
        out.at[each->peer.id] = view_peer_volume(*each);
    }
    out.may_be_open = target.use.may_be_open;
    out.is_stale = target.use.is_stale;
    out.disk_options = target.options;
    out.was_degraded = target.was_degraded;
    out.attached = target.disk != nullptr && target.attaching == nullptr;
    out.size_sectors = target.size_sectors;
    out.logical_block_bytes = target.logical_block_bytes;
    out.write_ordering = target.options.disk_flushes ? 'f' : 'd'; // whatever disk-drain says
    out.al_suspended = target.log_suspended;
    if (target.disk != nullptr) {
        const auto& super = target.disk->super;
        out.can_discard = target.disk->frees_space();
        out.current_uuid = super.uuids.current;
        out.bitmap_uuid = super.uuids.bitmap;
        out.history_uuid[0] = super.uuids.history[0];
        out.history_uuid[1] = super.uuids.history[1];
        out.device_uuid = super.device_uuid;
        out.metadata_flags = super.flags;
        out.rollback_id = target.disk->checkpoint_block.rollback_id;
        out.complete_until = target.disk->checkpoint_block.complete_until;
        out.al_writes = target.disk->log_writes;
        out.bm_writes = target.disk->bitmap_writes;
    }
    out.written_kib = target.counters.written_sectors / 2;
    out.read_kib = target.counters.read_sectors / 2;
    out.lower_pending = target.counters.local_pending;
    out.log_pending = static_cast<std::uint32_t>(
        target.waiting_log.size() + target.waiting_slot.size() + target.peer_waiting_log.size());
    out.upper_pending = target.counters.application;
    out.epochs = 1;
    for (const peer* each : all.peers) {
        out.epochs = std::max<std::uint32_t>(out.epochs, each->epochs.open());
    }
    out.waiting_for = operation_reason(target);
    return out;
}

} // namespace

resource_status resource::status() const {
    const machinery& all = *parts_;
    resource_status out;
    out.name = all.name;
    out.role = all.common.role;
    out.suspended = all.common.suspended();
    out.suspended_user = all.common.suspended_user;
    out.suspended_no_data = all.common.suspended_no_data;
    out.suspended_fencing = all.common.suspended_fencing;
    out.is_auto_promoted = all.access.is_automatic_primary();
    out.peers.values.resize(all.peers.size());
    for (const replica::peer* each : all.peers) {
        out.peers[each->id] = view_peer(*each);
    }
    out.resource = all.resource_options;
    out.copy = all.rollback.status();
    for (const auto& [number, each] : all.volumes) {
        out.volumes.push_back(view_volume(all, *each));
        out.fails_io |= each->use.is_revoked || each->write_back.has_failed();
    }
    all.plane->describe(out);
    for (volume_status& each : out.volumes) {
        if (each.is_stale) {
            each.waiting_for = "I/O fails until all users have closed the device; the log says why";
        }
    }
    return out;
}

} // namespace lockstep::replica
