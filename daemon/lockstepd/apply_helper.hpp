// Runs the program that checks, writes and adjusts for `lockstep apply`, so that the daemon never
// waits for those files and commands.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "daemon/base/process/child_process.hpp"
#include "daemon/lockstepd/environment.hpp"

namespace lockstep::daemon {

class apply_helper {
public:
    // It gets the program's output, or why the program has failed.
    using on_end = std::function<void(const result<std::string>&)>;

    explicit apply_helper(const node_environment& env) : env_(env) {}

    // `action`: check, install, adjust, reconnect or task. The programs run one after the other.
    // `ended` is called by the loop.
    void run(const std::string& action, std::string input, const on_end& ended);

private:
    struct job {
        std::string action;
        std::string input;
        on_end ended;
    };

    void run_first();

    const node_environment& env_;
    std::deque<job> jobs_; // the first is under way
    std::unique_ptr<child_process> child_;
    std::string output_;
};

} // namespace lockstep::daemon
