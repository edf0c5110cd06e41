// The connection of a pair, and the packets that only a pair handles.
#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"
#include "kernel/replica/peer/arrival.hpp"

namespace lockstep::replica::pair {

using wire::command;

namespace {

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

bool report_received(const arrival& packet, pair_control& own) {
    switch (packet.head.code) {
    case command::conn_st_chg_req:
        return packet.as<wire::state_request>(
            [&](const auto& request) { own.commands.connection_request_received(request); });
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
        return for_own_volume<wire::uuids>(packet, [&](peer_volume& there, const auto& said) {
            own.handshake.uuids_received(there, said);
        });
    case command::uuids110:
        return for_own_volume<wire::uuids110>(packet, [&](peer_volume& there, const auto& said) {
            own.reports.uuids_received(there, said);
        });
    case command::current_uuid:
        return for_own_volume<wire::current_uuid>(
            packet, [&](peer_volume& there, const auto& said) {
                own.reports.current_uuid_received(there, said);
            });
    case command::sync_uuid:
        return for_own_volume<wire::sync_uuid>(packet, [&](peer_volume& there, const auto& said) {
            own.resyncs.sync_uuid_received(there, said.value);
        });
    default:
        return false;
    }
}

void join_mesh_of(peer& other) {
    if (const outcome begun = become_mesh(other.all); !begun.ok) {
        other.disconnect_at_once(fmt::format(
            "the peer has more than one peer, or a quorum, and here {}: {}; then: drbdadm connect.",
            begun.text, begun.remedy));
    }
}

struct pair_links final : link_rules {
    std::uint64_t offered_rules(const peer& to) const override {
        return to.all.pair->continuity.unbroken() ? has_stayed : 0;
    }

    void authenticated(peer& with) const override {
        if ((with.handshake.peer_rules() & rule_is_mesh) != 0) {
            with.handshake.enter(handshake_phase::idle);
            with.all.defer([&with] { join_mesh_of(with); });
        } else if (with.is_numbered()) {
            with.handshake.enter(handshake_phase::proposal);
            with.all.pair->connecting.begin();
        } else {
            with.all.pair->handshake.enter_parameters();
        }
    }

    void handshake_reset(peer_volume& there) const override { there.pair->handshake_sent = false; }

    bool packet_received(peer& from, channel which, const wire::header& head,
                         const_byte_span payload) const override {
        const arrival packet{from, head, payload};
        pair_control& own = *from.all.pair;
        if (which == channel::meta) {
            return answer_received(packet, own);
        }
        if (from.handshake.before_parameters()) {
            return from.handshake.awaits_proposal() && transaction_received(packet, own);
        }
        return transaction_received(packet, own) || report_received(packet, own);
    }

    bool closed_by_peer(peer& other) const override {
        pair_control& own = *other.all.pair;
        const bool was_up = other.link.up;
        own.commits.peer_closed();
        own.connecting.peer_closed();
        if (was_up && !other.link.up) {
            return true;
        }
        const bool has_left = other.common.connection == state::connection::tear_down;
        if (has_left) {
            own.states.peer_left();
        }
        return has_left;
    }

    void drop_link(peer& to, state::connection why, std::string_view reason) const override {
        to.all.pair->states.drop_link(why, reason);
    }

    void stand_alone(peer& from, std::string_view reason, parting how) const override {
        from.all.pair->states.disconnect_at_once(reason, how);
    }
};

} // namespace

const link_rules& rules_for_links() {
    static const pair_links rules;
    return rules;
}

} // namespace lockstep::replica::pair
