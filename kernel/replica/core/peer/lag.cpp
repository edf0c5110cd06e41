#include "kernel/replica/core/peer/lag.hpp"

#include <algorithm>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

lag_meter::lag_meter(peer_volume& there)
    : there_(there), next_notice_(there.own.context.clock, [this] { send_notice(); }) {}

void lag_meter::write_missed(instant begun) {
    oldest_missed_ = there_.bits().weight() == 0 ? begun : std::min(oldest_missed_, begun);
}

wire::lag_notice lag_meter::lag() const {
    const volume& own = there_.own;
    if (own.state.role != role::primary) {
        return there_.peer.link.up && there_.state.peer_role == role::primary ? received_
                                                                              : wire::lag_notice{};
    }
    const bool is_behind = own.has_disk() && there_.bits().weight() != 0 &&
                           (there_.state.peer_disk != disk::up_to_date ||
                            there_.state.connection == connection::ahead);
    const instant now = own.context.now();
    const instant oldest = std::min(
        {now, is_behind ? oldest_missed_ : never,
         there_.application_in_flight_sectors != 0 ? there_.peer.transfers.oldest_sent() : never});
    wire::lag_notice found{there_.application_in_flight_sectors * 512 +
                               (is_behind ? there_.bits().weight() * 4096 : 0),
                           (now - oldest) / milliseconds(1)};
    // An earlier engine, or another Primary, has marked these blocks.
    if (const std::uint64_t since = changed_since(there_); is_behind && since != 0) {
        const std::uint64_t time = std::max(since, own.context.world.unix_time());
        found.milliseconds = std::max(found.milliseconds, (time - since) * 1000);
    }
    return found;
}

bool lag_meter::sends_notices() const {
    return there_.peer.net.protocol == options::protocol::a &&
           there_.own.state.role == role::primary && there_.connected() &&
           there_.peer.handshake.peer_knows(rule_knows_lag_notice);
}

void lag_meter::send_notice() {
    if (sends_notices()) {
        there_.peer.link.send(channel::meta, there_.number, wire::command::lag_notice, lag());
    }
}

bool lag_meter::gets_notices() const {
    return there_.peer.net.protocol == options::protocol::a &&
           there_.state.peer_role == role::primary && there_.connected() &&
           there_.peer.handshake.peer_knows(rule_knows_lag_notice);
}

void lag_meter::ask_peer() {
    last_ping_.link_serial = there_.peer.link.serial;
    last_ping_.asked_at = there_.own.context.now();
    last_ping_.ping = there_.peer.keepalive.ask();
}

void lag_meter::notice_received(const wire::lag_notice& notice) {
    volume& own = there_.own;
    received_ = notice;
    if (last_ping_.link_serial != there_.peer.link.serial ||
        !there_.peer.keepalive.is_answered(last_ping_.ping)) {
        return;
    }
    const connection now = there_.state.connection;
    if (own.context.rollback.status().state == state::copy_state::consistent &&
        own.has_disk(disk::up_to_date) && (now == connection::connected || is_verify(now))) {
        const std::uint64_t time = own.context.world.unix_time();
        const std::uint64_t travelled_ms =
            (own.context.now() - last_ping_.asked_at) / milliseconds(1);
        own.disk->checkpoint_block.complete_until =
            time - std::min(time, (notice.milliseconds + travelled_ms) / 1000 + 1);
    }
    ask_peer();
}

void lag_meter::settle() {
    // Marks that no write has made are at least as old as the event that has set them.
    const bool has_marks = there_.own.has_disk() && there_.bits().weight() != 0;
    oldest_missed_ = has_marks ? std::min(oldest_missed_, there_.own.context.now()) : never;
    if (last_ping_.link_serial != there_.peer.link.serial && gets_notices()) {
        ask_peer();
    }
    if (!next_notice_.armed() && sends_notices()) {
        next_notice_.arm(there_.own.context.now() + seconds(1));
    }
}

} // namespace lockstep::replica
