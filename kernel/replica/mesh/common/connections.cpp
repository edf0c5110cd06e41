#include "kernel/replica/mesh/common/connections.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

void forget_reports(peer_volume& peer_device, connection next) {
    volume& device = peer_device.own;
    drop_member(device, bit_of(peer_device));
    // This applies to a peer that was no member too, because its disk may be back.
    if (leader_volume* const led = led_volume(device);
        led != nullptr && node_of(device).fencing.must_fence(peer_device)) {
        led->set.pause();
    }
    end_run(peer_device);
    state_of(peer_device) = {};
    node_of(device).forwarding.forget_grant(peer_device);
    node_of(device).forwarded.forget_grant(peer_device);
    protocol_of(device).forget(peer_device);
    state::peer_part now = peer_device.state;
    now.connection = next;
    now.peer_role = peer_device.peer.common.peer_role;
    now.peer_disk = disk::unknown;
    now.sync_paused_peer = false;
    set_state(peer_device, now);
    schedule_of(device).changed();
}

void set_connection(peer& remote, connection next) {
    remote.common.connection = next;
    remote.common.peer_role = role::unknown;
    remote.each_volume([next](peer_volume& each) { forget_reports(each, next); });
    schedule_of(remote).changed();
    remote.all.world.changed();
}

static void start_connecting(peer& remote) {
    set_connection(remote, connection::unconnected);
    set_connection(remote, connection::wf_connection);
    reconnect_state& reconnect = state_of(remote).reconnect;
    reconnect.is_put_off = remote.all.now() < reconnect.not_before;
    if (!reconnect.is_put_off) {
        remote.sockets.open_link(remote.net);
    }
}

outcome connect(peer& remote, const options::net_options& net) {
    if (outcome judged = protocol_of(remote).permits(operation::tentative_connect);
        !judged.ok && remote.handshake.is_tentative()) {
        return judged;
    }
    for (auto& [number, each] : remote.all.volumes) {
        if (each->attaching != nullptr) {
            return refused(code_invalid, "a disk is being attached",
                           "try again when that has ended");
        }
        if (const auto assigned = each->has_disk() ? assign_bitmap(remote.of(*each)) : result<>{};
            !assigned) {
            return refused(assigned.error());
        }
    }
    remote.net = net;
    remote.has_net = true;
    state_of(remote).reconnect = {};
    start_connecting(remote);
    return {};
}

bool disconnect_outdates(const peer& remote) {
    return protocol_of(remote).may_outdate(remote) &&
           (remote.all.resource_options.quorum != options::node_count::off ||
            fencing_of(remote) != options::fencing::dont_care);
}

bool leaves_outdated(const machinery& resource) {
    const peer* const leader = leader_of(resource);
    return leader != nullptr && is_disconnecting(*leader) &&
           leader->common.peer_role == role::primary && disconnect_outdates(*leader) &&
           any_volume(resource, is_member);
}

bool expects_peer(machinery& resource) {
    return std::ranges::any_of(resource.peers, [&resource](const peer* each) {
        return each->has_net &&
               !schedule_of(resource).has_come(state_of(*each).reconnect.expected_until);
    });
}

static void distrust_report(peer_volume& peer_device) {
    peer& remote = peer_device.peer;
    state_of(peer_device).trust =
        remote.is_connected() ? report_trust::awaits_ping : report_trust::full;
    remote.keepalive.ping(schedule_of(remote).callback([&remote](bool) {
        remote.each_volume([](peer_volume& each) {
            if (state_of(each).trust == report_trust::awaits_ping) {
                state_of(each).trust = report_trust::needs_resync;
            }
        });
    }));
}

static void stop_data_path(peer& remote) {
    remote.keepalive.stop();
    remote.lease.link_lost();
    remote.receiver.stop();
    remote.handshake.stop();
    remote.transfers.link_lost();
    remote.writes.link_lost();
    remote.transfers.give_up_peer();
}

static void close(peer& remote, connection why) {
    machinery& resource = remote.all;
    node& self = node_of(resource);
    bool is_outdated = is_our_leader(remote) && leaves_outdated(resource);
    // The leader counts on a promise even if this disk has left the replica set since.
    is_outdated |= self.protocol->connection_ends(remote, why);
    const peer_state before = std::exchange(state_of(remote), {});
    state_of(remote).reconnect = before.reconnect;
    self.stream.connection_ended(remote);
    remote.link.stop();
    remote.sockets.close_link();
    set_connection(remote, why == connection::broken_pipe && resource.reports_as_drbd_9
                               ? connection::network_failure
                               : why);
    self.protocol->connection_ended();
    stop_data_path(remote);
    for (auto& [number, each] : resource.volumes) {
        resource.reads.peer_lost(remote.of(*each));
        if (is_outdated) {
            set_disk(*each, std::min(each->state.disk, disk::outdated));
            for (peer_volume* other : each->at) {
                distrust_report(*other);
            }
        }
        update_records(*each); // a detach may follow at once
        if (each->has_disk()) {
            each->disk->store_bitmap();
        }
    }
    if (before.stands_alone) {
        remote.parted = *before.stands_alone;
        remote.has_net = false;
        state_of(remote).reconnect = {};
        set_connection(remote, connection::standalone);
    } else {
        start_connecting(remote);
    }
    for (const on_outcome& done : before.disconnect_commands) {
        resource.defer([done] { done({}); });
    }
}

void drop_link(peer& remote, connection why, std::string_view reason) {
    if (remote.common.connection < connection::wf_connection) {
        return;
    }
    if (is_disconnecting(remote)) {
        close(remote,
              state_of(remote).stands_alone ? connection::disconnecting : connection::tear_down);
        return;
    }
    if (!reason.empty() && !state_of(remote).is_closing) {
        remote.log(log_level::notice, fmt::format("connection lost: {}", reason));
    }
    close(remote, why);
}

static void give_up_connection(peer& remote, std::string_view reason, parting how) {
    std::optional<parting>& stands_alone = state_of(remote).stands_alone;
    if (!reason.empty() && !stands_alone) {
        remote.log(log_level::error, fmt::format("giving up the connection: {}", reason));
    }
    stands_alone = stands_alone.value_or(how);
}

void begin_disconnect(peer& remote, std::string_view reason, parting how) {
    give_up_connection(remote, reason, how);
    if (!is_disconnecting(remote)) {
        state_of(remote).disconnects_at =
            remote.all.now() + (remote.is_connected() ? deciseconds(remote.net.timeout_ds) : 0);
        schedule_of(remote).changed();
    }
}

// The leader is not told, so this is a lost link and outdates no disk.
void stand_alone(peer& remote, std::string_view reason, parting how) {
    if (remote.common.connection >= connection::wf_connection) {
        give_up_connection(remote, reason, how);
        close(remote, connection::disconnecting);
    }
}

void accept_disconnect(peer& remote) {
    instant& deadline = state_of(remote).disconnects_at;
    deadline = std::min(deadline, remote.all.now() + deciseconds(remote.net.timeout_ds));
}

static bool connects_only_copy(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    if (is_our_leader(peer_device.peer)) {
        return state_of(device).membership.in_step == own_bit(device);
    }
    node_mask leaving = bit_of(peer_device);
    for (const peer_volume* other : device.at) {
        leaving |= is_disconnecting(other->peer) ? bit_of(*other) : 0;
    }
    const node_mask in_sync = led_set(device).announced().in_step;
    return in_sync != 0 && (in_sync & ~leaving) == 0;
}

void disconnect(peer& remote, on_outcome done) {
    const bool carries_requests =
        is_forwarder(remote)
            ? is_our_leader(remote)
            : is_primary(remote) && has_same_vote(remote) && state_of(remote).received->forwards;
    if (!remote.has_net) {
        done(outcome_of(verdict::nothing_to_do));
    } else if (carries_requests) {
        outcome refusal = outcome_of(verdict::no_up_to_date_disk);
        refusal.remedy =
            "both nodes are Primary, and need this connection: demote one of them first";
        done(refusal);
    } else if (remote.any_volume(connects_only_copy)) {
        done(outcome_of(verdict::no_up_to_date_disk));
    } else {
        state_of(remote).disconnect_commands.push_back(std::move(done));
        begin_disconnect(remote, {}, parting::by_command);
    }
}

void leave_as_superseded(peer_volume& peer_device) {
    peer& remote = peer_device.peer;
    if (remote.net.rr_conflict == options::rr_conflict::retry_connect &&
        protocol_of(remote).permits(operation::retry_connect).ok) {
        state_of(remote).reconnect.not_before = never; // until the demotion
        accept_disconnect(remote);
        return;
    }
    // A Primary that is about to be demoted by force may stay.
    if (remote.all.resource_options.on_suspended_primary_outdated ==
        options::on_outdated_primary::force_secondary) {
        return;
    }
    if (remote.net.rr_conflict == options::rr_conflict::call_pri_lost &&
        !state_of(remote).stands_alone) {
        remote.all.helpers.call_for_peer("pri-lost", peer_device, {});
    }
    begin_disconnect(remote, primary_is_superseded, parting::superseded);
}

} // namespace lockstep::replica::mesh
