// The digests by which a later pass of a copy finds the changed blocks of a file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace lockstep::transfer {

constexpr std::size_t digest_block_bytes = std::size_t{32} << 10U;

class block_digests {
public:
    // The seed is random, so that nobody can prepare two blocks with one digest.
    block_digests();

    std::uint64_t of(std::string_view block) const;

    // For each block from `first_block` on, whether the file still has the digest in `known`. A
    // block that cannot be read whole counts as changed. The service is down during the last pass,
    // so several threads read.
    std::vector<bool> unchanged(int file, std::size_t first_block,
                                std::span<const std::uint64_t> known) const;

private:
    std::uint64_t seed_;
};

} // namespace lockstep::transfer
