// The last lines of the log that were more than information, for whoever looks at the engine.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>

namespace lockstep::host {

class recent_log {
public:
    struct line {
        std::uint64_t time_us = 0; // since 1970
        std::size_t size = 0;
        std::array<char, 300> bytes = {};

        std::string_view text() const { return {bytes.data(), size}; }
    };

    // Allocates nothing: a long line is cut.
    void put(std::string_view text) {
        std::shift_left(lines_.begin(), lines_.end(), 1);
        count_ = std::min(count_ + 1, lines_.size());
        line& last = lines_.back();
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        last.time_us = static_cast<std::uint64_t>(now / std::chrono::microseconds(1));
        last.size = text.copy(last.bytes.data(), last.bytes.size());
    }
    // The oldest first.
    std::span<const line> lines() const { return std::span(lines_).last(count_); }

private:
    std::array<line, 4> lines_;
    std::size_t count_ = 0;
};

} // namespace lockstep::host
