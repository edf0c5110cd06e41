#include "kernel/replica/core/peer/keepalive.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

keepalive::keepalive(peer& of)
    : peer_(of), context_(of.context), ping_timer_(context_.clock, [this] { check(); }),
      stall_timer_(context_.clock, [this] { check_stalled(); }) {}

void keepalive::start() {
    ping_sent_ = idle_since_ = never;
    stalled_for_ = 0;
    check_later();
    stall_timer_.arm(context_.now() + deciseconds(peer_.net.timeout_ds));
}

void keepalive::stop() {
    ping_timer_.cancel();
    stall_timer_.cancel();
    ping_sent_ = idle_since_ = never;
    sent_ = 0;
    answered_ = 0;
    for (auto& each : std::exchange(waiting_, {})) {
        each.done(false);
    }
}

instant keepalive::last_received() const {
    return std::max(peer_.link.last_received[0], peer_.link.last_received[1]);
}

// Soon enough for a write that is sent right now, so that writes need not touch the timer.
instant keepalive::check_interval() const {
    return std::min(seconds(peer_.net.ping_int_s), deciseconds(peer_.net.timeout_ds));
}

void keepalive::check_later() {
    ping_timer_.arm(context_.now() +
                    (idle_since_ == never ? check_interval() : seconds(peer_.net.ping_int_s)));
}

void keepalive::end_idle() {
    const instant now = context_.now();
    const instant period = deciseconds(peer_.net.timeout_ds);
    stall_timer_.arm(now + period - (now - std::exchange(idle_since_, never)) % period);
    if (ping_sent_ == never) {
        ping_timer_.arm_earlier(now + check_interval());
    }
}

void keepalive::send_ping(instant limit) {
    ++sent_;
    ping_sent_ = context_.now();
    peer_.link.send_empty(channel::meta, 0, wire::command::ping);
    ping_timer_.arm(context_.now() + std::min(limit, deciseconds(peer_.net.ping_timeout_ds)));
}

void keepalive::ping(std::function<void(bool)> done, instant limit) {
    if (!peer_.link.up || !peer_.is_connected()) {
        done(false);
        return;
    }
    // The connection can break while it is sent.
    waiting_.push_back({sent_ + 1, std::move(done)});
    send_ping(limit);
}

void keepalive::probe() {
    if (peer_.link.up && peer_.is_connected() && ping_sent_ == never) {
        send_ping();
    }
}

std::uint64_t keepalive::ask() {
    ++sent_;
    peer_.link.send_empty(channel::meta, 0, wire::command::ping);
    return sent_;
}

void keepalive::meta_received() {
    if (ping_sent_ == never) {
        check_later();
    }
}

void keepalive::ping_answered() {
    ping_sent_ = never;
    check_later();
    answered_ = std::min(answered_ + 1, sent_);
    peer_.lease.answered(answered_);
    const auto open = std::ranges::find_if(
        waiting_, [this](const waiter& each) { return each.ping > answered_; });
    std::vector<waiter> heard(std::make_move_iterator(waiting_.begin()),
                              std::make_move_iterator(open));
    waiting_.erase(waiting_.begin(), open);
    for (auto& each : heard) {
        each.done(true);
    }
}

void keepalive::check() {
    if (!peer_.link.up) {
        return;
    }
    const instant now = context_.now();
    if (ping_sent_ != never) {
        if (last_received() > ping_sent_) {
            // Data came instead of the answer: the peer lives, and is asked again.
            send_ping();
            return;
        }
        peer_.reconnect("PingAck did not arrive in time.");
        return;
    }
    const instant waits_since =
        std::max(std::min(peer_.transfers.oldest_sent(), now), last_received());
    const instant due = std::min(last_received() + seconds(peer_.net.ping_int_s),
                                 waits_since + deciseconds(peer_.net.timeout_ds));
    if (due > now) {
        ping_timer_.arm(due);
        return;
    }
    send_ping();
}

void keepalive::check_stalled() {
    if (!peer_.link.up) {
        return;
    }
    const instant now = context_.now();
    const instant limit = deciseconds(peer_.net.timeout_ds);
    const auto blocked_for = [&](channel which) {
        const instant since = peer_.link.send_blocked_since[static_cast<std::size_t>(which)];
        return since == never ? instant{0} : now - since;
    };
    if (blocked_for(channel::meta) >= limit) {
        peer_.reconnect("the peer does not read from the meta connection");
        return;
    }
    if (blocked_for(channel::data) >= limit) {
        ++stalled_for_;
        if (peer_.net.ko_count > 0 && stalled_for_ >= peer_.net.ko_count) {
            peer_.drop_link(connection::timeout,
                            "the peer does not read from the data connection (ko-count)");
            return;
        }
        send_ping();
    } else {
        stalled_for_ = 0;
    }
    // The time that a write spends in the send buffer is not the peer's fault.
    const instant oldest = std::max(peer_.transfers.oldest_sent(), peer_.link.last_progress());
    if (peer_.net.ko_count > 0 && oldest != never && oldest + limit * peer_.net.ko_count <= now) {
        peer_.drop_link(connection::timeout,
                        fmt::format("the peer did not answer a write for {} s (timeout x ko-count)",
                                    limit * peer_.net.ko_count / nanoseconds_per_second));
        return;
    }
    if (peer_.transfers.oldest_sent() == never &&
        std::ranges::min(peer_.link.send_blocked_since) == never) {
        idle_since_ = now;
    } else {
        stall_timer_.arm(now + limit);
    }
}

} // namespace lockstep::replica
