#include "kernel/host/growing_buffers.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::host {

constexpr std::size_t growth_step_bytes = std::size_t{2} << 20; // a huge page

result<std::unique_ptr<growing_buffers>>
growing_buffers::create(event_loop& loop, std::size_t growth_mib, shared given) {
    auto arena = memory_arena::map((growth_mib << 20) + reserve_bytes, growth_mib << 20);
    if (!arena) {
        return tl::unexpected(arena.error());
    }
    touch_pages(arena->bytes().last(reserve_bytes));
    return std::make_unique<growing_buffers>(loop, std::move(*arena), std::move(given));
}

growing_buffers::growing_buffers(event_loop& loop, memory_arena arena, shared given)
    : memory_growth(loop, std::move(given)), arena_(std::move(arena)),
      pool_(arena_.bytes(), arena_.bytes().size() - reserve_bytes, this) {}

byte_span growing_buffers::next_range() {
    return arena_.bytes().subspan(pool_.grown_bytes(),
                                  std::min(pool_.absent_bytes(), growth_step_bytes));
}

void growing_buffers::add_range(byte_span range) {
    pool_.grow(range.size());
    note_growth();
}

bool growing_buffers::shrink(bool was_needed) {
    while (!was_needed && pool_.grown_bytes() != 0) {
        const std::size_t step = (pool_.grown_bytes() - 1) % growth_step_bytes + 1;
        if (pool_.free_bytes_min() < step || !pool_.shrink(step)) {
            break;
        }
        arena_.discard(pool_.grown_bytes(), step);
    }
    pool_.restart_minimum();
    return pool_.grown_bytes() != 0;
}

} // namespace lockstep::host
