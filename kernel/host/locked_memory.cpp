#include "kernel/host/locked_memory.hpp"

#include <sys/mman.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace lockstep::host {

namespace {

constexpr std::size_t huge_page = 2U << 20;

} // namespace

void touch_pages(byte_span memory) {
    volatile std::byte* const first = memory.data();
    for (std::size_t at = 0; at < memory.size(); at += 4096) {
        first[at] = std::byte{first[at]};
    }
}

result<memory_arena> memory_arena::create(std::size_t bytes) {
    auto made = map(bytes, bytes);
    if (made) {
        std::memset(made->memory_, 0, bytes);
    }
    return made;
}

result<memory_arena> memory_arena::map(std::size_t bytes, std::size_t huge_bytes) {
    const std::size_t mapped = bytes + huge_page;
    void* const raw =
        ::mmap(nullptr, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (raw == MAP_FAILED) {
        return fail_errno(errno, "cannot get memory for buffers");
    }
    auto* const begin = static_cast<std::byte*>(raw);
    const std::size_t skew = reinterpret_cast<std::uintptr_t>(begin) % huge_page;
    const std::size_t head = skew == 0 ? 0 : huge_page - skew;
    if (head != 0) {
        ::munmap(begin, head);
    }
    if (head != huge_page) {
        ::munmap(begin + head + bytes, huge_page - head);
    }
    // In a huge page a request lies in one piece: the disk's driver pins and maps it at once.
    ::madvise(begin + head, huge_bytes, MADV_HUGEPAGE);
    ::madvise(begin + head + huge_bytes, bytes - huge_bytes, MADV_NOHUGEPAGE);
    return memory_arena(begin + head, bytes);
}

// MADV_DONTNEED refuses locked memory.
void memory_arena::discard(std::size_t offset, std::size_t bytes) {
    ::munlock(memory_ + offset, bytes);
    ::madvise(memory_ + offset, bytes, MADV_DONTNEED);
    ::mlock2(memory_ + offset, bytes, MLOCK_ONFAULT);
}

memory_arena::memory_arena(memory_arena&& other) noexcept
    : memory_(std::exchange(other.memory_, nullptr)), size_(std::exchange(other.size_, 0)) {}

memory_arena& memory_arena::operator=(memory_arena&& other) noexcept {
    std::swap(memory_, other.memory_);
    std::swap(size_, other.size_);
    return *this;
}

memory_arena::~memory_arena() {
    if (memory_ != nullptr) {
        ::munmap(memory_, size_);
    }
}

} // namespace lockstep::host
