// SBD's configuration file, from which Pacemaker's unit takes its environment. Pure.
#pragma once

#include <chrono>
#include <string_view>

namespace lockstep::forecast {

// SBD_WATCHDOG_TIMEOUT, by its last assignment. Zero, as for Pacemaker, if it is unset or no time.
std::chrono::milliseconds sbd_watchdog_timeout(std::string_view file_text);

} // namespace lockstep::forecast
