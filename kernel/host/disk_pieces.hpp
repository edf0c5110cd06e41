// How a request is carried out on a disk: piece by piece, each by the best means that the disk has.
//
//   read, write    as they are; what does not lie on the disk's own blocks by way of whole blocks
//                  that are read, changed and written again
//   discard and write_zeroes that may unmap
//                  the kernel is asked for a hole if the disk can write zeros by itself. Otherwise
//                  what covers whole units of its allocation is discarded, the rest zeroed
//   write_zeroes   the kernel is asked for zeros, else they are written
//
// Either way the range reads as zeros afterwards, so that both nodes agree.
#pragma once

#include <cstdint>

#include "kernel/replica/api/ports.hpp"

namespace lockstep::host {

// What a disk can do, as it said and as it was found to do.
struct disk_means {
    std::uint32_t block_bytes = 512;
    // It frees whole units of that many bytes, on borders that begin at `discard_offset`, and only
    // if it is told to discard (open_disk.cpp); 0: it needs no such thing, or can't.
    std::uint32_t discard_unit = 0;
    std::uint32_t discard_offset = 0;
    bool can_sync_writes = true;  // RWF_DSYNC
    bool can_punch = true;        // a hole
    bool can_zero = true;         // zeros without being sent them
    bool takes_any_memory = true; // also such as does not begin on a block's border
};

struct disk_piece {
    enum class means : std::uint8_t { transfer, merge, discard, punch, zero_range, write_zeros };

    means how = means::transfer;
    std::uint32_t bytes = 0;

    bool operator==(const disk_piece&) const = default;
};

constexpr std::uint32_t merge_bytes_max = 64 * 1024;
constexpr std::uint32_t zeros_bytes_max = 256 * 1024;

// What comes next of a request of which `done` bytes are done, fewer than all; it is no flush.
disk_piece next_piece(const replica::disk_request& request, std::uint32_t done,
                      const disk_means& disk);

} // namespace lockstep::host
