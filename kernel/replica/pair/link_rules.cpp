// The connection of a pair, and the packets that only a pair handles.
#include <fmt/format.h>

#include "kernel/replica/core/peer/arrival.hpp"
#include "kernel/replica/core/scrub/scrub.hpp"
#include "kernel/replica/pair/change_notes.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica::pair {

using wire::command;

namespace {

bool probe_refused(const arrival& packet) {
    peer_volume* const there = packet.from.find(packet.head.volume);
    const auto ack =
        wire::decode<wire::block_ack>(packet.head.code, packet.payload, packet.from.link.rules);
    if (there == nullptr || there->lacks_it() || !ack ||
        ack->block_id != generation_probe::block_id) {
        return false;
    }
    packet.from.keepalive.meta_received();
    packet.from.conflicts.sequence_seen(*there, ack->sequence);
    notes(*there).probe.answered(*there, packet.from.all.writes);
    return true;
}

bool answer_received(const arrival& packet, pair_control& own) {
    switch (packet.head.code) {
    case command::twopc_yes:
    case command::twopc_no:
    case command::twopc_retry:
        packet.from.keepalive.meta_received();
        return packet.as<wire::twopc_reply>(
            [&](const auto& reply) { own.commits.reply_received(packet.head.code, reply); });
    case command::state_chg_reply:
    case command::conn_st_chg_reply:
        packet.from.keepalive.meta_received();
        return packet.as<wire::state_reply>(
            [&](const auto& reply) { own.commands.reply_received(reply.code); });
    case command::barrier_ack:
        if (!packet.from.is_numbered()) {
            return false;
        }
        packet.from.keepalive.meta_received();
        return packet.as<wire::barrier_ack>([&](const auto& ack) {
            packet.from.transfers.barrier_acknowledged(
                ack, [&own](const app_request& write) { own.acks.note_stable(write); });
            own.acks.send_noted();
        });
    case command::neg_dreply:
        return probe_refused(packet);
    default:
        return false;
    }
}

bool transaction_received(const arrival& packet, pair_control& own) {
    switch (packet.head.code) {
    case command::twopc_prepare:
    case command::twopc_prepare_resize:
    case command::twopc_commit:
    case command::twopc_abort:
        return packet.as<wire::twopc_request>(
            [&](const auto& request) { own.commits.request_received(packet.head, request); });
    case command::disconnect:
        own.connecting.disconnect_received();
        return true;
    default:
        return false;
    }
}

void state_received(const arrival& packet, pair_control& own, const wire::state_word& word) {
    peer& from = packet.from;
    if (from.is_numbered() && packet.head.volume == wire::whole_resource) {
        own.reports.role_received(word.bits);
    } else if (peer_volume* const there = from.receiver.addressed(packet.head, log_level::info)) {
        from.is_numbered() ? own.reports.state_received(*there, word.bits)
                           : own.handshake.state_received(*there, word);
    } else if (own.connecting.is_open()) {
        own.connecting.volume_is_missing(packet.head.volume);
    }
}

template <class Payload, class Use>
bool for_own_volume(const arrival& packet, Use use) {
    peer_volume* const there = packet.from.receiver.addressed(packet.head, log_level::info);
    return there == nullptr || packet.as<Payload>([&](const Payload& said) { use(*there, said); });
}

template <class Part, class Payload>
bool for_own_volume(const arrival& packet, Part& part,
                    void (Part::*use)(peer_volume&, const Payload&)) {
    peer_volume* const there = packet.from.receiver.addressed(packet.head, log_level::info);
    return there == nullptr || packet.to(part, use, *there);
}

bool report_received(const arrival& packet, pair_control& own) {
    switch (packet.head.code) {
    case command::conn_st_chg_req:
        return packet.to(own.commands, &command_queue::connection_request_received);
    case command::state_chg_req:
        return packet.as<wire::state_request>([&](const auto& request) {
            peer_volume* const there = packet.from.receiver.addressed(packet.head, log_level::info);
            there != nullptr ? own.commands.request_received(there->own, request)
                             : own.commands.request_for_missing(packet.head.volume, request);
        });
    case command::state:
        return packet.as<wire::state_word>(
            [&](const auto& word) { state_received(packet, own, word); });
    case command::sizes:
        return for_own_volume<wire::sizes>(packet, [&](peer_volume& there, const auto& said) {
            own.handshake.peer_has(there);
            own.sizes.received(there, said);
        });
    case command::uuids:
        return for_own_volume(packet, own.handshake, &volume_handshake::uuids_received);
    case command::uuids110:
        return for_own_volume(packet, own.reports, &numbered_reports::uuids_received);
    case command::current_uuid:
        return for_own_volume(packet, own.reports, &numbered_reports::current_uuid_received);
    case command::sync_uuid:
        return for_own_volume<wire::sync_uuid>(packet, [&](peer_volume& there, const auto& said) {
            own.resyncs.sync_uuid_received(there, said.value);
        });
    case command::out_of_sync:
        return for_own_volume<wire::block_range>(
            packet, [&](peer_volume& there, const auto& range) {
                there.peer.writes.out_of_sync_received(there, range);
                if (there.peer.is_numbered()) {
                    own.reports.were_left_out(there);
                }
            });
    case command::scrub_request:
        return for_own_volume<wire::scrub_request>(
            packet, [](peer_volume& there, const auto& said) {
                said.op == wire::scrub_op::overwrite_sender
                    ? scrub::overwrite_marked_blocks(there.own, scrub::task::side::peer)
                    : scrub::request_received(there, said);
            });
    case command::data_request:
        if (const volume* const read = packet.from.all.find(packet.head.volume)) {
            note_use_by_peer(*read);
        }
        return false;
    default:
        return false;
    }
}

void join_mesh_of(peer& other) {
    if (const outcome begun = pair_of(other.all).become_mesh(); !begun.ok) {
        other.disconnect_at_once(fmt::format(
            "the peer has more than one peer, or a quorum, and here {}: {}; then: drbdadm connect.",
            begun.text, begun.remedy));
    }
}

struct pair_links final : link_rules {
    std::uint64_t offered_rules(const peer& to) const override {
        return pair_of(to.all).continuity.unbroken() ? has_stayed : 0;
    }

    void authenticated(peer& with) const override {
        if ((with.handshake.peer_rules() & rule_is_mesh) != 0) {
            with.handshake.enter(handshake_phase::idle);
            with.all.defer([&with] { join_mesh_of(with); });
        } else if (with.is_numbered()) {
            with.handshake.enter(handshake_phase::proposal);
            pair_of(with.all).connecting.begin();
        } else {
            pair_of(with.all).handshake.enter_parameters();
        }
    }

    bool packet_received(const arrival& packet, channel which) const override {
        peer& from = packet.from;
        pair_control& own = pair_of(from.all);
        if (which == channel::meta) {
            return answer_received(packet, own);
        }
        if (from.handshake.before_parameters()) {
            return from.handshake.awaits_proposal() && transaction_received(packet, own);
        }
        return transaction_received(packet, own) || report_received(packet, own);
    }

    bool data_received(peer_volume& from, command code, const wire::data_header& head,
                       buffer_ref&) const override {
        const bool is_probe =
            code == command::data_reply && head.block_id == generation_probe::block_id;
        if (is_probe) {
            notes(from).probe.answered(from, from.peer.all.writes);
        }
        return is_probe;
    }

    std::string log_prefix(const peer&) const override { return {}; }

    bool closed_by_peer(peer& other) const override {
        pair_control& own = pair_of(other.all);
        const bool was_up = other.link.up;
        own.commits.peer_closed();
        own.connecting.peer_closed();
        if (was_up && !other.link.up) {
            return true;
        }
        const bool has_left = other.common.connection == connection::tear_down;
        if (has_left) {
            other.drop_link(connection::tear_down, {});
        }
        return has_left;
    }

    void drop_link(peer& to, state::connection why, std::string_view reason) const override {
        pair_of(to.all).states.drop_link(why, reason);
    }

    void stand_alone(peer& from, std::string_view reason, parting how) const override {
        pair_of(from.all).states.disconnect_at_once(reason, how);
    }
};

} // namespace

const link_rules& rules_for_links = pair_links{};

} // namespace lockstep::replica::pair
