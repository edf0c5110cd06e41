#include "daemon/arbiter/quorum_device.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::arbiter {

bool quorum_device::connected(std::uint64_t connection) {
    if (std::exchange(connection_, connection) == connection) {
        return false;
    }
    note_gap();
    return true;
}

bool quorum_device::counted(bool is_quorate, bool is_alone) {
    is_granted_ = is_quorate && is_alone;
    if (!is_quorate) {
        note_gap();
    }
    return !is_quorate && connection_ != 0;
}

bool quorum_device::claim_fencing(bool is_claimed) {
    may_fence_ &= is_claimed;
    return std::exchange(claims_fencing_, is_claimed) != is_claimed && connection_ != 0;
}

void quorum_device::common_view_weighed(const terms& agreed, bool was_sole) {
    has_vote_ = is_granted_ = false;
    may_take_vote_ = (may_take_vote_ || (was_sole && is_unbroken_)) && agreed.both_offer;
    allows_fencing_ &= !agreed.both_offer;
    may_fence_ &= agreed.both_offer && agreed.has_claimed_fencing;
    must_wait_ = agreed.other_claims_fencing;
}

void quorum_device::common_view_opened(const terms& agreed, bool is_latest) {
    may_take_vote_ = agreed.both_offer && is_latest && is_unbroken_;
    allows_fencing_ = !agreed.both_offer;
    may_fence_ = agreed.both_offer && agreed.has_claimed_fencing && claims_fencing_;
}

void quorum_device::take_vote(instant now) {
    alone_since_ = std::min(alone_since_, now);
    has_vote_ |= now >= waits_until();
}

void quorum_device::other_is_off(instant now) {
    must_wait_ = false;
    has_vote_ |= may_fence_ && now < fence_until_;
}

instant quorum_device::waits_until() const {
    return has_vote_ || !may_take_vote_ || !is_granted_ || alone_since_ == never
               ? never
               : alone_since_ + (must_wait_ ? vote_waits_for : 0);
}

// A node that still reaches the device leaves the choice to it.
bool quorum_device::would_win_by_fencing(instant now) const {
    return waits_until() != never || (may_fence_ && connection_ == 0 && now < fence_until_);
}

} // namespace lockstep::arbiter
