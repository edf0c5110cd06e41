#include "daemon/lockstepd/pacemaker_follower.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/log/log.hpp"

namespace lockstep::daemon {

namespace {

constexpr int nobody_there = 3; // see fence_handlers/wishes.hpp
constexpr std::chrono::seconds again_after{10};
constexpr std::chrono::minutes limit{5};

} // namespace

pacemaker_follower::pacemaker_follower(qb_loop_t* loop, task what)
    : loop_(loop), task_(std::move(what)), soon_(loop, [this] { run(); }), writes_(loop, [this] {
          is_written_ = true;
          look();
      }) {}

bool pacemaker_follower::is_news(const wish_list& wishes) const {
    return told_ != wishes || (is_written_ && !wishes.empty());
}

void pacemaker_follower::look() {
    if (!writes_.watch() || program_ || has_failed_) {
        return;
    }
    const auto wishes = task_.wishes();
    if (!wishes || !is_news(*wishes)) {
        soon_.cancel();
        return;
    }
    const auto now = std::chrono::steady_clock::now();
    if (!soon_.is_set()) {
        since_ = now;
    }
    const auto due = since_ + task_.settles_within(told_.value_or(wish_list{}), *wishes);
    soon_.set(std::max(due - now, std::chrono::steady_clock::duration::zero()));
}

void pacemaker_follower::run() {
    has_failed_ = false;
    auto wishes = task_.wishes();
    if (program_ || !wishes || !is_news(*wishes)) {
        return;
    }
    is_written_ = false;
    told_ = *wishes;
    std::string lines;
    for (const auto& [resource, words] : *wishes) {
        lines += fmt::format("{}{}{}\n", resource, words.empty() ? "" : " ", words);
    }
    program_ = std::make_unique<child_process>(
        loop_, program{task_.program, lines, {}, limit},
        child_process::hooks{{}, [this](const child_end& end) { ended(end); }});
}

void pacemaker_follower::ended(const child_end& end) {
    program_.reset();
    if (end.exit_code == 0) {
        look(); // what has changed meanwhile was not told
        return;
    }
    if (end.exit_code != nobody_there) {
        log_error(fmt::format("{} are not as they should be: {}", task_.what, end.text()));
    }
    told_.reset();
    has_failed_ = true;
    soon_.set(again_after);
}

} // namespace lockstep::daemon
