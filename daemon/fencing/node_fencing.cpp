#include "daemon/fencing/node_fencing.hpp"

#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::fencing {

namespace {

constexpr std::chrono::seconds pause_between_rounds{2};

} // namespace

node_fencing::node_fencing(qb_loop_t* loop, const plan& settings, const device_watch& devices,
                           const unfencing& own_access, const fenced_node& node, hooks calls)
    : loop_(loop), plan_(settings), watch_(devices), unfencing_(own_access), node_(node.name),
      calls_(std::move(calls)), course_(node, settings.action, settings.retries),
      later_(loop, [this] {
          if (const course_step* const what = course_.next()) {
              run(*what);
          } else {
              next();
          }
      }) {
    later_.set({});
}

void node_fencing::next() {
    const course_step* const what = course_.next();
    if (!settled_ && (course_.is_off() || what == nullptr)) {
        settled_ = true;
        calls_.settled(result());
    }
    if (what == nullptr) {
        const auto over = calls_.over;
        over();
    } else if (what->again) {
        failures_.clear();
        later_.set(pause_between_rounds);
    } else {
        run(*what);
    }
}

outcome node_fencing::result() const {
    if (!course_.is_off()) {
        return {false, {}, fmt::format("{}", fmt::join(failures_, "; "))};
    }
    const std::string how = fmt::format("{}/{}", method_, fmt::join(devices_, "+"));
    return {true, how, fmt::format("turned off by {}", how)};
}

void node_fencing::device_may_be_ready() {
    if (std::exchange(is_waiting_, false)) {
        later_.set({});
    }
}

void node_fencing::run(const course_step& what) {
    const device& used = *plan_.find_device(what.use.device);
    if (!watch_.was_described(used.agent) || unfencing_.is_under_way(used.name)) {
        is_waiting_ = true;
        return;
    }
    if (std::exchange(method_, what.method) != what.method) {
        devices_.clear();
    }
    if (what.action == power::on) {
        switch_node(what);
        return;
    }
    if (const std::string obstacle = unfencing_.obstacle(used.name); !obstacle.empty()) {
        ended(obstacle);
    } else if (watch_.is_unchecked(used.name)) {
        check_device(what);
    } else {
        switch_node(what);
    }
}

// An agent that does not reach its device may take the node for off already.
void node_fencing::check_device(const course_step& what) {
    run_agent(what, input_to_monitor(*plan_.find_device(what.use.device), what.use.options),
              [this, &what](const agent_end& end) {
                  if (is_good_monitor(end.exit_code, end.has_complained)) {
                      switch_node(what);
                  } else {
                      ended("the device has never passed its check: " + end.complaint);
                  }
              });
}

// Nothing but the agent's own word of success counts.
void node_fencing::switch_node(const course_step& what) {
    const device& used = *plan_.find_device(what.use.device);
    const agent_metadata* const known = watch_.metadata(used.agent);
    const bool is_storage =
        unfencing_.applies_to(used.name) || (known != nullptr && known->needs_unfencing());
    // The node unfences itself when it rejoins, unless the plan has an `on` that we may run.
    if (is_storage && what.action == power::on &&
        (what.use.action != power::on || (known != nullptr && known->is_on_run_by_target))) {
        ended({});
        return;
    }
    const power action =
        is_storage && what.action == power::reboot ? power::off : possible(what.action, known);
    run_agent(what, input_of(used, what.use, node_, action, known),
              [this, &what, action](const agent_end& end) {
                  auto own_status = unfencing_.status_input(what.use.device);
                  if (end.exit_code != 0) {
                      ended(fmt::format("{}: {}", name_of(action), end.complaint));
                  } else if (own_status && action == power::off) {
                      check_own_access(what, *std::move(own_status));
                  } else {
                      ended({});
                  }
              });
}

// Of two nodes that fence each other, at most one is still unfenced after its success.
void node_fencing::check_own_access(const course_step& what, std::string input) {
    run_agent(what, std::move(input), [this](const agent_end& end) {
        ended(end.exit_code == 0 ? "" : "status: " + status_complaint(end));
    });
}

void node_fencing::run_agent(const course_step& what, std::string input,
                             std::function<void(const agent_end&)> done) {
    run_ = std::make_unique<agent_run>(loop_, plan_.find_device(what.use.device)->agent,
                                       std::move(input), plan_.limit, std::move(done));
}

void node_fencing::ended(const std::string& failure) {
    const course_step& what = *course_.next();
    if (failure.empty() && !course_.is_off()) {
        devices_.push_back(what.use.device);
    } else if (!failure.empty()) {
        failures_.push_back(fmt::format("{}/{}: {}", what.method, what.use.device, failure));
        calls_.problem(fmt::format("fencing of node {}: {}", node_, failures_.back()));
        devices_.clear();
    }
    course_.ended(failure.empty());
    run_.reset();
    next();
}

} // namespace lockstep::fencing
