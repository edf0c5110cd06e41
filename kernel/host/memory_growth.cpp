#include "kernel/host/memory_growth.hpp"

#include <cerrno>
#include <utility>

#include "kernel/base/process_protection.hpp"
#include "kernel/host/locked_memory.hpp"

namespace lockstep::host {

constexpr instant growth_period = 3 * second;

memory_growth::memory_growth(event_loop& loop, shared given)
    : completion([](completion& self, int result) {
          static_cast<memory_growth&>(self).allocated(result);
      }),
      timer([](timer& self) { static_cast<memory_growth&>(self).end_period(); }), loop_(loop),
      shared_(std::move(given)) {}

memory_growth::~memory_growth() {
    loop_.clear_timer(*this);
}

void memory_growth::note_need() {
    was_needed_ = true;
    if (!set) {
        loop_.set_timer(*this, loop_.now() + growth_period);
    }
    if (pending || has_failed_ || (range_ = next_range()).empty()) {
        return;
    }
    has_failed_ = shared_.fails();
    if (!has_failed_) {
        ++*shared_.allocations;
        loop_.populate(*this, range_.data(), range_.size());
    }
}

void memory_growth::note_growth() {
    shared_.has_grown();
}

void memory_growth::allocated(int result) {
    --*shared_.allocations;
    const byte_span wanted = next_range();
    if (wanted.data() != range_.data() || wanted.size() != range_.size()) {
        note_need(); // the memory has changed meanwhile
        note_growth();
        return;
    }
    if (result == -EINVAL) { // an older kernel
        touch_pages(range_);
    } else if (result < 0) {
        has_failed_ = true;
        return;
    }
    add_range(range_);
}

void memory_growth::end_period() {
    has_failed_ = false;
    if (*shared_.allocations != 0 || shrink(std::exchange(was_needed_, false))) {
        loop_.set_timer(*this, loop_.now() + growth_period);
    } else {
        release_free_heap();
    }
}

} // namespace lockstep::host
