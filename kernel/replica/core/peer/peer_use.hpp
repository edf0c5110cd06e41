// The state of use_exchange.hpp for one peer.
#pragma once

#include "kernel/options/options.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

struct peer_use {
    // A Secondary pings its peers so often while it has readers.
    static constexpr instant reader_ping_interval = milliseconds(250);

    wire::use_notice sent;
    wire::use_notice received;
    std::uint64_t checking_for = 0; // the peer's last query that has started a check
    instant may_read_until = 0;

    // An isolated reader needs a ping to notice the loss, and then some time to drop its cache.
    void link_lost(instant now, const options::net_options& net) {
        if (received.is_reading) {
            may_read_until = now + 3 * reader_ping_interval + deciseconds(net.ping_timeout_ds);
        }
        sent = received = {};
        checking_for = 0;
    }
};

} // namespace lockstep::replica
