#include "kernel/replica/core/peer/early_requests.hpp"

#include <algorithm>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

bool early_requests::keep(const wire::header& head, const wire::earlier_form& request) {
    constexpr std::size_t waiting_max = 131072; // the largest max-buffers
    if (!request.after || request.after->node_id != peer_.node_ids->peer ||
        request.after->position <= position_) {
        return false;
    }
    if (waiting_.size() == waiting_max) {
        peer_.protocol_error("too many requests wait for writes that do not come");
    } else {
        waiting_.push_back({head, request});
    }
    return true;
}

void early_requests::reached(std::uint64_t position) {
    position_ = position;
    if (waiting_.empty()) {
        return;
    }
    const auto end = std::ranges::find_if(waiting_, [position](const early& each) {
        return each.request.after->position > position;
    });
    const std::vector<early> due(waiting_.begin(), end);
    waiting_.erase(waiting_.begin(), end);
    for (const early& each : due) {
        if (peer_.link.up) {
            peer_.receiver.dispatch(channel::data, each.head, each.request.payload());
        }
    }
}

void early_requests::link_lost() {
    position_ = 0;
    waiting_.clear();
}

} // namespace lockstep::replica
