// The connections of a mesh, and the packets that only a mesh handles.
#include <fmt/format.h>

#include "kernel/replica/core/peer/arrival.hpp"
#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/drbd9/hearing.hpp"
#include "kernel/replica/mesh/drbd9/meeting.hpp"
#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/dry_run.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/forwarded_io.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/resize.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

using wire::command;

namespace {

bool mesh_packet_received(const arrival& packet) {
    peer& from = packet.from;
    if (from.handshake.is_tentative()) {
        return packet.head.code == command::replica_report
                   ? packet.for_volume(dry_run_report_received)
                   : packet.head.code == command::node_report;
    }
    switch (packet.head.code) {
    case command::node_report:
        return packet.as<wire::node_report>(
            [&](const auto& said) { node_report_received(from, said); });
    case command::replica_report:
        return packet.for_volume(report_received);
    case command::roster:
        return packet.for_volume(roster_received);
    case command::in_step_notice:
        return packet.for_volume(in_step_received);
    case command::resize_request:
        return packet.for_volume(resize_requested);
    case command::resize_reply:
        return packet.for_volume(resize_answered);
    case command::forward_grant:
        return packet.for_volume(grant_received);
    case command::forward_request:
        return packet.for_volume(forward_request_received);
    case command::forward_reply:
        return packet.for_volume(forward_reply_received);
    case command::dagtag:
        return packet.as<wire::dagtag>(
            [&](const auto& said) { from.writes.stream_position = said.position; });
    case command::peer_ack:
        return packet.as<wire::peer_ack>([&](const auto& said) { peer_ack_received(from, said); });
    default:
        return false;
    }
}

void switch_to_drbd_9_for(peer& other) {
    if (const outcome begun = mixed::begin(other.all); !begun.ok) {
        other.disconnect_at_once(fmt::format("the peer, or one of its peers, is the in-kernel DRBD "
                                             "9, and {}: {}; then: drbdadm connect.",
                                             begun.text, begun.remedy));
    }
}

struct mesh_links final : link_rules {
    std::uint64_t offered_rules(const peer& to) const override {
        return rule_is_mesh | (is_mixed(to.all) ? rule_is_mixed : 0);
    }

    // If the two nodes use different protocols, one of them switches and reconnects.
    void authenticated(peer& with) const override {
        if (with.all.reports_as_drbd_9) {
            with.each_volume([](peer_volume& each) {
                each.counters.sent_sectors = each.counters.received_sectors = 0;
            });
        }
        with.link.rules.repeats_runs = true;
        with.link.resolve_conflicts = false; // the leader orders all writes
        handshake& shake = with.handshake;
        shake.enter(handshake_phase::idle);
        const bool peer_is_ready =
            with.is_numbered()
                ? !shake.peer_is_lockstep() || (shake.peer_rules() & rule_is_mixed) != 0
                : with.link.rules.is_mesh;
        if (with.is_numbered() && shake.is_tentative()) {
            with.disconnect_at_once(mixed::not_with_drbd_9("--tentative", {}).text);
        } else if (with.is_numbered() && !is_mixed(with.all)) {
            with.all.defer([&with] { switch_to_drbd_9_for(with); });
        } else if (peer_is_ready) {
            shake.enter(handshake_phase::parameters);
            with.is_numbered() ? mixed::greet(with)
                               : set_connection(with, connection::wf_report_params);
            shake.exchange_settings();
        }
    }

    void net_options_changed(peer& with) const override {
        announce_protocol(with);
        node_of(with.all).is_due |= with.net.allow_two_primaries; // a grant may be due
    }

    bool data_received(peer_volume& from, command code, const wire::data_header& head,
                       buffer_ref& data) const override {
        if (code == command::forward_data) {
            head.flags == wire::forward_flag_reply ? read_data_received(from, head.block_id, data)
                                                   : forwarded_write_received(from, head, data);
            return true;
        }
        return is_mixed(from.peer.all) && mixed::substitute_received(from, code, head, data);
    }

    std::string log_prefix(const peer& about) const override {
        return about.node_ids ? about.label() + ": " : "";
    }

    bool packet_received(peer& from, channel, const wire::header& head,
                         const_byte_span payload) const override {
        return !from.handshake.before_parameters() &&
               ((is_mixed(from.all) && mixed::packet_received(from, head, payload)) ||
                mesh_packet_received({from, head, payload}));
    }

    void drop_link(peer& to, connection why, std::string_view reason) const override {
        mesh::drop_link(to, why, reason);
    }

    void stand_alone(peer& from, std::string_view reason, parting how) const override {
        mesh::stand_alone(from, reason, how);
    }
};

} // namespace

const link_rules& rules_for_links() {
    static const mesh_links rules;
    return rules;
}

} // namespace lockstep::replica::mesh
