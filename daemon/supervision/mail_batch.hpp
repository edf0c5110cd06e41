// Collects the notices of one failure for one mail. The loss of a node causes its fencing, a
// failover and a new verdict within some seconds. Sans I/O.
#pragma once

#include <algorithm>
#include <vector>

#include "daemon/supervision/verdict_changes.hpp"

namespace lockstep::supervision {

class mail_batch {
public:
    static constexpr instant quiet_time = 2 * verdict_lasts;
    static constexpr instant delay_max = 30 * second;

    // It replaces an earlier notice of its topic. The most urgent one comes first, as the subject.
    void add(const notice& what, instant now) {
        latest_due_ = std::min(latest_due_, now + delay_max);
        due_ = std::min(latest_due_, now + quiet_time);
        std::erase_if(notices_, [&what](const notice& each) {
            return !what.topic.empty() && each.topic == what.topic;
        });
        const auto urgency = [](const notice& of) {
            return level_of(of).value_or(verdict_level::after_failure);
        };
        notices_.insert(
            std::ranges::upper_bound(notices_, urgency(what), std::greater<>(), urgency), what);
    }
    instant due() const { return due_; }
    const std::vector<notice>& notices() const { return notices_; }

private:
    std::vector<notice> notices_;
    instant due_ = arbiter::never;
    instant latest_due_ = arbiter::never;
};

} // namespace lockstep::supervision
