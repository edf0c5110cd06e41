// The quorum-aware daemon of a node. Stays in the foreground: whoever starts it looks after it.
#include <sched.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "agent/drbdadm/last_valid.hpp"
#include "daemon/base/log/log.hpp"
#include "daemon/base/process/descriptor_limit.hpp"
#include "daemon/lockstepd/daemon_runner.hpp"
#include "kernel/base/process_protection.hpp"

namespace {

using namespace lockstep;

std::int32_t stop(std::int32_t, void* loop) {
    qb_loop_stop(static_cast<qb_loop_t*>(loop));
    return 0;
}

std::int32_t reload(std::int32_t, void* runner) {
    static_cast<daemon::daemon_runner*>(runner)->reload();
    return 0;
}

// As corosync does it, so that no load of the node keeps the loop from answering. Other threads and
// children have the usual priority.
void raise_priority() {
    const sched_param lowest{.sched_priority = 1};
    if (::sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &lowest) != 0) {
        daemon::log_notice(
            fmt::format("no real-time priority, so a high load can delay this daemon: {}",
                        std::strerror(errno)));
    }
}

int run(const daemon::daemon_settings& settings) {
    qb_loop_t* const loop = qb_loop_create();
    qb_loop_signal_handle handles[2] = {};
    qb_loop_signal_add(loop, QB_LOOP_HIGH, SIGTERM, loop, stop, &handles[0]);
    qb_loop_signal_add(loop, QB_LOOP_HIGH, SIGINT, loop, stop, &handles[1]);
    bool failed = false;
    {
        daemon::loop_timer log_timer(loop, [&log_timer] {
            daemon::end_log_period();
            log_timer.set(daemon::log_period);
        });
        log_timer.set(daemon::log_period);
        daemon::daemon_runner it(loop, settings);
        qb_loop_signal_handle reloads = {};
        qb_loop_signal_add(loop, QB_LOOP_MED, SIGHUP, &it, reload, &reloads);
        if (!it.failed()) {
            qb_loop_run(loop);
        }
        failed = it.failed();
    }
    qb_loop_destroy(loop);
    return failed ? 1 : 0;
}

} // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): CLI11 throws only for a wrong definition of an option
int main(int argc, char** argv) {
    daemon::daemon_settings settings;
    daemon::log_targets log;
    CLI::App program("lockstepd: chooses the Primary by a majority of the cluster's nodes");
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    program
        .add_option("--state-directory", settings.state_directory,
                    "directory for the cluster record and this node's votes")
        ->capture_default_str();
    program.add_option("--config", settings.config_file, "drbd.conf")->capture_default_str();
    program.add_option("--policy", settings.policy_file, "lockstep.conf")->capture_default_str();
    program
        .add_option("--drbdsetup", settings.drbdsetup, "program that reports the engines' events")
        ->capture_default_str();
    program.add_option("--drbdadm", settings.drbdadm, "program that controls the engines")
        ->capture_default_str();
    program
        .add_option("--lease", settings.lease_ms,
                    "milliseconds to wait before a lost primary is replaced")
        ->check(CLI::Range(0, 600'000))
        ->capture_default_str();
    program
        .add_option("--outdate-limit", settings.outdate_limit_ms,
                    "milliseconds in which a peer's daemon has to outdate its disk")
        ->check(CLI::Range(100, 600'000))
        ->capture_default_str();
    program
        .add_option("--boot-limit", settings.boot_limit_ms,
                    "milliseconds to wait for the peer after all nodes were down")
        ->check(CLI::Range(0, 3'600'000))
        ->capture_default_str();
    program.add_flag("--log-to-stderr", log.standard_error, "as well as to syslog");
    program.add_option("--log-file", log.file, "as well as to syslog");
    CLI11_PARSE(program, argc, argv);
    std::signal(SIGPIPE, SIG_IGN);
    ::setenv(drbdadm::use_last_valid_variable, "yes", 1);
    log.blackbox = settings.state_directory + "/blackbox";
    if (const auto opened = daemon::open_log(log); !opened) {
        fmt::print(stderr, "lockstepd: {}\n", opened.error().text());
        return 1;
    }
    for (const std::string& missing : protect_process()) {
        daemon::log_notice(missing);
    }
    if (const auto raised = daemon::raise_descriptor_limit(); !raised) {
        daemon::log_error(raised.error().text());
    }
    lock_code();
    raise_priority();
    const int code = run(settings);
    daemon::close_log();
    std::quick_exit(code); // a background_call may still use static objects
}
