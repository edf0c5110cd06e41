#include "daemon/pacemaker/forecast/sbd_settings.hpp"

#include <sstream>
#include <string>

#include "daemon/pacemaker/cib/duration.hpp"

namespace lockstep::forecast {

std::chrono::milliseconds sbd_watchdog_timeout(std::string_view file_text) {
    constexpr std::string_view assignment = "SBD_WATCHDOG_TIMEOUT=";
    constexpr std::string_view blanks_and_quotes = " \t\r\"'";
    std::string value;
    std::istringstream lines{std::string(file_text)};
    for (std::string line; std::getline(lines, line);) {
        std::erase_if(line, [&](char each) {
            return blanks_and_quotes.find(each) != std::string_view::npos;
        });
        if (line.starts_with(assignment)) {
            value = line.substr(assignment.size());
        }
    }
    return cib::duration_of(value).value_or(std::chrono::milliseconds::zero());
}

} // namespace lockstep::forecast
