#include "daemon/services/steps/step_sequence.hpp"

#include <algorithm>
#include <array>

namespace lockstep::services {

namespace {

constexpr std::chrono::hours restarts_forgotten_after{1};
constexpr std::chrono::seconds start_again_after{1};

bool is_moving(step_state state) {
    return state == step_state::starting || state == step_state::stopping;
}

} // namespace

std::string_view name_of(step_state state) {
    constexpr std::array<std::string_view, 6> names = {"unknown", "stopped",  "starting",
                                                       "running", "stopping", "failed"};
    return names.at(static_cast<std::size_t>(state));
}

std::string_view name_of(chain_state state) {
    constexpr std::array<std::string_view, 8> names = {"unknown", "looking",  "waiting", "starting",
                                                       "running", "stopping", "stopped", "failed"};
    return names.at(static_cast<std::size_t>(state));
}

step_state state_after(step_state before, verb ended, step_end::kind how) {
    const bool done = how == step_end::kind::done;
    switch (before) {
    case step_state::unknown:
        if (ended != verb::look) {
            return before;
        }
        return done                            ? step_state::running
               : how == step_end::kind::failed ? step_state::failed
                                               : step_state::stopped;
    case step_state::running:
        return ended == verb::look && !done ? step_state::failed : before;
    case step_state::starting:
        if (ended != verb::start) {
            return before;
        }
        return done                                ? step_state::running
               : how == step_end::kind::impossible ? step_state::stopped
                                                   : step_state::failed;
    case step_state::stopping:
        if (ended != verb::stop) {
            return before;
        }
        return done ? step_state::stopped : step_state::failed;
    case step_state::stopped:
    case step_state::failed:
        return before;
    }
    return before;
}

step_sequence::step_sequence(std::span<const service_step> steps) {
    for (const service_step& each : steps) {
        entry made;
        made.known.name = each.name;
        made.interval = each.monitor_interval;
        made.restarts_max = each.restarts;
        made.after_settling = each.after_settling;
        steps_.push_back(std::move(made));
    }
}

// What was known while nobody looked may have changed since.
void step_sequence::start(instant not_before) {
    settled_at_ = not_before;
    if (goal_ == goal::run) {
        return;
    }
    goal_ = goal::run;
    failure_.reset();
    for (entry& each : steps_) {
        each.known.restarts = 0;
        each.known.problem.clear();
        each.not_before = {};
        if (!is_moving(each.known.state)) {
            each.known.state = step_state::unknown;
        }
    }
}

void step_sequence::stop() {
    goal_ = goal::stop;
    failure_.reset();
}

void step_sequence::pause() {
    goal_ = goal::none;
    failure_.reset();
    for (entry& each : steps_) {
        if (!is_moving(each.known.state)) {
            each.known.state = step_state::unknown;
        }
    }
}

void step_sequence::restart(std::size_t step) {
    if (step_facts& known = steps_.at(step).known; known.state == step_state::running) {
        known.state = step_state::failed;
    }
}

void step_sequence::ended(std::size_t step, verb what, const step_end& how, instant now) {
    entry& step_entry = steps_.at(step);
    const step_state before = step_entry.known.state;
    if (what == verb::look) {
        step_entry.looking = false;
    }
    step_entry.known.state = state_after(before, what, how.how);
    if (step_entry.known.state == step_state::running) {
        step_entry.look_at = now + step_entry.interval;
        if (before != step_state::running) {
            step_entry.running_since = now;
        }
    }
    if (before == step_entry.known.state || how.how == step_end::kind::done) {
        return;
    }
    // What was in a bad state when it was found is none of our failures.
    if (before == step_state::unknown) {
        step_entry.known.problem =
            how.how == step_end::kind::not_running ? std::string() : how.reason;
    } else {
        failed(step, what, how, now);
    }
}

void step_sequence::failed(std::size_t step, verb during, const step_end& how, instant now) {
    entry& step_entry = steps_[step];
    step_entry.known.problem = how.reason;
    // One that ends while it is about to be stopped has done what it is to do.
    const bool matters = during == verb::stop ? goal_ != goal::none : goal_ == goal::run;
    if (!matters) {
        return;
    }
    if (during == verb::look && now - step_entry.running_since >= restarts_forgotten_after) {
        step_entry.known.restarts = 0;
    }
    const bool is_tried_again = during != verb::stop && how.how != step_end::kind::impossible &&
                                step_entry.known.restarts < step_entry.restarts_max;
    if (is_tried_again) {
        ++step_entry.known.restarts;
        step_entry.not_before = during == verb::start ? now + start_again_after : now;
        return;
    }
    goal_ = goal::none;
    failure_ = {step_entry.known.name, during, how.reason};
}

std::vector<step_order> step_sequence::orders(instant now) {
    std::vector<step_order> all;
    if (goal_ == goal::none) {
        return all;
    }
    order_looks(now, all);
    if (const auto its_turn = turn(); its_turn && !is_under_way(*its_turn)) {
        entry& step_entry = steps_[its_turn->step];
        if (its_turn->what == verb::stop) {
            step_entry.known.state = step_state::stopping;
            step_entry.looking = false;
            all.push_back(*its_turn);
        } else if (start_time(step_entry) <= now) {
            step_entry.known.state = step_state::starting;
            all.push_back(*its_turn);
        }
    }
    return all;
}

void step_sequence::order_looks(instant now, std::vector<step_order>& all) {
    for (std::size_t at = 0; at < steps_.size(); ++at) {
        entry& each = steps_[at];
        const bool is_due = goal_ == goal::run && each.known.state == step_state::running &&
                            each.interval.count() > 0 && each.look_at <= now;
        if (!each.looking && (is_due || each.known.state == step_state::unknown)) {
            each.looking = true;
            all.push_back({at, verb::look});
        }
    }
}

bool step_sequence::is_known() const {
    return std::none_of(steps_.begin(), steps_.end(),
                        [](const entry& each) { return each.known.state == step_state::unknown; });
}

// The one start or stop that is next, or under way.
std::optional<step_order> step_sequence::turn() const {
    const auto state = [&](std::size_t at) { return steps_[at].known.state; };
    std::size_t end = steps_.size(); // of those that are not stopped
    while (end > 0 && state(end - 1) == step_state::stopped) {
        --end;
    }
    if (goal_ == goal::stop) {
        const bool is_next = end > 0 && state(end - 1) != step_state::unknown;
        return is_next ? std::optional(step_order{end - 1, verb::stop}) : std::nullopt;
    }
    if (goal_ == goal::none || !is_known()) {
        return std::nullopt;
    }
    std::size_t first = 0; // that does not run
    while (first < steps_.size() && state(first) == step_state::running) {
        ++first;
    }
    if (first == steps_.size()) {
        return std::nullopt;
    }
    const bool is_starting = end == first + 1 && state(first) == step_state::starting;
    return end <= first || is_starting ? step_order{first, verb::start}
                                       : step_order{end - 1, verb::stop};
}

bool step_sequence::is_under_way(const step_order& order) const {
    return steps_[order.step].known.state ==
           (order.what == verb::stop ? step_state::stopping : step_state::starting);
}

step_sequence::instant step_sequence::start_time(const entry& of) const {
    if (are_starts_held_) {
        return instant::max();
    }
    return of.after_settling ? std::max(settled_at_, of.not_before) : of.not_before;
}

std::optional<step_sequence::instant> step_sequence::next() const {
    std::optional<instant> soonest;
    const auto consider = [&](instant when) { soonest = std::min(soonest.value_or(when), when); };
    if (goal_ != goal::run) {
        return soonest;
    }
    for (const entry& each : steps_) {
        if (each.known.state == step_state::running && !each.looking && each.interval.count() > 0) {
            consider(each.look_at);
        }
    }
    if (const auto its_turn = turn(); its_turn && its_turn->what == verb::start &&
                                      !is_under_way(*its_turn) && !are_starts_held_) {
        consider(start_time(steps_[its_turn->step]));
    }
    return soonest;
}

chain_state step_sequence::state(instant now) const {
    const auto all = [&](step_state in) {
        return std::all_of(steps_.begin(), steps_.end(),
                           [&](const entry& each) { return each.known.state == in; });
    };
    if (goal_ == goal::none) {
        return failure_ ? chain_state::failed : chain_state::unknown;
    }
    if (all(goal_ == goal::run ? step_state::running : step_state::stopped)) {
        return goal_ == goal::run ? chain_state::running : chain_state::stopped;
    }
    const auto its_turn = turn();
    if (!its_turn) {
        return chain_state::looking;
    }
    if (goal_ == goal::stop) {
        return chain_state::stopping;
    }
    return waits_until(now) ? chain_state::waiting : chain_state::starting;
}

std::optional<step_sequence::instant> step_sequence::waits_until(instant now) const {
    const auto its_turn = turn();
    const bool is_to_start = its_turn && its_turn->what == verb::start && !is_under_way(*its_turn);
    const instant when = is_to_start ? start_time(steps_[its_turn->step]) : now;
    return when > now ? std::optional(when) : std::nullopt;
}

} // namespace lockstep::services
