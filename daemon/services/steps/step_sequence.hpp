// Which step of a chain is to be started, stopped or looked at next. Sans I/O: told what happened
// and what time it is, it says what to run.
//
// What the end of a program makes of a step; every other end changes nothing:
//
//              look: runs | not running | failed | impossible
//   unknown    running    | stopped     | failed | stopped
//   running    running    | failed      | failed | failed
//
//              start or stop: done | failed | impossible
//   starting   running             | failed | stopped
//   stopping   stopped             | failed | failed
//
// And one rule for what comes next. If the chain is to stop, the last step that is not stopped is,
// as soon as it is known. If it is to run, nothing is done until all steps are known. Then the
// first one that does not run is started, but whatever is not stopped after it, and itself if it
// failed, is stopped before. That is also how a step is restarted, since those after it need it,
// and how what a half-finished start or an absent daemon has left is put in order. Never are two
// steps started or stopped at once.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/service_settings.hpp"

namespace lockstep::services {

enum class step_state : std::uint8_t { unknown, stopped, starting, running, stopping, failed };

enum class chain_state : std::uint8_t {
    unknown,  // nothing was asked for yet
    looking,  // finds out what runs
    waiting,  // for the settling time, another resource, or the repetition of a failed start
    starting, // also while a step is restarted
    running,
    stopping,
    stopped,
    failed, // until it is asked for anything
};

// As people and programs read them: the names above.
std::string_view name_of(step_state state);
std::string_view name_of(chain_state state);

enum class verb : std::uint8_t { look, start, stop };

struct step_end {
    enum class kind : std::uint8_t {
        done,        // look: it runs
        not_running, // of a look only
        failed,
        // What it needs is not installed here, or its settings are wrong: nothing was begun.
        impossible,
        // The daemon lacked the resources to run it, which says nothing about the service. The
        // step's runner tries again, so a sequence never gets this.
        not_attempted,
    } how = kind::failed;
    std::string reason; // if not done; for people
};

// The table above.
step_state state_after(step_state before, verb ended, step_end::kind how);

struct step_order {
    std::size_t step = 0;
    verb what = verb::look; // start and stop take the place of what runs for this step
};

// What `lockstep status` shows of a step.
struct step_facts {
    std::string name;
    step_state state = step_state::unknown;
    unsigned restarts = 0; // in place, lately
    std::string problem;   // why it failed last, since the chain was asked to start
    std::string obstacle;  // why the daemon cannot run its programs at present
    // Both within the last minute:
    bool was_slow = false;            // a monitor took much longer than usual
    bool lease_was_restarted = false; // lockstep-address had died or hung
    std::string progress{};           // what its start waits for
};

struct chain_failure {
    std::string step;
    // look: it had been running, and was restarted as often as allowed. stop: it may be running
    // still, so the device may be in use.
    verb during = verb::start;
    std::string reason;
};

struct chain_facts {
    chain_state state = chain_state::unknown;
    std::vector<step_facts> steps; // in the order in which they are started
    std::optional<chain_failure> failure;
    std::optional<std::chrono::steady_clock::time_point> waits_until; // in state waiting
};

class step_sequence {
public:
    using instant = std::chrono::steady_clock::time_point;

    explicit step_sequence(std::span<const service_step> steps);

    // What is asked for. `not_before`: for the steps after settling, and those after them.
    void start(instant not_before);
    void stop();
    // The administrator may start or stop anything meanwhile.
    void pause();
    // While starts are held, what runs is monitored and goes on, but no step is started.
    void hold_starts(bool is_held) { are_starts_held_ = is_held; }
    // Stops and starts a running step and those after it. That does not count as a failure.
    void restart(std::size_t step);
    void monitor_now(std::size_t step) { steps_.at(step).look_at = {}; }
    // What was ordered has ended, or was given up.
    void ended(std::size_t step, verb what, const step_end& how, instant now);

    // What is to be run now, each once. To be asked after each of the above, and at next().
    std::vector<step_order> orders(instant now);
    // When there may be something to do though nothing has ended.
    std::optional<instant> next() const;

    chain_state state(instant now) const;
    // In state waiting.
    std::optional<instant> waits_until(instant now) const;
    const step_facts& at(std::size_t step) const { return steps_[step].known; }
    const std::optional<chain_failure>& failure() const { return failure_; }

private:
    enum class goal : std::uint8_t { none, run, stop };

    struct entry {
        step_facts known;
        bool looking = false;
        instant running_since;
        instant look_at;    // if it runs
        instant not_before; // is it started again
        std::chrono::seconds interval;
        unsigned restarts_max;
        bool after_settling;
    };

    void failed(std::size_t step, verb during, const step_end& how, instant now);
    void order_looks(instant now, std::vector<step_order>& all);
    bool is_known() const;
    std::optional<step_order> turn() const;
    bool is_under_way(const step_order& order) const;
    instant start_time(const entry& of) const;

    std::vector<entry> steps_;
    goal goal_ = goal::none;
    instant settled_at_;
    bool are_starts_held_ = false;
    std::optional<chain_failure> failure_;
};

} // namespace lockstep::services
