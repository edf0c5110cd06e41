#include "kernel/replica/core/integrity/block_hashes.hpp"

#include <algorithm>
#include <bit>

#include "kernel/replica/core/integrity/digests.hpp"

namespace lockstep::replica {

using wire::block_hash_bytes;

static wire::digest hash_of_block(const_byte_span data, std::size_t block) {
    const const_byte_span rest = data.subspan(block * 4096);
    return range_digest_of(rest.first(std::min<std::size_t>(rest.size(), 4096)));
}

std::size_t block_hashes_bytes(std::size_t data_bytes) {
    return (blocks_in(data_bytes) * block_hash_bytes + 511) / 512 * 512;
}

// Each hash overwrites only blocks that have been hashed.
const_byte_span replace_by_block_hashes(byte_span data) {
    const std::size_t blocks = blocks_in(data.size());
    const byte_span hashes = data.first(block_hashes_bytes(data.size()));
    for (std::size_t block = 0; block < blocks; ++block) {
        const wire::digest hash = hash_of_block(data, block);
        std::ranges::copy(hash.view(), hashes.subspan(block * block_hash_bytes).begin());
    }
    std::ranges::fill(hashes.subspan(blocks * block_hash_bytes), std::byte{});
    return hashes;
}

wire::rs_equal_blocks equal_blocks(std::uint64_t sector, const_byte_span data,
                                   const_byte_span hashes) {
    wire::rs_equal_blocks equal{sector, static_cast<std::uint32_t>(data.size())};
    for (std::size_t block = 0; block < blocks_in(data.size()); ++block) {
        if (hash_of_block(data, block) ==
            wire::make_digest(hashes.subspan(block * block_hash_bytes, block_hash_bytes))) {
            equal.add(block);
        }
    }
    return equal;
}

std::size_t count_of(const wire::rs_equal_blocks& equal) {
    std::size_t count = 0;
    for (const std::uint64_t word : equal.mask) {
        count += static_cast<std::size_t>(std::popcount(word));
    }
    return count;
}

} // namespace lockstep::replica
