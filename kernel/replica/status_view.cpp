#include "kernel/replica/status_view.hpp"

#include <fmt/format.h>

#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/reported_state.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {
namespace {

// Earlier writes are waited for whatever disk-drain says.
char write_ordering_of(const volume& target) {
    return target.options.disk_flushes ? 'f' : 'd';
}

bool has_progress(state::connection value) {
    using state::connection;
    return value == connection::sync_source || value == connection::sync_target ||
           value == connection::paused_sync_s || value == connection::paused_sync_t ||
           is_verify(value);
}

bool lacks_quorum(const volume& target) {
    if (target.owner->forwards()) {
        return target.owner->mesh->forwarding.is_blocked &&
               target.owner->resource_options.quorum != options::node_count::off;
    }
    return target.state.role == state::role::primary && target.mesh && !target.mesh->has_quorum;
}

std::string waiting_for(const machinery& all, const volume& target) {
    if (target.use.is_stale) {
        return "I/O fails until all users have closed the device; the log says why";
    }
    if (all.mesh ? all.mesh->is_superseded
                 : target.state.suspended_fencing && all.pair->fencing.superseded()) {
        return "frozen: another node has newer data; stop the users of the device and demote this "
               "node";
    }
    if (all.forwards() && all.mesh->forwarding.has_lost_data) {
        return "the other Primary lacks writes of this node; stop the users of the device and "
               "demote this node";
    }
    if (all.forwards() && all.mesh->candidacy) {
        return "the other Primary is gone; waiting for its return, or for quorum and fencing";
    }
    if (lacks_quorum(target)) {
        return "no quorum: too few of the other nodes are connected";
    }
    if (target.state.suspended_fencing) {
        return (all.mesh ? all.mesh->fence.handler_runs : all.pair->fencing.asking())
                   ? "waiting for the fence-peer handler"
                   : "frozen: the fence-peer handler gave no usable answer; "
                     "connect the peer or use resume-io";
    }
    if (target.state.suspended_no_data) {
        return "frozen: no good copy of the data is reachable; attach a disk, connect the peer or "
               "use resume-io";
    }
    if (target.state.suspended_user) {
        return "frozen by suspend-io; use resume-io";
    }
    if (all.mesh && target.mesh->office.roster.in_step != 0 &&
        target.mesh->office.service == mesh::service::waits) {
        return "waiting for the other nodes to store the new replica set";
    }
    if (all.mesh ? !all.mesh->held_reads.empty() : all.pair->reads.holds(target)) {
        return "reads wait for the peer to answer (read lease)";
    }
    if (all.mesh && all.now() < target.mesh->resync_not_before &&
        !target.has_disk(state::disk::up_to_date)) {
        return "the disk keeps failing, so its resync is delayed; replace it, or detach and attach "
               "it";
    }
    if (target.failing_handler) {
        return "waiting for the local-io-error handler";
    }
    if (target.at_peer.run.helper_running) {
        return "waiting for the before-resync handler";
    }
    if (target.at_peer.state.sync_paused_after) {
        return fmt::format("the resync of minor {} goes first (resync-after)",
                           target.options.resync_after);
    }
    if (target.attaching != nullptr) {
        return "reading the metadata";
    }
    if (target.move != nullptr) {
        if (target.move->log_options) {
            return "a new activity log waits for the requests under way";
        }
        return target.move->now == metadata_move_job::phase::draining
                   ? "a change of the size waits for the requests under way"
                   : "the size is changing";
    }
    if (target.context.pauses_for_size(target)) {
        return "the size is changing";
    }
    if (target.state.disk == state::disk::failed && target.disk != nullptr) {
        return fmt::format("waiting for {} requests of the failed disk",
                           target.disk->outstanding());
    }
    if (!target.waiting_written.empty()) {
        return "waiting for the local disk to complete the peer's writes";
    }
    if (all.plane->disks.prepares_detach(target)) {
        return "a detach waits for the peer's disk to complete all writes";
    }
    if (!all.mesh && all.pair->commands.waiting()) {
        return "waiting for the peer to answer a state change";
    }
    if (target.at_peer.bitmap_out || target.at_peer.bitmap_in) {
        return "exchanging bitmaps";
    }
    return {};
}

progress_status progress_of(const peer_volume& there) {
    using state::connection;
    progress_status out;
    const auto now = there.state.connection;
    if (!has_progress(now) || there.own.disk == nullptr) {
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

// Those of a resync or a connection that has ended are never answered.
std::uint32_t requests_of(const peer_volume& there) {
    std::uint32_t count = 0;
    const auto& requests = there.own.peer_requests;
    for (peer_request* each = requests.front(); each != nullptr; each = requests.after(*each)) {
        const bool is_owed = each->target == &there && there.peer.requests.current(*each);
        count += is_owed && !peer_requests::is_asked(each->interval) ? 1 : 0;
    }
    return count;
}

peer_volume_status view_peer_volume(const peer_volume& there) {
    peer_volume_status out;
    out.state = there.peer.all.mesh ? mesh::reported_state(there) : there.state;
    if (there.own.disk != nullptr) {
        out.bitmap_uuid = there.peer.all.mesh && there.own.has_disk() && there.peer.node_ids
                              ? there.own.disk->stored_form()
                                    .records()
                                    .peers.at(there.peer.node_ids->peer)
                                    .bitmap_uuid
                              : there.own.disk->super.uuids.bitmap;
    }
    out.out_of_sync_kib = there.own.disk != nullptr ? there.bits().weight() * 4 : 0;
    out.has_differences =
        out.out_of_sync_kib != 0 &&
        (there.peer.all.mesh ? there.has_differences
                             : there.own.disk->super.has(format::md_flag::has_differences));
    out.changed_since = changed_since(there);
    out.peer_changes = there.peer_changes;
    out.sent_kib = there.counters.sent_sectors / 2;
    out.received_kib = there.counters.received_sectors / 2;
    out.pending = there.counters.net_pending + there.run.in_flight;
    out.unacked = there.peer.all.mesh ? requests_of(there) : there.counters.unacked;
    out.application_in_flight_sectors = there.application_in_flight_sectors;
    out.resync_in_flight_sectors = there.run.in_flight_sectors;
    out.congested = there.peer.link.queued_bytes(channel::data) > (1U << 20);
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
    out.net = other.net;
    out.is_encrypted = other.security.is_encrypted();
    out.security_warning = other.security.warning();
    out.read_lease_ms = other.all.mesh ? 0 : other.all.pair->reads.in_force_ms();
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
    out.state = all.mesh ? mesh::reported_state(target) : target.state;
    out.lacks_data =
        all.mesh && (target.mesh->office.lacks_data || target.mesh->office.is_unreadable ||
                     all.mesh->is_superseded || all.mesh->forwarding.has_lost_data);
    out.is_detaching = target.state.disk == state::disk::failed && !target.io_error_seen;
    out.has_quorum = !all.mesh || (target.mesh->has_quorum && !lacks_quorum(target));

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
    out.write_ordering = write_ordering_of(target);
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
        out.al_writes = target.disk->log_writes;
        out.bm_writes = target.disk->bitmap_writes;
    }
    out.written_kib = target.counters.written_sectors / 2;
    out.read_kib = target.counters.read_sectors / 2;
    out.lower_pending = target.counters.local_pending;
    out.log_pending = static_cast<std::uint32_t>(
        target.waiting_log.size() + target.waiting_slot.size() + target.peer_waiting_log.size());
    out.upper_pending = target.counters.application;
    out.epochs = std::max<std::uint32_t>(1, all.peer.epochs.open());
    out.waiting_for = waiting_for(all, target);
    return out;
}

} // namespace

resource_status view_status(const machinery& all) {
    resource_status out;
    out.name = all.name;
    out.role = all.mesh ? mesh::reported_role(all) : all.common.role;
    out.suspended = all.common.suspended();
    out.suspended_user = all.common.suspended_user;
    out.suspended_no_data = all.common.suspended_no_data;
    out.suspended_fencing =
        all.common.suspended_fencing || (all.mesh && mesh::reports_fencing(all));
    out.suspended |= out.suspended_fencing;
    out.is_auto_promoted = all.access.is_automatic_primary();
    out.is_mesh = all.mesh != nullptr;
    out.knows_primary = all.mesh && mesh::knows_primary(all);
    out.fails_io = all.mesh && all.mesh->is_superseded &&
                   all.resource_options.on_suspended_primary_outdated ==
                       options::on_outdated_primary::force_secondary;
    out.peers.values.resize(all.peers.size());
    for (const peer* each : all.peers) {
        out.peers[each->id] = view_peer(*each);
    }
    out.resource = all.resource_options;
    for (const auto& [number, each] : all.volumes) {
        out.volumes.push_back(view_volume(all, *each));
        out.fails_io |= each->use.is_revoked;
        out.suspended_quorum |=
            lacks_quorum(*each) && !out.fails_io &&
            all.resource_options.on_no_quorum == options::on_no_data::suspend_io;
        out.suspended |= out.suspended_quorum;
    }
    return out;
}

} // namespace lockstep::replica
