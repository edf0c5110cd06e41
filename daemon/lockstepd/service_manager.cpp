#include "daemon/lockstepd/service_manager.hpp"

#include <ctime>

#include <fmt/format.h>
#include <systemd/sd-daemon.h>

namespace lockstep::daemon {

service_manager::service_manager(qb_loop_t* loop) : again_(loop, [this] { alive(); }) {
    std::uint64_t limit = 0;
    if (::sd_watchdog_enabled(0, &limit) > 0) {
        interval_ = std::chrono::microseconds(limit / 2);
        alive();
    }
}

// By the main loop: one that stands still is not alive.
void service_manager::alive() {
    ::sd_notify(0, "WATCHDOG=1");
    again_.set(interval_);
}

void service_manager::ready() {
    ::sd_notify(0, "READY=1");
}

void service_manager::say(const std::string& status) {
    ::sd_notify(0, fmt::format("STATUS={}", status).c_str());
}

void service_manager::reloading() {
    timespec now = {};
    ::clock_gettime(CLOCK_MONOTONIC, &now);
    const std::int64_t time_us = std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
    ::sd_notify(0, fmt::format("RELOADING=1\nMONOTONIC_USEC={}", time_us).c_str());
}

void service_manager::stopping() {
    ::sd_notify(0, "STOPPING=1");
}

} // namespace lockstep::daemon
