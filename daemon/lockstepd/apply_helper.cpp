#include "daemon/lockstepd/apply_helper.hpp"

#include <utility>

namespace lockstep::daemon {

constexpr std::chrono::seconds apply_helper_limit{300};

void apply_helper::run(const std::string& action, std::string input, const on_end& ended) {
    jobs_.push_back({action, std::move(input), ended});
    if (jobs_.size() == 1) {
        run_first();
    }
}

void apply_helper::run_first() {
    const program what{{helper_program("lockstep-setup"), "apply-here", jobs_.front().action,
                        "--state-directory", env_.store.path(), "--drbd-conf",
                        env_.settings.config_file, "--settings", env_.settings.policy_file,
                        "--drbdadm", env_.settings.drbdadm},
                       std::move(jobs_.front().input),
                       {},
                       apply_helper_limit};
    output_.clear();
    child_process::hooks calls;
    calls.printed = [this](std::string_view part) { output_ += part; };
    calls.ended = [this](const child_end& end) {
        const result<std::string> how = end.exit_code == 0
                                            ? result<std::string>(std::move(output_))
                                            : fail(end.exit_code == 1 ? end.complaint : end.text());
        env_.deferred.add([this, how] {
            const on_end ended = std::move(jobs_.front().ended);
            jobs_.pop_front();
            if (!jobs_.empty()) {
                run_first();
            }
            ended(how);
        });
    };
    child_ = std::make_unique<child_process>(env_.loop, what, std::move(calls));
}

} // namespace lockstep::daemon
