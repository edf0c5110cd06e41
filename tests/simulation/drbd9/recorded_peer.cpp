#include "recorded_peer.hpp"

#include <utility>

#include "kernel/wire/payloads.hpp"
#include "simulation/world/node.hpp"

namespace lockstep::simulation {

using wire::command;

namespace {

constexpr instant pace = 5'000'000;

// How often an engine says the others, and in which order, depends on its version.
bool matters(const support::drbd_packet& packet) {
    switch (packet.head.code) {
    case command::connection_features:
    case command::state_chg_req:
    case command::conn_st_chg_req:
    case command::state_chg_reply:
    case command::conn_st_chg_reply:
    case command::compressed_bitmap:
    case command::sync_uuid:
    case command::rs_data_request:
    case command::rs_data_reply:
    case command::rs_write_ack:
    case command::write_ack:
    case command::twopc_prepare:
    case command::twopc_commit:
    case command::twopc_yes:
    case command::peer_ack:
        return true;
    case command::data:
    case command::barrier:
        return packet.rules.has_node_ids();
    case command::uuids110: {
        const auto said =
            wire::decode<wire::uuids110>(packet.head.code, packet.payload, packet.rules);
        return said && (said->flags & wire::uuid_flag::skip_initial_sync) != 0;
    }
    case command::uuids: {
        const auto said = wire::decode<wire::uuids>(command::uuids, packet.payload, packet.rules);
        return said && (said->flags & wire::uuid_flag::skip_initial_sync) != 0;
    }
    default:
        return false;
    }
}

} // namespace

recorded_peer::recorded_peer(event_queue& events, random_source& random, recording said,
                             std::uint32_t speaker)
    : network(events, random), events_(events), said_(std::move(said)), speaker_(speaker) {}

std::optional<command> recorded_peer::waits_for() const {
    for (const auto& [code, count] : missing_) {
        if (count > 0) {
            return code;
        }
    }
    return std::nullopt;
}

void recorded_peer::keep_order_with(recorded_peer& other) {
    beside_ = &other;
    other.beside_ = this;
}

bool recorded_peer::has_turn() const {
    return beside_ == nullptr || beside_->is_over() ||
           said_[next_].seconds <= beside_->said_[beside_->next_].seconds;
}

void recorded_peer::open(unsigned side) {
    side_ = side;
    is_open_ = true;
    events_.after(pace, [this, life = ++life_] {
        if (life == life_) {
            start();
        }
    });
}

void recorded_peer::start() {
    ++connections;
    directions_ = {};
    of(channel::meta).from_engine.restart(wire::socket_kind::meta);
    of(channel::meta).from_engine.set_rules(said_.back().rules);
    of_side(side_)->link_established(true, peer_of_side(side_));
    go_on();
}

void recorded_peer::close(unsigned) {
    is_open_ = false;
    ++life_;
}

void recorded_peer::hang_up() {
    close(0);
    of_side(side_)->link_lost(channel::data, 0, peer_of_side(side_));
}

void recorded_peer::crash(unsigned side, bool) {
    close(side);
}

void recorded_peer::go_on() {
    while (next_ < said_.size() && said_[next_].from != speaker_) {
        missing_[said_[next_].head.code] += matters(said_[next_]) ? 1 : 0;
        ++next_;
    }
    if (is_open_ && !is_over() && !waits_for() && !std::exchange(step_due_, true)) {
        events_.after(pace, [this] {
            step_due_ = false;
            if (is_open_ && !waits_for()) {
                if (has_turn()) {
                    say_next();
                }
                go_on();
            }
        });
    }
}

void recorded_peer::say_next() {
    support::drbd_packet packet = said_[next_++];
    // The engine may know a later version than the one that was recorded.
    if (packet.head.code == command::connection_features && said_.back().rules.has_node_ids() &&
        !said_.back().rules.has_resync_ids()) {
        store_big(&packet.payload[4], said_.back().rules.features);
        store_big(&packet.payload[8], said_.back().rules.version);
    }
    if (adapt) {
        adapt(packet);
    }
    // The host has dealt with the first ones, and PING is answered when it comes.
    if (packet.head.code == command::initial_data || packet.head.code == command::initial_meta ||
        packet.head.code == command::ping_ack) {
        return;
    }
    const channel which = packet.socket == wire::socket_kind::meta ? channel::meta : channel::data;
    auto& arriving = of(which).arriving;
    arriving.insert(arriving.end(), packet.raw_header.begin(), packet.raw_header.end());
    arriving.insert(arriving.end(), packet.payload.begin(), packet.payload.end());
    deliver(which);
}

void recorded_peer::deliver(channel which) {
    auto& arriving = of(which).arriving;
    const unsigned life = life_;
    while (is_open_ && life == life_ && !arriving.empty()) {
        const std::size_t taken = of_side(side_)->receive(which, arriving, peer_of_side(side_));
        if (life != life_ || taken == 0) {
            return;
        }
        arriving.erase(arriving.begin(), arriving.begin() + static_cast<std::ptrdiff_t>(taken));
    }
}

void recorded_peer::want_receive(unsigned, channel which) {
    events_.after(0, [this, which] { deliver(which); });
}

void recorded_peer::want_send(unsigned, channel which) {
    if (is_open_ && !std::exchange(of(which).pump_due, true)) {
        events_.after(0, [this, which, life = life_] {
            if (life == life_) {
                of(which).pump_due = false;
                pump(which);
            }
        });
    }
}

void recorded_peer::pump(channel which) {
    std::array<replica::output_segment, 16> segments;
    const std::size_t count = of_side(side_)->peer(peer_of_side(side_)).gather(which, segments);
    std::vector<std::byte> bytes;
    for (std::size_t index = 0; index < count; ++index) {
        bytes.insert(bytes.end(), segments[index].bytes,
                     segments[index].bytes + segments[index].size);
    }
    if (!bytes.empty()) {
        of_side(side_)->sent(which, bytes.size(), peer_of_side(side_));
        want_send(0, which);
        hear(which, bytes);
        go_on();
    }
}

void recorded_peer::hear(channel which, const_byte_span bytes) {
    wire::packet_stream& packets = of(which).from_engine;
    for (;;) {
        const auto step = packets.take(bytes);
        LOCKSTEP_CHECK(step.has_value());
        if (*step == wire::packet_stream::step::more) {
            return;
        }
        if (*step == wire::packet_stream::step::data) {
            packets.skip_data();
        } else {
            hear_packet(which, packets);
        }
    }
}

void recorded_peer::hear_packet(channel which, const wire::packet_stream& packets) {
    const command code = packets.head().code;
    if (code == command::connection_features) {
        of(which).from_engine.set_rules(said_.back().rules);
    }
    if (code == command::ping) {
        std::array<std::byte, wire::header_bytes_max> header{};
        byte_writer to(header);
        wire::encode_header(to, wire::make_header(packets.rules(), 0, command::ping_ack, 0));
        auto& arriving = of(which).arriving;
        arriving.insert(arriving.end(), header.begin(),
                        header.begin() + static_cast<std::ptrdiff_t>(to.written()));
        want_receive(0, which);
    }
    support::drbd_packet packet;
    packet.head = packets.head();
    packet.rules = packets.rules();
    packet.payload.assign(packets.payload().begin(), packets.payload().end());
    missing_[code] -= matters(packet) ? 1 : 0;
    heard.push_back(std::move(packet));
}

} // namespace lockstep::simulation
