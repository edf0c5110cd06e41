// The stop of a mount step: runs lockstep-unmount until it succeeds or the step's limit has passed,
// and ends the processes that are in the way.
#pragma once

#include <chrono>
#include <functional>
#include <span>
#include <string>

#include "daemon/base/loop/timer.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/services/steps/step_sequence.hpp"

namespace lockstep::services {

class mount_stop {
public:
    struct hooks {
        std::function<void(const step_end&)> ended;
        std::function<void(const std::string&)> log;
    };

    // The slot is shared with the step's start, so that mount and unmount never overlap.
    mount_stop(qb_loop_t* loop, const service_step& step, std::span<const service_step> chain,
               program_slot& slot, hooks calls);

    void begin();
    void cancel() { retry_.cancel(); }

private:
    void attempt();
    void attempted(const program_slot::program_end& end);
    void handle_output(const std::string& printed);
    void retry_or_fail();
    std::chrono::milliseconds time_left() const;

    const service_step& step_;
    const std::span<const service_step> chain_;
    program_slot& slot_;
    const hooks calls_;
    bool is_whole_device_ = false; // in the current attempt
    std::chrono::steady_clock::time_point deadline_;
    std::chrono::steady_clock::time_point kill_from_;
    std::string refusal_; // of the last attempt
    std::string users_;   // as they were logged last
    daemon::loop_timer retry_;
};

} // namespace lockstep::services
