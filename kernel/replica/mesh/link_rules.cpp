#include <string>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/service.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

// Both protocols number the leader's writes by these packets.
bool stream_packet_received(const arrival& packet) {
    peer& sender = packet.from;
    switch (packet.head.code) {
    case wire::command::dagtag:
        return packet.as<wire::dagtag>(
            [&](const auto& received) { sender.writes.stream_position = received.position; });
    case wire::command::peer_ack:
        return packet.as<wire::peer_ack>(
            [&](const auto& ack) { node_of(sender).open_writes.peer_ack_received(sender, ack); });
    default:
        return false;
    }
}

struct mesh_links final : link_rules {
    std::uint64_t offered_rules(const peer& remote) const override {
        return protocol_of(remote).offered_rules();
    }

    void authenticated(peer& remote) const override {
        if (remote.all.reports_as_drbd_9) {
            remote.each_volume([](peer_volume& each) {
                each.counters.sent_sectors = each.counters.received_sectors = 0;
            });
        }
        remote.link.rules.repeats_runs = true;
        remote.link.resolve_conflicts = false; // the leader orders all writes
        remote.handshake.enter(handshake_phase::idle);
        protocol_of(remote).start_handshake(remote);
    }

    void net_options_changed(peer& remote) const override {
        announce_protocol(remote);
        schedule_of(remote).changed_if(remote.net.allow_two_primaries); // a grant may be due
    }

    bool packet_received(const arrival& packet, channel) const override {
        peer& sender = packet.from;
        return !sender.handshake.before_parameters() &&
               (protocol_of(sender).packet_received(packet) || stream_packet_received(packet));
    }

    bool data_received(peer_volume& sender, wire::command code, const wire::data_header& head,
                       buffer_ref& data) const override {
        return protocol_of(sender).data_received(sender, code, head, data);
    }

    void drop_link(peer& remote, connection why, std::string_view reason) const override {
        mesh::drop_link(remote, why, reason);
    }

    void stand_alone(peer& remote, std::string_view reason, parting how) const override {
        mesh::stand_alone(remote, reason, how);
    }

    std::string log_prefix(const peer& remote) const override {
        return remote.node_ids ? remote.label() + ": " : "";
    }
};

} // namespace

const link_rules& rules_for_links = mesh_links{};

} // namespace lockstep::replica::mesh
