// Limits how often the same line is logged within one period.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>

namespace lockstep::daemon {

class repeat_limit {
public:
    static constexpr std::size_t repeats_max = 20;
    static constexpr std::size_t lines_max = 1000; // further different lines are not limited

    bool admits(const std::string& line) {
        return (counts_.size() >= lines_max && !counts_.contains(line)) ||
               ++counts_[line] <= repeats_max;
    }

    // Begins a new period, and returns how often each line was suppressed in the last one.
    std::map<std::string, std::size_t> end_period() {
        std::erase_if(counts_, [](const auto& each) { return each.second <= repeats_max; });
        for (auto& [line, count] : counts_) {
            count -= repeats_max;
        }
        return std::exchange(counts_, {});
    }

private:
    std::map<std::string, std::size_t> counts_;
};

} // namespace lockstep::daemon
