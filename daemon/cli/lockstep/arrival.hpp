// The second half of a command that moves or restarts services. lockstepd answers when the roles
// have changed, and the command then waits until it is known whether the services run.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "agent/status/cluster_status.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

// A resource that has to run when the command ends.
struct arrival {
    std::string resource;
    std::string from{}; // not on this node
    std::string to{};   // only on this node
};

using time_limit = std::optional<std::chrono::seconds>;

result<status::cluster_status> ask_for_status(std::chrono::seconds limit);

// Prints where each resource runs. An error has the reasons of the nodes. Without a limit, the
// start limits of the steps end the wait.
result<> await_arrivals(const std::vector<arrival>& all, time_limit limit);

// The same for a node that has just been put on standby. If no other node can run a resource, the
// standby ends again, so that this node takes the resource back.
result<> await_arrivals_or_return(const std::string& node, const std::vector<arrival>& all,
                                  time_limit limit);

} // namespace lockstep::daemon
