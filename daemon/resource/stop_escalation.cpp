#include "daemon/resource/stop_escalation.hpp"

#include <utility>

#include <fmt/format.h>

namespace lockstep::daemon {

stop_escalation::stop_escalation(node_situation& node, engine_driver& driver,
                                 const resource_state& state, std::string resource, calls owner)
    : node_(node), driver_(driver), state_(state), resource_(std::move(resource)),
      owner_(std::move(owner)) {}

void stop_escalation::settled(bool is_serving) {
    has_served_ = is_serving;
    stage_ = escalation::none;
}

void stop_escalation::escalate(bool is_engine_primary) {
    if (!has_served_) {
        return;
    }
    if (!is_engine_primary) {
        stage_ = escalation::fencing;
    } else if (!must_step_down()) {
        stage_ = escalation::watchdog;
    } else if (stage_ != escalation::forced_demotion && stage_ != escalation::kill_engine) {
        stage_ = escalation::forced_demotion;
        driver_.sync([this](const result<std::string>& synced) { demote_by_force(synced); });
    }
}

void stop_escalation::demote_by_force(const result<std::string>& synced) {
    if (stage_ != escalation::forced_demotion) {
        return;
    }
    if (!must_step_down()) {
        stage_ = escalation::none;
        return;
    }
    node_.out.problem(fmt::format(
        "resource {}: the engine is demoted by force, so that another node can take over; {}",
        resource_, synced ? "its file systems were synced" : synced.error().text()));
    using force = arbiter::trouble::force;
    owner_.demotion_begins(synced ? force::after_sync : force::without_sync);
    node_.arbiter.steps_down(resource_, true);
    driver_.run(arbiter::engine_command::demote_with_errors,
                [this](const arbiter::command_end& end) {
                    node_.arbiter.demoted(resource_);
                    stage_ = end.good() ? stage_ : escalation::kill_engine;
                    owner_.demotion_ended();
                });
}

} // namespace lockstep::daemon
