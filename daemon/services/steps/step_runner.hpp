// Starts, stops and looks at one step of a chain.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "daemon/base/loop/timer.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/address_guard.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "daemon/services/steps/collective_unit.hpp"
#include "daemon/services/steps/mount_check.hpp"
#include "daemon/services/steps/mount_stop.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/services/steps/recent_event.hpp"
#include "daemon/services/steps/step_sequence.hpp"
#include "daemon/services/steps/unit_watch.hpp"

namespace lockstep::services {

class step_runner {
public:
    struct hooks {
        // Possibly before run() returns.
        std::function<void(verb, const step_end&)> ended;
        std::function<void(const std::string&)> said; // for the log
        std::function<void()> may_have_failed;        // the next monitor should not wait
    };

    // `step` is one of `chain`, which outlives the runner.
    step_runner(qb_loop_t* loop, const service_step& step, std::span<const service_step> chain,
                hooks calls);

    // Takes the place of what runs, of which nobody hears. Ends within the step's limit and a few
    // seconds, except that a monitor which the daemon cannot start is tried until it can.
    void run(verb what, bool is_probe);
    const std::string& obstacle() const { return obstacle_; }
    // What an agent says while its start waits; empty otherwise.
    std::string progress() const;
    // Why the step does not work although it is not to be restarted; empty otherwise.
    std::string hang() const { return mount_check_ ? mount_check_->hang() : ""; }
    bool was_slow() const { return slow_monitor_.is_recent(); }
    bool lease_was_restarted() const { return guard_ && guard_->was_restarted(); }

private:
    void attempt();
    void postpone(const std::string& reason);
    void tell(const step_end& how);
    void finish(const step_end& how);
    void log(const std::string& line) const;
    void update_network(const result<>& changed);
    void time_monitor();
    void ask_about_unit(const std::string& name);
    void run_program();
    void start_address();
    void monitor_mount(const mount_step& mount);
    void start_mount(const mount_step& mount);
    void run_mount(const mount_step& mount);
    void thaw_new_mount(const mount_step& mount);
    void finish_failed_start(const step_end& how);

    const service_step& step_;
    const std::span<const service_step> chain_;
    const hooks calls_;
    verb what_ = verb::look;
    bool is_probe_ = false;
    bool is_repeated_ = false;
    program_slot slot_;
    collective_unit unit_; // if the step is one
    unit_watch main_processes_;
    std::optional<mount_stop> mount_stop_;
    std::optional<mount_check> mount_check_;
    std::optional<address_guard> guard_;
    std::optional<address_network> network_;
    std::string network_problem_; // as it was logged last
    std::chrono::steady_clock::time_point began_;
    std::optional<std::chrono::steady_clock::duration> usual_monitor_time_; // a moving average
    std::uint64_t timed_monitors_ = 0;
    recent_event slow_monitor_;
    std::string obstacle_;
    daemon::loop_timer try_again_;
};

} // namespace lockstep::services
