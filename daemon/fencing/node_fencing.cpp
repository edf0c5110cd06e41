#include "daemon/fencing/node_fencing.hpp"

#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::fencing {

namespace {

constexpr std::chrono::seconds pause_between_rounds{2};

} // namespace

node_fencing::node_fencing(qb_loop_t* loop, const plan& settings, const fenced_node& node,
                           hooks calls)
    : loop_(loop), plan_(settings), node_(node.name), calls_(std::move(calls)),
      course_(node, settings.action, settings.retries), later_(loop, [this] {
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

void node_fencing::run(const course_step& what) {
    const device& fence_device = *plan_.find_device(what.use.device);
    const agent_metadata* const known = calls_.metadata(fence_device.agent);
    const power action = possible(what.action, known);
    if (std::exchange(method_, what.method) != what.method) {
        devices_.clear();
    }
    run_ = std::make_unique<agent_run>(
        loop_, fence_device.agent, input_of(fence_device, what.use, node_, action, known),
        plan_.limit,
        [this, name = fmt::format("{}/{}: {}", what.method, fence_device.name, name_of(action))](
            const agent_end& end) { ended(name, end); });
}

// Nothing but the agent's own word of success counts.
void node_fencing::ended(const std::string& what, const agent_end& end) {
    const bool good = end.exit_code == 0;
    if (good && !course_.is_off()) {
        devices_.push_back(course_.next()->use.device);
    } else if (!good) {
        failures_.push_back(fmt::format("{}: {}", what, end.complaint));
        calls_.problem(fmt::format("fencing of node {}: {}", node_, failures_.back()));
        devices_.clear();
    }
    course_.ended(good);
    run_.reset();
    next();
}

} // namespace lockstep::fencing
