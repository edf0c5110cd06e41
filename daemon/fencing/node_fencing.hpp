// Turns one node off, once, by our own fence devices.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "daemon/fencing/agent.hpp"
#include "daemon/fencing/agent_run.hpp"
#include "daemon/fencing/course.hpp"
#include "daemon/fencing/device_watch.hpp"
#include "daemon/fencing/outcome.hpp"
#include "daemon/fencing/plan.hpp"
#include "daemon/fencing/unfencing.hpp"

namespace lockstep::fencing {

class node_fencing {
public:
    struct hooks {
        std::function<void(const std::string&)> problem;
        // The node is off, or nothing is left to be tried.
        std::function<void(const outcome&)> settled;
        // Nothing is at work any more: what was to be switched on again is, or can't be. After
        // `settled`; may destroy this.
        std::function<void()> over;
    };

    // All references live longer. Begins at once; the hooks are called when the loop runs.
    node_fencing(qb_loop_t* loop, const plan& settings, const device_watch& devices,
                 const unfencing& own_access, const fenced_node& node, hooks calls);

    // A step waits for the metadata of its agent, and for an unfencing that is under way.
    void device_may_be_ready();

private:
    void next();
    outcome result() const;
    void run(const course_step& what);
    void check_device(const course_step& what);
    void switch_node(const course_step& what);
    void check_own_access(const course_step& what, std::string input);
    void run_agent(const course_step& what, std::string input,
                   std::function<void(const agent_end&)> done);
    // `failure`: empty after a success.
    void ended(const std::string& failure);

    qb_loop_t* const loop_;
    const plan& plan_;
    const device_watch& watch_;
    const unfencing& unfencing_;
    const std::string node_;
    const hooks calls_;
    course course_;
    std::vector<std::string> devices_; // that have succeeded, of the present method
    std::string method_;
    std::vector<std::string> failures_; // since all began anew
    bool settled_ = false;
    bool is_waiting_ = false;
    daemon::loop_timer later_;
    std::unique_ptr<agent_run> run_;
};

} // namespace lockstep::fencing
