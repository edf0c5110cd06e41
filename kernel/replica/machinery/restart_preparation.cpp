#include "kernel/replica/machinery/restart_preparation.hpp"

#include <utility>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

restart_preparation::restart_preparation(resource_context& context)
    : context_(context), next_check_(context.clock, [this] { check(); }) {}

void restart_preparation::begin(std::function<void()> done) {
    if (waiting_.empty()) {
        deadline_ = context_.now() + seconds(10);
    }
    waiting_.push_back(std::move(done));
    check();
}

void restart_preparation::check() {
    bool has_marks = false;
    for (auto& [number, each] : context_.volumes) {
        has_marks |= each->has_disk() && !each->disk->drain_intent(deadline_);
    }
    if (has_marks && context_.now() < deadline_) {
        context_.hurry_peers(); // a write holds its mark until the peers have flushed it
        next_check_.arm(context_.now() + milliseconds(20));
        return;
    }
    next_check_.cancel();
    for (auto& done : std::exchange(waiting_, {})) {
        context_.defer(std::move(done));
    }
}

} // namespace lockstep::replica
