#include "daemon/arbiter/role_change.hpp"

#include <algorithm>

namespace lockstep::arbiter {

void role_change::want(bool wanted, bool by_hand) {
    is_wanted_ = wanted;
    is_wanted_by_hand_ = by_hand;
}

void role_change::promotion_commanded() {
    is_commanded_ = is_promoting_ = true;
}

void role_change::promotion_ended(bool is_awaited, instant deadline) {
    is_commanded_ = false;
    is_promoting_ = is_awaited;
    promotion_deadline_ = deadline;
}

void role_change::expect_promotion(instant deadline) {
    is_promoting_ = true;
    promotion_deadline_ = deadline;
}

void role_change::set_demoting(bool is_begun) {
    is_demoting_ = is_begun;
    demotion_deadline_ = never;
}

void role_change::demotion_ended(instant deadline) {
    demotion_deadline_ = std::min(demotion_deadline_, deadline);
}

void role_change::expire(instant now) {
    is_promoting_ &= is_commanded_ || now < promotion_deadline_;
    is_demoting_ &= now < demotion_deadline_;
}

instant role_change::next_deadline() const {
    return std::min(is_promoting_ && !is_commanded_ ? promotion_deadline_ : never,
                    is_demoting_ ? demotion_deadline_ : never);
}

void role_change::stood_still(const standstill& when) {
    when.postpone(promotion_deadline_);
    when.postpone(demotion_deadline_);
}

} // namespace lockstep::arbiter
