#include "simulation/cluster/node_services.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "simulation/world/trace_digest.hpp"

namespace lockstep::simulation {

using services::chain_state;

node_services::node_services(event_queue& events, random_source& random, service_programs& programs,
                             std::function<void()> ended)
    : events_(events), random_(random), programs_(programs), ended_(std::move(ended)) {}

void node_services::give_up(services::verb during) {
    programs_.run = false;
    state_ = chain_state::failed;
    failed_during_ = during;
    ended_();
}

node_services::~node_services() {
    ++*asked_;
}

void node_services::carry_out(const daemon::effects::order_services& order) {
    using kind = daemon::effects::order_services::kind;
    trace({events_.now(), static_cast<std::uint64_t>(order.what), order.not_before});
    if (order.what == kind::start) {
        start(order.not_before);
    } else if (order.what == kind::stop) {
        go(chain_state::stopping, chain_state::stopped, events_.now());
    } else if (order.what == kind::hold_starts || order.what == kind::allow_starts) {
        are_starts_held_ = order.what == kind::hold_starts;
        if (!are_starts_held_ && state_ == chain_state::waiting) {
            start(not_before_);
        }
    }
}

void node_services::start(arbiter::instant not_before) {
    not_before_ = not_before;
    if (not_before == arbiter::never || (are_starts_held_ && !programs_.run)) {
        ++*asked_;
        state_ = chain_state::waiting;
        return;
    }
    go(chain_state::starting, chain_state::running, std::max(not_before, events_.now()));
}

void node_services::go(chain_state through, chain_state to, instant from) {
    state_ = through;
    const instant takes = random_.percent(90) ? 50 * millisecond : 3 * second;
    const std::uint64_t number = ++*asked_;
    events_.at(from + random_.below(takes), [this, number, to, asked = asked_] {
        if (*asked != number) {
            return;
        }
        if (to == chain_state::running && programs_.are_broken) {
            return give_up(services::verb::start);
        }
        programs_.on_death = [this, number, asked] {
            if (*asked == number && programs_.run) {
                give_up(services::verb::look);
            }
        };
        programs_.run = to == chain_state::running;
        state_ = to;
        ended_();
    });
}

services::chain_facts node_services::facts() const {
    services::chain_facts all;
    all.state = state_;
    if (state_ == chain_state::failed) {
        all.failure = {"clients", failed_during_, "broken"};
    }
    services::step_facts& clients = all.steps.emplace_back();
    clients.name = "clients";
    clients.state = programs_.run ? services::step_state::running : services::step_state::stopped;
    return all;
}

} // namespace lockstep::simulation
