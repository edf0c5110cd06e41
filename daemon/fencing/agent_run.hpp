// A fence agent at work, on a libqb main loop.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "daemon/base/process/child_process.hpp"

namespace lockstep::fencing {

struct agent_end {
    std::optional<int> exit_code; // none: it did not start, or was killed
    std::string printed;
    std::string complaint;       // one line: how it ended, and what it said of that
    bool has_complained = false; // on its standard error
};

// What a program has said, for the log: its beginning.
std::string one_line(std::string text);

class agent_run {
public:
    // `ended` comes later, also if the agent can't be started, and may destroy this.
    agent_run(qb_loop_t* loop, const std::string& agent, std::string input,
              std::chrono::seconds limit, std::function<void(const agent_end&)> ended);

private:
    std::function<void(const agent_end&)> ended_;
    agent_end end_;
    std::unique_ptr<daemon::child_process> child_;
};

} // namespace lockstep::fencing
