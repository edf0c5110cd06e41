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

void copy_counters(const replica::volume_status& from, replica::peer_id id, volume_snapshot& into) {
    const replica::peer_volume_status& there = from.at[id];
    into.sent_kib = there.sent_kib;
    into.received_kib = there.received_kib;
    into.written_kib = from.written_kib;
    into.read_kib = from.read_kib;
    into.al_writes = from.al_writes;
    into.bm_writes = from.bm_writes;
    into.lower_pending = from.lower_pending;
    into.pending = there.pending;
    into.unacked = there.unacked;
    into.log_pending = from.log_pending;
    into.upper_pending = from.upper_pending;
    into.application_in_flight_sectors = there.application_in_flight_sectors;
    into.resync_in_flight_sectors = there.resync_in_flight_sectors;
    into.epochs = from.epochs;
    into.was_degraded = from.was_degraded;
    into.write_ordering = from.write_ordering;
    into.out_of_sync_kib = there.out_of_sync_kib;
    into.has_differences = there.has_differences;
    into.changed_since = there.changed_since;
    into.peer_changed_since = there.peer_changes.since;
    into.peer_changed_kib = there.peer_changes.blocks * 4;
    into.peer_reported_at = there.peer_changes.reported_at;
    into.al_suspended = from.al_suspended;
    into.congested = there.congested;
}

volume_snapshot to_snapshot(const replica::volume_status& from, replica::peer_id id) {
    volume_snapshot made;
    made.volume = from.volume;
    made.minor = from.minor;
    made.state = from.state_towards(id);
    made.is_detaching = from.is_detaching;
    made.has_quorum = from.has_quorum;
    made.attached = from.attached;
    made.disk = from.disk_options;
    made.size_sectors = from.size_sectors;
    made.current_uuid = from.current_uuid;
    made.bitmap_uuid = from.at[id].bitmap_uuid;
    made.history_uuid[0] = from.history_uuid[0];
    made.history_uuid[1] = from.history_uuid[1];
    made.metadata_flags = from.metadata_flags;
    copy_counters(from, id, made);
    made.progress = to_snapshot(from.at[id].progress);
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

snapshot to_snapshot(const replica::resource_status& status,
                     const std::map<std::uint32_t, volume_place>& places,
                     const std::string& local_address, const std::string& peer_address,
                     replica::peer_id id) {
    const replica::peer_status& peer = status.peers[id];
    snapshot made;
    made.resource = status.name;
    made.role = status.role;
    made.peer_role = peer.role;
    made.connection = peer.connection;
    made.suspended_user = status.suspended_user;
    made.suspended_no_data = status.suspended_no_data;
    made.suspended_fencing = status.suspended_fencing;
    made.suspended_quorum = status.suspended_quorum;
    made.fails_io = status.fails_io;
    made.knows_primary = status.knows_primary;
    made.is_mesh = status.is_mesh;
    made.is_auto_promoted = status.is_auto_promoted;
    made.has_net = peer.has_net;
    made.link = peer.link;
    if (peer.connection == state::connection::standalone) {
        made.gave_up = word_of(peer.parted);
    }
    if (peer.has_net) {
        made.local_address = local_address;
        made.peer_address = peer_address;
    }
    made.net = peer.net;
    made.is_encrypted = peer.is_encrypted;
    made.security_warning = peer.security_warning;
    made.options = status.resource;
    made.wire_version = peer.protocol_version;
    made.peer_is_lockstep = peer.is_lockstep;
    made.read_lease_ms = peer.read_lease_ms;
    made.peer_was_met = peer.peer_read_lease_ms.has_value();
    made.peer_read_lease_ms = peer.peer_read_lease_ms.value_or(0);
    for (const replica::volume_status& volume : status.volumes) {
        volume_snapshot shown = to_snapshot(volume, id);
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
