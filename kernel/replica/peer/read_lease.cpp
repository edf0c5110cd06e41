#include "kernel/replica/peer/read_lease.hpp"

#include <algorithm>
#include <cerrno>

#include "kernel/replica/machinery.hpp"

namespace lockstep::replica {

read_lease::read_lease(peer& from, std::uint32_t length_ms)
    : peer_(from), all_(from.all), length_ms_(length_ms), usable_(milliseconds(length_ms) / 8 * 7),
      peer_asked_(all_.world.lease_time()) {
    LOCKSTEP_CHECK(length_ms <= read_lease_ms_max);
}

// Frozen for the sake of fencing, nobody has decided yet which of the two goes on.
bool read_lease::is_needed() const {
    return can_be_needed() && (all_.common.suspended_fencing ||
                               (peer_.is_connected() &&
                                all_.fencing.policy() == options::fencing::resource_and_stonith));
}

std::uint32_t read_lease::in_force_ms() const {
    const bool fences = all_.fencing.policy() == options::fencing::resource_and_stonith;
    return can_be_needed() && fences ? length_ms_ : 0;
}

bool read_lease::is_held() const {
    return all_.world.lease_time() < until_;
}

// Not before the two have compared their data: the peer may turn out to be newer, and its answer
// would say nothing.
void read_lease::ask() {
    if (asked_.ping != 0 || !is_needed() || !peer_.link.up || !peer_.is_connected() ||
        !peer_.all_volumes_met() || all_.fencing.superseded()) {
        return;
    }
    renew_now();
}

void read_lease::renew() {
    if (all_.now() >= ask_from_) {
        renew_now();
    }
}

void read_lease::renew_now() {
    if (asked_.ping != 0 || !peer_.link.up) {
        return;
    }
    asked_.sent = all_.world.lease_time();
    asked_.event = all_.now();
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

void read_lease::read_begins() {
    if (all_.now() >= ask_from_) {
        ask();
    }
}

void read_lease::read_ended(app_request& read) {
    if (is_held() || !is_needed()) {
        all_.reads.finish(read, is_held() || !all_.fencing.undecided() ? 0 : EIO);
        return;
    }
    held_.push_back(read);
    ask();
}

void read_lease::settle() {
    if (held_.empty()) {
        return;
    }
    // Our disk may have gone meanwhile: then nothing is frozen any more, and nobody has answered.
    const bool fails = all_.fails_all() || (!is_held() && all_.fencing.undecided());
    if (!fails && !is_held() && is_needed()) {
        ask();
        return;
    }
    while (app_request* read = held_.pop_front()) {
        all_.reads.finish(*read, fails ? EIO : 0);
    }
}

bool read_lease::holds(const volume& target) const {
    for (app_request* each = held_.front(); each != nullptr; each = held_.after(*each)) {
        if (each->target == &target) {
            return true;
        }
    }
    return false;
}

void read_lease::peer_met(bool is_lockstep, std::uint64_t length_ms) {
    peer_is_lockstep_ = is_lockstep;
    peer_length_ms_ =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(length_ms, read_lease_ms_max));
}

void read_lease::peer_asked() {
    peer_asked_ = all_.world.lease_time();
}

instant read_lease::granted_until() const {
    return peer_asked_ + milliseconds(peer_length_ms_.value_or(length_ms_));
}

instant read_lease::left_to_peer() const {
    if (peer_.is_connected() || all_.fencing.policy() != options::fencing::resource_and_stonith) {
        return 0;
    }
    const instant end = granted_until();
    const instant now = all_.world.lease_time();
    return end > now ? end - now : 0;
}

} // namespace lockstep::replica
