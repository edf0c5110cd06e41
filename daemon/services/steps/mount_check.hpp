// Tests whether a mounted file system works. A program does that, because the test may wait for
// the device.
//
// A test that waits is no reason for a restart: an administrator may have suspended the I/O or
// frozen the file system, and the supervision of the engine deals with a disk that hangs. The
// caller then hears that nothing is wrong, and a failure that comes late is reported by the next
// run. But the service cannot write meanwhile, so hang() has it as failed for status and the
// verdict.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "daemon/base/process/child_process.hpp"
#include "daemon/config/service_settings.hpp"

namespace lockstep::services {

class mount_check {
public:
    // `ended` gets the failure, or an empty text.
    mount_check(qb_loop_t* loop, const mount_step& mount, std::chrono::seconds monitor_limit,
                std::function<void(const std::string&)> ended);

    // `ended` is called within a second, possibly before this returns.
    void run();
    // Kills the program, so that it does not keep the mount busy.
    void cancel();
    // Empty unless the test has waited for longer than the freeze of a snapshot lasts.
    std::string hang() const;

private:
    void exited(const daemon::child_end& how);

    qb_loop_t* const loop_;
    const mount_step& mount_;
    const std::function<void(const std::string&)> ended_;
    const std::chrono::seconds limit_;
    std::chrono::steady_clock::time_point began_;
    std::string late_failure_;
    daemon::loop_timer patience_; // it is set while the caller waits
    std::unique_ptr<daemon::child_process> child_;
    std::unique_ptr<daemon::child_process> thaw_; // runs beside a test that waits
};

} // namespace lockstep::services
