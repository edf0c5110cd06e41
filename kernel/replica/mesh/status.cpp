// What status and events2 show for a mesh.
#include "kernel/base/marker.hpp"
#include "kernel/replica/machinery/waiting_reasons.hpp"
#include "kernel/replica/mesh/common/primary_path.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {

static state::peer_part shown_state(const peer_volume& peer_device) {
    state::peer_part shown = peer_device.state;
    if (state_of(peer_device).is_behind) {
        shown.connection = connection::ahead;
    } else if (state_of(peer_device).is_ahead && shown.connection == connection::connected) {
        shown.connection = connection::behind;
    }
    return protocol_of(peer_device).shown_state(peer_device, shown);
}

static state::own_part shown_state(const volume& device) {
    state::own_part shown = device.state;
    shown.role = is_forwarder(device) ? role::primary : shown.role;
    if (device.owner->reports_as_drbd_9 && shown.disk == disk::consistent &&
        has_distant_primary(*device.owner)) {
        shown.disk = disk::outdated;
    }
    return shown;
}

static state::role shown_role(const machinery& resource) {
    const candidacy* const attempt = role_of(resource).candidacy();
    return is_forwarder(resource) ||
                   (resource.reports_as_drbd_9 && attempt != nullptr && attempt->has_won)
               ? role::primary
               : resource.common.role;
}

static bool lacks_quorum(const volume& device) {
    if (const forwarder* const self = role_of(device).as_forwarder()) {
        return self->is_blocked &&
               device.owner->resource_options.quorum != options::node_count::off;
    }
    return is_primary(device) && !state_of(device).has_quorum;
}

static bool lacks_data(const volume& device) {
    role_state& role = role_of(device);
    return role.view(device).lacks_data || role.view(device).is_unreadable ||
           is_superseded(device) ||
           (role.as_forwarder() != nullptr && role.as_forwarder()->has_lost_data);
}

static std::string_view most_urgent_reason(const volume& device) {
    const forwarder* const forwarding = role_of(device).as_forwarder();
    if (is_superseded(device)) {
        return superseded_reason;
    }
    if (forwarding != nullptr && forwarding->has_lost_data) {
        return "the other Primary lacks writes of this node; stop the users of the device and "
               "demote this node";
    }
    if (forwarding != nullptr && forwarding->attempt && !forwarding->attempt->has_won) {
        return "the other Primary is gone; waiting for its return, or for quorum and fencing";
    }
    if (lacks_quorum(device)) {
        return "no quorum: too few of the other nodes are connected";
    }
    if (device.state.suspended()) {
        return suspension_reason(device, node_of(device).fencing.handler_runs());
    }
    if (node_of(device).forwarding.is_stalled()) {
        return "waiting for the other Primary, which carries out this node's requests; its status "
               "says why";
    }
    // A Primary that has served nothing yet is not suspended meanwhile.
    if (role_of(device).view(device).lacks_data && service_of(device) == service::waits) {
        marker("new-primary-waits-for-data");
        return "no disk with the current data is reachable; attach a disk or connect a peer";
    }
    if (led_set(device).announced().in_step != 0 && service_of(device) == service::waits) {
        return "waiting for the other nodes to store the new replica set";
    }
    if (node_of(device).lease.holds_reads()) {
        return read_lease_reason;
    }
    if (device.owner->now() < state_of(device).resync_not_before &&
        !device.has_disk(disk::up_to_date)) {
        return "the disk keeps failing, so its resync is delayed; replace it, or detach and attach "
               "it";
    }
    return {};
}

// The requests of a resync or a connection that has ended are never answered.
static std::uint32_t unanswered_requests(const peer_volume& peer_device) {
    std::uint32_t count = 0;
    for (peer_request* each : peer_device.own.peer_requests) {
        const bool is_owed =
            each->target == &peer_device && peer_device.peer.requests.current(*each);
        count += is_owed && !peer_requests::is_asked(each->interval) ? 1 : 0;
    }
    return count;
}

static void describe(const volume& device, volume_status& shown) {
    shown.state = shown_state(device);
    shown.lacks_data = lacks_data(device);
    shown.may_lack_writes = device.has_disk(disk::consistent) && !is_primary(device) &&
                            !is_member(device) && state::is_trailing(state_of(device).position);
    shown.has_quorum = state_of(device).has_quorum && !lacks_quorum(device);
    const quorum_forecast forecast = forecast_quorum(device);
    shown.needed_voters = static_cast<std::uint32_t>(forecast.needed);
    shown.absent_voters = static_cast<std::uint32_t>(forecast.absent);
    shown.excused_voters =
        static_cast<std::uint32_t>(forecast.absent & state_of(device).left_outdated);
    if (const std::string_view why = most_urgent_reason(device); !why.empty()) {
        shown.waiting_for = why;
    }
    for (const peer_volume* each : device.at) {
        peer_volume_status& of_peer = shown.at[each->peer.id];
        of_peer.state = shown_state(*each);
        of_peer.unacked = unanswered_requests(*each);
        if (device.has_disk() && each->peer.node_ids) {
            of_peer.bitmap_uuid = device.disk->stored_form()
                                      .records()
                                      .peers.at(each->peer.node_ids->peer)
                                      .bitmap_uuid;
        }
    }
}

void plane::describe(resource_status& status) const {
    const options::resource_options& wanted = resource.resource_options;
    status.is_mesh = true;
    status.role = shown_role(resource);
    status.knows_primary = knows_primary(resource);
    // DRBD 9 shows the suspension already in the event in which the peer was lost.
    status.suspended_fencing |= resource.reports_as_drbd_9 && is_primary(resource) &&
                                node_of(resource).fencing.freezes_io();
    status.fails_io |= is_superseded(resource) && wanted.on_suspended_primary_outdated ==
                                                      options::on_outdated_primary::force_secondary;
    for (volume_status& shown : status.volumes) {
        const volume& device = *resource.find(shown.volume);
        mesh::describe(device, shown);
        status.suspended_quorum |= lacks_quorum(device) && !status.fails_io &&
                                   wanted.on_no_quorum == options::on_no_data::suspend_io;
    }
    status.suspended |= status.suspended_fencing || status.suspended_quorum;
}

} // namespace lockstep::replica::mesh
