// What the daemon says: to syslog, and as asked to standard error and a file, by libqb. The last
// lines are kept for `lockstep log`; libqb's flight recorder is written when the daemon dies.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct log_targets {
    bool standard_error = false;
    std::string file;     // empty: none
    std::string blackbox; // where the flight recorder is written to, for qb-blackbox; empty: none
};

struct log_line {
    std::int64_t time_ms = 0; // since 1970
    bool is_error = false;
    std::string text;
};

result<> open_log(const log_targets& targets);
void close_log();

void log_error(const std::string& line);
void log_notice(const std::string& line);

// A line is logged only so often within this period. Call end_log_period() after each.
constexpr std::chrono::seconds log_period{60};
void end_log_period();

// The last thousand, the oldest first.
const std::deque<log_line>& last_log_lines();

} // namespace lockstep::daemon
