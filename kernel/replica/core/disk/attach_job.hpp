// What an attach under way needs until it is done.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <memory>
#include <vector>

#include "kernel/format/geometry.hpp"
#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/state/attach_state.hpp"

namespace lockstep::replica {

// Memory that is aligned for direct I/O.
using io_memory = std::unique_ptr<std::byte, void (*)(void*)>;
inline io_memory allocate_io_memory(std::size_t bytes) {
    void* const memory = std::aligned_alloc(4096, bytes);
    LOCKSTEP_CHECK(memory != nullptr);
    return {static_cast<std::byte*>(memory), std::free};
}

struct attach_job {
    // Of the bitmap, in one request.
    static constexpr std::size_t chunk_bytes = 16U << 20;

    io_memory buffer = allocate_io_memory(std::size_t{2} * format::block_bytes);
    disk_request request;
    on_outcome done;
    std::vector<std::function<void()>> waiting; // commands for the disk, until this has ended
    state::attached judged;
    std::uint64_t bitmap_read = 0; // bytes
    std::uint64_t new_size = 0;    // sectors
    bool layout_changed = false;   // first use, or another size: log and bitmap are written whole
    bool has_only_grown = false;   // the bitmap marks nothing but the new part
};

} // namespace lockstep::replica
