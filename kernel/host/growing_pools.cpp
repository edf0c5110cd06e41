#include "kernel/host/growing_pools.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "kernel/base/check.hpp"

namespace lockstep::host {

static std::size_t in_whole_pages(std::size_t bytes) {
    const auto page = static_cast<std::size_t>(::getpagesize());
    return (bytes + page - 1) / page * page;
}

void* growing_pools::map(user& pool, std::size_t bytes, std::size_t reserve_bytes) {
    const std::size_t reserved = in_whole_pages(reserve_bytes);
    // The part beyond the reserve is never empty, which would end the growth.
    auto memory = memory_arena::map(in_whole_pages(std::max(bytes, reserved + 1)), 0);
    LOCKSTEP_CHECK(memory.has_value());
    touch_pages(memory->bytes().first(reserved));
    mappings_.push_back({&pool, std::move(*memory), reserved});
    return mappings_.back().memory.bytes().data();
}

void growing_pools::unmap(user& pool) {
    const auto found = std::ranges::find(mappings_, &pool, &mapping::pool);
    populated_ -= std::cmp_less(found - mappings_.begin(), populated_) ? 1 : 0;
    mappings_.erase(found);
}

bool growing_pools::request_all() {
    note_need();
    return populated_ == mappings_.size();
}

byte_span growing_pools::next_range() {
    return populated_ < mappings_.size() ? mappings_[populated_].beyond_reserve() : byte_span();
}

void growing_pools::add_range(byte_span /*range*/) {
    ++populated_ < mappings_.size() ? note_need() : note_growth();
}

// An object in use may point to a free one of another pool, so all pools shrink together.
bool growing_pools::shrink(bool was_needed) {
    if (was_needed ||
        !std::ranges::all_of(mappings_, [](const mapping& each) { return each.pool->is_idle(); })) {
        return true;
    }
    for (mapping& each : mappings_) {
        each.pool->destroy_objects();
        each.memory.discard(each.reserve_bytes, each.beyond_reserve().size());
    }
    populated_ = 0;
    return false;
}

} // namespace lockstep::host
