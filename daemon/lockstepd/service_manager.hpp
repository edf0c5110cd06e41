// systemd, if it has started this daemon: is told when it is ready, and that it is alive. Without
// systemd nothing happens.
#pragma once

#include <chrono>
#include <string>

#include "daemon/base/loop/timer.hpp"

namespace lockstep::daemon {

class service_manager {
public:
    explicit service_manager(qb_loop_t* loop);

    void ready();
    // A line for `systemctl status`.
    void say(const std::string& status);
    void reloading();
    void stopping();

private:
    void alive();

    std::chrono::microseconds interval_{}; // 0: no watchdog
    loop_timer again_;
};

} // namespace lockstep::daemon
