// Reads several ranges of a disk at once for the undo server, so that a batch of writes waits for
// one read and not for each in turn. It blocks.
#pragma once

#include <functional>
#include <vector>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/format/undo_file.hpp"
#include "kernel/host/linux_aio.hpp"
#include "kernel/host/undo_protocol.hpp"

namespace lockstep::host {

class block_reader {
public:
    static constexpr std::uint64_t blocks_max = 256;

    block_reader();

    bool has_room_for(block_range part) const {
        return blocks_ + part.end - part.first <= blocks_max;
    }
    void add(block_range part);
    // Passes each block of the added ranges to `take`, and forgets these ranges.
    result<> read_all(int disk, std::uint64_t device_bytes,
                      const std::function<void(std::uint64_t, const_byte_span)>& take);

private:
    struct alignas(format::undo_block_bytes) block {
        std::array<std::byte, format::undo_block_bytes> bytes;
    };

    void run(std::vector<io_job>& jobs);

    const owned_fd signal_;
    linux_aio aio_;
    std::vector<block> data_;
    std::vector<block_range> parts_;
    std::uint64_t blocks_ = 0;
};

} // namespace lockstep::host
