// Runs the program that checks, writes and adjusts for `lockstep apply`, so that the daemon never
// waits for those files and commands.
#pragma once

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

    // `action`: check, install, adjust, reconnect or task. A program that still runs is killed.
    // `ended` is called by the loop.
    void run(const std::string& action, std::string input, const on_end& ended);

private:
    const node_environment& env_;
    std::unique_ptr<child_process> child_;
    std::string output_;
};

} // namespace lockstep::daemon
