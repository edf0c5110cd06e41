// Units of systemd that only stand for others: they run /bin/true, and are "active" whatever
// becomes of the services. Debian's postgresql.service is one, openvpn.service another.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace lockstep::services {

struct collective_unit {
    // It starts no process that stays: nothing can be learnt from it.
    bool runs_nothing = false;
    // Units that belong to it, of those that systemd has loaded: what is to be watched and stopped.
    std::vector<std::string> members;
};

// The words of a program that tells; its output is what parse_collective_unit takes.
std::vector<std::string> question_about(const std::string& unit);

// Whatever is not understood belongs to an ordinary unit.
collective_unit parse_collective_unit(std::string_view told);

// "postgresql@15-main.service and ..."; empty if there is none.
std::string members_text(const collective_unit& unit);

} // namespace lockstep::services
