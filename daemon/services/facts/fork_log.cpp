#include "daemon/services/facts/fork_log.hpp"

#include <linux/perf_event.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <cstdint>
#include <cstring>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::facts {

namespace {

// PERF_RECORD_FORK and PERF_RECORD_EXIT. A ring has no others, so it is an array of these.
struct task_record {
    perf_event_header header;
    std::uint32_t pid, parent, thread, parent_thread;
    std::uint64_t time;
};
static_assert(sizeof(task_record) == 32);

constexpr std::size_t ring_pages = 8;

std::size_t page_bytes() {
    return static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
}

} // namespace

fork_log::fork_log() {
    perf_event_attr wanted{};
    wanted.size = sizeof wanted;
    wanted.type = PERF_TYPE_SOFTWARE;
    wanted.config = PERF_COUNT_SW_DUMMY;
    wanted.task = 1;
    const std::size_t bytes = (1 + ring_pages) * page_bytes();
    for (long processor = 0; processor < ::sysconf(_SC_NPROCESSORS_CONF); ++processor) {
        const owned_fd event(static_cast<int>(
            ::syscall(SYS_perf_event_open, &wanted, -1, processor, -1, PERF_FLAG_FD_CLOEXEC)));
        // The mapping keeps the event, and the kernel overwrites a ring that is read-only.
        if (void* const ring = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, event.get(), 0);
            ring != MAP_FAILED) {
            mappings_.emplace_back(static_cast<std::byte*>(ring), bytes);
        }
    }
}

fork_log::~fork_log() {
    for (const auto each : mappings_) {
        ::munmap(each.data(), each.size());
    }
}

std::optional<pid_t> fork_log::parent_of(pid_t child) const {
    std::optional<task_record> latest;
    for (const auto ring : mappings_) {
        for (std::size_t at = page_bytes(); at < ring.size(); at += sizeof(task_record)) {
            task_record each{};
            std::memcpy(&each, ring.data() + at, sizeof each);
            // The fork of a thread names the process itself as the parent.
            if (each.header.type == PERF_RECORD_FORK && static_cast<pid_t>(each.pid) == child &&
                each.pid == each.thread && (!latest || each.time > latest->time)) {
                latest = each;
            }
        }
    }
    return latest ? std::optional(static_cast<pid_t>(latest->parent)) : std::nullopt;
}

} // namespace lockstep::facts
