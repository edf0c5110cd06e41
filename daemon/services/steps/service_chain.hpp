// The services of a resource on the node where its device can be written to: started one after the
// other, watched, and stopped in reverse order.
//
// Whatever is asked for, it first finds out by each step's monitor what runs, and goes on from
// there. So a daemon that was restarted says start() where its node is primary and stop() where it
// is not: what runs is neither started nor stopped twice.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/base/loop/timer.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/step_sequence.hpp"

namespace lockstep::services {

class step_runner;

class service_chain {
public:
    using instant = step_sequence::instant;

    // It is called by the loop only, after each change of the state, and must not destroy the
    // chain. `end` is empty, or one of these:
    //   running  all steps run; again when one was restarted
    //   stopped  nothing runs, so the device is free
    //   failed   what runs goes on, and nothing is done until the next start() or stop()
    using on_change = std::function<void(std::optional<chain_state> end)>;

    // Without steps it runs as soon as it is started.
    service_chain(qb_loop_t* loop, std::vector<service_step> steps, on_change changed,
                  std::function<void(const std::string&)> log);
    // Leaves the services as they are; a start or stop under way is killed.
    ~service_chain();
    service_chain(const service_chain&) = delete;
    service_chain& operator=(const service_chain&) = delete;

    // The device can be written to here. Steps that others reach the resource by, and those after
    // them, wait until `not_before`. Ends in running or failed. A later call changes that time, and
    // after a failure tries anew.
    void start(instant not_before);
    // Ends in stopped or failed, no later than the limits of all steps together (and a few
    // seconds for each that can't be killed); a start under way is killed. Where I/O is frozen a
    // mount can't be stopped: once the device fails what is frozen, another stop() can.
    void stop();
    // Neither monitors nor changes the services until the next start() or stop().
    void pause() { sequence_.pause(); }
    // See step_sequence.
    void hold_starts(bool is_held);
    void restart(std::size_t step);

    chain_facts facts() const;

private:
    void go_on();
    void ended(std::size_t step, verb what, const step_end& how);
    void tell(chain_state now);

    const std::vector<service_step> steps_;
    const on_change changed_;
    const std::function<void(const std::string&)> log_;
    step_sequence sequence_;
    std::vector<std::unique_ptr<step_runner>> runners_; // of each step
    chain_state told_ = chain_state::unknown;
    bool is_asked_ = false; // start() or stop() has no answer yet
    daemon::loop_timer next_;
};

} // namespace lockstep::services
