// Checksums for large marked areas, between Lockstep nodes without csums-alg.
//
// After a crash, write-intent marks cover whole regions in which few blocks differ. The target
// therefore sends a hash of each range, and the source sends only the ranges that differ. Where
// most ranges differ, the target only samples, because it would read its disk for nothing.
#pragma once

#include <algorithm>
#include <cstdint>

#include "kernel/replica/core/disk/bitmap.hpp"

namespace lockstep::replica {

class range_checksums {
public:
    // Whether the request that begins at this block is to carry a hash.
    bool is_wanted(const bitmap& bits, std::uint64_t block, std::uint64_t marked_blocks_min) {
        if (const std::uint64_t page = bitmap::page_of_bit(block); page != page_) {
            page_ = page;
            is_dense_ = bits.count_run(page * bitmap::bits_per_page, bitmap::bits_per_page) >=
                        marked_blocks_min;
        }
        if (!is_dense_) {
            return false;
        }
        if (credit_ > 0) {
            --credit_;
            return true;
        }
        return ++requests_ % sample_interval == 0;
    }
    void matched() { credit_ = std::min(credit_ + credit_per_match, credit_max); }

private:
    // Hashing goes on while one range in four matches.
    static constexpr unsigned credit_per_match = 4;
    static constexpr unsigned credit_max = 64;
    static constexpr unsigned sample_interval = 32;

    std::uint64_t page_ = bitmap::none;
    bool is_dense_ = false;
    unsigned credit_ = credit_max;
    unsigned requests_ = 0;
};

} // namespace lockstep::replica
