// Finds out that the peer is dead, stuck, or unreachable.
//
//   nothing received for ping-int                   PING
//   or for timeout, while a write waits for it      PING
//   no answer and no data within ping-timeout       NetworkFailure
//   the data socket takes nothing for timeout       PING; ko-count times: Timeout
//   the meta socket takes nothing for timeout       NetworkFailure
//   a write unanswered for timeout x ko-count       Timeout
#pragma once

#include <functional>
#include <vector>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class keepalive {
public:
    explicit keepalive(peer& of);

    void start();
    void stop();
    void meta_received();
    void ping_answered();
    void data_sent() { stalled_for_ = 0; }
    // The link has queued something that can wait for the peer.
    void packet_queued() {
        if (idle_since_ != never) {
            end_idle();
        }
    }
    // PING now; `done` when this very one was answered: the peer has then received what was sent
    // before on meta, and we have what it had sent there. False if the connection broke.
    // `limit` shortens ping-timeout.
    void ping(std::function<void(bool)> done, instant limit = never);
    // PING, unless one is under way: each would give a dead peer more time.
    void probe();
    // PING without a time limit, for the read lease, which hears of the answer. Returns its number;
    // 0 if the connection broke.
    std::uint64_t ask();
    bool is_answered(std::uint64_t ping) const { return ping <= answered_; }

private:
    void check();
    void check_later();
    void check_stalled();
    void end_idle();
    instant check_interval() const;
    void send_ping(instant limit = never);
    instant last_received() const;

    peer& peer_;
    resource_context& context_;
    timer ping_timer_;
    timer stall_timer_;
    instant ping_sent_ = never;
    // Nothing has waited for the peer since then. Only ping-int wakes the engine meanwhile.
    instant idle_since_ = never;
    std::uint32_t stalled_for_ = 0; // timeouts in a row without progress
    // PINGs are answered in their order.
    std::uint64_t sent_ = 0;
    std::uint64_t answered_ = 0;
    struct waiter {
        std::uint64_t ping = 0; // as sent_ counted it
        std::function<void(bool)> done;
    };
    std::vector<waiter> waiting_;
};

} // namespace lockstep::replica
