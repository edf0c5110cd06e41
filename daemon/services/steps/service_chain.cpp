#include "daemon/services/steps/service_chain.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/services/steps/step_runner.hpp"

namespace lockstep::services {

namespace {

using std::chrono::steady_clock;

bool is_end(chain_state state) {
    return state == chain_state::running || state == chain_state::stopped ||
           state == chain_state::failed;
}

} // namespace

service_chain::service_chain(qb_loop_t* loop, std::vector<service_step> steps, on_change changed,
                             std::function<void(const std::string&)> log)
    : steps_(std::move(steps)), changed_(std::move(changed)), log_(std::move(log)),
      sequence_(steps_), next_(loop, [this] { go_on(); }) {
    for (std::size_t at = 0; at < steps_.size(); ++at) {
        step_runner::hooks runner_hooks;
        runner_hooks.ended = [this, at](verb what, const step_end& how) { ended(at, what, how); };
        runner_hooks.said = log_;
        runner_hooks.may_have_failed = [this, at] {
            sequence_.monitor_now(at);
            next_.set({});
        };
        runners_.push_back(
            std::make_unique<step_runner>(loop, steps_[at], steps_, std::move(runner_hooks)));
    }
}

service_chain::~service_chain() = default;

void service_chain::start(instant not_before) {
    sequence_.start(not_before);
    is_asked_ = true;
    next_.set({});
}

void service_chain::stop() {
    sequence_.stop();
    is_asked_ = true;
    next_.set({});
}

void service_chain::hold_starts(bool is_held) {
    sequence_.hold_starts(is_held);
    next_.set({});
}

void service_chain::restart(std::size_t step) {
    sequence_.restart(step);
    is_asked_ = true;
    next_.set({});
}

void service_chain::ended(std::size_t step, verb what, const step_end& how) {
    sequence_.ended(step, what, how, steady_clock::now());
    const step_facts& now = sequence_.at(step);
    if (how.how == step_end::kind::done) {
        if (what != verb::look) {
            log_(fmt::format("{} {}", now.name, what == verb::start ? "runs" : "is stopped"));
        }
    } else if (now.state == step_state::failed) {
        log_(fmt::format("{} failed: {}", now.name, how.reason));
    } else if (how.how == step_end::kind::impossible) {
        log_(fmt::format("{} can't be started here: {}", now.name, how.reason));
    }
    next_.set({});
}

void service_chain::go_on() {
    for (const step_order& each : sequence_.orders(steady_clock::now())) {
        const bool is_probe = sequence_.at(each.step).state == step_state::unknown;
        runners_[each.step]->run(each.what, is_probe);
    }
    const instant now = steady_clock::now();
    if (const auto next = sequence_.next(); next && !next_.is_set()) {
        next_.set(std::max(*next - now, steady_clock::duration::zero()));
    }
    tell(sequence_.state(now));
}

void service_chain::tell(chain_state now) {
    if (std::exchange(told_, now) != now || is_asked_) {
        is_asked_ &= !is_end(now);
        changed_(is_end(now) ? std::optional(now) : std::nullopt);
    }
}

chain_facts service_chain::facts() const {
    const instant now = steady_clock::now();
    chain_facts all;
    all.state = sequence_.state(now);
    all.waits_until = sequence_.waits_until(now);
    for (std::size_t at = 0; at < steps_.size(); ++at) {
        step_facts& step = all.steps.emplace_back(sequence_.at(at));
        step.obstacle = runners_[at]->obstacle();
        if (std::string hang = runners_[at]->hang();
            !hang.empty() && step.state == step_state::running) {
            step.state = step_state::failed;
            step.problem = std::move(hang);
        }
        step.was_slow = runners_[at]->was_slow();
        step.progress = runners_[at]->progress();
        step.lease_was_restarted = runners_[at]->lease_was_restarted();
    }
    all.failure = sequence_.failure();
    return all;
}

} // namespace lockstep::services
