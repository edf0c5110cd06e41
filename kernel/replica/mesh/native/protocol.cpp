#include "kernel/replica/mesh/native/protocol.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/options.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"
#include "kernel/replica/mesh/common/service.hpp"
#include "kernel/replica/mesh/common/sizes.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/backlog.hpp"
#include "kernel/replica/mesh/native/disconnects.hpp"
#include "kernel/replica/mesh/native/disk_state.hpp"
#include "kernel/replica/mesh/native/dry_run.hpp"
#include "kernel/replica/mesh/native/election.hpp"
#include "kernel/replica/mesh/native/follower.hpp"
#include "kernel/replica/mesh/native/forwarders.hpp"
#include "kernel/replica/mesh/native/invalidation.hpp"
#include "kernel/replica/mesh/native/leader.hpp"
#include "kernel/replica/mesh/native/lost_site.hpp"
#include "kernel/replica/mesh/native/overdue_reports.hpp"
#include "kernel/replica/mesh/native/reports.hpp"
#include "kernel/replica/mesh/native/resize.hpp"
#include "kernel/replica/mesh/native/resyncs.hpp"
#include "kernel/replica/mesh/native/shown_state.hpp"
#include "kernel/replica/mesh/native/verifies.hpp"
#include "kernel/replica/mesh/native/voter_sets.hpp"

namespace lockstep::replica::mesh::native {

using wire::command;

void native_protocol::evaluate() {
    give_up_backlogs(resource_);
    choose_leader(resource_);
    for (auto& [number, each] : resource_.volumes) {
        volume& device = *each;
        drop_overdue_peers(device);
        judge_disk(device);
        keep_lost_site(device);
        follow_size(device);
        drive_resyncs(device);
        drive_verifies(device);
        admit_without_primary(device);
        store_state(device);
        lead(device);
        each_neighbour(device, [](peer_volume& peer_device, const report& received) {
            state::peer_part next = peer_device.state;
            next.peer_disk = peer_disk_of(peer_device, received);
            set_state(peer_device, next);
        });
        judge_quorum(device);
    }
    node_of(resource_).fencing.drive();
    drive_forwarder(resource_);
}

// The candidacy and the commands may change the state again. Nothing is sent then.
void native_protocol::act() {
    node& self = node_of(resource_);
    for (auto& [number, each] : resource_.volumes) {
        grow_to_configured_size(*each);
    }
    drive_candidacy(resource_);
    self.pending.drive();
    for (peer* each : resource_.peers) {
        drive_disconnect(*each);
    }
    for (peer* each : resource_.peers) {
        if (!self.schedule.is_due()) {
            send_reports(*each);
        }
    }
    if (!self.schedule.is_due()) {
        decide_service(resource_);
        for (auto& [number, each] : resource_.volumes) {
            note_sole_copy(*each);
            self.forwarded.send_grants(*each);
        }
    }
}

const char* native_protocol::broken_invariant() const {
    const char* broken = broken_vote_invariant(resource_);
    for (const auto& [number, each] : resource_.volumes) {
        broken = broken == nullptr && is_member(*each) ? broken_member_invariant(*each) : broken;
    }
    return broken;
}

// --- commands ---

outcome native_protocol::check_options(const options::net_options& net) const {
    return mesh::check_options(net, options::topology::mesh);
}

outcome native_protocol::check_options(const options::disk_options& disk) const {
    return mesh::check_options(disk, options::topology::mesh);
}

void native_protocol::skip_initial_sync(peer_volume& peer_device) {
    peer_volumes[peer_device].may_skip_sync = true;
}

bool native_protocol::begin_verify(peer_volume& peer_device, const on_outcome& done) {
    peer_volumes[peer_device].run_id = random_id(resource_);
    set_replication(peer_device, connection::verify_s);
    resource_.defer([done] { done({}); });
    return true;
}

void native_protocol::volume_removed(volume& device) {
    report_removal(device);
    volumes.erase(device);
}

// --- connections ---

// A peer that has agreed on the DRBD 9 protocol needs it, so this node switches and reconnects.
void native_protocol::start_handshake(peer& remote) {
    if (remote.is_numbered() && remote.handshake.is_tentative()) {
        remote.disconnect_at_once(not_with_drbd_9("--tentative", {}).text);
    } else if (remote.is_numbered()) {
        resource_.defer([&remote] {
            if (const outcome begun = node_of(remote).switch_to_drbd_9(); !begun.ok) {
                remote.disconnect_at_once(fmt::format(
                    "the peer, or one of its peers, is the in-kernel DRBD 9, and {}: {}; "
                    "then: drbdadm connect.",
                    begun.text, begun.remedy));
            }
        });
    } else if (remote.link.rules.is_mesh) {
        remote.handshake.enter(handshake_phase::parameters);
        set_connection(remote, connection::wf_report_params);
        remote.handshake.exchange_settings();
    }
}

// Rules depend on these packets, so the node reconciles after each.
static bool control_packet_received(const arrival& packet) {
    switch (packet.head.code) {
    case command::node_report:
        return packet.as<wire::node_report>(
            [&](const auto& received) { node_report_received(packet.from, received); });
    case command::replica_report:
        return packet.for_volume(report_received);
    case command::roster:
        return packet.for_volume(replica_set_received);
    case command::early_roster:
        return packet.for_volume(early_set_received);
    case command::resize_reply:
        return packet.for_volume(resize_answered);
    case command::forward_grant:
        return packet.for_volume<wire::forward_grant>([](peer_volume& sender, const auto& grant) {
            node_of(sender).forwarding.grant_received(sender, grant);
        });
    default:
        return false;
    }
}

bool native_protocol::packet_received(const arrival& packet) {
    if (packet.from.handshake.is_tentative()) {
        if (packet.head.code != command::replica_report) {
            return packet.head.code == command::node_report;
        }
        schedule_of(resource_).changed();
        return packet.for_volume(dry_run_report_received);
    }
    switch (packet.head.code) {
    case command::in_step_notice:
        return packet.for_volume(in_sync_notice_received);
    case command::resize_request:
        return packet.for_volume(resize_requested);
    case command::forward_request:
        return packet.for_volume<wire::forward_request>([](peer_volume& sender, const auto& asked) {
            node_of(sender).forwarded.request_received(sender, asked, {});
        });
    case command::forward_reply:
        return packet.for_volume<wire::forward_reply>([](peer_volume& sender, const auto& reply) {
            node_of(sender).forwarding.reply_received(reply);
        });
    default:
        const bool is_handled = control_packet_received(packet);
        schedule_of(resource_).changed_if(is_handled);
        return is_handled;
    }
}

bool native_protocol::data_received(peer_volume& sender, command code,
                                    const wire::data_header& head, buffer_ref& data) {
    if (code != command::forward_data) {
        return false;
    }
    if (head.flags == wire::forward_flag_reply) {
        node_of(sender).forwarding.read_data_received(head.block_id, data);
    } else {
        node_of(sender).forwarded.request_received(
            sender,
            {head.block_id, head.sector, data.size(),
             static_cast<std::uint8_t>(io_request::operation::write)},
            data);
    }
    return true;
}

bool native_protocol::connection_ends(peer& remote, connection) {
    if (is_our_leader(remote)) {
        note_stream_broken(resource_);
    }
    const peer_exchange before = std::exchange(peers[remote], {});
    return before.sent && before.sent->leaves_outdated;
}

void native_protocol::connection_ended() {
    choose_leader(resource_);
}

// --- roles ---

// The last step of a resize changes the replica set, which only the leader can do.
bool native_protocol::step_down(const on_outcome& done) {
    if (any_volume(resource_,
                   [](const volume& each) { return each.resizing && each.move != nullptr; })) {
        return false;
    }
    withdraw_vote(resource_);
    become_secondary(resource_);
    finish_when_stored(resource_, after_handover(resource_, done));
    return true;
}

void native_protocol::superseded() {
    withdraw_vote(resource_);
}

bool native_protocol::is_confirmed(const volume& device) const {
    return native::is_confirmed(device);
}

// --- disks and writes ---

disk native_protocol::state_at_attach(const volume& device, disk stored) const {
    const bool is_stale =
        is_left_out(device) || any_report(device, [&device](const report& received) {
            return kinship_of(received, state_of(device)) == kinship::newer;
        });
    return is_stale ? std::min(stored, disk::consistent) : stored;
}

bool native_protocol::can_compare(const peer_volume& peer_device) const {
    return native::can_compare(peer_device);
}

state::peer_part native_protocol::shown_state(const peer_volume& peer_device,
                                              state::peer_part actual) const {
    return resource_.reports_as_drbd_9 ? as_drbd_9_shows(peer_device, actual) : actual;
}

} // namespace lockstep::replica::mesh::native
