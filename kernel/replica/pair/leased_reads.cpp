#include "kernel/replica/pair/leased_reads.hpp"

#include <cerrno>

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

leased_reads::leased_reads(peer& from) : peer_(from), all_(from.all) {}

// Frozen for the sake of fencing, nobody has decided yet which of the two goes on.
bool leased_reads::is_needed() const {
    return peer_.lease.can_be_needed() &&
           (all_.common.suspended_fencing ||
            (peer_.is_connected() &&
             pair_of(all_).fencing.policy() == options::fencing::resource_and_stonith));
}

std::uint32_t leased_reads::in_force_ms() const {
    const bool fences = pair_of(all_).fencing.policy() == options::fencing::resource_and_stonith;
    return peer_.lease.can_be_needed() && fences ? peer_.lease.offered_ms() : 0;
}

// Not before the two have compared their data: the peer may turn out to be newer, and its answer
// would say nothing.
void leased_reads::ask() {
    if (!is_needed() || !peer_.link.up || !peer_.is_connected() || !peer_.all_volumes_met() ||
        pair_of(all_).fencing.superseded()) {
        return;
    }
    peer_.lease.renew_now();
}

void leased_reads::read_begins() {
    if (peer_.lease.is_half_over()) {
        ask();
    }
}

void leased_reads::read_ended(app_request& read) {
    if (peer_.lease.is_held() || !is_needed()) {
        all_.reads.finish(read,
                          peer_.lease.is_held() || !pair_of(all_).fencing.undecided() ? 0 : EIO);
        return;
    }
    held_.push_back(read);
    ask();
}

void leased_reads::settle() {
    if (held_.empty()) {
        return;
    }
    // Our disk may have gone meanwhile: then nothing is frozen any more, and nobody has answered.
    const bool fails =
        pair_of(all_).fails_all() || (!peer_.lease.is_held() && pair_of(all_).fencing.undecided());
    if (!fails && !peer_.lease.is_held() && is_needed()) {
        ask();
        return;
    }
    while (app_request* read = held_.pop_front()) {
        all_.reads.finish(*read, fails ? EIO : 0);
    }
}

bool leased_reads::holds(const volume& target) const {
    return held_.any([&target](const app_request& each) { return each.target == &target; });
}

instant leased_reads::left_to_peer() const {
    if (peer_.is_connected() ||
        pair_of(all_).fencing.policy() != options::fencing::resource_and_stonith) {
        return 0;
    }
    const instant end = peer_.lease.granted_until();
    const instant now = all_.world.lease_time();
    return end > now ? end - now : 0;
}

} // namespace lockstep::replica
