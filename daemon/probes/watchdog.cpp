#include "daemon/probes/watchdog.hpp"

#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace lockstep::probes {

// Longer than WatchdogSec of lockstepd.service, so that systemd first restarts a hung daemon.
constexpr int timeout_s = 45;
constexpr int starved_timeout_s = 5;

result<> watchdog::feed(const std::string& device) {
    if (is_starved_) {
        return {};
    }
    if (std::exchange(name_, device) != device) {
        disarm();
    }
    if (device.empty()) {
        return {};
    }
    if (!device_.valid()) {
        device_.reset(::open(device.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK));
        if (!device_.valid()) {
            return fail_errno(errno, "cannot open the watchdog", device,
                              "load its driver, or softdog, and stop other programs that use it");
        }
        int seconds = timeout_s;
        ::ioctl(device_.get(), WDIOC_SETTIMEOUT, &seconds); // some devices have a fixed one
    }
    if (::ioctl(device_.get(), WDIOC_KEEPALIVE, nullptr) != 0) {
        const int code = errno;
        device_.reset();
        return fail_errno(code, "cannot feed the watchdog", device,
                          "name a watchdog device in lockstep.conf");
    }
    return {};
}

bool watchdog::starve() {
    if (!device_.valid() || std::exchange(is_starved_, true)) {
        return false;
    }
    int seconds = starved_timeout_s;
    ::ioctl(device_.get(), WDIOC_SETTIMEOUT, &seconds);
    return true;
}

void watchdog::disarm() {
    if (device_.valid() && !is_starved_ && ::write(device_.get(), "V", 1) == 1) {
        device_.reset();
    }
}

} // namespace lockstep::probes
