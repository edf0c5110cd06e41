#include "daemon/services/steps/mount_check.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/services/mounts/unmount_program.hpp"
#include "daemon/services/steps/mounted.hpp"
#include "daemon/services/steps/step_program.hpp"

namespace lockstep::services {

constexpr std::chrono::seconds hang_limit{15};

mount_check::mount_check(qb_loop_t* loop, const mount_step& mount,
                         std::chrono::seconds monitor_limit,
                         std::function<void(const std::string&)> ended)
    : loop_(loop), mount_(mount), ended_(std::move(ended)),
      limit_(std::min(monitor_limit, hang_limit)), patience_(loop, [this] { ended_({}); }) {}

void mount_check::run() {
    if (child_ == nullptr && late_failure_.empty()) {
        const daemon::program test{{daemon::helper_program("lockstep-unmount"),
                                    has_option(mount_, "ro") ? "reads" : "writes",
                                    mount_.directory},
                                   {},
                                   {}};
        child_ = std::make_unique<daemon::child_process>(
            loop_, test, daemon::child_process::hooks{{}, [this](const daemon::child_end& how) {
                                                          exited(how);
                                                      }});
        began_ = std::chrono::steady_clock::now();
        patience_.set(std::chrono::milliseconds(900));
        return;
    }
    if (child_ != nullptr && thaw_ == nullptr) {
        const daemon::program thaw{
            {daemon::helper_program("lockstep-unmount"), "thaw-abandoned", mount_.directory},
            {},
            {}};
        thaw_ = std::make_unique<daemon::child_process>(
            loop_, thaw,
            daemon::child_process::hooks{{}, [this](const daemon::child_end&) { thaw_.reset(); }});
    }
    ended_(std::exchange(late_failure_, {}));
}

void mount_check::cancel() {
    patience_.cancel();
    child_.reset();
    thaw_.reset();
    late_failure_.clear();
}

std::string mount_check::hang() const {
    return child_ == nullptr || std::chrono::steady_clock::now() < began_ + limit_
               ? ""
               : fmt::format("the file system has not answered for more than {} s; if it is "
                             "frozen, run fsfreeze --unfreeze {}",
                             limit_.count(), mount_.directory);
}

void mount_check::exited(const daemon::child_end& how) {
    late_failure_ = how.exit_code == mounts::exit_broken
                        ? how.complaint.substr(0, how.complaint.find('\n'))
                        : "";
    child_.reset();
    if (patience_.is_set()) {
        patience_.cancel();
        ended_(std::exchange(late_failure_, {}));
    }
}

} // namespace lockstep::services
