#include "daemon/resource/service_control.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::daemon {

using services::chain_state;
using service_order = effects::order_services::kind;

bool can_adopt(const service_steps& running, const service_steps& wanted) {
    return running.size() <= wanted.size() &&
           std::equal(running.begin(), running.end(), wanted.begin(),
                      [](const services::service_step& one, const services::service_step& other) {
                          return one.what == other.what && one.address == other.address;
                      });
}

service_control::service_control(outbox& out, std::string resource, service_steps steps)
    : out_(out), resource_(std::move(resource)), configured_(std::move(steps)) {
    replace(configured_);
}

service_control::~service_control() {
    give(service_order::forget);
}

void service_control::give(service_order what, arbiter::instant not_before, std::size_t step) {
    out_.add(
        effects::order_services{resource_, what, not_before, step,
                                what == service_order::replace ? in_effect_ : service_steps{}});
}

bool service_control::reported(const services::chain_facts& now) {
    return std::exchange(facts_, now).state != now.state;
}

// The stop must still name what was started, so a step takes only its limits, and the command that
// stops it.
static service_steps with_new_stops(service_steps started, const service_steps& configured) {
    for (services::service_step& each : started) {
        const auto found = std::ranges::find(configured, each.name, &services::service_step::name);
        if (found == configured.end()) {
            continue;
        }
        each.stop_limit = found->stop_limit;
        each.monitor_limit = found->monitor_limit;
        each.kill_users = found->kill_users;
        auto* const command = std::get_if<services::command_step>(&each.what);
        if (const auto* const wanted = std::get_if<services::command_step>(&found->what);
            command != nullptr && wanted != nullptr) {
            command->stop = wanted->stop;
        }
    }
    return started;
}

void service_control::replace(service_steps steps) {
    in_effect_ = std::move(steps);
    facts_ = {};
    give(service_order::replace);
    are_starts_held_ = is_started_ = false;
    told_.reset();
}

void service_control::configure(service_steps steps) {
    const bool differ = !services::are_same(steps, configured_);
    configured_ = std::move(steps);
    if (in_effect_.empty() && !configured_.empty() && is_free()) {
        replace(configured_);
    } else if (differ && !is_free()) {
        out_.note(fmt::format("resource {}: the running services are unchanged: the new "
                              "settings in lockstep.conf apply at their next start",
                              resource_));
    }
}

void service_control::renew() {
    if (!was_told_to_run() || services::are_same(in_effect_, configured_)) {
        return;
    }
    if (can_adopt(in_effect_, configured_) && facts().state == chain_state::running) {
        replace(configured_);
    } else {
        begin_restart(std::nullopt);
    }
}

void service_control::run(arbiter::instant not_before, bool is_held, bool is_paused) {
    const order wanted{true, not_before};
    if (told_ != wanted && !services::are_same(in_effect_, configured_) && is_free()) {
        replace(configured_);
    }
    if (std::exchange(are_starts_held_, is_held) != is_held) {
        give(is_held ? service_order::hold_starts : service_order::allow_starts);
    }
    const bool goes_on = is_started_ && facts_.state != chain_state::failed;
    if (std::exchange(told_, wanted) != wanted) {
        facts_.state = is_paused ? chain_state::unknown
                       : goes_on ? facts_.state
                                 : chain_state::looking;
        is_started_ = !is_paused;
        give(is_paused ? service_order::pause : service_order::start, not_before);
    }
}

void service_control::stop() {
    if (told_ == order{}) {
        return;
    }
    if (has_failed_stop_ && facts().state != chain_state::stopping) {
        if (auto steps = with_new_stops(in_effect_, configured_); steps != in_effect_) {
            replace(std::move(steps));
        }
    }
    told_ = order{};
    is_started_ = false;
    facts_.state = facts_.state == chain_state::stopped ? facts_.state : chain_state::stopping;
    give(service_order::stop);
}

void service_control::begin_restart(std::optional<std::size_t> step) {
    out_.note(fmt::format("resource {}: restarting {}", resource_,
                          step ? in_effect_.at(*step).name : "the services"));
    restart_problem_.clear();
    restart_ = step ? restart::starting : restart::stopping;
    if (step) {
        facts_.state = chain_state::starting;
        give(service_order::restart, 0, *step);
    }
}

bool service_control::is_down_for_restart() {
    if (restart_ == restart::stopping && !was_told_to_run() && is_free()) {
        restart_ = restart::starting;
    }
    return restart_ == restart::stopping;
}

void service_control::end_restart(std::string problem) {
    if (std::exchange(restart_, restart::none) != restart::none) {
        restart_problem_ = std::move(problem);
    }
}

bool service_control::is_free() const {
    const chain_state state = facts().state;
    return state == chain_state::stopped || (in_effect_.empty() && state != chain_state::stopping);
}

arbiter::report::service_state service_control::reported_state() const {
    using reported = arbiter::report::service_state;
    if (configured_.empty() && is_free()) { // removed steps may still run
        return reported::none;
    }
    switch (facts().state) {
    case chain_state::unknown:
    case chain_state::stopped:
        return reported::stopped;
    case chain_state::looking:
        return was_told_to_run() ? reported::starting : reported::stopping;
    case chain_state::waiting:
    case chain_state::starting:
        return reported::starting;
    case chain_state::running:
        return reported::running;
    case chain_state::stopping:
        return reported::stopping;
    case chain_state::failed:
        break;
    }
    return reported::failed;
}

} // namespace lockstep::daemon
