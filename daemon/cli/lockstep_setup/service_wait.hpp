// After `lockstep apply`: waits until the services that ran before it run again.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "daemon/config/resource_policy.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

class service_wait {
public:
    // Notes the services that run now, and that `wanted` keeps.
    static result<service_wait> begin(const policies& wanted);

    // Prints those that run on another node now. Fails, with each node's reason, as soon as one of
    // them is known to stay down.
    result<> await() const;

private:
    std::map<std::string, std::string> nodes_; // where each resource ran
    std::chrono::seconds limit_{};
};

} // namespace lockstep::daemon
