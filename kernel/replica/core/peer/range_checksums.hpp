// Checksums for large marked areas, between Lockstep nodes without csums-alg.
//
// After a crash, write-intent marks cover whole regions in which few blocks differ. The target
// therefore sends hashes, and the source sends only what differs: blocks, or whole ranges if one of
// the two is older than 0.3.0. The same holds for the extents of the activity log. Where most
// ranges differ, the target only samples, because it would read its disk for nothing.
#pragma once

#include <algorithm>
#include <cstdint>

#include "kernel/format/activity_log.hpp"
#include "kernel/replica/core/disk/bitmap.hpp"

namespace lockstep::replica {

class range_checksums {
public:
    // Whether the request that begins at this block is to carry a hash.
    bool is_wanted(const bitmap& bits, std::uint64_t block, std::uint64_t marked_blocks_min) {
        if (page_ == bitmap::none) {
            is_full_sync_ = bits.weight() == bits.bits();
        }
        if (const std::uint64_t page = bitmap::page_of_bit(block); page != page_) {
            page_ = page;
            is_dense_ = bits.count_run(page * bitmap::bits_per_page, bitmap::bits_per_page) >=
                        marked_blocks_min;
        }
        if (const std::uint64_t extent = block / extent_blocks; extent != extent_) {
            extent_ = extent;
            is_whole_extent_ =
                !is_full_sync_ && marked_blocks_min <= bitmap::bits_per_page &&
                bits.count_run(extent * extent_blocks, extent_blocks) == extent_blocks;
        }
        if (is_done_ || !(is_dense_ || is_whole_extent_)) {
            return false;
        }
        if (credit_ > 0) {
            --credit_;
            return true;
        }
        return ++requests_ % sample_interval == 0;
    }
    void matched() { credit_ = std::min(credit_ + credit_per_match, credit_max); }
    // The blocks that are still marked after a pass over the bitmap are known to differ.
    void pass_ended() { is_done_ = true; }

private:
    static constexpr std::uint64_t extent_blocks =
        format::al_extent_sectors / bitmap::sectors_per_bit;
    // Hashing goes on while one range in four matches.
    static constexpr unsigned credit_per_match = 4;
    static constexpr unsigned credit_max = 64;
    static constexpr unsigned sample_interval = 32;

    std::uint64_t page_ = bitmap::none;
    bool is_dense_ = false;
    std::uint64_t extent_ = bitmap::none;
    bool is_whole_extent_ = false;
    bool is_full_sync_ = false; // its extents do not come from the activity log
    bool is_done_ = false;
    unsigned credit_ = credit_max;
    unsigned requests_ = 0;
};

} // namespace lockstep::replica
