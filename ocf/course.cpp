#include "ocf/course.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::ocf {

namespace {

using namespace std::chrono_literals;

constexpr auto between_tries = 1s;
constexpr auto between_looks = 200ms;
constexpr int tries_to_bring_up = 2;
constexpr int tries_while_it_changes = 6;
// A peer that died a moment ago is Primary for us until the link's time-out.
constexpr auto patience_with_primary = 15s;
// drbdadm's exit code without access to current data.
constexpr int code_no_data = 17;

step ends(int code) {
    step last;
    last.outcome.code = code;
    return last;
}

step wait(std::chrono::milliseconds how_long) {
    return {deed::none, how_long, {}};
}

} // namespace

void course::done(deed_end how) {
    last_end_ = std::move(how);
}

bool course::has_failed(deed what) const {
    return last_ == what && last_end_.code != 0;
}

step course::try_again(deed what) {
    const bool is_first = tries_[what]++ == 0;
    last_ = what;
    return {what, is_first ? 0ms : between_tries, {}};
}

step course::fails(std::string why, std::string remedy, int code) const {
    if (!last_end_.said.what.empty()) {
        why += ": " + last_end_.said.what;
    }
    if (!last_end_.said.remedy.empty()) {
        remedy = last_end_.said.remedy;
    }
    step last;
    last.outcome = {std::move(why), {}, std::move(remedy), code};
    return last;
}

step course::next(const resource_state& now, duration elapsed) {
    const std::string& name = how_.with.resource;
    if (how_.what == action::start) {
        return start(now, elapsed);
    }
    if (!now.running && how_.what == action::stop) {
        return ends(code_success);
    }
    if (!now.running) {
        return fails(
            fmt::format("resource {} does not run here", name),
            fmt::format("crm_resource --cleanup --resource {} makes Pacemaker probe it again",
                        how_.instance),
            code_not_running);
    }
    if (how_.what == action::promote) {
        return now.primary ? ends(code_success) : promote(now, elapsed);
    }
    if (!now.primary && how_.what == action::demote) {
        return ends(code_success);
    }
    if (elapsed >= limit_) {
        return now.primary
                   ? fails(fmt::format("resource {} is Primary still", name),
                           fmt::format("fuser -vm /dev/drbd{} names who uses its device",
                                       now.minors.empty() ? 0 : now.minors.front()))
                   : fails(fmt::format("resource {} is not down yet", name),
                           fmt::format("drbdsetup status {} --verbose names what it waits for",
                                       name));
    }
    return try_again(now.primary ? deed::demote : deed::take_down);
}

step course::start(const resource_state& now, duration elapsed) {
    const std::string& name = how_.with.resource;
    if (elapsed >= limit_) {
        return fails(fmt::format("resource {} did not start in time", name),
                     fmt::format("drbdsetup status {} --verbose names what it waits for", name));
    }
    was_running_ = was_running_ || (now.running && tries_.empty());
    if (now.primary) {
        return try_again(deed::demote);
    }
    const deed adjust = how_.with.connect_only_after_promote ? deed::adjust_disks : deed::adjust;
    const bool is_up = now.running && tries_[adjust] > 0 && (was_running_ || !has_failed(adjust));
    if (is_up) {
        return bring_up(now, elapsed);
    }
    // An administrator's drbdadm may be bringing it up too, and each of its steps makes ours fail.
    // After a failed start Pacemaker would keep the replica down until a cleanup.
    if (std::ranges::count(now.disks, state::disk::attaching) != 0) {
        return wait(between_looks);
    }
    const bool has_changed =
        now.disks != before_try_.disks || now.peers.size() != before_try_.peers.size();
    if (tries_[adjust] >= (has_changed ? tries_while_it_changes : tries_to_bring_up)) {
        return fails(fmt::format("resource {} can't be started", name),
                     fmt::format("drbdadm up {} shows the error", name));
    }
    if (!now.running && tries_[deed::check_resize] == 0) {
        return try_again(deed::check_resize);
    }
    before_try_ = now;
    return try_again(adjust);
}

// It is there; the peer may come in a moment.
step course::bring_up(const resource_state& now, duration elapsed) {
    if (!waits_since_) {
        waits_since_ = elapsed;
    }
    const bool waits = !how_.with.connect_only_after_promote && !now.is_connected() &&
                       elapsed - *waits_since_ < how_.with.wait_for_peer;
    return waits ? wait(between_looks) : ends(code_success);
}

step course::promote(const resource_state& now, duration elapsed) {
    const std::string& name = how_.with.resource;
    if (last_end_.code == code_no_data) {
        return fails(
            fmt::format("no current data of resource {} can be reached from here", name),
            "bring the other node back; only if its data are lost for good: drbdadm primary "
            "--force here");
    }
    const bool is_in_the_way = has_failed(deed::promote) && now.peer_is_primary() &&
                               how_.clone.promoted_max.value_or(1) == 1;
    if (is_in_the_way &&
        (how_.with.promote_once_beside_primary || elapsed >= patience_with_primary)) {
        return fails(
            fmt::format("the peer is Primary of resource {}", name),
            fmt::format(
                "demote it there, or let the cluster do it: crm_resource --cleanup --resource {}",
                how_.instance));
    }
    if (elapsed >= limit_) {
        return fails(fmt::format("resource {} could not be promoted in time", name),
                     fmt::format("drbdsetup status {} --verbose names what it waits for", name));
    }
    return try_again(deed::promote);
}

} // namespace lockstep::ocf
