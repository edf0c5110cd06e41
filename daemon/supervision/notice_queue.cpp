#include "daemon/supervision/notice_queue.hpp"

#include <utility>

namespace lockstep::supervision {

// A daemon that has left the group cannot learn what was delivered meanwhile.
void notice_queue::configured(const node_set& members) {
    members_ = members;
    for (entry& each : pending_) {
        each.holders.erase_if([&members](node_id node) { return !members.contains(node); });
    }
    std::erase_if(pending_, [this](const entry& each) { return !each.holders.contains(self_); });
}

void notice_queue::received(const notice& what, instant now) {
    bool is_repeated = false;
    if (!what.topic.empty()) {
        auto& [state, since] = topics_[what.topic];
        is_repeated = state == what.state && now < since + repeated_notice_after;
        since = is_repeated ? since : now;
        state = what.state;
    }
    if (members_.contains(self_) && pending_.size() < pending_notices_max) {
        pending_.push_back({what, members_, is_repeated});
    }
}

void notice_queue::received(node_id from, const notices_handled& what) {
    for (entry& each : pending_) {
        if (what.ids.contains(each.what.id)) {
            each.holders.erase(what.are_done ? self_ : from);
        }
    }
    std::erase_if(pending_, [this](const entry& each) { return !each.holders.contains(self_); });
}

notice_queue::due_notices notice_queue::take_due() {
    due_notices due;
    for (entry& each : pending_) {
        if (*each.holders.begin() != self_ || std::exchange(each.is_taken, true)) {
            continue;
        }
        if (each.is_repeated) {
            due.repeated.insert(each.what.id);
        } else {
            due.fresh.push_back(each.what);
        }
    }
    return due;
}

} // namespace lockstep::supervision
