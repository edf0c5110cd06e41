#include "daemon/services/steps/mount_stop.hpp"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/services/mounts/unmount_program.hpp"
#include "daemon/services/steps/mounted.hpp"
#include "daemon/services/steps/step_program.hpp"

namespace lockstep::services {

namespace {

using kind = step_end::kind;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds unmount_again_after{250};
// Users are asked to end first.
constexpr std::chrono::seconds kill_after{3};
constexpr std::size_t users_named_max = 8;

std::string list_of_users(std::vector<std::string> names) {
    if (names.size() <= users_named_max) {
        return fmt::format("{}", fmt::join(names, ", "));
    }
    const std::size_t more = names.size() - users_named_max;
    names.resize(users_named_max);
    return fmt::format("{} and {} more", fmt::join(names, ", "), more);
}

} // namespace

mount_stop::mount_stop(qb_loop_t* loop, const service_step& step,
                       std::span<const service_step> chain, program_slot& slot, hooks calls)
    : step_(step), chain_(chain), slot_(slot), calls_(std::move(calls)),
      retry_(loop, [this] { attempt(); }) {}

void mount_stop::begin() {
    deadline_ = steady_clock::now() + step_.stop_limit;
    kill_from_ = steady_clock::now() + std::min<milliseconds>(kill_after, step_.stop_limit / 2);
    refusal_.clear();
    users_.clear();
    // An earlier attempt may still write to the device, though nothing is mounted any more.
    slot_.run({{}, {}, {}, time_left()}, [this](const program_slot::program_end& end) {
        if (end.is_stuck) {
            calls_.ended(end_of(step_, verb::stop, end));
        } else {
            attempt();
        }
    });
}

milliseconds mount_stop::time_left() const {
    return std::max(std::chrono::duration_cast<milliseconds>(deadline_ - steady_clock::now()),
                    milliseconds(1));
}

void mount_stop::attempt() {
    const auto& mount = std::get<mount_step>(step_.what);
    const mount_finding found = look_at_mount(mount);
    if (found.state.how == kind::not_attempted) {
        refusal_ = found.state.reason;
        retry_or_fail();
        return;
    }
    is_whole_device_ = releases_device(step_, chain_) && !found.is_of_root_file_system;
    if (!is_whole_device_ && !found.id) {
        calls_.ended({kind::done, {}});
        return;
    }
    slot_.run({{daemon::helper_program("lockstep-unmount"), is_whole_device_ ? "device" : "mount",
                is_whole_device_ ? mount.device : std::to_string(*found.id)},
               {},
               {},
               time_left()},
              [this](const program_slot::program_end& end) { attempted(end); });
}

void mount_stop::attempted(const program_slot::program_end& end) {
    handle_output(end.printed);
    if (end.how.exit_code == 0 && is_whole_device_) {
        calls_.ended({kind::done, {}});
    } else if (end.how.exit_code == 0) {
        attempt(); // the same may be mounted there twice
    } else if (end.how.exit_code == mounts::exit_busy || end.lacks_resources) {
        refusal_ = end.how.complaint.substr(0, end.how.complaint.find_last_not_of('\n') + 1);
        if (users_.empty() && !end.lacks_resources) {
            refusal_ += ", but no process uses it: is it exported by NFS, or has it a loop device "
                        "or swap?";
        }
        retry_or_fail();
    } else if (end.how.too_late && !end.is_stuck && !refusal_.empty()) {
        retry_or_fail();
    } else if (end.how.exit_code || end.is_missing) {
        calls_.ended({kind::failed, end.how.complaint});
    } else {
        calls_.ended(end_of(step_, verb::stop, end));
    }
}

void mount_stop::handle_output(const std::string& printed) {
    const std::string directory = mounts::real_path(std::get<mount_step>(step_.what).directory);
    std::vector<std::string> names;
    std::istringstream lines(printed);
    // The output may have been cut, so a line counts only with its end.
    for (std::string line; std::getline(lines, line) && !lines.eof();) {
        if (line.starts_with(mounts::removed_label)) {
            if (line.substr(mounts::removed_label.size()) != directory) {
                calls_.log(fmt::format("{}: also {}", step_.name, line));
            }
        } else if (line.starts_with(mounts::user_label)) {
            std::istringstream fields(line.substr(mounts::user_label.size()));
            pid_t pid = 0;
            std::getline(fields >> pid >> std::ws, names.emplace_back());
            if (step_.kill_users && pid > 1 && pid != ::getpid()) {
                ::kill(pid, steady_clock::now() >= kill_from_ ? SIGKILL : SIGTERM);
            }
        }
    }
    const std::string users = list_of_users(std::move(names));
    if (!users.empty() && std::exchange(users_, users) != users) {
        calls_.log(fmt::format("{} is in use by {}{}", step_.name, users,
                               step_.kill_users ? ": they are killed" : ""));
    }
}

void mount_stop::retry_or_fail() {
    if (steady_clock::now() + unmount_again_after < deadline_) {
        retry_.set(unmount_again_after);
    } else {
        calls_.ended({kind::failed, refusal_ + (users_.empty() ? "" : "; in use by " + users_)});
    }
}

} // namespace lockstep::services
