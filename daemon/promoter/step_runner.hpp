// Starts, stops and looks at one step of a chain.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "daemon/loop/timer.hpp"
#include "daemon/promoter/address_guard.hpp"
#include "daemon/promoter/collective_unit.hpp"
#include "daemon/promoter/mounted.hpp"
#include "daemon/promoter/program_slot.hpp"
#include "daemon/promoter/recent_event.hpp"
#include "daemon/promoter/service_settings.hpp"
#include "daemon/promoter/step_sequence.hpp"
#include "daemon/promoter/unit_watch.hpp"

namespace lockstep::promoter {

class step_runner {
public:
    struct hooks {
        // Possibly before run() returns.
        std::function<void(verb, const step_end&)> ended;
        std::function<void(const std::string&)> said; // for the log
        std::function<void()> may_have_failed;        // the next monitor should not wait
    };

    // `step` outlives it.
    step_runner(qb_loop_t* loop, const service_step& step, hooks calls);

    // Takes the place of what runs, of which nobody hears. Ends within the step's limit and a few
    // seconds.
    void run(verb what, bool is_probe);
    bool was_slow() const { return slow_monitor_.is_recent(); }
    bool lease_was_restarted() const { return guard_ && guard_->was_restarted(); }

private:
    void tell(const step_end& how);
    void time_monitor();
    void ask_about_unit(const std::string& name, bool is_probe);
    void run_program(bool is_probe);
    void start_mount(const mount_step& mount);
    bool is_unmounted() const;
    void unmount();
    void unmounted(const program_slot::program_end& end);
    void find_users();
    void busy(const program_slot::program_end& fuser);
    void give_up();
    void kill(const std::vector<process_name>& users) const;
    std::chrono::milliseconds left() const;

    const service_step& step_;
    const hooks calls_;
    verb what_ = verb::look;
    program_slot slot_;
    collective_unit unit_; // if the step is one
    unit_watch main_processes_;
    std::optional<address_guard> guard_;
    std::chrono::steady_clock::time_point began_;
    std::optional<std::chrono::steady_clock::duration> usual_monitor_time_; // a moving average
    recent_event slow_monitor_;

    // Of a mount that is busy.
    std::chrono::steady_clock::time_point stop_until_;
    std::chrono::steady_clock::time_point kill_from_;
    std::string refusal_; // of umount
    std::string users_;   // that were last told of
    daemon::loop_timer try_again_;
};

} // namespace lockstep::promoter
