#include "kernel/replica/core/peer/read_lease.hpp"

#include <algorithm>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

read_lease::read_lease(peer& from, std::uint32_t length_ms)
    : peer_(from), context_(from.context), length_ms_(length_ms),
      usable_(milliseconds(length_ms) / 8 * 7), peer_asked_(context_.world.lease_time()) {
    LOCKSTEP_CHECK(length_ms <= read_lease_ms_max);
}

bool read_lease::is_held() const {
    return context_.world.lease_time() < until_;
}

bool read_lease::is_half_over() const {
    return context_.now() >= ask_from_;
}

void read_lease::renew() {
    if (is_half_over()) {
        renew_now();
    }
}

void read_lease::renew_now() {
    if (asked_.ping != 0 || !peer_.link.up) {
        return;
    }
    asked_.sent = context_.world.lease_time();
    asked_.event = context_.now();
    asked_.ping = peer_.keepalive.ask();
}

void read_lease::answered(std::uint64_t ping) {
    if (asked_.ping == 0 || ping < asked_.ping) {
        return;
    }
    asked_.ping = 0;
    until_ = asked_.sent + usable_;
    ask_from_ = asked_.event + usable_ / 2;
}

void read_lease::peer_met(bool is_lockstep, std::uint64_t length_ms) {
    peer_is_lockstep_ = is_lockstep;
    peer_length_ms_ =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(length_ms, read_lease_ms_max));
}

void read_lease::peer_asked() {
    peer_asked_ = context_.world.lease_time();
}

instant read_lease::granted_until() const {
    return peer_asked_ + milliseconds(peer_length_ms_.value_or(length_ms_));
}

} // namespace lockstep::replica
