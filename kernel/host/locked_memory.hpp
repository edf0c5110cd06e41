// Memory that is there for good: mapped, touched and locked before the first request.
#pragma once

#include <cstddef>

#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::host {

class memory_arena {
public:
    // A multiple of 4096 bytes, aligned to 2 MiB. Every page is touched.
    static result<memory_arena> create(std::size_t bytes);
    memory_arena(memory_arena&& other) noexcept;
    memory_arena& operator=(memory_arena&& other) noexcept;
    ~memory_arena();

    byte_span bytes() const { return {memory_, size_}; }

private:
    memory_arena(std::byte* memory, std::size_t size) : memory_(memory), size_(size) {}

    std::byte* memory_ = nullptr;
    std::size_t size_ = 0;
};

} // namespace lockstep::host
