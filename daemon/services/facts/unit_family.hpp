// The units of systemd that run the processes of some named units: their real names, the members
// of a group, and what a socket or a timer starts. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "daemon/base/process/child_process.hpp"

namespace lockstep::facts {

struct unit_family {
    std::set<std::string> names;
    std::set<std::uint16_t> ports; // at which systemd listens for the socket units

    bool contains(const std::string& unit) const;
};

// A socket with Accept=yes starts an instance for each connection. Empty: `unit` is no instance.
std::string socket_of_instance(const std::string& unit);

daemon::program question_about_units(std::span<const std::string> units);

// From the output of that program. It ignores what it does not understand.
unit_family parse_unit_family(std::string_view printed);

} // namespace lockstep::facts
