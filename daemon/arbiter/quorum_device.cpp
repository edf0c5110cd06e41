#include "daemon/arbiter/quorum_device.hpp"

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

void quorum_device::common_view_weighed(bool both_offer) {
    has_vote_ = is_granted_ = false;
    may_take_vote_ &= both_offer;
    allows_fencing_ &= !both_offer;
}

void quorum_device::common_view_opened(bool both_offer, bool is_latest) {
    may_take_vote_ = both_offer && is_latest && is_unbroken_;
    allows_fencing_ = !both_offer;
}

} // namespace lockstep::arbiter
