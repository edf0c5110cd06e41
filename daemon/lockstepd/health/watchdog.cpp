#include "daemon/lockstepd/health/watchdog.hpp"

#include <fcntl.h>
#include <linux/major.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

#include <fmt/format.h>

namespace lockstep::probes {

// WatchdogSec of lockstepd.service. The time-out is longer, so that systemd first restarts a hung
// daemon.
constexpr int daemon_restart_s = 30;
constexpr int wanted_timeout_s = 45;
constexpr int starved_timeout_s = 5;

std::string watchdog_facts::text() const {
    return fmt::format(
        "watchdog {}: {}; {}", device,
        timeout_s ? fmt::format("time-out {} s", *timeout_s) : "its time-out is unknown",
        !nowayout   ? "if its driver has nowayout, a stop of lockstepd resets this node"
        : *nowayout ? "its driver has nowayout, so a stop of lockstepd resets this node"
                    : "a stop of lockstepd disarms it");
}

std::string watchdog_facts::defect() const {
    if (timeout_s && *timeout_s <= daemon_restart_s) {
        return fmt::format(
            "{} has a time-out of {} s instead of {} s, so it resets the node before "
            "systemd restarts a hung lockstepd",
            device, *timeout_s, wanted_timeout_s);
    }
    if (!has_magic_close && nowayout != true) {
        return fmt::format("{} stops when lockstepd dies, and then does not reset the node",
                           device);
    }
    return {};
}

result<> watchdog::feed(const std::string& device) {
    if (is_starved_) {
        return {};
    }
    if (facts_ && facts_->device != device && facts_->nowayout != true) {
        disarm();
    }
    if (!facts_ && device.empty()) {
        return {};
    }
    if (auto armed = facts_ ? result<>() : arm(device); !armed) {
        return armed;
    }
    if (::ioctl(device_.get(), WDIOC_KEEPALIVE, nullptr) != 0) {
        auto failure = fail_errno(errno, "cannot feed the watchdog", facts_->device,
                                  "name a watchdog device in lockstep.conf");
        device_.reset();
        facts_.reset();
        return failure;
    }
    return {};
}

result<> watchdog::arm(const std::string& device) {
    device_.reset(::open(device.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK));
    if (!device_.valid()) {
        return fail_errno(errno, "cannot open the watchdog", device,
                          "load its driver, or softdog, and stop other programs that use it");
    }
    watchdog_info info = {};
    ::ioctl(device_.get(), WDIOC_GETSUPPORT, &info);
    facts_ = {device, std::nullopt, read_nowayout(), (info.options & WDIOF_MAGICCLOSE) != 0};
    set_timeout(wanted_timeout_s);
    return {};
}

// A driver may refuse the time-out, or round it.
void watchdog::set_timeout(int seconds) {
    ::ioctl(device_.get(), WDIOC_SETTIMEOUT, &seconds);
    const bool is_known = ::ioctl(device_.get(), WDIOC_GETTIMEOUT, &seconds) == 0;
    facts_->timeout_s = is_known ? std::optional(seconds) : std::nullopt;
}

// /dev/watchdog is a miscellaneous device that stands for watchdog0.
std::optional<bool> watchdog::read_nowayout() const {
    struct stat about = {};
    ::fstat(device_.get(), &about);
    std::ifstream attribute(major(about.st_rdev) == MISC_MAJOR
                                ? sysfs_ + "/class/watchdog/watchdog0/nowayout"
                                : fmt::format("{}/dev/char/{}:{}/nowayout", sysfs_,
                                              major(about.st_rdev), minor(about.st_rdev)));
    bool value = false;
    return (attribute >> value) ? std::optional(value) : std::nullopt;
}

bool watchdog::starve() {
    if (!device_.valid() || std::exchange(is_starved_, true)) {
        return false;
    }
    set_timeout(starved_timeout_s);
    return true;
}

void watchdog::disarm() {
    if (device_.valid() && !is_starved_ && ::write(device_.get(), "V", 1) == 1) {
        device_.reset();
        facts_.reset();
    }
}

} // namespace lockstep::probes
