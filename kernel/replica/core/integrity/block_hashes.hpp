// A hash for each 4 KiB block of a range, by which a resync copies only the blocks that differ.
#pragma once

#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

inline std::size_t blocks_in(std::size_t bytes) {
    return (bytes + 4095) / 4096;
}

// The size of the hashes of so many bytes in RS_COMPARE_REQUEST, with their padding.
std::size_t block_hashes_bytes(std::size_t data_bytes);

// Overwrites the start of `data`, which is whole sectors, with its hashes, and returns them.
const_byte_span replace_by_block_hashes(byte_span data);

wire::rs_equal_blocks equal_blocks(std::uint64_t sector, const_byte_span data,
                                   const_byte_span hashes);
std::size_t count_of(const wire::rs_equal_blocks& equal);

} // namespace lockstep::replica
