#include "kernel/control/binding/resource_target.hpp"

namespace lockstep::control {

namespace {

progress_snapshot to_snapshot(const replica::progress_status& from) {
    progress_snapshot made;
    made.running = from.running;
    made.total_bits = from.total_bits;
    made.left_bits = from.left_bits;
    made.done_permille = from.done_permille;
    made.seconds_left = from.seconds_left;
    made.speed_kib = from.speed_kib;
    made.average_kib = from.average_kib;
    made.want_kib = from.want_kib;
    made.stalled = from.stalled;
    return made;
}

peer_device_snapshot to_peer_device(const replica::volume_status& volume, replica::peer_id id) {
    const replica::peer_volume_status& from = volume.at[id];
    peer_device_snapshot made;
    made.volume = volume.volume;
    made.state = from.state;
    made.bitmap_uuid = from.bitmap_uuid;
    made.sent_kib = from.sent_kib;
    made.received_kib = from.received_kib;
    made.pending = from.pending;
    made.unacked = from.unacked;
    made.application_in_flight_sectors = from.application_in_flight_sectors;
    made.resync_in_flight_sectors = from.resync_in_flight_sectors;
    made.out_of_sync_kib = from.out_of_sync_kib;
    made.has_differences = from.has_differences;
    made.changed_since = from.changed_since;
    made.peer_changed_since = from.peer_changes.since;
    made.peer_changed_kib = from.peer_changes.blocks * 4;
    made.peer_reported_at = from.peer_changes.reported_at;
    made.lag_bytes = from.lag_bytes;
    made.lag_ms = from.lag_ms;
    made.congested = from.congested;
    made.progress = to_snapshot(from.progress);
    return made;
}

volume_snapshot to_snapshot(const replica::volume_status& from) {
    volume_snapshot made;
    made.volume = from.volume;
    made.minor = from.minor;
    made.state = from.state;
    made.is_detaching = from.is_detaching;
    made.has_quorum = from.has_quorum;
    made.needed_voters = from.needed_voters;
    made.absent_voters = from.absent_voters;
    made.excused_voters = from.excused_voters;
    made.rollback_id = from.rollback_id;
    made.complete_until = from.complete_until;
    made.may_lack_writes = from.may_lack_writes;
    made.attached = from.attached;
    made.disk = from.disk_options;
    made.size_sectors = from.size_sectors;
    made.current_uuid = from.current_uuid;
    made.history_uuid[0] = from.history_uuid[0];
    made.history_uuid[1] = from.history_uuid[1];
    made.metadata_flags = from.metadata_flags;
    made.written_kib = from.written_kib;
    made.read_kib = from.read_kib;
    made.al_writes = from.al_writes;
    made.bm_writes = from.bm_writes;
    made.lower_pending = from.lower_pending;
    made.log_pending = from.log_pending;
    made.upper_pending = from.upper_pending;
    made.epochs = from.epochs;
    made.was_degraded = from.was_degraded;
    made.write_ordering = from.write_ordering;
    made.al_suspended = from.al_suspended;
    made.waiting_for = from.waiting_for;
    return made;
}

std::string word_of(replica::parting how) {
    return how == replica::parting::refused       ? "yes"
           : how == replica::parting::split_brain ? "split-brain"
           : how == replica::parting::superseded  ? "superseded"
                                                  : "no";
}

} // namespace

connection_snapshot to_connection(const replica::resource_status& status, replica::peer_id id) {
    const replica::peer_status& peer = status.peers[id];
    connection_snapshot made;
    made.peer_role = peer.role;
    made.state = peer.connection;
    made.has_net = peer.has_net;
    made.link = peer.link;
    if (peer.connection == state::connection::standalone) {
        made.gave_up = word_of(peer.parted);
    }
    made.net = peer.net;
    made.peer_copy = peer.peer_copy;
    made.awaits_discard = peer.awaits_discard;
    made.is_encrypted = peer.is_encrypted;
    made.security_warning = peer.security_warning;
    made.wire_version = peer.protocol_version;
    made.peer_is_lockstep = peer.is_lockstep;
    made.read_lease_ms = peer.read_lease_ms;
    made.peer_was_met = peer.peer_read_lease_ms.has_value();
    made.peer_read_lease_ms = peer.peer_read_lease_ms.value_or(0);
    for (const replica::volume_status& volume : status.volumes) {
        made.peer_devices.push_back(to_peer_device(volume, id));
    }
    return made;
}

snapshot to_snapshot(const replica::resource_status& status,
                     const std::map<std::uint32_t, volume_place>& places) {
    snapshot made;
    made.resource = status.name;
    made.role = status.role;
    made.suspended_user = status.suspended_user;
    made.suspended_no_data = status.suspended_no_data;
    made.suspended_fencing = status.suspended_fencing;
    made.suspended_quorum = status.suspended_quorum;
    made.fails_io = status.fails_io;
    made.knows_primary = status.knows_primary;
    made.is_mesh = status.is_mesh;
    made.copy = status.copy;
    made.is_auto_promoted = status.is_auto_promoted;
    made.options = status.resource;
    for (const replica::volume_status& volume : status.volumes) {
        volume_snapshot shown = to_snapshot(volume);
        const auto place = places.find(volume.volume);
        if (place != places.end() && volume.attached) {
            shown.backing_device = place->second.backing_device;
            shown.meta_device = place->second.meta_device;
            shown.meta_index = place->second.meta_index;
        }
        made.volumes.push_back(std::move(shown));
    }
    return made;
}

} // namespace lockstep::control
