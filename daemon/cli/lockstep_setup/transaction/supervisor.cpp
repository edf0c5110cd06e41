#include "daemon/cli/lockstep_setup/transaction/supervisor.hpp"

#include <syslog.h>

#include <filesystem>
#include <thread>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"
#include "daemon/cli/lockstep_setup/transaction/session.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::daemon {

namespace {

using std::chrono::steady_clock;

constexpr std::chrono::milliseconds supervisor_tick{200};
// A repeated command shows the progress to a person, so it gets a moment to come first.
constexpr std::chrono::seconds taken_over_after{3};
// The driver's own node notices its death at once. This is for the loss of that node's supervisor.
constexpr std::chrono::seconds driver_asked_every{20};

class supervisor {
public:
    explicit supervisor(daemon_places places) : places_(std::move(places)) {}

    // Until the change has ended, or the daemon has gone.
    void run() {
        for (; !is_done_; std::this_thread::sleep_for(supervisor_tick)) {
            const change::journal own = load_journal(places_.state_directory);
            if (own.at != seen_) {
                seen_ = own.at;
                looked_at_ = steady_clock::now();
                is_orphan_ = false;
            }
            if (!has_looked_ || !own.is_open() || is_due(own)) {
                look();
            }
        }
    }

private:
    // Only cheap questions: a change may last for hours.
    bool is_due(const change::journal& own) {
        const auto now = steady_clock::now();
        if (own.driver.empty() && own.obstacle.empty()) {
            return true; // it is being handed to one node
        }
        if (own.driver.empty() || is_orphan_) {
            return !own.is_stuck && now - looked_at_ >= taken_over_after;
        }
        if (own.driver == places_.node) {
            return !has_driver_here(own.at.term);
        }
        if (now >= next_status_) {
            next_status_ = now + std::chrono::seconds(1);
            const auto cluster = setup::present_status();
            return !cluster || !online_voters(*cluster).contains(own.driver) ||
                   now - looked_at_ >= driver_asked_every;
        }
        return false;
    }

    void look() {
        const auto seen = look_at_change(places_);
        looked_at_ = steady_clock::now();
        if (!seen) {
            is_done_ = !setup::present_status();
            std::this_thread::sleep_for(std::chrono::seconds(1));
            return;
        }
        has_looked_ = true;
        const bool was_orphan =
            std::exchange(is_orphan_, !seen->has_driver) && seen->it.at == seen_;
        seen_ = seen->it.at;
        if (seen->has_driver || !change::should_take_over(seen->it, places_.node, seen->online)) {
            is_done_ = !seen->it.is_open() && !seen->has_driver;
        } else if (was_orphan || (seen->it.driver.empty() && seen->it.obstacle.empty())) {
            take_over(seen->it);
        }
    }

    void take_over(change::journal it) const {
        const result<> driven = driver(places_).run(it);
        const std::string line = !driven              ? driven.error().text()
                                 : it.is_open()       ? unfinished(it).text()
                                 : it.failure.empty() ? "it has finished"
                                                      : "it has failed: " + it.failure;
        ::syslog(LOG_DAEMON | LOG_NOTICE, "lockstep %s: %s", printable_line(it.command).c_str(),
                 printable_line(line).c_str());
    }

    daemon_places places_;
    change::revision seen_;
    steady_clock::time_point looked_at_;
    steady_clock::time_point next_status_;
    bool has_looked_ = false;
    bool is_orphan_ = false; // that revision had no driver at the last look
    bool is_done_ = false;
};

} // namespace

void start_supervisor(const apply_here_options& how) {
    std::error_code missing;
    if (!std::filesystem::exists(journal_file(how.files.state_directory), missing)) {
        return;
    }
    // If it cannot start, status still names the change, and a repeated command finishes it.
    (void)start_program(
        {.words = {std::filesystem::read_symlink("/proc/self/exe", missing), "apply-here",
                   "supervise", "--state-directory=" + how.files.state_directory},
         .input = program_start::null_device,
         .output = program_start::null_device,
         .errors = program_start::null_device,
         .closes_others = true,
         .group = program_start::grouping::own_session});
}

// A supervisor that starts while this one ends finds the lock taken, so this one looks once more.
void supervise(const apply_here_options& how) {
    for (bool is_wanted = true; is_wanted;
         is_wanted = load_journal(how.files.state_directory).is_open()) {
        const owned_fd lock = lock_as_supervisor();
        const auto places = lock.valid() ? ask_for_places() : fail("another one runs");
        if (!places) {
            return;
        }
        supervisor(*places).run();
    }
}

} // namespace lockstep::daemon
