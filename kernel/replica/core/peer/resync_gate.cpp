#include "kernel/replica/core/peer/resync_gate.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::replica {

namespace {

// A shorter gap is the time that a busy application needs for its next request.
constexpr instant idle_after = milliseconds(1);
constexpr std::int64_t share_percent = 15;
constexpr auto credit_max = static_cast<std::int64_t>(milliseconds(10));
// It bounds a pause to two seconds.
constexpr auto debt_max = static_cast<std::int64_t>(milliseconds(300));

} // namespace

void resync_gate::sample(instant now, const activity& seen) {
    const instant before = std::exchange(sampled_at_, now);
    const auto passed = static_cast<std::int64_t>(std::min(now - before, seconds(10)));
    const bool is_used =
        std::exchange(application_sectors_, seen.application_sectors) != seen.application_sectors ||
        seen.application;
    const bool has_competed = resync_was_busy_ && is_used && before < busy_until_;
    credit_ = std::clamp(credit_ + passed * share_percent / 100 - (has_competed ? passed : 0),
                         -debt_max, credit_max);
    resync_was_busy_ = seen.resync;
    if (is_used) {
        busy_until_ = now + idle_after;
    }
}

} // namespace lockstep::replica
