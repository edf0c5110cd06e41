#include "kernel/replica/core/disk/write_intent.hpp"

#include <algorithm>

#include "kernel/base/check.hpp"

namespace lockstep::replica {

bool write_intent::resize(std::uint64_t regions) {
    const bool is_stale =
        !regions_.empty() && regions >= regions_.size() && regions_.back().now != state::clear;
    if (is_stale) {
        regions_.back().now = state::wanted;
    }
    regions_.resize(regions);
    return is_stale;
}

bool write_intent::hold(std::uint64_t index) {
    if (index >= regions_.size() || regions_[index].now != state::marked) {
        return false;
    }
    regions_[index].was_written = true;
    ++regions_[index].references;
    ++references_;
    return true;
}

void write_intent::release(std::uint64_t index) {
    LOCKSTEP_CHECK(references_ > 0);
    --references_;
    if (index < regions_.size()) {
        LOCKSTEP_CHECK(regions_[index].references > 0);
        --regions_[index].references;
    }
}

std::pair<std::uint64_t, std::uint64_t> write_intent::regions_for_miss(std::uint64_t index,
                                                                       instant now) {
    if (policy_.misses == 0 || index >= regions_.size() || regions_[index].now != state::clear) {
        return {};
    }
    if (now >= burst_ends_) {
        burst_ends_ = now + seconds(1);
        burst_misses_ = 0;
    }
    if (++burst_misses_ > policy_.burst_misses) {
        const std::uint64_t first = index / group_regions * group_regions;
        return {first, std::min<std::uint64_t>(first + group_regions, regions_.size())};
    }
    if (++regions_[index].misses < policy_.misses) {
        return {};
    }
    regions_[index].misses = 0;
    return {index, index + 1};
}

bool write_intent::page_write_begins(std::uint64_t index) {
    state& now = regions_.at(index).now;
    now = now == state::wanted ? state::storing : now;
    return now != state::clear;
}

void write_intent::page_write_ended(std::uint64_t index, bool is_stored) {
    if (state& now = regions_.at(index).now; now == state::storing) {
        now = is_stored ? state::marked : state::wanted;
    }
}

} // namespace lockstep::replica
