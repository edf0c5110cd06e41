// The blocks that a snapshot's undo server has saved, so that a write to them needs no request.
#pragma once

#include <algorithm>
#include <array>
#include <vector>

#include "kernel/host/undo_protocol.hpp"

namespace lockstep::host {

class saved_blocks {
public:
    explicit saved_blocks(std::uint64_t count) : is_saved_(count) {}

    // Blocks beyond the end are no part of the snapshot.
    bool has_all(block_range range) const {
        for (std::uint64_t block = range.first; block < clipped(range.end); ++block) {
            if (!is_saved_[block]) {
                return false;
            }
        }
        return true;
    }

    void add(block_range range) {
        for (std::uint64_t block = range.first; block < clipped(range.end); ++block) {
            is_saved_[block] = true;
        }
    }

    // A journal is written in order, so one request serves many of its commits.
    block_range with_read_ahead(block_range range) {
        constexpr std::uint64_t read_ahead = 64;
        const auto stream = std::ranges::find_if(ends_, [&range](std::uint64_t end) {
            return end != 0 && end >= range.first && end < range.end;
        });
        if (stream != ends_.end()) {
            return {range.first, *stream = range.end + read_ahead};
        }
        ends_.at(oldest_++ % ends_.size()) = range.end;
        return range;
    }

private:
    std::uint64_t clipped(std::uint64_t end) const {
        return std::min<std::uint64_t>(end, is_saved_.size());
    }

    std::vector<bool> is_saved_;
    std::array<std::uint64_t, 16> ends_{}; // of the latest requests
    std::size_t oldest_ = 0;
};

} // namespace lockstep::host
