// Saves a round trip for applications that follow a single write with a flush, as database logs and
// journals do. Such a write gets FUA, and its flush completes at once.
//
// A flush is skipped only if an earlier flush has covered all writes but one, and that one has
// succeeded with FUA. A wrong prediction therefore costs one FUA and no durability.
//
// The application's own FUA writes, such as a journal's commit records, need no flush. They do not
// count as writes here.
#pragma once

#include <cstdint>
#include <utility>

namespace lockstep::replica {

class commit_predictor {
public:
    // See default_commit_pattern.
    explicit commit_predictor(std::uint8_t pattern) : pattern_(pattern) {}

    // The next write is probably the only one before a flush, and all earlier writes are durable.
    bool expects_commit() const {
        return coverage_ == coverage::complete && writes_ == 0 && (history_ & pattern_) == pattern_;
    }
    void write_begins(bool as_commit) {
        coverage_ = as_commit ? coverage::pending : coverage::unknown;
        ++writes_;
        ++open_;
    }
    void durable_write_begins() { has_durable_write_ = true; }
    void durable_write_ended(bool has_succeeded) {
        coverage_ = has_succeeded ? coverage_ : coverage::unknown;
    }
    // `is_expected`: a write in its place would have got FUA. False: the flush has nothing to do,
    // and ended() is not called for it.
    bool flush_begins(bool is_expected) {
        const std::uint64_t writes = std::exchange(writes_, 0);
        const bool has_durable_write = std::exchange(has_durable_write_, false);
        if (writes != 0 || has_durable_write) {
            history_ = static_cast<std::uint8_t>(history_ << 1U | (writes <= 1 ? 1U : 0U));
        }
        if (coverage_ == coverage::complete &&
            (writes == 1 || (has_durable_write && is_expected))) {
            return false;
        }
        coverage_ = open_++ == 0 ? coverage::pending : coverage::unknown;
        return true;
    }
    // For a write or a flush.
    void ended(bool has_succeeded) {
        --open_;
        coverage_ = has_succeeded && coverage_ == coverage::pending ? coverage::complete
                                                                    : coverage::unknown;
    }
    // Disks, peers or the role have changed, so the next flush must reach the disks.
    void invalidate() { coverage_ = coverage::unknown; }

private:
    // Whether all writes are durable. `pending`: they are if the only open request succeeds.
    enum class coverage : std::uint8_t { unknown, pending, complete };

    std::uint8_t pattern_;
    std::uint8_t history_ = 0; // a set bit is an interval with at most one write
    coverage coverage_ = coverage::unknown;
    std::uint64_t writes_ = 0;       // since the last flush began
    bool has_durable_write_ = false; // likewise
    std::uint32_t open_ = 0;
};

} // namespace lockstep::replica
