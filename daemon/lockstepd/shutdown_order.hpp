// Tells systemd to stop lockstep-leave.service before the units of the services. At a shutdown they
// would otherwise end beside the move, and not in the order of their steps.
#pragma once

#include <memory>

#include "daemon/base/process/child_process.hpp"
#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

class shutdown_order {
public:
    explicit shutdown_order(qb_loop_t* loop) : loop_(loop) {}

    // Does nothing without systemd, or if the units are the same. It logs its errors.
    void follow(const policies& settings);

private:
    qb_loop_t* loop_;
    std::unique_ptr<child_process> reload_;
};

} // namespace lockstep::daemon
