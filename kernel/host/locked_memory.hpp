// A mapping of anonymous memory. protect_process() has made the kernel lock each page that it has.
#pragma once

#include <cstddef>

#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::host {

class memory_arena {
public:
    // A multiple of 4096 bytes, aligned to 2 MiB. Every page is touched.
    static result<memory_arena> create(std::size_t bytes);
    // The same without any page. The first `huge_bytes` will get huge pages.
    static result<memory_arena> map(std::size_t bytes, std::size_t huge_bytes);
    memory_arena(memory_arena&& other) noexcept;
    memory_arena& operator=(memory_arena&& other) noexcept;
    ~memory_arena();

    byte_span bytes() const { return {memory_, size_}; }
    // Gives the pages back to the kernel. The offset is a multiple of the page size.
    void discard(std::size_t offset, std::size_t bytes);

private:
    memory_arena(std::byte* memory, std::size_t size) : memory_(memory), size_(size) {}

    std::byte* memory_ = nullptr;
    std::size_t size_ = 0;
};

// Makes the kernel allocate the pages now, and keeps their content.
void touch_pages(byte_span memory);

} // namespace lockstep::host
