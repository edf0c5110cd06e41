// How far a peer's disk is behind the Primary's. Under protocol A the Primary tells the peer every
// second, so that the peer can say what a takeover would lose.
#pragma once

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

class lag_meter {
public:
    explicit lag_meter(peer_volume& there);

    // To be called before the write is marked as out of sync.
    void write_missed(instant begun);
    // On the Primary the peer's lag, and on a Secondary its own, as the peer has last reported it.
    wire::lag_notice lag() const;

    void notice_received(const wire::lag_notice& notice);
    // Starts the notices when they are due. It is called at the end of each event.
    void settle();

private:
    bool sends_notices() const;
    void send_notice();
    bool gets_notices() const;
    void ask_peer();

    peer_volume& there_;
    instant oldest_missed_ = never; // it counts while the bitmap is not empty
    wire::lag_notice received_;
    // A notice that follows the answer to our PING was sent after that PING, however long it has
    // travelled. The clocks of the two nodes need not agree for that.
    struct question {
        std::uint64_t link_serial = 0;
        std::uint64_t ping = 0;
        instant asked_at = 0;
    };
    question last_ping_;
    timer next_notice_;
};

} // namespace lockstep::replica
