// Write-intent marks, for working sets that the activity log cannot hold.
//
// A region is the 128 MiB of one bitmap page. If writes keep missing the log there, the page is
// stored with all bits set, while the bitmap in memory stays exact. Writes to the region then need
// no log entry: after a crash, Lockstep or DRBD finds the marks and resyncs the region.
//
//     state     on disk                  leaves it
//     clear     the bits in memory       after some misses within one period
//     wanted    either                   when a write of the full page begins
//     storing   either                   when that write has ended
//     marked    all bits set             after a period without a write
//
// This class only decides; local_disk stores the pages. Nothing is allocated after resize().
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "kernel/replica/api/memory_pools.hpp"

namespace lockstep::replica {

class write_intent {
public:
    explicit write_intent(write_intent_policy policy) : policy_(policy) {}

    // The last region may have grown. True: its page must be stored again.
    bool resize(std::uint64_t regions);

    // True: the region is marked on disk, and stays so until release().
    bool hold(std::uint64_t region);
    void release(std::uint64_t region);
    std::uint32_t references() const { return references_; }

    // A write has evicted an extent from the log. Calls wanted(region) for each page to be stored.
    template <class Wanted>
    void missed(std::uint64_t index, instant now, Wanted wanted) {
        const auto [first, end] = regions_for_miss(index, now);
        for (std::uint64_t at = first; at < end; ++at) {
            if (region& each = regions_[at]; each.now == state::clear) {
                each.now = state::wanted;
                each.was_written = true;
                wanted(at);
            }
        }
    }
    // True: the page is to be stored with all bits set.
    bool page_write_begins(std::uint64_t region);
    void page_write_ended(std::uint64_t region, bool is_stored);

    instant period() const { return policy_.period; }
    enum class expiry : std::uint8_t { unwritten, unreferenced };
    // Calls cleared(region) for each region that is no longer marked. False: no region has a state
    // that another period could change.
    template <class Cleared>
    bool end_period(expiry which, Cleared cleared) {
        bool is_active = false;
        for (std::uint64_t index = 0; index < regions_.size(); ++index) {
            region& each = regions_[index];
            if (each.now == state::marked && each.references == 0 &&
                (!each.was_written || which == expiry::unreferenced)) {
                each.now = state::clear;
                cleared(index);
            }
            each.misses = 0;
            each.was_written = false;
            is_active |= each.now != state::clear;
        }
        return is_active;
    }
    // For the moments at which the activity log, too, stops counting.
    template <class Cleared>
    void clear_all(Cleared cleared) {
        for (std::uint64_t index = 0; index < regions_.size(); ++index) {
            if (std::exchange(regions_[index].now, state::clear) != state::clear) {
                cleared(index);
            }
        }
    }

private:
    enum class state : std::uint8_t { clear, wanted, storing, marked };
    struct region {
        std::uint32_t references = 0;
        state now = state::clear;
        std::uint8_t misses = 0;  // in this period
        bool was_written = false; // likewise
    };

    static constexpr std::uint64_t group_regions = 8;

    // The first region that is to be marked, and the one after the last.
    std::pair<std::uint64_t, std::uint64_t> regions_for_miss(std::uint64_t index, instant now);

    write_intent_policy policy_;
    instant burst_ends_ = 0;
    std::uint32_t burst_misses_ = 0;
    std::vector<region> regions_;
    std::uint32_t references_ = 0;
};

} // namespace lockstep::replica
