#include "daemon/supervision/notice_queue.hpp"

#include <algorithm>
#include <utility>

#include "daemon/supervision/verdict_changes.hpp"

namespace lockstep::supervision {

// A daemon that has left the group cannot learn what was delivered meanwhile.
void notice_queue::configured(const node_set& members) {
    members_ = members;
    for (entry& each : pending_) {
        each.holders.erase_if([&members](node_id node) { return !members.contains(node); });
    }
    std::erase_if(pending_, [this](const entry& each) { return !each.holders.contains(self_); });
}

bool notice_queue::repeats_failure(const notice& what, instant now) {
    std::erase_if(failures_,
                  [now](const auto& each) { return now >= each.second + repeated_notice_after; });
    return !failures_.try_emplace(what.resource, now).second;
}

bool notice_queue::repeats_topic(const notice& what, instant now) {
    auto& [last, since] = topics_[what.topic];
    // Only the node with the fault may see how urgent it is.
    const bool is_lesser_view = level_of(last) == verdict_level::needs_somebody &&
                                level_of(what) == verdict_level::not_safe &&
                                now < since + lesser_verdict_lasts;
    if (is_lesser_view || (last.state == what.state && now < since + repeated_notice_after)) {
        return true;
    }
    last = what;
    since = now;
    if (const auto level = level_of(what); level && level <= verdict_level::in_sync) {
        failures_.erase(what.resource);
    }
    return false;
}

void notice_queue::received(const notice& what, instant now) {
    const bool is_repeated = what.event == "service-failed"
                                 ? repeats_failure(what, now)
                                 : !what.topic.empty() && repeats_topic(what, now);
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
    // The first notice of a message is its subject.
    std::ranges::stable_sort(due.fresh, std::greater<>(), level_of);
    return due;
}

} // namespace lockstep::supervision
