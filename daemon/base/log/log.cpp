#include "daemon/base/log/log.hpp"

#include <syslog.h>

#include <array>
#include <chrono>
#include <csignal>

#include <fmt/format.h>
#include <qb/qblog.h>

#include "daemon/base/log/repeat_limit.hpp"
#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::size_t lines_max = 1000;
constexpr std::int32_t blackbox_bytes = 256 << 10;

std::deque<log_line>& lines() {
    static std::deque<log_line> all;
    return all;
}

std::string& blackbox() {
    static std::string path;
    return path;
}

repeat_limit& repeats() {
    static repeat_limit limit;
    return limit;
}

void log(int priority, const std::string& text) {
    const std::string line = printable(text);
    qb_log_from_external_source("lockstepd", "lockstepd", "%s", static_cast<std::uint8_t>(priority),
                                0, 0, line.c_str());
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    lines().push_back({std::chrono::duration_cast<std::chrono::milliseconds>(now).count(),
                       priority == LOG_ERR, line});
    if (lines().size() > lines_max) {
        lines().pop_front();
    }
}

// libqb's own lines have no limit, so only the flight recorder gets them.
void enable(std::int32_t target) {
    qb_log_filter_ctl(target, QB_LOG_FILTER_CLEAR_ALL, QB_LOG_FILTER_FILE, "*", LOG_TRACE);
    qb_log_filter_ctl(target, QB_LOG_FILTER_ADD, QB_LOG_FILTER_FUNCTION,
                      target == QB_LOG_BLACKBOX ? "*" : "lockstepd", LOG_INFO);
    qb_log_ctl(target, QB_LOG_CONF_ENABLED, QB_TRUE);
}

// The way that libqb's manual shows: what it calls is not all safe in a handler, and the process is
// lost anyway.
extern "C" void write_blackbox(int signal) {
    std::signal(signal, SIG_DFL);
    qb_log_blackbox_write_to_file(blackbox().c_str());
    std::raise(signal);
}

} // namespace

result<> open_log(const log_targets& targets) {
    qb_log_init("lockstepd", LOG_DAEMON, LOG_INFO);
    qb_log_format_set(QB_LOG_SYSLOG, "%b");
    enable(QB_LOG_SYSLOG);
    if (targets.standard_error) {
        qb_log_format_set(QB_LOG_STDERR, "%t %7p %b");
        enable(QB_LOG_STDERR);
    }
    if (!targets.file.empty()) {
        const std::int32_t file = qb_log_file_open(targets.file.c_str());
        if (file < 0) {
            return fail_errno(-file, "the log file can't be opened", targets.file);
        }
        qb_log_format_set(file, "%t %7p %b");
        enable(file);
    }
    if (!targets.blackbox.empty()) {
        blackbox() = targets.blackbox;
        qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_SIZE, blackbox_bytes);
        enable(QB_LOG_BLACKBOX);
        for (const int each : std::array{SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) {
            std::signal(each, write_blackbox);
        }
    }
    return {};
}

void close_log() {
    end_log_period();
    qb_log_fini();
}

void log_error(const std::string& line) {
    if (repeats().admits(line)) {
        log(LOG_ERR, line);
    }
}

void log_notice(const std::string& line) {
    if (repeats().admits(line)) {
        log(LOG_NOTICE, line);
    }
}

void end_log_period() {
    for (const auto& [line, count] : repeats().end_period()) {
        log(LOG_NOTICE, fmt::format("suppressed {} repetitions of: {}", count, line));
    }
}

const std::deque<log_line>& last_log_lines() {
    return lines();
}

} // namespace lockstep::daemon
