#include "daemon/supervision/path_quality.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::supervision {

using grade = path_quality::grade;

constexpr unsigned batches_per_second = 4;
constexpr unsigned trusted_after = 8;
constexpr unsigned interrupted_after = 6;
// The spread of the round trips of a burst shows the bandwidth, whatever the distance is.
constexpr echo_batch burst = {6, 1200};
constexpr instant slow_spread = 15 * millisecond;

echo_batch path_quality::next_batch() const {
    return batches_ % batches_per_second == 0 ? burst : echo_batch{3, 64};
}

void path_quality::note(std::span<const instant> round_trips, instant now) {
    const bool is_complete = round_trips.size() >= next_batch().count;
    const bool was_burst = batches_++ % batches_per_second == 0;
    if (complete_in_a_row_ < trusted_after) {
        complete_in_a_row_ = is_complete ? complete_in_a_row_ + 1 : 0;
        return;
    }
    if (round_trips.empty()) {
        ++lost_in_a_row_;
    } else if (std::exchange(lost_in_a_row_, 0) >= interrupted_after) {
        interruption_shown_until_ = now + recovery_shown_for;
    }
    has_losses_ |= !is_complete && !round_trips.empty();
    if (was_burst) {
        losses_.note(std::exchange(has_losses_, false));
        delays_.note(round_trips.empty()
                         ? lost_in_a_row_ == 1
                         : std::ranges::max(round_trips) - std::ranges::min(round_trips) >=
                               slow_spread);
    }
}

grade path_quality::current(instant now) const {
    if (complete_in_a_row_ < trusted_after) {
        return grade::unknown;
    }
    if (losses_.is_slow()) {
        return grade::lossy;
    }
    if (delays_.is_slow()) {
        return grade::slow;
    }
    return now < interruption_shown_until_ ? grade::was_interrupted : grade::good;
}

static fault warning_of(const std::string& part, grade found, const std::string& other_end) {
    const char* const how = found == grade::lossy  ? "loses packets"
                            : found == grade::slow ? "is slow or congested"
                                                   : "was interrupted within the last minute";
    return {part, "", fmt::format("the path to {} {}", other_end, how),
            "Check the cables, the switch ports and ip -s link at both ends",
            found == grade::was_interrupted ? severity::recovered : severity::degraded};
}

std::vector<node_fault> network_warnings(const std::string& part, node_id self,
                                         std::map<node_id, grade> paths,
                                         const std::string& own_name) {
    std::erase_if(paths, [](const auto& each) { return each.second == grade::unknown; });
    grade best = grade::lossy;
    for (const auto& [node, found] : paths) {
        best = std::min(best, found);
    }
    std::vector<node_fault> all;
    const grade own = paths.size() > 1 ? best : grade::good;
    if (own != grade::good) {
        all.push_back({self, warning_of(part, own, "each other node")});
    }
    for (const auto& [node, found] : paths) {
        if (found > own) {
            all.push_back({node, warning_of(part, found, own_name)});
        }
    }
    return all;
}

} // namespace lockstep::supervision
