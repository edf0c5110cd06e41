#include "daemon/supervision/responsive_group.hpp"

#include <algorithm>
#include <utility>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::supervision {

constexpr unsigned missed_beats_max = 10;

responsive_group::responsive_group(node_id self, instant corosync_limit, hooks calls)
    : self_(self), corosync_limit_(corosync_limit), calls_(std::move(calls)) {}

node_set responsive_group::members() const {
    node_set all = joined_;
    all.erase_if(
        [this](node_id each) { return excluded_.contains(each) || excluded_.contains(self_); });
    return all;
}

bool responsive_group::has_old_member() const {
    return std::ranges::any_of(old_, [this](node_id each) { return !excluded_.contains(each); });
}

bool responsive_group::corosync_is_stalled() const {
    return beats_undelivered_ * heartbeat_interval > corosync_limit_;
}

// A newcomer has not seen the exclusions. They are repeated at the next heartbeat.
void responsive_group::configured(const node_set& joined) {
    const bool has_newcomer = !std::ranges::includes(joined_, joined);
    joined_ = joined;
    excluded_.erase_if([&](node_id each) { return has_newcomer || !joined.contains(each); });
    old_.erase_if([&](node_id each) { return !joined.contains(each); });
    std::erase_if(missed_beats_, [&](const auto& each) { return !joined.contains(each.first); });
    beats_undelivered_ = 0;
    calls_.configured(members());
}

void responsive_group::heard(node_id from) {
    missed_beats_.erase(from);
    if (excluded_.contains(from)) {
        excluded_.erase(from);
        calls_.configured(members());
    }
}

void responsive_group::announced(node_id from, std::uint8_t newest_format) {
    if (newest_format >= arbiter::codec_format_of_supervision) {
        return;
    }
    old_.insert(from);
    if (!std::exchange(excluded_, {}).empty()) {
        calls_.configured(members()); // an old daemon waits for all that have joined
    }
}

void responsive_group::received(node_id from, const message& what) {
    if (const auto* const excluded = std::get_if<exclusion>(&what)) {
        if (!has_old_member() && joined_.contains(excluded->node) &&
            excluded_.insert(excluded->node).second) {
            calls_.configured(members());
        }
    } else if (from == self_ && std::holds_alternative<heartbeat>(what)) {
        beats_undelivered_ = 0;
        for (const node_id each : members()) {
            if (++missed_beats_[each] > missed_beats_max && !has_old_member()) {
                calls_.broadcast(exclusion{each});
            }
        }
    }
}

// At most one heartbeat is under way, because a full queue to a hung corosync would block us.
void responsive_group::beat(instant now) {
    if (!joined_.empty() && !has_old_member() && beats_undelivered_++ == 0) {
        calls_.broadcast(heartbeat{now});
    }
}

} // namespace lockstep::supervision
