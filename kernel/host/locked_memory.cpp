#include "kernel/host/locked_memory.hpp"

#include <sys/mman.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace lockstep::host {

namespace {

constexpr std::size_t huge_page = 2U << 20;

} // namespace

result<memory_arena> memory_arena::create(std::size_t bytes) {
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
    // A request then lies in one piece: the disk's driver pins and maps it at once.
    ::madvise(begin + head, bytes, MADV_HUGEPAGE);
    std::memset(begin + head, 0, bytes);
    return memory_arena(begin + head, bytes);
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
