// Says whether the containers of a project run as they should. Pure.
#pragma once

#include <ctime>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "daemon/services/containers/container.hpp"

namespace lockstep::containers {

// What is expected of a container since the start of the project.
struct duty {
    // That of the compose file. Docker's own is turned off, because Docker would start the
    // container at boot, without its data.
    std::string restart_policy{};
    std::time_t started = 0;
    unsigned ends_in_a_row = 0; // of checks that have found it ended, or started again
};
using duties = std::map<std::string, duty>; // by container::role()

struct health {
    std::string fault{};              // empty: there is none
    bool may_recover = true;          // from that fault, by itself
    std::vector<std::string> ended{}; // ids of containers that their policy starts again
};

// It updates `expected`. A project that an earlier release has started has no duties, so each of
// its containers gets one.
health examine(std::span<const container> all, duties& expected);

// "SERVICE:PORT", with the port inside the container.
std::string name_of(const container& it, const published_port& port);

// Many projects publish ports that they do not use. So one of the TCP ports must answer, and so
// must each that has answered before. Empty: that holds.
std::string fault_of_ports(std::span<const container> all, const std::set<std::string>& answering,
                           const std::set<std::string>& answered_before);

} // namespace lockstep::containers
