#include "daemon/services/steps/unit_watch.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <sstream>
#include <utility>

namespace lockstep::services {

constexpr std::chrono::milliseconds systemd_notices_within{50};

unit_watch::unit_watch(qb_loop_t* loop, std::function<void()> ended)
    : loop_(loop), query_(loop), report_(loop, std::move(ended)) {}

void unit_watch::watch(const std::vector<std::string>& units) {
    if (!processes_.empty()) {
        return;
    }
    std::vector<std::string> words = {"systemctl", "show", "--property=MainPID", "--value"};
    words.insert(words.end(), units.begin(), units.end());
    query_.run({words, {}, {}, std::chrono::seconds(10)},
               [this](const program_slot::program_end& end) { watch_processes(end.printed); });
}

void unit_watch::watch_processes(const std::string& pids) {
    std::istringstream lines(pids);
    for (pid_t pid = 0; lines >> pid;) {
        if (const auto process = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
            process >= 0) {
            processes_.emplace_back(loop_, process, [this] {
                report_.set(systemd_notices_within);
                processes_.clear();
            });
        } else if (!std::exchange(has_missed_process_, true)) {
            // The program may have ended at once. Some units never have a main process.
            report_.set(systemd_notices_within);
        }
    }
}

void unit_watch::stop() {
    query_.cancel();
    processes_.clear();
    report_.cancel();
    has_missed_process_ = false;
}

} // namespace lockstep::services
